import type { Entry, Snapshot } from '../gen/raft/v1/raft.js';
import { isCount } from './counts.js';
import {
  CompactedError,
  FatalRaftError,
  LogTemporarilyUnavailableError,
  SnapshotTemporarilyUnavailableError,
  UnavailableError,
} from './errors.js';
import { entriesSize, snapshotIndex } from './messages.js';
import { canAsync, type GetEntriesContext, type RaftState, type Storage } from './storage.js';
import { Unstable } from './unstable.js';

const FOR_READY: GetEntriesContext = { kind: 'gen-ready' };

/** Index and term identify an entry in every log of the group. */
export interface EntryId {
  readonly index: number;
  readonly term: number;
}

/** The last entry at which this log and a peer's log may still match. */
export interface ConflictPoint {
  readonly index: number;
  /** Undefined if the entry is compacted or missing. */
  readonly term: number | undefined;
}

/**
 * The log: the entries in storage, followed by the unstable tail.
 *
 * ```
 *   compacted │ first … applied … committed │ … │ last
 *             │ ←──── storage ────→ offset ←─ unstable ─→
 *             │        … persisted
 * ```
 *
 * Invariants: persisted < unstable.offset, and applied <= committed <= last. The second may not hold after a crash of a
 * node that applied unpersisted entries.
 */
export class RaftLog {
  readonly unstable: Unstable;
  /** Highest index known to be on a quorum. */
  committed: number;
  /** Highest index known to be durable here. Decreases when entries are replaced. */
  persisted: number;
  /** Highest index that the application said it has applied. */
  applied: number;
  /** How far past `persisted` committed entries may be handed out. */
  maxApplyUnpersistedLogLimit = 0;
  /** Index of a snapshot that storage has but that is not durable yet; 0: none. */
  snapshotInFlight = 0;
  /** Set when storage has failed. The node produces no Ready after that. */
  failure: FatalRaftError | undefined;

  /** @param applyUnstableEntries see `Config.applyUnstableEntries` */
  constructor(
    readonly store: Storage,
    readonly applyUnstableEntries: boolean,
  ) {
    const first = this.#ask('failed to say where it begins', () => store.firstIndex());
    const last = this.#ask('failed to say where it ends', () => store.lastIndex());
    if (!isCount(first - 1) || !isCount(last) || last < first - 1) {
      throw new FatalRaftError(`storage begins at ${first} and ends at ${last}`);
    }
    this.committed = first - 1;
    this.applied = first - 1;
    this.persisted = last;
    this.unstable = new Unstable(last + 1);
  }

  /** The hard state and configuration in storage. */
  initialState(): RaftState {
    return this.#ask('failed to give its initial state', () => this.store.initialState());
  }

  /** Index of the first entry that can be read. */
  firstIndex(): number {
    const snapshot = this.unstable.snapshot;
    if (snapshot !== undefined) return snapshotIndex(snapshot) + 1;
    try {
      return this.store.firstIndex();
    } catch (thrown) {
      throw this.#failed('failed to say where it begins', thrown);
    }
  }

  /** Index of the last entry, stable or not. */
  lastIndex(): number {
    return this.unstable.lastIndex;
  }

  /** Term of the last entry. */
  lastTerm(): number {
    const term = this.term(this.lastIndex());
    if (term === undefined) throw this.#failed('does not know the term of the last entry', this.lastIndex());
    return term;
  }

  /** Term of the entry at `index`; undefined outside [firstIndex() - 1, lastIndex()]. */
  term(index: number): number | undefined {
    const unstable = this.unstable;
    if (index >= unstable.offset || unstable.snapshot !== undefined) return unstable.term(index);
    try {
      return this.store.term(index);
    } catch (thrown) {
      if (thrown instanceof CompactedError || thrown instanceof UnavailableError) return undefined;
      throw this.#failed(`failed to give the term of ${index}`, thrown);
    }
  }

  /** Whether the entry at `index` exists and has `term`. */
  matchTerm(index: number, term: number): boolean {
    return this.term(index) === term;
  }

