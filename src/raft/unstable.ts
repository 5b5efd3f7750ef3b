import type { Entry, Snapshot } from '../gen/raft/v1/raft.js';
import { NO_LIMIT } from './counts.js';
import { FatalRaftError, leavesGap } from './errors.js';
import { entrySize, snapshotIndex, snapshotTerm } from './messages.js';

/**
 * The tail of the log that is not in storage yet. The next `Ready` hands it out.
 *
 * Invariant: entry i has index `offset + i`. Storage, or the pending snapshot, ends at `offset - 1`.
 */
export class Unstable {
  /** A snapshot to install, before the entries. */
  snapshot: Snapshot | undefined = undefined;
  /** Index of the first entry of the tail, or of the next entry if the tail is empty. */
  offset: number;
  #entries: Entry[] = [];

  constructor(offset: number) {
    this.offset = offset;
  }

  /** The number of entries that are not yet stable. */
  get length(): number {
    return this.#entries.length;
  }

  /** Index of the last entry of the whole log. */
  get lastIndex(): number {
    return this.offset + this.length - 1;
  }

  /** Term at `index`, if the tail or the pending snapshot knows it. */
  term(index: number): number | undefined {
    if (index >= this.offset) return this.#entries[index - this.offset]?.term;
    if (this.snapshot !== undefined && snapshotIndex(this.snapshot) === index) return snapshotTerm(this.snapshot);
    return undefined;
  }

  /** A copy of the tail. */
  all(): Entry[] {
    return this.length === 0 ? [] : this.#entries.slice();
  }

  /** Adds entries of [low, high) to `out` within `maxBytes`. If `out` is empty, the first entry always fits. */
  collect(out: Entry[], low: number, high: number, maxBytes: number): void {
    let size = 0;
    for (let index = low; index < high; index++) {
      const entry = this.#entries[index - this.offset];
      if (entry === undefined)
        throw new FatalRaftError(`unstable entry ${index} is out of [${this.offset}, ${this.lastIndex}]`);
      if (maxBytes < NO_LIMIT) {
        size += entrySize(entry);
        if (size > maxBytes && out.length > 0) return;
      }
      out.push(entry);
    }
  }

  /** Drops entries up to `index`, which storage now has. Ignored if that entry has been replaced meanwhile. */
  stableEntries(index: number, term: number): void {
    if (index < this.offset || this.term(index) !== term) return;
    this.#entries = index === this.lastIndex ? [] : this.#entries.slice(index + 1 - this.offset);
    this.offset = index + 1;
  }

  /** Drops the pending snapshot, which storage now has. Ignored if a newer one has replaced it. */
  stableSnapshot(index: number): void {
    if (this.snapshot !== undefined && snapshotIndex(this.snapshot) === index) this.snapshot = undefined;
  }

  /** Replaces the log with a snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshotIndex(snapshot) + 1;
    this.#entries = [];
    this.snapshot = snapshot;
  }

  /** Appends `entries[from…]`, truncating at the first one. The application truncates storage when it writes them. */
  truncateAndAppend(entries: readonly Entry[], from = 0): void {
    if (from >= entries.length) return;
    const first = entries[from] as Entry;
    if (first.index > this.lastIndex + 1) throw leavesGap(first.index, this.lastIndex);
    if (first.index <= this.offset) {
      this.offset = first.index;
      this.#entries = entries.slice(from);
      return;
    }
    if (first.index <= this.lastIndex) this.#entries.length = first.index - this.offset;
    for (let i = from; i < entries.length; i++) this.#entries.push(entries[i] as Entry);
  }
}
