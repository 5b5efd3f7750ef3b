import type { ConfState, Entry, HardState, Snapshot } from '../gen/raft/v1/raft.js';
import { copyArgument } from './copies.js';
import { isCount } from './counts.js';
import {
  CompactedError,
  FatalRaftError,
  LogTemporarilyUnavailableError,
  leavesGap,
  RaftError,
  SnapshotOutOfDateError,
  SnapshotTemporarilyUnavailableError,
  UnavailableError,
} from './errors.js';
import { caughtUp } from './guarded-changes.js';
import { EMPTY, emptyConfState, newEntry, pageEnd, snapshotIndex, snapshotTerm } from './messages.js';
import { canAsync, type GetEntriesContext, type RaftState, type Storage, type StorageWrite } from './storage.js';

/**
 * `Storage` in memory, for tests, simulations and examples. A dummy entry keeps the term of `firstIndex() - 1`, so that
 * a follower at exactly that index needs no snapshot.
 */
export class MemStorage implements Storage {
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  #confState: ConfState = emptyConfState();
  #snapshot: Snapshot = { data: EMPTY, metadata: { confState: emptyConfState(), index: 0, term: 0 } };
  /** Invariant: never empty; [0] is the dummy; entry i has index #offset + i. */
  #entries: Entry[] = [newEntry(0, EMPTY, EMPTY)];
  /** Index of the dummy. */
  #offset = 0;
  /**
   * False until a running node has applied entries from it, or written a snapshot to it. Until then it may be a copy,
   * just loaded from the application's own files. A snapshot that is handed back would go to those files, and replace
   * the later entries there.
   */
  protected isOriginal = false;
  #hasNodeStarted = false;
  #snapshotUnavailableOnce = false;
  #logUnavailable = false;
  #fetchContext: GetEntriesContext | undefined;

  /**
   * Founds a group: give each first member the same lists. A node that joins later starts with `new MemStorage()`,
   * and learns the members from the leader.
   */
  static withConfState(confState: Partial<ConfState>): MemStorage {
    const storage = new MemStorage();
    storage.initializeWithConfState(MemStorage.firstConfState(confState));
    return storage;
  }

  /** Completes the lists of the founders. A misspelt one would give a group that never elects a leader. */
  protected static firstConfState(founders: Partial<ConfState>): ConfState {
    const empty = emptyConfState();
    const unknown = founders.voters ? undefined : Object.keys(founders).find((name) => !(name in empty));
    if (unknown === undefined) return { ...empty, ...founders };
    const given = Array.isArray(founders) ? 'an array' : `{ ${unknown} }`;
    throw new RaftError('config-invalid', `give the first members as { voters: [1, 2, 3] }, not as ${given}`);
  }

  /** Sets the initial configuration. Throws if there already is one. */
  initializeWithConfState(confState: ConfState): void {
    if (this.#confState.voters.length + this.#confState.learners.length > 0) {
      throw new RaftError('config-invalid', 'storage has a configuration already');
    }
    this.setConfState(confState);
  }

