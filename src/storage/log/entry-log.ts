import { assert } from '../../base/assert.js';
import type { Entry } from '../../gen/raft/v1/raft.js';
import { LogBounds } from '../../gen/raftctl/v1/storage.js';
import { CompactedError, UnavailableError } from '../../raft/errors.js';
import { damagedEntry } from '../damage.js';
import type { Environment } from '../database/environment.js';
import type { StoredState } from '../database/meta-records.js';
import { CHECKSUM_BYTES, checksumOf } from '../database/sealed-record.js';
import { ENTRY_OVERHEAD_BYTES, LOG_TAIL_BYTES_MAX, VERIFIED_BYTES_MAX, VERIFIED_ENTRIES_MAX } from '../limits.js';
import { decodeLogRecord, encodeLogRecord, isIntact, type LogRecord, logKey } from './log-record.js';

/** Indexes [from, to] that are still on disk but no longer in the log. Empty if `from > to`. */
export interface Leftover {
  readonly from: number;
  readonly to: number;
}

interface LoadedEntry {
  readonly entry: Entry;
  /** Encoded size. */
  readonly bytes: number;
  readonly checksum: number;
  /** Number of the write that stores it. */
  readonly write: number;
}

/** The log in a database. */
export function openLog({ log }: Environment, { bounds }: StoredState): EntryLog {
  return new EntryLog(bounds, log.bytes, (index) => log.get(logKey(index)));
}

/**
 * The Raft log. Its bounds say which entries count; records outside them are leftovers. Recent entries are in memory.
 * Older ones are read from disk and verified on every read. The caller writes the records and the bounds.
 */
export class EntryLog {
  #bounds: LogBounds;
  #bytes: number;
  /** The last entries of the log, without a gap. All earlier entries are settled. */
  #tail: LoadedEntry[] = [];
  #tailBytes = 0;

  /** @param bytes approximate size of the entries on disk */
  constructor(
    bounds: LogBounds,
    bytes: number,
    private readonly read: (index: number) => Uint8Array | undefined,
    private readonly tailBytesMax = LOG_TAIL_BYTES_MAX,
  ) {
    this.#bounds = bounds;
    this.#bytes = bytes;
  }

  get bounds(): LogBounds {
    return this.#bounds;
  }

