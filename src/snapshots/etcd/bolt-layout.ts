/**
 * The layout of a bbolt database. The file is an array of pages. Pages 0 and 1 are the meta pages. A node of a B+ tree
 * is a page and its overflow pages: a header, a table of elements, and then their keys and values without gaps. The
 * keys of the root tree name the buckets, and each bucket is another tree. Numbers have the byte order of the machine
 * that wrote them.
 */

export const MAGIC = 0xed0cdaed;
export const VERSION = 2;
export const NO_FREE_LIST = 2n ** 64n - 1n;
export const PageType = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;
export const BUCKET_FLAG = 1;

// The offsets of fields, and the size of each structure.
export const header = { id: 0, type: 8, count: 10, overflow: 12, bytes: 16 };
export const meta = {
  magic: 16,
  version: 20,
  pageSize: 24,
  root: 32,
  freeList: 48,
  pages: 56,
  txId: 64,
  sum: 72,
  bytes: 80,
};
export const branchElement = { position: 0, keyBytes: 4, child: 8 };
export const leafElement = { flags: 0, position: 4, keyBytes: 8, valueBytes: 12 };
export const ELEMENT_BYTES = 16;
export const bucketHeader = { root: 0, bytes: 16 };

/** The checksum of a meta page: FNV-1a of the fields before it. */
export function metaSum(page: Uint8Array): bigint {
  const mix = (hash: bigint, byte: number) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return page.subarray(meta.magic, meta.sum).reduce(mix, 0xcbf29ce484222325n);
}
