import { crc32 } from 'node:zlib';
import { assert } from '../base/assert.js';
import type { Environment } from './database/environment.js';
import type { Table, Write } from './database/table.js';
import { WriteBatch } from './write-batch.js';

/** Records begin at multiples of this many bytes, so that writing one never touches a page of the disk that holds another. */
export const JOURNAL_PAGE_BYTES = 4096;

/** Which record of all that were ever written. */
export interface JournalPlace {
  /** Of the journal: random 48 bits, drawn at each start. What an earlier process has left in the files is never taken for ours. */
  readonly id: number;
  /** Counts the records of the journal, over both files: where one is missing, that is seen. */
  readonly place: number;
  /** So many records right before it were under way to the disk when it was begun, and may be missing. All others were there. */
  readonly underWay: number;
}

/**
 * A record: magic (4 bytes), checksum over the rest (4), bytes of the payload (4), id of the journal (6), records under way (1), place (5), then the
 * payload. All numbers are big-endian. The payload has the writes one after the other: table (1), bytes of the key (2), bytes of the value or 2^32 - 1 for
 * a removal (4), key, value.
 */
const MAGIC = 0x524a4e31;
const HEADER_BYTES = 24;
const WRITE_HEADER_BYTES = 7;
const REMOVED = 0xffffffff;

/** Records above this size have a buffer of their own, so that the one that stays does not. */
const KEPT_BYTES_MAX = 1024 * 1024;

/** Writes records into one buffer, which grows with them up to a limit. */
export class JournalEncoder {
  #buffer = Buffer.alloc(16 * JOURNAL_PAGE_BYTES);
  readonly #tables: readonly Table[];

  constructor(environment: Environment) {
    this.#tables = tablesOf(environment);
  }

  /** The record, with zeros up to the end of its last page. Good until the next one is encoded. */
  encode({ id, place, underWay }: JournalPlace, writes: readonly Write[]): Buffer {
    const payloadBytes = writes.reduce(
      (bytes, { key, value }) => bytes + WRITE_HEADER_BYTES + key.length + (value?.length ?? 0),
      0,
    );
    const recordBytes = HEADER_BYTES + payloadBytes;
    const record = this.#room(Math.ceil(recordBytes / JOURNAL_PAGE_BYTES) * JOURNAL_PAGE_BYTES);
    record.writeUInt32BE(MAGIC, 0);
    record.writeUInt32BE(payloadBytes, 8);
    record.writeUIntBE(id, 12, 6);
    record.writeUInt8(underWay, 18);
    record.writeUIntBE(place, 19, 5);
    let at = HEADER_BYTES;
    for (const write of writes) at = this.#put(record, at, write);
    record.fill(0, recordBytes);
    record.writeUInt32BE(crc32(record.subarray(8, recordBytes)), 4);
    return record;
  }

  #room(bytes: number): Buffer {
    if (bytes > KEPT_BYTES_MAX) return Buffer.allocUnsafe(bytes);
    if (this.#buffer.length < bytes) this.#buffer = Buffer.alloc(2 ** Math.ceil(Math.log2(bytes)));
    return this.#buffer.subarray(0, bytes);
  }

  #put(record: Buffer, start: number, { table, key, value }: Write): number {
    record[start] = this.#tables.indexOf(table);
    record.writeUInt16BE(key.length, start + 1);
    record.writeUInt32BE(value?.length ?? REMOVED, start + 3);
    const at = start + WRITE_HEADER_BYTES;
    record.set(key, at);
    if (value !== undefined) record.set(value, at + key.length);
    return at + key.length + (value?.length ?? 0);
  }
}

/** A record that was read back and is whole. */
export interface JournalRecord extends JournalPlace {
  readonly payload: Buffer;
  /** Where the next one begins. */
  readonly end: number;
}

/** The record at `start` of a journal file; undefined where there is none, or one that was not written to its end. */
export function recordAt(file: Buffer, start: number): JournalRecord | undefined {
  if (start + HEADER_BYTES > file.length || file.readUInt32BE(start) !== MAGIC) return undefined;
  const payloadEnd = start + HEADER_BYTES + file.readUInt32BE(start + 8);
  if (payloadEnd > file.length) return undefined;
  if (crc32(file.subarray(start + 8, payloadEnd)) !== file.readUInt32BE(start + 4)) return undefined;
  return {
    id: file.readUIntBE(start + 12, 6),
    underWay: file.readUInt8(start + 18),
    place: file.readUIntBE(start + 19, 5),
    payload: file.subarray(start + HEADER_BYTES, payloadEnd),
    end: Math.ceil(payloadEnd / JOURNAL_PAGE_BYTES) * JOURNAL_PAGE_BYTES,
  };
}

/** The writes of a record, for the database that it belongs to. */
export function writesOf(record: JournalRecord, environment: Environment): WriteBatch {
  const tables = tablesOf(environment);
  const batch = new WriteBatch();
  for (const { tableNumber, key, value } of readWrites(record)) {
    const table = tables[tableNumber];
    assert(table !== undefined, `a record that is whole names table ${tableNumber}, which there is not`);
    if (value === undefined) batch.remove(table, key);
    else batch.put(table, key, value);
  }
  return batch;
}

/** The writes of a record, as they stand in it. */
export function* readWrites({ payload }: Pick<JournalRecord, 'payload'>): Generator<{
  readonly tableNumber: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}> {
  for (let at = 0; at < payload.length; ) {
    const tableNumber = payload.readUInt8(at);
    const keyEnd = at + WRITE_HEADER_BYTES + payload.readUInt16BE(at + 1);
    const valueBytes = payload.readUInt32BE(at + 3);
    const key = payload.subarray(at + WRITE_HEADER_BYTES, keyEnd);
    at = valueBytes === REMOVED ? keyEnd : keyEnd + valueBytes;
    yield { tableNumber, key, value: valueBytes === REMOVED ? undefined : payload.subarray(keyEnd, at) };
  }
}

/** By their numbers in a record. */
function tablesOf({ log, meta, states }: Environment): readonly Table[] {
  return [log, meta, ...states];
}
