import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import type { Logger } from '../../../src/base/logger.js';
import { programVersion } from '../../../src/daemon/daemon-options.js';
import { IntervalTicker } from '../../../src/daemon/interval-ticker.js';
import type { BootstrapSpec } from '../../../src/gen/raftctl/v1/cluster.js';
import { KvMachine } from '../../../src/kv/machine/index.js';
import { defaultNodeConfig, type LogStore, RaftNode } from '../../../src/node/index.js';
import { noMetrics } from '../../../src/node/options.js';
import { openStore } from '../../../src/storage/index.js';
import { MaelstromTransport, type MaelstromTransportOptions } from './maelstrom-transport.js';

/** The node names from Maelstrom's `init` message. */
export interface NodeNames {
  readonly self: string;
  readonly all: readonly string[];
}

export interface MaelstromNodeOptions {
  readonly names: NodeNames;
  /** The parent folder of the nodes' data directories. */
  readonly dataDir: string;
  readonly tickMs: number;
  readonly snapshotEntries: number;
  readonly logger: Logger;
  readonly transport: Omit<MaelstromTransportOptions, 'clock' | 'logger'>;
}

const clock = () => performance.now();

/** A complete raftctl node on Maelstrom's network. */
export class MaelstromNode {
  private constructor(
    readonly raft: RaftNode,
    readonly transport: MaelstromTransport,
    private readonly store: LogStore,
  ) {}

  /**
   * Opens the data directory and starts the node. Every node bootstraps the same cluster.
   * @throws RaftctlError as `openStore`, or E_ALREADY_BOOTSTRAPPED if the data belongs to another cluster
   */
  static async start(options: MaelstromNodeOptions): Promise<MaelstromNode> {
    const { names, logger, tickMs, snapshotEntries } = options;
    const spec = bootstrapSpec(names.all);
    const id = nodeIdOf(names, names.self);
    const stateMachine = new KvMachine();
    const dataDir = join(options.dataDir, names.self);
    const store = await openStore({ dataDir, nodeId: id, stateMachine: stateMachine.name, logger });
    const transport = new MaelstromTransport({ ...options.transport, clock, logger });
    const raft = new RaftNode({
      id,
      name: names.self,
      address: names.self,
      version: programVersion(),
      config: { ...defaultNodeConfig, tickMs, snapshotEntries, keepEntries: Math.floor(snapshotEntries / 10) },
      ...{ store, transport, stateMachine, clock, logger },
      ticker: new IntervalTicker(tickMs, clock),
      wallClock: Date.now,
      defer: setImmediate,
      later: setTimeout,
      random: Math.random,
      metrics: noMetrics,
    });
    const node = new MaelstromNode(raft, transport, store);
    try {
      await raft.start();
      await raft.bootstrap(spec, id);
    } catch (thrown) {
      await node.stop();
      throw thrown;
    }
    return node;
  }

  async stop(): Promise<void> {
    await this.raft.stop();
    await this.transport.close();
    await this.store.close();
  }
}

/** Ids count from 1, in the order of the names. */
export function nodeIdOf({ all }: Pick<NodeNames, 'all'>, name: string): number {
  return all.toSorted().indexOf(name) + 1;
}

/** Name of the node with this id. */
export function nameOf({ all }: Pick<NodeNames, 'all'>, id: number): string | undefined {
  return all.toSorted()[id - 1];
}

/** Depends only on the names, so it is the same on every node. Names serve as addresses. */
function bootstrapSpec(names: readonly string[]): BootstrapSpec {
  const members = names.toSorted().map((name, at) => ({ id: at + 1, name, address: name, addedIndex: 0 }));
  return {
    clusterId: createHash('sha256').update(JSON.stringify(names.toSorted())).digest('hex').slice(0, 32),
    name: 'maelstrom',
    members,
    voters: members.map(({ id }) => id),
    learners: [],
  };
}
