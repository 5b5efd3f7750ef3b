import { crc32 } from 'node:zlib';
import { assert } from '../../base/assert.js';
import { copyStored, storedBytes } from '../database/sealed-record.js';
import type { Table, Write } from '../database/table.js';

/** Records are aligned to this size, so that writing one never touches a disk page of another. */
export const JOURNAL_PAGE_BYTES = 4096;

interface RecordHeader {
  /** 48 random bits, new at each start. Records of an earlier process have another id and are ignored. */
  readonly id: number;
  /** Counts the records across both files, so that a missing one is noticed. */
  readonly sequence: number;
  /** How many preceding records were in flight when this one started. Only those may be missing after a crash. */
  readonly inFlight: number;
}

/*
 * Format of a record, with sizes in bytes. Numbers are big-endian.
 *
 *     header       magic (4), CRC-32 of the rest (4), payload length (4), id (6), in flight (1), sequence (5)
 *     each write   table (1), key length (2), value length or REMOVED (4), key, value
 *     padding      zeros up to the end of the page
 */
const MAGIC = 0x524a4e31;
const HEADER_BYTES = 24;
const WRITE_HEADER_BYTES = 7;
const REMOVED = 0xffffffff;

const alignToPage = (bytes: number) => Math.ceil(bytes / JOURNAL_PAGE_BYTES) * JOURNAL_PAGE_BYTES;
const sizeOf = (write: Write) => WRITE_HEADER_BYTES + write.key.length + storedBytes(write);

/** Encodes writes as one record, with its padding. Uses `buffer` if it is large enough. */
export function encodeRecord(
  header: RecordHeader,
  writes: readonly Write[],
  tables: readonly Table[],
  buffer: Buffer,
): Buffer {
  const payloadBytes = writes.reduce((sum, write) => sum + sizeOf(write), 0);
  const bytes = alignToPage(HEADER_BYTES + payloadBytes);
  const record = bytes <= buffer.length ? buffer.subarray(0, bytes) : Buffer.allocUnsafe(bytes);
  record.writeUInt32BE(MAGIC, 0);
  record.writeUInt32BE(payloadBytes, 8);
  record.writeUIntBE(header.id, 12, 6);
  record.writeUInt8(header.inFlight, 18);
  record.writeUIntBE(header.sequence, 19, 5);
  let at = HEADER_BYTES;
  for (const write of writes) {
    const { table, key, value } = write;
    record.writeUInt8(tables.indexOf(table), at);
    record.writeUInt16BE(key.length, at + 1);
    record.writeUInt32BE(value === undefined ? REMOVED : storedBytes(write), at + 3);
    record.set(key, at + WRITE_HEADER_BYTES);
    at = copyStored(write, record, at + WRITE_HEADER_BYTES + key.length);
  }
  record.writeUInt32BE(crc32(record.subarray(8, at)), 4);
  return record.fill(0, at);
}

/** An intact record of a journal file. */
export interface JournalRecord extends RecordHeader {
  readonly payload: Buffer;
  /** Offset of the next record. */
  readonly end: number;
}

/** The record at offset `start` of a journal file, or undefined if there is no intact one. */
export function recordAt(file: Buffer, start: number): JournalRecord | undefined {
  if (start + HEADER_BYTES > file.length || file.readUInt32BE(start) !== MAGIC) return undefined;
  const payloadEnd = start + HEADER_BYTES + file.readUInt32BE(start + 8);
  if (payloadEnd > file.length) return undefined;
  if (crc32(file.subarray(start + 8, payloadEnd)) !== file.readUInt32BE(start + 4)) return undefined;
  return {
    id: file.readUIntBE(start + 12, 6),
    inFlight: file.readUInt8(start + 18),
    sequence: file.readUIntBE(start + 19, 5),
    payload: file.subarray(start + HEADER_BYTES, payloadEnd),
    end: alignToPage(payloadEnd),
  };
}

/** Decodes the writes of a record. @param tables in the order of `Environment.tables` */
export function* readWrites<T>({ payload }: JournalRecord, tables: readonly T[]) {
  for (let at = 0; at < payload.length;) {
    const table = tables[payload.readUInt8(at)];
    assert(table !== undefined, 'an intact journal record names an unknown table');
    const keyEnd = at + WRITE_HEADER_BYTES + payload.readUInt16BE(at + 1);
    const valueBytes = payload.readUInt32BE(at + 3);
    const key = payload.subarray(at + WRITE_HEADER_BYTES, keyEnd);
    at = valueBytes === REMOVED ? keyEnd : keyEnd + valueBytes;
    yield { table, key, value: valueBytes === REMOVED ? undefined : payload.subarray(keyEnd, at) };
  }
}