  /** Approximate size of the entries. Removed entries are assumed to have the average size. */
  get bytes(): number {
    return Math.round(this.#bytes);
  }

  get firstIndex(): number {
    return this.#bounds.truncatedIndex + 1;
  }

  get lastIndex(): number {
    return this.#bounds.lastIndex;
  }

  /** @throws CompactedError, UnavailableError, RaftctlError E_CORRUPT */
  term(index: number): number {
    if (index < this.#bounds.truncatedIndex) throw new CompactedError();
    if (index > this.#bounds.lastIndex) throw new UnavailableError();
    if (index === this.#bounds.truncatedIndex) return this.#bounds.truncatedTerm;
    return this.entry(index).term;
  }

  /** The entry at an index within the bounds. @throws RaftctlError E_CORRUPT */
  entry(index: number): Entry {
    return (this.#cached(index) ?? this.#load(index)).entry;
  }

  /**
   * Entries of [low, high), up to an encoded size of `maxBytes`, but at least one.
   * @throws CompactedError, UnavailableError, RaftctlError E_CORRUPT
   */
  entries(low: number, high: number, maxBytes: number): Entry[] {
    if (low < this.firstIndex) throw new CompactedError();
    if (high > this.lastIndex + 1) throw new UnavailableError();
    const entries: Entry[] = [];
    let bytes = 0;
    let checksum: number | undefined;
    for (let index = low; index < high; index++) {
      const loaded = this.#cached(index) ?? this.#load(index, checksum);
      bytes += loaded.bytes;
      if (entries.length > 0 && bytes > maxBytes) break;
      entries.push(loaded.entry);
      checksum = loaded.checksum;
    }
    return entries;
  }

  /**
   * Truncates the log before the first of `entries`, then appends them.
   * @param write number of the write that stores them; see `onSettled`
   * @returns the records to write, and the leftover if the log got shorter
   */
  append(entries: readonly Entry[], write: number): { records: readonly LogRecord[]; leftover: Leftover } {
    const { truncatedIndex, truncatedTerm, truncatedChecksum, lastIndex: oldLast } = this.#bounds;
    const from = entries[0]?.index ?? oldLast + 1;
    assert(from > truncatedIndex, `entry ${from} is appended, but the log is compacted up to ${truncatedIndex}`);
    assert(from <= oldLast + 1, `entry ${from} is appended to a log that ends at ${oldLast}`);
    let checksum = this.#checksumAt(from - 1);
    if (from <= oldLast) {
      this.#bytes *= (from - 1 - truncatedIndex) / (oldLast - truncatedIndex);
      this.#setTail(this.#tail.filter(({ entry }) => entry.index < from));
    }
    const records: LogRecord[] = [];
    for (const entry of entries) {
      assert(entry.index === from + records.length, `entry ${entry.index} follows entry ${from + records.length - 1}`);
      const record = encodeLogRecord(checksum, entry);
      checksum = record.checksum;
      const bytes = record.bytes.length;
      this.#tail.push({ entry, bytes, checksum, write });
      this.#tailBytes += bytes + ENTRY_OVERHEAD_BYTES;
      this.#bytes += bytes;
      records.push(record);
    }
    const lastIndex = from - 1 + records.length;
    this.#bounds = { truncatedIndex, truncatedTerm, truncatedChecksum, lastIndex, lastChecksum: checksum };
    return { records, leftover: { from: lastIndex + 1, to: oldLast } };
  }

  /** Empties the log and starts a new checksum chain. The next entry is the one after `index`. */
  restart(index: number, term: number): Leftover {
    const leftover = { from: this.firstIndex, to: this.lastIndex };
    this.#setTail([]);
    this.#bytes = 0;
    this.#bounds = LogBounds.create({ truncatedIndex: index, truncatedTerm: term, lastIndex: index });
    return leftover;
  }

  /** Compacts up to and including `index`, which must be in the log. */
  compact(index: number): Leftover {
    assert(this.holds(index), `cannot compact up to ${index}: the log is [${this.firstIndex}, ${this.lastIndex}]`);
    const leftover = { from: this.firstIndex, to: index };
    this.#bytes *= (this.lastIndex - index) / (this.lastIndex - this.#bounds.truncatedIndex);
    const truncatedTerm = this.term(index);
    const truncatedChecksum = this.#checksumAt(index);
    this.#bounds = { ...this.#bounds, truncatedIndex: index, truncatedTerm, truncatedChecksum };
    this.#setTail(this.#tail.filter(({ entry }) => entry.index > index));
    return leftover;
  }

  /** The database has `write` and all earlier writes. Their entries may now be evicted from memory. */
  onSettled(write: number): void {
    let evicted = 0;
    for (const oldest of this.#tail) {
      if (this.#tailBytes <= this.tailBytesMax || oldest.write > write) break;
      this.#tailBytes -= oldest.bytes + ENTRY_OVERHEAD_BYTES;
      evicted++;
    }
    this.#tail.splice(0, evicted);
  }

  /** Whether an index is within the bounds. */
  holds(index: number): boolean {
    return index > this.#bounds.truncatedIndex && index <= this.#bounds.lastIndex;
  }

  /** Verifies and caches the end of the log. Returns the number of entries. @throws RaftctlError E_CORRUPT */
  verifyTail(): number {
    const { truncatedIndex, truncatedChecksum, lastIndex, lastChecksum } = this.#bounds;
    if (lastIndex === truncatedIndex && lastChecksum !== truncatedChecksum) {
      throw damagedEntry(lastIndex + 1, 'it does not follow the compacted entries');
    }
    const verified: LoadedEntry[] = [];
    const lowest = Math.max(this.firstIndex, lastIndex - VERIFIED_ENTRIES_MAX + 1);
    for (let index = lastIndex, bytes = 0; index >= lowest && bytes < VERIFIED_BYTES_MAX; index--) {
      const loaded = this.#load(index);
      verified.push(loaded);
      bytes += loaded.bytes;
    }
    this.#setTail(verified.toReversed());
    this.onSettled(0);
    return verified.length;
  }

  #setTail(tail: LoadedEntry[]): void {
    this.#tail = tail;
    this.#tailBytes = tail.reduce((sum, { bytes }) => sum + bytes + ENTRY_OVERHEAD_BYTES, 0);
  }

  #cached(index: number): LoadedEntry | undefined {
    const first = this.#tail[0]?.entry.index;
    return first === undefined || index < first ? undefined : this.#tail[index - first];
  }

  #checksumAt(index: number): number {
    const { truncatedIndex, truncatedChecksum, lastIndex, lastChecksum } = this.#bounds;
    if (index === lastIndex) return lastChecksum;
    if (index === truncatedIndex) return truncatedChecksum;
    return this.#cached(index)?.checksum ?? checksumOf(this.#readRecord(index));
  }

  #readRecord(index: number): Uint8Array {
    const record = this.read(index);
    if (record === undefined) throw damagedEntry(index, 'it is missing');
    if (record.length < CHECKSUM_BYTES) throw damagedEntry(index, 'it is cut short');
    return record;
  }

  /** Reads an entry from disk and verifies it. @param previous checksum of the previous entry */
  #load(index: number, previous = this.#checksumAt(index - 1)): LoadedEntry {
    const record = this.#readRecord(index);
    const checksum = checksumOf(record);
    if (!isIntact(previous, index, record)) throw damagedEntry(index, 'its checksum does not match');
    if (index === this.lastIndex && checksum !== this.#bounds.lastChecksum) {
      throw damagedEntry(index, 'it is not the one that belongs here');
    }
    return { entry: decodeLogRecord(index, record), bytes: record.length - CHECKSUM_BYTES, checksum, write: 0 };
  }
}
