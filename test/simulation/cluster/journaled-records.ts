import { journalMark } from '../../../src/storage/database/meta-records.js';
import { unsealRecord } from '../../../src/storage/database/sealed-record.js';
import { type JournalRecord, readWrites, recordAt } from '../../../src/storage/journal/record.js';
import { textOf } from './ordered-table.js';

const tables = ['log', 'meta', 'state-a', 'state-b'];

interface Journaled {
  readonly place: number;
  /** Undefined if the record is deleted. */
  readonly value: Uint8Array | undefined;
}

/** The newest records of a journal that its database does not have yet. */
export class JournaledRecords {
  readonly #records = new Map<string, Journaled>();
  /** Records that reached the disk before an earlier one. A restart would ignore them. */
  readonly #early = new Map<number, JournalRecord>();
  #id = 0;
  /** The position of the first missing record. */
  #next = 0;

  /** Called when a journal write becomes durable. */
  onWritten(bytes: Buffer): void {
    const record = recordAt(bytes, 0);
    if (record === undefined) return;
    this.#early.set(record.sequence, record);
    this.#count();
  }

  /** Called for each database write. The journal mark says which records the database now has. */
  onCommit(table: string, key: string, value: Uint8Array | undefined): void {
    if (table !== 'meta' || key !== 'journal' || value === undefined) return;
    const mark = unsealRecord(Buffer.from(key), value);
    if (mark === undefined) return;
    const { id, settled } = journalMark.codec.decode(mark);
    const isOther = id !== this.#id;
    for (const [name, { place }] of this.#records) if (isOther || place < settled) this.#records.delete(name);
    for (const place of this.#early.keys()) if (isOther || place < settled) this.#early.delete(place);
    this.#id = id;
    this.#next = isOther ? settled : Math.max(this.#next, settled);
    this.#count();
  }

  clone(): JournaledRecords {
    const copy = new JournaledRecords();
    for (const [name, record] of this.#records) copy.#records.set(name, record);
    for (const [place, record] of this.#early) copy.#early.set(place, record);
    copy.#id = this.#id;
    copy.#next = this.#next;
    return copy;
  }

  get(table: string, key: string): Journaled | undefined {
    return this.#records.get(`${table} ${key}`);
  }

  #count(): void {
    for (let record = this.#early.get(this.#next); record !== undefined; record = this.#early.get(this.#next)) {
      this.#early.delete(this.#next++);
      for (const { table, key, value } of readWrites(record, tables)) {
        this.#records.set(`${table} ${textOf(key)}`, {
          place: record.sequence,
          value: value === undefined ? undefined : Buffer.from(value),
        });
      }
    }
  }
}
