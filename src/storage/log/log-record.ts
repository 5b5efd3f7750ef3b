import { crc32 } from 'node:zlib';
import { Entry } from '../../gen/raft/v1/raft.js';
import { type Bytes, crc32Of, entryBytes } from '../../wire/index.js';
import { damagedEntry } from '../damage.js';
import { CHECKSUM_BYTES, checksumOf } from '../database/sealed-record.js';

/** A log entry as it is stored: the checksum, then the bytes. */
export interface LogRecord {
  readonly index: number;
  /** The encoded entry. */
  readonly bytes: Bytes;
  readonly checksum: number;
}

/** Key of an index: eight bytes, big-endian, so that the order of keys is the order of indexes. */
export function logKey(index: number): Uint8Array {
  const key = Buffer.allocUnsafe(8);
  writeIndex(key, index, 0);
  return key;
}

/** The inverse of `logKey`. */
export function indexOfKey(key: Uint8Array): number {
  return Number(new DataView(key.buffer, key.byteOffset, 8).getBigUint64(0));
}

/**
 * Encodes an entry. Its checksum also covers the `previous` entry's checksum, so a missing or stale entry breaks the
 * chain just like a flipped bit.
 */
export function encodeLogRecord(previous: number, entry: Entry): LogRecord {
  const bytes = entryBytes(entry);
  return { index: entry.index, bytes, checksum: chainChecksum(previous, entry.index, bytes) };
}

/** Whether a record was written at `index`, after an entry with the checksum `previous`. */
export function isIntact(previous: number, index: number, record: Uint8Array): boolean {
  return checksumOf(record) === chainChecksum(previous, index, record.subarray(CHECKSUM_BYTES));
}

/** Decodes an intact record. @throws RaftctlError E_CORRUPT if it is not the entry of this index */
export function decodeLogRecord(index: number, record: Uint8Array): Entry {
  let entry: Entry;
  try {
    entry = Entry.decode(record.subarray(CHECKSUM_BYTES));
  } catch (thrown) {
    throw damagedEntry(index, 'it cannot be decoded', thrown);
  }
  if (entry.index !== index) throw damagedEntry(index, `it says that it is entry ${entry.index}`);
  return entry;
}

const head = Buffer.alloc(12);

function chainChecksum(previous: number, index: number, entryBytes: Bytes): number {
  head.writeUInt32BE(previous, 0);
  writeIndex(head, index, 4);
  return crc32Of(entryBytes, crc32(head));
}

function writeIndex(target: Buffer, index: number, at: number): void {
  target.writeUInt32BE(Math.floor(index / 2 ** 32), at);
  target.writeUInt32BE(index % 2 ** 32, at + 4);
}
