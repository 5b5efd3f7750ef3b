import type { ConfState, Entry, HardState, Snapshot } from '../gen/raft/v1/raft.js';

/** The state that a node starts from. An empty `confState` means that it belongs to no group yet. */
export interface RaftState {
  readonly hardState: HardState;
  readonly confState: ConfState;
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
