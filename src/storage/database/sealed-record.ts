import { crc32 } from 'node:zlib';
import type { StateRecord } from '../../node/ports.js';
import { type Bytes, copyBytes, crc32Of } from '../../wire/index.js';
import type { Write } from './table.js';

/** Bytes of the checksum in front of every value. */
export const CHECKSUM_BYTES = 4;

/** A record that keeps its checksum while it moves from one database to another. */
export interface CarriedRecord extends StateRecord {
  /** 0 or absent if unknown. */
  readonly checksum?: number;
}

/**
 * The checksum that *seals* a record: it is stored in front of the value. Because it also covers the key, a value under
 * the wrong key is detected as damage.
 */
export function recordChecksum(key: Uint8Array, value: Bytes): number {
  return crc32Of(value, crc32(key));
}

/** The size of a write's value as it is stored; 0 for a removal. */
export function storedBytes({ value, checksum }: Write): number {
  return (value?.length ?? 0) + (checksum === undefined ? 0 : CHECKSUM_BYTES);
}

/** Copies a write's value as it is stored. Returns the offset after it. */
export function copyStored(
  { value, checksum }: Pick<Write, 'value' | 'checksum'>,
  target: Buffer,
  offset: number,
): number {
  if (value === undefined) return offset;
  const start = checksum === undefined ? offset : target.writeInt32BE(checksum | 0, offset);
  return copyBytes(value, target, start);
}

/** The value of a sealed record, or undefined if the checksum does not match. */
export function unsealRecord(key: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
  if (sealed.length < CHECKSUM_BYTES) return undefined;
  const value = sealed.subarray(CHECKSUM_BYTES);
  return checksumOf(sealed) === recordChecksum(key, value) ? value : undefined;
}

/** The checksum that a record carries. */
export function checksumOf(record: Uint8Array, at = 0): number {
  // Creating a DataView would cost more than verifying a small record.
  return (
    (((record[at] ?? 0) << 24) |
      ((record[at + 1] ?? 0) << 16) |
      ((record[at + 2] ?? 0) << 8) |
      (record[at + 3] ?? 0)) >>>
    0
  );
}

/** Like `Buffer.compare`. For keys, a loop is several times faster than that native call. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a[at] === b[at]) at++;
  return Math.sign(at < length ? (a[at] as number) - (b[at] as number) : a.length - b.length);
}

/** A key as a string that sorts like its bytes. */
export function keyText(key: Uint8Array): string {
  const buffer = Buffer.isBuffer(key) ? key : Buffer.from(key.buffer, key.byteOffset, key.length);
  return buffer.toString('latin1');
}

/** The inverse of `keyText`. */
export function keyBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/** Binary search in sorted keys: the number of leading keys for which `isBefore` holds. */
export function countWhile<Key>(keys: ArrayLike<Key>, isBefore: (key: Key) => boolean): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(keys[middle] as Key)) low = middle + 1;
    else high = middle;
  }
  return low;
}
