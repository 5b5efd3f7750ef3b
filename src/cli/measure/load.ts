import { randomBytes } from 'node:crypto';
import type { Command } from '@oclif/core';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Client } from '../../client/index.js';
import { type Call, closedLoop, type LoadReport, openLoop, pause } from '../../load/index.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { tidyWhenInterrupted } from '../terminal/interrupted.js';

/** Callers that share a connection: of one connection a node takes 128 calls at a time. */
const callersPerClient = 100;
/** Callers at most: each has a key, and the keys are removed in the end. */
export const callersMax = 1000;
/** Not counted: code and connections are cold. */
const warmUpMs = 1000;
/** How long it is tried to remove what was written. */
const clearMsMax = 10_000;
const clearPauseMs = 200;

/** What the load is like. */
export interface KvLoadSettings {
  /** Calls under way at once, at most. */
  readonly callers: number;
  readonly valueBytes: number;
  /** Share of the calls that are linearizable reads, 0 to 1. */
  readonly readShare: number;
  /** Calls that are due a second; undefined: as many as are answered. */
  readonly perSecond: number | undefined;
}

/** How many clients a load of so many callers needs. */
export function clientsFor(callers: number): number {
  return Math.ceil(callers / callersPerClient);
}

/** Load on the replicated hash table: every caller writes and reads a key of its own, below a prefix that nobody else has. */
export class KvLoad {
  readonly prefix: string;
  readonly #value: string;
  #reads = 0;
  #calls = 0;
  /** Whether there may be keys. */
  #begun = false;

  /** @param clients as many as `clientsFor` says */
  constructor(
    private readonly clients: readonly Client[],
    private readonly settings: KvLoadSettings,
  ) {
    this.prefix = `raftctl-load/${randomBytes(6).toString('hex')}/`;
    // Two of the bytes are the quotes that make it JSON.
    this.#value = JSON.stringify('x'.repeat(settings.valueBytes - 2));
  }

  /** Writes every key once, so that all can be read. @throws RaftctlError E_WRONG_STATE_MACHINE where the cluster has no hash table */
  async prepare(): Promise<void> {
    try {
      await this.#put(0);
      this.#begun = true;
    } catch (thrown) {
      this.#begun = thrown instanceof RaftctlError && thrown.changed === 'unknown';
      throw thrown;
    }
    await this.#forEachCaller((caller) => this.#put(caller));
  }

  /** Puts the load on until the time is over, or the signal is aborted. */
  run(measureMs: number, signal: AbortSignal): Promise<LoadReport> {
    const { callers, perSecond } = this.settings;
    const times = { warmUpMs, measureMs, signal };
    return perSecond === undefined
      ? closedLoop(this.#call, { ...times, inFlight: callers })
      : openLoop(this.#call, { ...times, inFlightMax: callers, perSecond });
  }

  /** Removes all that was written. @returns why some of it may still be there; undefined where nothing is */
  async clear(): Promise<string | undefined> {
    if (!this.#begun) return undefined;
    const untilMs = performance.now() + clearMsMax;
    for (;;) {
      try {
        await this.#forEachCaller((caller) => this.#clientOf(caller).kv.delete(this.#keyOf(caller)));
        return undefined;
      } catch (thrown) {
        if (performance.now() > untilMs) return messageOf(thrown);
        // A cluster that was just under load may need a moment.
        await pause(clearPauseMs);
      }
    }
  }

  /** Reads are spread evenly among the writes. */
  readonly #call: Call = (caller) => {
    this.#calls += 1;
    if (this.#reads >= Math.floor(this.#calls * this.settings.readShare)) return this.#put(caller);
    this.#reads += 1;
    return this.#clientOf(caller).kv.get(this.#keyOf(caller));
  };

  #put(caller: number): Promise<unknown> {
    return this.#clientOf(caller).kv.put(this.#keyOf(caller), this.#value, { omitPrev: true });
  }

  #keyOf(caller: number): string {
    return `${this.prefix}${caller}`;
  }

  #clientOf(caller: number): Client {
    const client = this.clients[Math.floor(caller / callersPerClient)];
    if (client === undefined) throw new Error(`there is no client for caller ${caller}`);
    return client;
  }

  /** All at once, but for the first caller of each client, who finds the leader for the others. */
  async #forEachCaller(work: (caller: number) => Promise<unknown>): Promise<void> {
    const callers = Array.from({ length: this.settings.callers }, (_, caller) => caller);
    await Promise.all(callers.filter((caller) => caller % callersPerClient === 0).map(work));
    await Promise.all(callers.filter((caller) => caller % callersPerClient !== 0).map(work));
  }
}

/** A load that was put on, and what of it is still there. */
export interface FinishedLoad {
  readonly report: LoadReport;
  /** Under which its keys are, where they were to be kept or could not be removed. */
  readonly leftBehind: string | null;
}

/** What the commands have in common that put load on a cluster: they tidy up behind themselves, whatever ends them. */
export abstract class LoadCommand<C extends typeof Command> extends ClusterCommand<C> {
  /** @param stop ends the load early, as Ctrl-C does @param keep leaves what was written */
  protected async putLoadOn(
    settings: KvLoadSettings,
    {
      durationMs,
      stop,
      keep = false,
    }: { readonly durationMs: number; readonly stop?: AbortSignal; readonly keep?: boolean },
  ): Promise<FinishedLoad> {
    const load = new KvLoad(await this.connectMany(clientsFor(settings.callers)), settings);
    let leftBehind: string | null = keep ? load.prefix : null;
    const work = async (interrupted: AbortSignal) => {
      try {
        await load.prepare();
        return await load.run(durationMs, stop === undefined ? interrupted : AbortSignal.any([interrupted, stop]));
      } finally {
        const reason = keep ? undefined : await load.clear();
        if (reason !== undefined) {
          leftBehind = load.prefix;
          const message = `the keys below ${load.prefix} could not be removed: ${reason}`;
          this.caution({ code: 'W_LEFT_BEHIND', message });
        }
      }
    };
    const report = await tidyWhenInterrupted(work, () => leftBehind);
    return { report, leftBehind };
  }
}
