import type { ConfState, Entry, HardState, Snapshot } from '../gen/raft/v1/raft.js';

/** The state that a node starts from. An empty `confState` means that it belongs to no group yet. */
export interface RaftState {
  readonly hardState: HardState;
  readonly confState: ConfState;
  /**
   * The newest snapshot. The first Ready hands this object back if it has data and the application's state needs it.
   * Writing it then must keep the later entries. If storage omits it, the application restores its state itself.
   */
  readonly snapshot?: Snapshot | undefined;
}

/** The parts of a `Ready` that go to storage. */
export interface StorageWrite {
  readonly snapshot?: Snapshot | undefined;
  readonly entries: readonly Entry[];
  readonly hs?: HardState | undefined;
}

/**
 * Why the core reads entries (raft-rs `GetEntriesContext`). Storage that fetches in the background throws
 * `LogTemporarilyUnavailableError`, and later passes the context to `RawNode.onEntriesFetched`.
 */
export type GetEntriesContext =
  | { readonly kind: 'send-append'; readonly to: number; readonly term: number; readonly aggressively: boolean }
  | { readonly kind: 'empty'; readonly canAsync: boolean }
  | { readonly kind: 'gen-ready' }
  | { readonly kind: 'transfer-leader' }
  | { readonly kind: 'commit-by-vote' };

/** Whether storage may answer a request of this kind later. */
export function canAsync(context: GetEntriesContext): boolean {
  return context.kind === 'send-append' || (context.kind === 'empty' && context.canAsync);
}

/**
 * Synchronous read access to the stable log, hard state and configuration (raft-rs `Storage`). The application writes
 * them from each `Ready`. Indexes are contiguous. Any error other than those listed below is fatal.
 *
 * Each of these is **one write**: a crash must leave all of it or none.
 *
 * 1. A snapshot from a Ready, its configuration, and the removal of the old log.
 * 2. An entry, and the removal of all old entries from its index on.
 * 3. The hard state: term, vote and commit.
 * 4. The configuration.
 * 5. A compaction, and the term of the last entry that it removes.
 * 6. The application's state and its applied index, if the state is durable.
 *
 * A Ready must become durable at once, or in the order 1, 2, 3. Writes 4 and 6 follow in any order. The core recovers
 * from a crash between any two. It derives a missed write 4 from the log, so a custom storage must repeat that write
 * before it compacts: after a start, store `raft.tracker.toConfState()`. Compact only entries that a snapshot covers.
 * `raftctl/raft/storage-tests` tests a storage.
 */
export interface Storage {
  /** Called once, when the node is created. */
  initialState(): RaftState;
  /**
   * Entries of [low, high) within `maxBytes` encoded bytes, but at least one unless the range is empty.
   * @throws CompactedError if low < firstIndex(); LogTemporarilyUnavailableError if the context allows it
   */
  entries(low: number, high: number, maxBytes: number, context: GetEntriesContext): Entry[];
  /**
   * Term of an entry in [firstIndex() - 1, lastIndex()].
   * @throws CompactedError below, UnavailableError above
   */
  term(index: number): number;
  /** One more than the last compacted index; 1 for a new log. */
  firstIndex(): number;
  /** Index of the last entry; firstIndex() - 1 if the log is empty. */
  lastIndex(): number;
  /**
   * The most recent snapshot, of an index >= requestIndex, for peer `to`.
   * @throws SnapshotTemporarilyUnavailableError if it is not ready: the core tries again later
   */
  snapshot(requestIndex: number, to: number): Snapshot;
}
