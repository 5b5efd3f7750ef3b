import { randomBytes } from 'node:crypto';
import type { Command } from '@oclif/core';
import { assert } from '../../base/assert.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { type Call, closedLoop, type LoadReport, openLoop, pause } from '../../operations/load/index.js';
import { tidyWhenInterrupted } from '../../output/interrupted.js';
import { ClusterCommand } from '../command/cluster-command.js';

/** A node takes 128 concurrent requests on one connection. */
const callersPerConnection = 100;
const warmUpMs = 1000;
const cleanUpTimeoutMs = 10_000;
const cleanUpRetryMs = 200;

/** The shape of a load. Two runs are comparable only if it is the same. */
export interface LoadSettings {
  /** The maximum number of requests in flight. */
  readonly clients: number;
  readonly valueBytes: number;
  /** Requests per second; null for as many as the cluster answers. */
  readonly rate: number | null;
  /** The share of linearizable reads, from 0 to 1. */
  readonly readRatio: number;
}

/** Base class of commands that put load on a cluster. */
export abstract class LoadCommand<C extends typeof Command> extends ClusterCommand<C> {
  /** Runs a load and removes its keys, also after an error or Ctrl-C. `leftBehind` is the prefix of remaining keys. */
  protected async runLoad(settings: LoadSettings, durationMs: number, options?: { stop: AbortSignal; keep?: boolean }) {
    const { node } = (await this.nodes()).context.settings;
    // Each client has its own connections and session.
    const length = Math.ceil(settings.clients / callersPerConnection);
    const clients = await Promise.all(Array.from({ length }, () => this.connector.client(node ? { node } : {})));
    const load = new KvLoad(clients, settings);
    let leftBehind = options?.keep ? load.prefix : null;
    const warnOfKeys = (thrown: unknown) => {
      leftBehind = load.prefix;
      const message = `the keys under ${load.prefix} could not be removed: ${messageOf(thrown)}`;
      this.caution({ code: 'W_LEFT_BEHIND', message });
    };
    const work = async (interrupted: AbortSignal) => {
      const announce = () => this.progress(`removing the keys under ${load.prefix}; a second Ctrl-C leaves them`);
      if (!options?.keep) interrupted.addEventListener('abort', announce);
      try {
        return await load.run(durationMs, options ? AbortSignal.any([interrupted, options.stop]) : interrupted);
      } finally {
        if (!options?.keep) await load.removeKeys().catch(warnOfKeys);
      }
    };
    const report = await tidyWhenInterrupted(work, () => leftBehind);
    return { report, leftBehind };
  }
}

/** Load on the key-value store. Each caller writes and reads its own key under a random prefix. */
class KvLoad {
  readonly prefix = `raftctl-load/${randomBytes(6).toString('hex')}/`;
  #mayHaveKeys = true;

  constructor(
    private readonly connections: readonly Client[],
    private readonly settings: LoadSettings,
  ) {}

  /** Creates the keys and measures. @throws RaftctlError E_WRONG_STATE_MACHINE without a key-value store */
  async run(measureMs: number, signal: AbortSignal): Promise<LoadReport> {
    const { clients, valueBytes, rate, readRatio } = this.settings;
    // The quotes are two of the bytes.
    const value = JSON.stringify('x'.repeat(valueBytes - 2));
    const put: Call = (caller) => this.#kv(caller).put(this.prefix + caller, value);
    await put(0).catch((thrown) => {
      this.#mayHaveKeys = thrown instanceof RaftctlError && thrown.changed === 'unknown';
      throw thrown;
    });
    await this.#forEachCaller(put);

    let calls = 0;
    const call: Call = (caller) => {
      calls += 1;
      const isRead = Math.floor(calls * readRatio) > Math.floor((calls - 1) * readRatio);
      return isRead ? this.#kv(caller).get(this.prefix + caller) : put(caller);
    };
    return rate === null
      ? closedLoop(call, { warmUpMs, measureMs, signal, inFlight: clients })
      : openLoop(call, { warmUpMs, measureMs, signal, inFlightMax: clients, perSecond: rate });
  }

  /** Retries for a while, because the cluster may still be overloaded. */
  async removeKeys(): Promise<void> {
    const untilMs = performance.now() + cleanUpTimeoutMs;
    while (this.#mayHaveKeys) {
      try {
        await this.#forEachCaller((caller) => this.#kv(caller).delete(this.prefix + caller));
        this.#mayHaveKeys = false;
      } catch (thrown) {
        if (performance.now() > untilMs) throw thrown;
        await pause(cleanUpRetryMs);
      }
    }
  }

  #kv(caller: number): Client['kv'] {
    const client = this.connections[Math.floor(caller / callersPerConnection)];
    assert(client !== undefined, 'every caller has a connection');
    return client.kv;
  }

  /** The first caller of each connection goes ahead and finds the leader for the others. */
  async #forEachCaller(call: Call): Promise<void> {
    const callers = Array.from({ length: this.settings.clients }, (_, caller) => caller);
    await Promise.all(callers.filter((caller) => caller % callersPerConnection === 0).map(call));
    await Promise.all(callers.filter((caller) => caller % callersPerConnection !== 0).map(call));
  }
}
