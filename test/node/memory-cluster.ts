import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RaftctlError } from '../../src/base/errors.js';
import { silentLogger } from '../../src/base/logger.js';
import { seededRandom } from '../../src/base/random.js';
import type { BootstrapSpec } from '../../src/gen/raftctl/v1/cluster.js';
import type { Member } from '../../src/gen/raftctl/v1/member.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { defaultNodeConfig, type NodeCertificate, type NodeConfig, noMetrics } from '../../src/node/options.js';
import type { LogStore } from '../../src/node/ports.js';
import { RaftNode } from '../../src/node/raft-node.js';
import { LmdbStore, openStore } from '../../src/storage/index.js';
import { ClusterClock, tickMs } from './cluster-clock.js';
import { MemoryNetwork, MemoryTransport } from './memory-network.js';

/** One node of the cluster in the test's process, over a real store. */
export interface TestNode {
  readonly node: RaftNode;
  readonly store: LogStore;
  readonly fatal: Promise<unknown>;
}

/** Nodes in this process, with real stores in a temporary folder, an in-memory network and a virtual clock. */
export class MemoryCluster {
  readonly nodes = new Map<number, TestNode>();
  readonly network = new MemoryNetwork();
  /** The size of disks that fill up with the files of their node. */
  readonly diskBytes = new Map<number, number>();
  /** The free bytes of other disks, whatever the database holds; unlimited by default. */
  readonly freeBytes = new Map<number, number>();
  /** The bytes that held states pin on the nodes whose `freeBytes` are set. */
  pinnedBytes = 0;
  /** How far the wall clock of a node is wrong. */
  readonly clockAheadMs = new Map<number, number>();
  /** The certificates that nodes start with. */
  readonly certificates = new Map<number, NodeCertificate>();
  /** Settings for the next start of single nodes. */
  readonly configs = new Map<number, Partial<NodeConfig>>();
  /** The limit of a TCP send buffer on all hosts; unknown by default. */
  sendBufferBytes: number | undefined;
  /** The work of a slice, for nodes that start later. */
  sliceWork: number | undefined;
  private readonly dir = mkdtempSync(join(tmpdir(), 'raftctl-node-'));
  readonly clock = new ClusterClock();
  private readonly startedAtMs = Date.now();
  private starts = 0;

  constructor(
    private readonly config: Partial<NodeConfig> = {},
    private readonly newMachine = () => new KvMachine(),
  ) {}

  static member(id: number): Member {
    return { id, name: `n${id}`, address: `127.0.0.1:${7000 + id}`, addedIndex: 0 };
  }

