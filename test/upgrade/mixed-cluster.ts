import assert from 'node:assert/strict';
import type { Client } from '../../src/client/library/index.js';
import { freePorts } from '../harness/ports.js';
import { type CommandResult, raftctl } from '../harness/raftctl.js';
import { compareStates } from '../torture/compare-states.js';
import { WatchedCluster } from '../torture/watched-cluster.js';
import type { Builds, Side } from './builds.js';

/** Three voters, and a replacement for each direction. */
const ids = [1, 2, 3, 4, 5];
export const firstVoters = ids.slice(0, 3);

/** Each build takes snapshots by itself, but keeps its log. So a node needs a transfer only if a step forces one. */
const flags = ['--snapshot-entries', '500', '--keep-entries', '100000'];

/** A cluster in which each node and each command runs one of two builds. */
export class MixedCluster extends WatchedCluster {
  /** Observes the nodes. It is not a part of the load. */
  readonly client: Client;

  private constructor(
    readonly builds: Builds,
    folder: string,
    ports: readonly number[],
  ) {
    super({ ids, flags, folder }, ports);
    this.client = builds.old.library.createClient({ endpoints: this.firstAddresses, timeoutMs: 45_000 });
  }

  /** Reserves the addresses, and starts no node. */
  static async reserve(builds: Builds, folder: string): Promise<MixedCluster> {
    return new MixedCluster(builds, folder, await freePorts(ids.length));
  }

  /** Clients get only these, and must discover the later members. */
  get firstAddresses(): string[] {
    return firstVoters.map((id) => this.address(id));
  }

  /** Starts a node on its data directory, and waits until it serves. */
  async startAs(side: Side, id: number): Promise<void> {
    this.broken.throwIfAborted();
    await this.startNode(id, [], { program: this.builds[side].program });
  }

  /** The build of a node's last process. The version cannot tell: a checkout has that of the release until the next. */
  sideOf(id: number): Side {
    return this.node(id).settings.program === this.builds.old.program ? 'old' : 'new';
  }

  /** The running nodes of one build. */
  nodesOf(side: Side): readonly number[] {
    return this.running.filter((id) => this.sideOf(id) === side);
  }

  /** The old release bootstraps the cluster. */
  override execute<Data>(args: readonly string[]): Promise<CommandResult<Data>> {
    return this.executeAs('old', args);
  }

  /** Runs a command of one build, as it is. */
  executeAs<Data>(side: Side, args: readonly string[]): Promise<CommandResult<Data>> {
    this.broken.throwIfAborted();
    return raftctl<Data>(args, this.folder, '', this.builds[side].program);
  }

  /** Runs a command of one build on the running nodes, with `--json`. */
  runAs<Data>(side: Side, args: readonly string[]): Promise<CommandResult<Data>> {
    return this.executeAs<Data>(side, [...args, '--json', '--endpoints', this.endpoints(this.running)]);
  }

  /** Like `runAs`, for a command that must succeed. Returns its `data`. */
  async succeedAs<Data>(side: Side, args: readonly string[]): Promise<Data> {
    return (await this.runAs<Data>(side, args)).data;
  }

  /** Waits until every running node has applied all that was committed before the call. */
  async untilCaughtUp(): Promise<void> {
    const { index } = await this.client.propose('', { noop: true });
    await this.until(
      `at index ${index} on all nodes`,
      async () => (await this.client.status()).nodes.filter(({ id }) => this.running.includes(id)),
      (nodes) =>
        nodes.length === this.running.length && nodes.every(({ status }) => (status?.appliedIndex ?? 0) >= index),
    );
  }

  /** Demands the same hash of all running nodes, with the command of one build. */
  async compareAs(side: Side): Promise<void> {
    const different = await compareStates((args) => this.runAs(side, args), this.running.length);
    assert(different === undefined, different);
  }

  /** Kills the nodes, and keeps the folder. */
  override async close(): Promise<void> {
    this.client.close();
    await this.kill(...this.running);
  }
}
