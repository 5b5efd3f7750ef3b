import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { LocalCluster } from '../../src/cli/node/playground.js';
import type { Client, NodeStatus } from '../../src/client/index.js';
import { findLeader } from '../../src/client/leadership.js';
import { openClient } from '../../src/client/library/client.js';
import { nodeStatus } from '../../src/client/node-calls.js';

/** The options of a benchmark cluster. All other settings have their defaults. */
export interface RaftctlClusterOptions {
  readonly nodes: number;
  /** Node N listens on this port plus N. */
  readonly portBase: number;
  /** More flags of a node. */
  readonly flags?: (id: number) => readonly string[];
  /** The parent of the data directories. Default: the temporary folder. */
  readonly dir?: string | undefined;
  /** Folder of another build. Default: this one. */
  readonly build?: string | undefined;
}

/** Poll rarely: each response takes CPU time that the node needs to catch up. */
const lookWhileBehindMs = 200;
const thisBuild = fileURLToPath(new URL('../../..', import.meta.url));

/** Starts nodes and makes a cluster of them. */
export async function startCluster(options: RaftctlClusterOptions): Promise<RaftctlCluster> {
  const cluster = new RaftctlCluster(options);
  try {
    await cluster.start();
    const voters = cluster.endpoints.map((address, at) => ({ id: at + 1, address }));
    await cluster.adapter.bootstrap({ name: 'bench', voters, learners: [] });
    await cluster.leader();
    return cluster;
  } catch (thrown) {
    await cluster.stop();
    throw thrown;
  }
}

/** A cluster of real processes on loopback. */
export class RaftctlCluster {
  readonly adapter: Client;
  readonly endpoints: readonly string[];
  readonly #ids: readonly number[];
  readonly #dir: string;
  readonly #local: LocalCluster;

  constructor({ nodes, portBase, flags, dir = tmpdir(), build = thisBuild }: RaftctlClusterOptions) {
    this.#dir = mkdtempSync(join(dir, 'raftctl-bench-'));
    this.#local = new LocalCluster({
      ...{ program: join(build, 'bin/raftctl.js'), portBase, dir: this.#dir },
      ...(flags === undefined ? {} : { flags }),
    });
    this.#ids = Array.from({ length: nodes }, (_, at) => at + 1);
    this.endpoints = this.#ids.map((id) => this.addressOf(id));
    this.adapter = openClient({ endpoints: this.endpoints, timeoutMs: 60_000 });
  }

  addressOf(id: number): string {
    return this.#local.describe(id).address;
  }

  async leader(): Promise<string> {
    return (await findLeader(this.adapter.context)).leader.address;
  }

  /** Starts those nodes, or all; resolves when they serve. */
  async start(ids = this.#ids): Promise<void> {
    const onExit = (id: number) => {
      throw new Error(`node ${id} ended: ${this.#local.describe(id).logFile}`);
    };
    await Promise.all(ids.map((id) => this.#local.start(id, onExit)));
  }

  /** Resolves when that node has applied all that the leader has now. */
  async untilCaughtUp(id: number): Promise<void> {
    const { status } = await findLeader(this.adapter.context);
    const appliedOf = (one: NodeStatus) => one.log?.applied ?? 0;
    // A node that is busy starting, or installing a snapshot, may give no answer.
    const isBehind = () =>
      nodeStatus(this.adapter.context, id).then(
        (one) => appliedOf(one) < appliedOf(status),
        () => true,
      );
    while (await isBehind()) await pause(lookWhileBehindMs);
  }

  /** Kills the node without a shutdown. */
  kill(id: number): Promise<void> {
    return this.#local.kill(id);
  }

  async stop(): Promise<void> {
    this.adapter.close();
    await this.#local.stop();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