  /**
   * A cluster with these voters and a leader.
   * @param withInstances whether the bootstrap records the data directories, as a real client does
   */
  static async bootstrapped(
    voters: readonly number[],
    config: Partial<NodeConfig> = {},
    {
      withInstances = true,
      newMachine,
      sliceWork,
    }: { withInstances?: boolean; newMachine?: () => KvMachine; sliceWork?: number } = {},
  ): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(config, newMachine);
    cluster.sliceWork = sliceWork;
    for (const id of voters) await cluster.start(id);
    const instanceOf = (id: number) => (withInstances ? cluster.at(id).store.identity.instance : undefined);
    const spec: BootstrapSpec = {
      clusterId: 'c0ffee00c0ffee00c0ffee00c0ffee00',
      name: 'test',
      members: voters.map((id) => ({ ...MemoryCluster.member(id), instance: instanceOf(id) })),
      voters: [...voters],
      learners: [],
    };
    for (const id of voters) await cluster.at(id).node.bootstrap(spec, id);
    await cluster.leader();
    return cluster;
  }

  at(id: number): TestNode {
    const found = this.nodes.get(id);
    if (found === undefined) throw new Error(`node ${id} is not running`);
    return found;
  }

  /** Starts a node from its data directory, or from nothing. */
  async start(id: number, address = MemoryCluster.member(id).address): Promise<TestNode> {
    const { clock } = this;
    const opening = openStore({
      dataDir: join(this.dir, `n${id}`),
      nodeId: id,
      stateMachine: 'kv',
      logger: silentLogger,
      clock: () => this.startedAtMs + clock.nowMs + (this.clockAheadMs.get(id) ?? 0),
      later: (run, delayMs) => clock.later(run, delayMs),
      freeBytes: async (folder) =>
        this.freeBytes.get(id) ?? Math.max(0, (this.diskBytes.get(id) ?? 2 ** 50) - bytesIn(folder)),
    });
    const store = await clock.during(opening);
    Object.defineProperty(store, 'freePages', {
      get: () =>
        this.freeBytes.has(id)
          ? { reusableBytes: 0, pinnedBytes: this.pinnedBytes }
          : Reflect.get(LmdbStore.prototype, 'freePages', store),
    });
    clock.duringCalls(store, 'write', 'bootstrap', 'adopt', 'saveSettings', 'compact', 'settled', 'close');
    clock.duringCalls(store.snapshots, 'create');
    const node = new RaftNode({
      id,
      name: `n${id}`,
      address,
      version: '0.0.0',
      config: { ...defaultNodeConfig, tickMs, ...this.config, ...this.configs.get(id) },
      store,
      transport: new MemoryTransport(id, this.network, clock),
      stateMachine: this.newMachine(),
      ticker: clock.tickerOf(id),
      clock: () => clock.nowMs,
      wallClock: () => this.startedAtMs + clock.nowMs + (this.clockAheadMs.get(id) ?? 0),
      defer: (run) => clock.defer(run),
      // The timers of a crashed node must not fire: they would send its held appends.
      later: (run, delayMs) => clock.later(() => this.nodes.get(id)?.store === store && run(), delayMs),
      // A new seed for each start, because a node tells its proposals from those of earlier runs by a random number.
      random: seededRandom(id + 1000 * ++this.starts),
      sendBufferBytes: () => this.sendBufferBytes,
      sliceWork: this.sliceWork,
      certificate: this.certificates.get(id),
      logger: silentLogger,
      metrics: noMetrics,
    });
    const fatal = new Promise((resolve) => node.onFatal(resolve));
    await node.start();
    const started = { node, store, fatal };
    this.nodes.set(id, started);
    return started;
  }

  /** Stops the node abruptly. Flushed data survives. */
  async crash(id: number): Promise<void> {
    const { store } = this.at(id);
    this.nodes.delete(id);
    this.clock.tickerOf(id).stop();
    this.network.ends.delete(id);
    await store.close();
  }

  /** Stops the node and copies its disk. Returns a function that stops it again and restores the copy. */
  async copyDisk(id: number): Promise<() => Promise<void>> {
    await this.crash(id);
    const [dataDir, copy] = [join(this.dir, `n${id}`), join(this.dir, `copy-of-n${id}`)];
    // Its lock is a socket.
    cpSync(dataDir, copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
    return async () => {
      await this.wipe(id);
      renameSync(copy, dataDir);
    };
  }

  /** The node loses its disk: when it starts again it has nothing but its id. */
  async wipe(id: number): Promise<void> {
    await this.crash(id);
    rmSync(join(this.dir, `n${id}`), { recursive: true });
  }

  /** Waits for a leader that a majority knows. Yields, so that nodes can exchange messages between calls. */
  async leader(): Promise<TestNode & { id: number }> {
    await nextTurn();
    return this.until(() => {
      const statuses = [...this.nodes.values()].map(({ node }) => node.status());
      for (const { id, leader, confState } of statuses) {
        const followers = statuses.filter((other) => other.leader === id);
        if (leader === id && followers.length * 2 > confState!.voters.length) return { id, ...this.at(id) };
      }
      return undefined;
    });
  }

  /** Calls the leader, and retries on the next one if the leadership changes. */
  async onLeader<T>(ask: (leader: TestNode & { id: number }) => Promise<T>): Promise<T> {
    while (true) {
      try {
        return await ask(await this.leader());
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError) || !thrown.retryable) throw thrown;
      }
    }
  }

  /** Resolves with the first value that is not undefined; asked whenever a node's status may have changed. */
  until<T>(probe: () => T | undefined): Promise<T> {
    return this.clock.until(probe);
  }

  /** Resolves when the leader knows that this node has its whole log. */
  async untilCaughtUp({ node }: TestNode, id: number): Promise<void> {
    await this.until(() => {
      const { progress, log } = node.status();
      return progress.find((peer) => peer.id === id)?.match === log?.last || undefined;
    });
  }

  /** Resolves after this many turns of the node. An idle node has a few per tick. */
  async turns(id: number, count: number): Promise<void> {
    let left = count;
    await new Promise<void>((resolve) => {
      const end = this.at(id).node.onStatusChange(() => {
        if (--left > 0) return;
        end();
        resolve();
      });
    });
  }

  async close(): Promise<void> {
    this.clock.stop();
    for (const [id] of this.nodes) await this.crash(id);
    rmSync(this.dir, { recursive: true, force: true });
  }
}

function bytesIn(folder: string): number {
  const sizeOf = (name: string) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
  return readdirSync(folder, { recursive: true, encoding: 'utf8' }).reduce((sum, name) => sum + sizeOf(name), 0);
}
