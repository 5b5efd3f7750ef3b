import { crc32 } from 'node:zlib';
import type { StateRecord } from '../../node/ports.js';

/** Bytes of the checksum in front of every value. */
export const CHECKSUM_BYTES = 4;

/** A record that keeps its checksum while it moves from one database to another. */
export interface CarriedRecord extends StateRecord {
  /** 0 or absent if unknown. */
  readonly checksum?: number;
}

/**
 * Returns a value as it is stored: a checksum over key and value, then the value. Because the checksum covers the key,
 * a value under the wrong key is detected as damage.
 */
export function sealRecord(key: Uint8Array, value: Uint8Array): Uint8Array {
  return sealInto(Buffer.allocUnsafe(CHECKSUM_BYTES + value.length), { key, value });
}

/** Like `sealRecord`, into a buffer of exactly the right length. Keeps a carried checksum. */
export function sealInto(sealed: Buffer, { key, value, checksum }: CarriedRecord): Buffer {
  sealed.writeUInt32BE(checksum || crc32(value, crc32(key)), 0);
  sealed.set(value, CHECKSUM_BYTES);
  return sealed;
}

/** The value of a sealed record, or undefined if the checksum does not match. */
export function unsealRecord(key: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
  if (sealed.length < CHECKSUM_BYTES) return undefined;
  const value = sealed.subarray(CHECKSUM_BYTES);
  return checksumOf(sealed) === crc32(value, crc32(key)) ? value : undefined;
}

/** The checksum that a record carries. */
export function checksumOf(record: Uint8Array): number {
  // Creating a DataView would cost more than verifying a small record.
  return (((record[0] ?? 0) << 24) | ((record[1] ?? 0) << 16) | ((record[2] ?? 0) << 8) | (record[3] ?? 0)) >>> 0;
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
