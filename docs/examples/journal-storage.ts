import {
  CompactedError,
  type ConfState,
  type Entry,
  type HardState,
  limitSize,
  type RaftState,
  type Snapshot,
  SnapshotTemporarilyUnavailableError,
  type Storage,
  type StorageWrite,
  UnavailableError,
} from 'raftctl/raft';

/** One record of the journal. In a file it would be a line or a frame, with a checksum. */
export type JournalRecord =
  | { readonly kind: 'entry'; readonly entry: Entry }
  | { readonly kind: 'hard-state'; readonly hardState: HardState }
  | { readonly kind: 'configuration'; readonly confState: ConfState }
  | { readonly kind: 'snapshot'; readonly snapshot: Snapshot; readonly keepsLog: boolean }
  | { readonly kind: 'compacted'; readonly index: number };

/**
 * A custom `Storage`: an append-only journal, and the state that results from it. A restart replays the journal.
 *
 * The core needs contiguous indexes and the term before the first entry. Each record must be atomic: see `Storage`.
 */
export class JournalStorage implements Storage {
  readonly #journal: JournalRecord[];
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  #confState: ConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
  #snapshot: Snapshot | undefined;
  /** Index and term of the entry before the first. */
  #before = { index: 0, term: 0 };
  #entries: Entry[] = [];

  /** @param journal the records from before a restart; new ones are appended to it */
  constructor(journal: JournalRecord[] = []) {
    this.#journal = journal;
    for (const record of journal) this.#take(record);
  }

  // Reads by the core.

  initialState(): RaftState {
    return { hardState: this.#hardState, confState: this.#confState };
  }

  firstIndex(): number {
    return this.#before.index + 1;
  }

  lastIndex(): number {
    return this.#before.index + this.#entries.length;
  }

  entries(low: number, high: number, maxBytes: number): Entry[] {
    if (low < this.firstIndex()) throw new CompactedError();
    if (high > this.lastIndex() + 1) throw new UnavailableError();
    return limitSize(this.#entries.slice(low - this.firstIndex(), high - this.firstIndex()), maxBytes);
  }

  term(index: number): number {
    if (index < this.#before.index) throw new CompactedError();
    if (index === this.#before.index) return this.#before.term;
    const entry = this.#entries[index - this.firstIndex()];
    if (entry === undefined) throw new UnavailableError();
    return entry.term;
  }

  snapshot(requestIndex: number): Snapshot {
    const index = this.#snapshot?.metadata?.index ?? 0;
    // The core asks again later.
    if (this.#snapshot === undefined || index < requestIndex) throw new SnapshotTemporarilyUnavailableError();
    return this.#snapshot;
  }

  // Writes by the application.

  /** Writes a Ready in order: the snapshot replaces the log, then the entries follow. */
  write({ snapshot, entries, hs }: StorageWrite): void {
    const records: JournalRecord[] = [];
    if (snapshot !== undefined) records.push({ kind: 'snapshot', snapshot, keepsLog: false });
    for (const entry of entries) records.push({ kind: 'entry', entry });
    if (hs !== undefined) records.push({ kind: 'hard-state', hardState: hs });
    this.#append(records);
  }

  /** Stores the result of `RawNode.applyConfChange`, or the initial configuration. */
  setConfState(confState: ConfState): void {
    this.#append([{ kind: 'configuration', confState }]);
  }

  /** Keeps the state of the application at an applied index, for peers that lag too far behind. */
  createSnapshot(index: number, confState: ConfState, data: Uint8Array): void {
    const snapshot = { data, metadata: { index, term: this.term(index), confState } };
    this.#append([{ kind: 'snapshot', snapshot, keepsLog: true }]);
  }

  /** Discards entries up to and including `index`. */
  compact(index: number): void {
    if (index >= this.firstIndex()) this.#append([{ kind: 'compacted', index }]);
  }

  #append(records: readonly JournalRecord[]): void {
    // A record that throws must stay out of the journal, or every restart would throw too.
    for (const record of records) this.#take(record);
    this.#journal.push(...records);
  }

  /** Applies a record, either just written or replayed after a restart. */
  #take(record: JournalRecord): void {
    switch (record.kind) {
      case 'entry': {
        // An entry truncates the log at its index.
        this.#entries.length = record.entry.index - this.firstIndex();
        this.#entries.push(record.entry);
        return;
      }
      case 'hard-state':
        this.#hardState = record.hardState;
        return;
      case 'configuration':
        this.#confState = record.confState;
        return;
      case 'snapshot':
        this.#snapshot = record.snapshot;
        if (!record.keepsLog) this.#beginBehind(record.snapshot);
        return;
      case 'compacted': {
        const term = this.term(record.index);
        this.#entries = this.#entries.slice(record.index - this.#before.index);
        this.#before = { index: record.index, term };
      }
    }
  }

  #beginBehind({ metadata }: Snapshot): void {
    if (metadata?.confState === undefined) throw new Error('a snapshot has metadata');
    const { index, term, confState } = metadata;
    this.#entries = [];
    this.#before = { index, term };
    this.#confState = confState;
  }
}
