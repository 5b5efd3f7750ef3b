import { createRequire, Module } from 'node:module';
import { join } from 'node:path';
import { UsageError } from '../../test/command-line/options.js';
import type { Benchmark } from './harness.js';

// The parts of @coaty/consensus.raft, a TypeScript port of etcd's core, that the benchmark calls. It is not a
// dependency, because it needs a native database and a message broker. Install it separately and pass its folder.

interface CoatyMessage {
  readonly to: string;
}

interface CoatyReady {
  readonly entries: readonly unknown[];
  readonly hardState: { isEmptyHardState(): boolean };
  readonly committedEntries: readonly unknown[];
  readonly messages: readonly CoatyMessage[];
}

interface CoatyNode {
  campaign(): Error | null;
  step(message: object): Error | null;
  hasReady(): boolean;
  ready(): CoatyReady;
  advance(ready: CoatyReady): void;
}

interface CoatyStorage {
  Append(entries: readonly unknown[]): void;
  SetHardState(state: unknown): void;
}

interface Coaty {
  readonly rawnode: { readonly RawNode: { NewRawNode(config: object): CoatyNode } };
  readonly raft: { readonly RaftConfig: new (settings: object) => object };
  readonly storage: { readonly MemoryStorage: new (settings: object) => CoatyStorage };
  readonly logger: { readonly discardLogger: object };
  readonly messages: Record<
    'Message' | 'Entry' | 'Snapshot' | 'SnapshotMetadata' | 'ConfState',
    new (
      settings: object,
    ) => object
  > & {
    readonly MessageType: { readonly MsgProp: number };
  };
}

const ids = ['1', '2', '3'];

/** Three voters of that package in memory, which are driven as ours are, with entries of 256 bytes. @param folder where it is installed */
export function coatyBenchmarks(folder: string): Benchmark[] {
  const load = createRequire(join(folder, 'package.json'));
  const part = (name: string) => {
    try {
      // Nothing is stored, so the native database need not be built: npm install --ignore-scripts is enough.
      const database = load.resolve('sqlite3');
      load.cache[database] ??= Object.assign(new Module(database), { exports: {}, loaded: true });
      return load(`@coaty/consensus.raft/ported/${name}`);
    } catch (thrown) {
      throw new UsageError(
        `no @coaty/consensus.raft in "${folder}": npm install --ignore-scripts --prefix DIR @coaty/consensus.raft`,
        {
          cause: thrown,
        },
      );
    }
  };
  const coaty: Coaty = {
    rawnode: part('rawnode'),
    raft: part('raft'),
    storage: part('storage'),
    logger: part('logger'),
    messages: part('raftpb/raft.pb'),
  };
  return [1, 256].map((batch) => ({
    name: `@coaty/consensus.raft: 3 voters, 256 bytes, ${batch === 1 ? 'one at a time' : `batches of ${batch}`}`,
    unit: 'entry',
    prepare: () => {
      const cluster = new CoatyCluster(coaty);
      return { run: () => cluster.commit(batch) };
    },
  }));
}

class CoatyCluster {
  readonly #members: Map<string, { readonly node: CoatyNode; readonly storage: CoatyStorage }>;
  /** Use a string: the package would encode bytes as a JSON array. */
  readonly #data = 'x'.repeat(256);
  #applied = 0;

  constructor(private readonly coaty: Coaty) {
    const { rawnode, raft, logger } = coaty;
    this.#members = new Map(
      ids.map((id) => {
        const storage = this.#storage();
        const settings = { id, electionTick: 10, heartbeatTick: 1, storage, logger: logger.discardLogger };
        const limits = { maxSizePerMsg: 1024 ** 2, maxInflightMsgs: 256 };
        return [id, { storage, node: rawnode.RawNode.NewRawNode(new raft.RaftConfig({ ...settings, ...limits })) }];
      }),
    );
    this.#members.get('1')?.node.campaign();
    this.#settle();
  }

  /** @returns entries that all members have applied */
  commit(batch: number): number {
    const { Message, Entry, MessageType } = this.coaty.messages;
    const before = this.#applied;
    const entries = Array.from({ length: batch }, () => new Entry({ data: this.#data }));
    this.#members.get('1')?.node.step(new Message({ type: MessageType.MsgProp, from: '1', entries }));
    this.#settle();
    return (this.#applied - before) / ids.length;
  }

  /** Empty except for the members, which are in a snapshot at index 1. */
  #storage(): CoatyStorage {
    const { Snapshot, SnapshotMetadata, ConfState, Entry } = this.coaty.messages;
    const metadata = new SnapshotMetadata({ index: 1, term: 1, confState: new ConfState({ voters: ids }) });
    const ents = [new Entry({ index: 1, term: 1 })];
    return new this.coaty.storage.MemoryStorage({ snapshot: new Snapshot({ metadata }), ents });
  }

  #settle(): void {
    for (let busy = true; busy;) {
      busy = false;
      const sent: CoatyMessage[] = [];
      for (const { node, storage } of this.#members.values()) {
        if (!node.hasReady()) continue;
        busy = true;
        const ready = node.ready();
        storage.Append(ready.entries);
        if (!ready.hardState.isEmptyHardState()) storage.SetHardState(ready.hardState);
        sent.push(...ready.messages);
        this.#applied += ready.committedEntries.length;
        node.advance(ready);
      }
      for (const message of sent) this.#members.get(message.to)?.node.step(message);
    }
  }
}
