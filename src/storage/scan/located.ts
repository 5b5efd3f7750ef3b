import type { CarriedRecord } from '../database/sealed-record.js';

/** A key as a place in a buffer. A view of its bytes would cost more than all other work on a small record. */
export interface LocatedKey {
  readonly keyIn: Uint8Array;
  readonly keyAt: number;
  readonly keyBytes: number;
}

export interface LocatedRecord extends LocatedKey {
  readonly valueIn: Uint8Array;
  readonly valueAt: number;
  readonly valueBytes: number;
  /** 0 if unknown. */
  readonly checksum: number;
}

export function located({ key, value, checksum = 0 }: CarriedRecord): LocatedRecord {
  return { keyIn: key, keyAt: 0, keyBytes: key.length, valueIn: value, valueAt: 0, valueBytes: value.length, checksum };
}

export function keyOf({ keyIn, keyAt, keyBytes }: LocatedKey): Uint8Array {
  return keyIn.subarray(keyAt, keyAt + keyBytes);
}

/** Negative if `a` comes first. */
export function compareLocated(a: LocatedKey, b: LocatedKey): number {
  for (let at = 0, both = Math.min(a.keyBytes, b.keyBytes); at < both; at++) {
    const difference = (a.keyIn[a.keyAt + at] as number) - (b.keyIn[b.keyAt + at] as number);
    if (difference !== 0) return difference;
  }
  return a.keyBytes - b.keyBytes;
}

/** These two return the offset after the copy. */
export const copyKey = (record: LocatedKey, target: Uint8Array, to: number) =>
  copyPart(record.keyIn, record.keyAt, record.keyBytes, target, to);
export const copyValue = (record: LocatedRecord, target: Uint8Array, to: number) =>
  copyPart(record.valueIn, record.valueAt, record.valueBytes, target, to);

/** A loop copies this many bytes sooner than a view of them is made. */
const LOOP_BYTES_MAX = 48;

function copyPart(source: Uint8Array, from: number, length: number, target: Uint8Array, to: number): number {
  if (length > LOOP_BYTES_MAX) target.set(new Uint8Array(source.buffer, source.byteOffset + from, length), to);
  else for (let at = 0; at < length; at++) target[to + at] = source[from + at] as number;
  return to + length;
}