  /** Whether a log with this last entry is at least as up to date as this one (Paper §5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    const ownTerm = this.lastTerm();
    return lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= this.lastIndex());
  }

  /**
   * Entries of [low, high) within `maxBytes`, but at least one unless the range is empty. Storage may return fewer.
   * @throws CompactedError if low < firstIndex(); LogTemporarilyUnavailableError if the context allows it
   */
  slice(low: number, high: number, maxBytes: number, context: GetEntriesContext): Entry[] {
    if (low >= high) return [];
    if (high > this.lastIndex() + 1) throw new FatalRaftError(`slice [${low}, ${high}) ends after ${this.lastIndex()}`);
    const { unstable } = this;
    if (low >= unstable.offset) {
      const entries: Entry[] = [];
      unstable.collect(entries, low, high, maxBytes);
      return entries;
    }
    if (low < this.firstIndex()) throw new CompactedError();
    const cut = Math.min(high, unstable.offset);
    const entries = this.#stored(low, cut, maxBytes, context);
    if (cut === high || entries.length < cut - low) return entries;
    unstable.collect(entries, unstable.offset, high, maxBytes - entriesSize(entries));
    return entries;
  }

  #stored(low: number, high: number, maxBytes: number, context: GetEntriesContext): Entry[] {
    let entries: Entry[];
    try {
      entries = this.store.entries(low, high, maxBytes, context);
    } catch (thrown) {
      if (thrown instanceof CompactedError) throw thrown;
      if (thrown instanceof LogTemporarilyUnavailableError && canAsync(context)) throw thrown;
      throw this.#failed('failed to give entries', thrown);
    }
    const count = entries.length;
    if (count === 0) throw this.#failed('gave none of the entries', `[${low}, ${high})`);
    // Extra entries would be mistaken for committed ones.
    if (count > high - low || entries[0]?.index !== low || entries[count - 1]?.index !== low + count - 1) {
      throw this.#failed('gave other entries than', `[${low}, ${high})`);
    }
    return entries;
  }

  /** Entries from `low` to the end, within `maxBytes`. */
  entries(low: number, maxBytes: number, context: GetEntriesContext): Entry[] {
    return this.slice(low, this.lastIndex() + 1, maxBytes, context);
  }

  /** Passes pages of [low, high) to `visit` until it returns false. A storage error here does not set `failure`. */
  scan(
    low: number,
    high: number,
    pageBytes: number,
    context: GetEntriesContext,
    visit: (entries: readonly Entry[]) => boolean,
  ): void {
    const { failure } = this;
    try {
      for (let next = low; next < high;) {
        const page = this.slice(next, high, pageBytes, context);
        if (!visit(page)) return;
        next += page.length;
      }
    } finally {
      this.failure = failure;
    }
  }

  /** Appends `entries[from…]`, truncating the log at the first one. Committed entries must not be replaced. */
  append(entries: readonly Entry[], from = 0): void {
    if (from >= entries.length) return;
    const first = entries[from] as Entry;
    if (first.index <= this.committed) {
      throw new FatalRaftError(`entry ${first.index} would replace a committed one (committed is ${this.committed})`);
    }
    if (first.index <= this.persisted) this.persisted = first.index - 1;
    this.unstable.truncateAndAppend(entries, from);
  }

  /**
   * Appends a leader's entries, which are contiguous from prevIndex + 1. It starts at the first entry that differs, so
   * that a delayed message does not truncate newer entries (Paper §5.3).
   * @returns false if the log has no entry (prevIndex, prevTerm)
   */
  maybeAppend(prevIndex: number, prevTerm: number, commit: number, entries: readonly Entry[]): boolean {
    if (!this.matchTerm(prevIndex, prevTerm)) return false;
    this.append(entries, this.findConflict(prevIndex, entries));
    this.commitTo(Math.min(commit, prevIndex + entries.length));
    return true;
  }

  /** Position of the first entry that this log does not have, entries.length if it has all. */
  findConflict(prevIndex: number, entries: readonly Entry[]): number {
    const at = entries.findIndex(({ term }, i) => !this.matchTerm(prevIndex + 1 + i, term));
    return at < 0 ? entries.length : at;
  }

  /** The largest index <= `index` whose term is <= `term`. It lets a retry skip a whole term (Paper §5.3). */
  findConflictByTerm(index: number, term: number): ConflictPoint {
    for (let at = index; ; at--) {
      const own = this.term(at);
      if (own === undefined || own <= term) return { index: at, term: own };
    }
  }

  /** Raises `committed`; never lowers it. */
  commitTo(index: number): void {
    if (index <= this.committed) return;
    if (index > this.lastIndex())
      throw new FatalRaftError(`commit index ${index} is after the last entry, ${this.lastIndex()}`);
    this.committed = index;
  }

  /** Commits up to `index` if that entry has `term`: only current-term entries commit by count (Paper §5.4.2). */
  maybeCommit(index: number, term: number): boolean {
    if (index <= this.committed || !this.matchTerm(index, term)) return false;
    this.committed = index;
    return true;
  }

  /** Whether a snapshot is not durable yet. No committed entries are handed out meanwhile. */
  hasPendingSnapshot(): boolean {
    return this.unstable.snapshot !== undefined || this.snapshotInFlight !== 0;
  }

  /** Highest index that may be handed out for apply. */
  #appliable(): number {
    if (this.applyUnstableEntries) return this.committed;
    return Math.min(this.committed, this.persisted + this.maxApplyUnpersistedLogLimit);
  }

  /** Whether there are committed entries after `since` that may be applied. */
  hasNextEntriesSince(since: number): boolean {
    return since < this.#appliable() && !this.hasPendingSnapshot();
  }

  /** Committed entries after `since` that may be applied, within `maxBytes`, at least one if there is any. */
  nextEntriesSince(since: number, maxBytes: number): Entry[] {
    if (!this.hasNextEntriesSince(since)) return [];
    if (since + 1 < this.firstIndex()) throw compactedTooFar(this.firstIndex() - 1, since + 1);
    return this.slice(since + 1, this.#appliable() + 1, maxBytes, FOR_READY);
  }

  /**
   * Records that entries up to (index, term) are durable.
   * @param bound the first index that a write in flight will replace; an older write proves nothing from there on
   */
  maybePersist(index: number, term: number, bound: number): void {
    if (index > this.persisted && index < bound && index < this.unstable.offset && this.matchTerm(index, term)) {
      this.persisted = index;
    }
  }

  /** Records that the snapshot at this index is durable. */
  persistSnapshot(index: number): void {
    if (this.snapshotInFlight === index) this.snapshotInFlight = 0;
    this.persisted = Math.max(this.persisted, index);
  }

  /** Records that storage now has the pending snapshot. */
  stableSnapshot(index: number): void {
    this.unstable.stableSnapshot(index);
    this.snapshotInFlight = index;
  }

  /** The snapshot to send to a peer; undefined if none is available right now. */
  snapshot(requestIndex: number, to: number): Snapshot | undefined {
    const pending = this.unstable.snapshot;
    if (pending !== undefined && snapshotIndex(pending) >= requestIndex) return pending;
    let snapshot: Snapshot;
    try {
      snapshot = this.store.snapshot(requestIndex, to);
    } catch (thrown) {
      if (thrown instanceof SnapshotTemporarilyUnavailableError) return undefined;
      throw this.#failed('failed to give a snapshot', thrown);
    }
    // A peer could not continue from a snapshot that ends before the log begins.
    return snapshotIndex(snapshot) >= Math.max(1, this.firstIndex() - 1) ? snapshot : undefined;
  }

  /** Replaces the log with a snapshot. */
  restore(snapshot: Snapshot): void {
    this.persisted = Math.min(this.persisted, this.committed);
    this.committed = snapshotIndex(snapshot);
    this.unstable.restore(snapshot);
  }

  /** Calls storage and treats any error as fatal. */
  #ask<T>(failing: string, question: () => T): T {
    try {
      return question();
    } catch (thrown) {
      throw this.#failed(failing, thrown);
    }
  }

  /** @param detail the error from storage, or the request */
  #failed(what: string, detail: unknown): FatalRaftError {
    this.failure = new FatalRaftError(`storage ${what}: ${detail instanceof Error ? detail.message : detail}`);
    return this.failure;
  }
}

function compactedTooFar(compacted: number, next: number): FatalRaftError {
  return new FatalRaftError(
    `the log is compacted up to ${compacted}, but entry ${next} is not applied: compact only applied entries`,
  );
}