  initialState(): RaftState {
    this.#hasNodeStarted = true;
    const index = snapshotIndex(this.#snapshot);
    const snapshot = index > 0 && (this.isOriginal || index === this.lastIndex()) ? this.#snapshot : undefined;
    return { hardState: { ...this.#hardState }, confState: this.#confState, snapshot };
  }

  entries(low: number, high: number, maxBytes: number, context: GetEntriesContext): Entry[] {
    if (low < this.firstIndex()) throw new CompactedError();
    if (high > this.lastIndex() + 1) throw new UnavailableError();
    if (this.#logUnavailable && canAsync(context)) {
      this.#fetchContext = context;
      throw new LogTemporarilyUnavailableError();
    }
    if (context.kind === 'gen-ready') this.isOriginal = true;
    const from = low - this.#offset;
    return this.#entries.slice(from, pageEnd(this.#entries, from, high - this.#offset, maxBytes));
  }

  term(index: number): number {
    if (index < this.#offset) throw new CompactedError();
    const entry = this.#entries[index - this.#offset];
    if (entry === undefined) throw new UnavailableError();
    return entry.term;
  }

  firstIndex(): number {
    return this.#offset + 1;
  }

  lastIndex(): number {
    return this.#offset + this.#entries.length - 1;
  }

  snapshot(requestIndex: number, _to: number): Snapshot {
    if (this.#snapshotUnavailableOnce) {
      this.#snapshotUnavailableOnce = false;
      throw new SnapshotTemporarilyUnavailableError();
    }
    if (snapshotIndex(this.#snapshot) < Math.max(1, requestIndex)) throw new SnapshotTemporarilyUnavailableError();
    return this.#snapshot;
  }

  /** A copy of the stored term, vote and commit index. */
  get hardState(): HardState {
    return { ...this.#hardState };
  }

  /** Stores the snapshot, entries and hard state of a Ready. */
  write(ready: StorageWrite): void {
    const { snapshot, entries, hs } = ready;
    if (snapshot !== undefined) this.applySnapshot(snapshot);
    this.append(entries);
    if (hs !== undefined) this.setHardState(hs);
  }

  /** Stores the `hs` of a Ready. */
  setHardState(hardState: HardState): void {
    const { term, vote, commit } = hardState;
    this.#hardState = { term, vote, commit };
  }

  /** The stored configuration. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** Stores the result of `RawNode.applyConfChange`. */
  setConfState(confState: ConfState): void {
    this.#confState = confState;
  }

  /**
   * Appends entries, truncating the log at the first one. Skips entries that are already compacted.
   * @throws FatalRaftError if they leave a gap
   */
  append(entries: readonly Entry[]): void {
    let from = 0;
    while (from < entries.length && (entries[from] as Entry).index <= this.#offset) from++;
    if (from === entries.length) return;
    const first = entries[from] as Entry;
    if (first.index > this.lastIndex() + 1) throw leavesGap(first.index, this.lastIndex());
    if (first.index <= this.lastIndex()) this.#entries.length = first.index - this.#offset;
    for (let i = from; i < entries.length; i++) this.#entries.push(entries[i] as Entry);
  }

  /**
   * Discards entries up to and including `index`, but keeps its term. Does nothing if it is already compacted.
   * @throws FatalRaftError if `index` is after the last entry
   */
  compact(index: number): void {
    if (index <= this.#offset) return;
    this.#checkInLog('compact', index);
    const dummy = dummyAt(index, this.term(index));
    this.#entries = this.#entries.slice(index - this.#offset);
    this.#entries[0] = dummy;
    this.#offset = index;
  }

  /**
   * Replaces the log with a snapshot. It may have the index of the stored one, because a follower can request that.
   * @throws SnapshotOutOfDateError if it is older than the stored snapshot or the compacted index
   */
  applySnapshot(snapshot: Snapshot): void {
    const index = snapshotIndex(snapshot);
    // See `RaftState.snapshot`. The later entries may be acknowledged, so they must stay.
    const isStored = index === snapshotIndex(this.#snapshot) && snapshotTerm(snapshot) === snapshotTerm(this.#snapshot);
    if (isStored && index >= this.#offset && index < this.lastIndex()) return;
    if (index < snapshotIndex(this.#snapshot) || index < this.#offset) throw new SnapshotOutOfDateError();
    if (this.#hasNodeStarted) this.isOriginal = true;
    this.resetLog(index, snapshotTerm(snapshot), snapshot);
    this.#confState = snapshot.metadata?.confState ?? emptyConfState();
    const { term, vote, commit } = this.#hardState;
    this.#hardState = { term: Math.max(term, snapshotTerm(snapshot)), vote, commit: Math.max(commit, index) };
  }

  /**
   * Stores a snapshot of the applied state at `index`, for peers that lag. If nothing was applied since the stored
   * snapshot, that one is kept and returned.
   * @throws SnapshotOutOfDateError if a newer one is stored; FatalRaftError if `index` is after the last entry
   */
  createSnapshot(index: number, confState: ConfState, data: Uint8Array): Snapshot {
    if (index === snapshotIndex(this.#snapshot)) return this.#snapshot;
    if (index < snapshotIndex(this.#snapshot)) throw new SnapshotOutOfDateError();
    this.#checkInLog('snapshot', index);
    // A crash may have kept the application from storing a change. The log is about to lose it too.
    const applied = this.#entries.slice(1, index + 1 - this.#offset);
    const metadata = { confState: caughtUp(confState, applied), index, term: this.term(index) };
    this.#snapshot = { data: copyArgument('the data of a snapshot', data), metadata };
    this.#confState = caughtUp(this.#confState, applied);
    return this.#snapshot;
  }

  /** Starts an empty log after this entry. */
  protected resetLog(index: number, term: number, snapshot = this.#snapshot): void {
    this.#snapshot = snapshot;
    this.#entries = [dummyAt(index, term)];
    this.#offset = index;
  }

  /** For tests: makes the next `snapshot` call fail as temporarily unavailable. */
  triggerSnapshotUnavailable(): void {
    this.#snapshotUnavailableOnce = true;
  }

  /** For tests: makes `entries` fail as temporarily unavailable if the context allows it. */
  triggerLogUnavailable(on: boolean): void {
    this.#logUnavailable = on;
  }

  /** For tests: the context of the last such call, for `RawNode.onEntriesFetched`. */
  takeEntriesContext(): GetEntriesContext | undefined {
    const context = this.#fetchContext;
    this.#fetchContext = undefined;
    return context;
  }

  #checkInLog(operation: string, index: number): void {
    if (!isCount(index)) throw new RaftError('invalid-argument', `${operation} needs an index, not ${index}`);
    const last = this.lastIndex();
    if (index > last) throw new FatalRaftError(`${operation} ${index} is after the last entry, ${last}`);
  }
}

function dummyAt(index: number, term: number): Entry {
  return { entryType: 0, term, index, data: EMPTY, context: EMPTY };
}
