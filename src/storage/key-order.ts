import { keyLength, NODE_HEADER_BYTES } from './page-check/page-layout.js';

/**
 * Whether the key at `aAt` of page `a` stands before that at `bAt` of page `b`. Keys are compared where they stand: a database has hundreds of
 * thousands on its branches, and a start that made a string of each took a third longer.
 */
export type KeyOrder = (a: Buffer, aAt: number, b: Buffer, bAt: number) => boolean;

export const byBytes: KeyOrder = (a, aAt, b, bAt) => {
  const aLength = keyLength(a, aAt);
  const bLength = keyLength(b, bAt);
  const both = Math.min(aLength, bLength);
  for (let i = 0; i < both; i++) {
    const difference = (a[aAt + i] ?? 0) - (b[bAt + i] ?? 0);
    if (difference !== 0) return difference < 0;
  }
  return aLength < bLength;
};

/** As in the table of free pages. What is no number counts as zero. */
export const byNumber: KeyOrder = (a, aAt, b, bAt) => numberAt(a, aAt) < numberAt(b, bAt);

function numberAt(page: Buffer, keyAt: number): bigint {
  return keyLength(page, keyAt) === 8 ? page.readBigUInt64LE(keyAt) : 0n;
}

/** A key by itself, as it stands on a page: at `NODE_HEADER_BYTES`. */
export function loneKey(key: Uint8Array): Buffer {
  const page = Buffer.alloc(NODE_HEADER_BYTES + key.length);
  page.writeUInt16LE(key.length, NODE_HEADER_BYTES - 2);
  page.set(key, NODE_HEADER_BYTES);
  return page;
}
