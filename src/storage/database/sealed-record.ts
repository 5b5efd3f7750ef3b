import { crc32 } from 'node:zlib';
import type { StateRecord } from '../../node/ports.js';

/** Bytes of the checksum in front of every value. */
export const CHECKSUM_BYTES = 4;

/** A record on its way from one database to another. */
export interface CarriedRecord extends StateRecord {
  /** What it was sealed with where it comes from; 0 or left out: unknown. */
  readonly checksum?: number;
}

/**
 * A value as it lies on disk: a checksum over key and value, then the value. The key is part of it, so that a value that turns up
 * under another key is damage and not an answer.
 */
export function sealRecord(key: Uint8Array, value: Uint8Array): Uint8Array {
  const sealed = Buffer.allocUnsafe(CHECKSUM_BYTES + value.length);
  sealInto(sealed, { key, value });
  return sealed;
}

/** The same into a buffer that is just as long as the sealed value. */
export function sealInto(sealed: Buffer, { key, value, checksum }: CarriedRecord): void {
  sealed.writeUInt32BE(checksum || crc32(value, crc32(key)), 0);
  sealed.set(value, CHECKSUM_BYTES);
}

/** The value of a sealed record; undefined where the checksum does not match. */
export function unsealRecord(key: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
  if (sealed.length < CHECKSUM_BYTES) return undefined;
  const value = sealed.subarray(CHECKSUM_BYTES);
  return checksumOf(sealed) === crc32(value, crc32(key)) ? value : undefined;
}

/** The checksum that a record carries. */
export function checksumOf(record: Uint8Array): number {
  // A view of the four bytes would cost more than all else that is done here.
  return (((record[0] ?? 0) << 24) | ((record[1] ?? 0) << 16) | ((record[2] ?? 0) << 8) | (record[3] ?? 0)) >>> 0;
}

/** A key as a string whose order, compared unit by unit, is the order of the bytes. */
export function keyText(key: Uint8Array): string {
  const buffer = Buffer.isBuffer(key) ? key : Buffer.from(key.buffer, key.byteOffset, key.length);
  return buffer.toString('latin1');
}

/** The bytes of `keyText`. */
export function keyBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
