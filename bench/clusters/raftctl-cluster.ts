import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { LocalCluster } from '../../src/cli/node/playground.js';
import { type Client, createClient, type NodeStatus } from '../../src/client/index.js';
import type { MeasuredCluster, MeasuredNode } from './measured-cluster.js';

/** What a cluster of a benchmark is made of; what is not said is as users have it. */
export interface RaftctlClusterOptions {
  readonly nodes: number;
  /** Node N listens on this port plus N. */
  readonly portBase: number;
  /** How many nodes, the first ones, are bootstrapped; the others wait for a change of the members. Default: all. */
  readonly voters?: number;
  /** More flags of a node. */
  readonly flags?: (id: number) => readonly string[];
  /** Folder whose disk is used. Default: that of temporary files. */
  readonly dir?: string | undefined;
  /** Folder of another build. Default: this one. */
  readonly build?: string | undefined;
}

const lookMs = 20;
/** An answer costs a node milliseconds of processor time that it needs to catch up. */
const lookWhileBehindMs = 200;
const thisBuild = fileURLToPath(new URL('../../..', import.meta.url));

/** Starts nodes and makes a cluster of them. */
export async function startCluster(options: RaftctlClusterOptions): Promise<RaftctlCluster> {
  const cluster = new RaftctlCluster(options);
  const { nodes, voters = nodes } = options;
  try {
    await cluster.start();
    const first = Array.from({ length: voters }, (_, at) => ({ id: at + 1, address: cluster.addressOf(at + 1) }));
    await cluster.client.bootstrap({ name: 'bench', voters: first, learners: [] });
    await cluster.leader();
    return cluster;
  } catch (thrown) {
    await cluster.stop();
    throw thrown;
  }
}

/** A cluster of real processes on loopback. */
export class RaftctlCluster implements MeasuredCluster {
  readonly system = 'raftctl';
  readonly client: Client;
  readonly endpoints: readonly string[];
  readonly #ids: readonly number[];
  readonly #dir: string;
  readonly #local: LocalCluster;
  /** How long the log of each node was when it was last started. */
  readonly #logBytes = new Map<number, number>();

  constructor({ nodes, portBase, flags, dir = tmpdir(), build = thisBuild }: RaftctlClusterOptions) {
    this.#dir = mkdtempSync(join(dir, 'raftctl-bench-'));
    this.#local = new LocalCluster({
      ...{ program: join(build, 'bin/raftctl.js'), portBase, dir: this.#dir },
      ...(flags === undefined ? {} : { flags }),
    });
    this.#ids = Array.from({ length: nodes }, (_, at) => at + 1);
    this.endpoints = this.#ids.map((id) => this.addressOf(id));
    this.client = createClient({ endpoints: this.endpoints, timeoutMs: 60_000 });
  }

  addressOf(id: number): string {
    return this.#local.describe(id).address;
  }

  nodes(): readonly MeasuredNode[] {
    return this.#ids.flatMap((id) => {
      const processId = this.#local.processId(id);
      return processId === undefined ? [] : [{ address: this.addressOf(id), processId }];
    });
  }

  async leader(): Promise<string> {
    return (await this.client.leader()).leader.address;
  }

  /** Starts those nodes, or all; resolves when they serve. */
  async start(ids = this.#ids): Promise<void> {
    const onExit = (id: number) => {
      throw new Error(`node ${id} ended: ${this.#local.describe(id).logFile}`);
    };
    for (const id of ids) this.#logBytes.set(id, statSync(this.#logFile(id), { throwIfNoEntry: false })?.size ?? 0);
    await Promise.all(ids.map((id) => this.#local.start(id, onExit)));
  }

  /** Resolves when all nodes have looked through what they had at their start, which takes up to half of a processor for each. */
  async untilVerified(): Promise<void> {
    const isVerified = (id: number) =>
      readFileSync(this.#logFile(id)).subarray(this.#logBytes.get(id)).includes('the database is verified');
    while (!this.#ids.every(isVerified)) await pause(lookMs);
  }

  /** Resolves when that node has applied all that the leader has now. */
  async untilCaughtUp(id: number): Promise<void> {
    const { status } = await this.client.leader();
    const appliedOf = (one: NodeStatus) => one.log?.applied ?? 0;
    // A node that is busy starting, or installing a snapshot, may give no answer.
    const isBehind = () =>
      this.client.nodeStatus(id).then(
        (one) => appliedOf(one) < appliedOf(status),
        () => true,
      );
    while (await isBehind()) await pause(lookWhileBehindMs);
  }

  /** As a power cut for that node. */
  kill(id: number): Promise<void> {
    return this.#local.kill(id);
  }

  /** Ends all nodes as users do, and leaves their data for the next start. */
  rest(): Promise<void> {
    return this.#local.stop();
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.#local.stop();
    rmSync(this.#dir, { recursive: true, force: true });
  }

  #logFile(id: number): string {
    return this.#local.describe(id).logFile;
  }
}
