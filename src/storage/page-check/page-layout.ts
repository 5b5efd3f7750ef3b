import type { FileHandle } from 'node:fs/promises';

// The file format of lmdb 3.5 (LMDB 0.9.90, 64 bit, little-endian). Readers here throw DamagedPagesError.

/** Damage in an LMDB file. The message completes the sentence "data.mdb is damaged: …". */
export class DamagedPagesError extends Error {}

/** Shorthand for that error. */
export const damaged = (reason: string) => new DamagedPagesError(reason);

/** Offsets within a meta page. */
const META = { magic: 24, version: 28, pageSize: 48, freeTable: 48, mainTable: 96, lastPage: 144, transaction: 152 };
const META_BYTES = 160;
const MAGIC = 0xbeefc0de;
const VERSION = 2;
const PAGE_SIZES = [512, 1024, 2048, 4096, 8192, 16384, 32768, 65536];

// Offsets within the header of any other page. It starts with the page number.
const TRANSACTION_AT = 8;
const FLAGS_AT = 18;
/** End of the list of node offsets, counted from the end of the header. In a large value: its number of pages. */
const LOWER_AT = 20;
/** Start of the nodes, counted from the end of the header. They fill the rest of the page without gaps. */
const UPPER_AT = 22;
export const HEADER_BYTES = 24;

const PAGE_FLAGS = { branch: 0x01, leaf: 0x02, 'large value': 0x04 } as const;

/** A node is this header, a key, and in a leaf the value. */
export const NODE_HEADER_BYTES = 8;
const BIG_DATA = 0x01;
const SUB_TABLE = 0x02;
/** Size of the reference to a large value: its first page, a transaction, and its number of pages. */
const BIG_DATA_BYTES = 24;

/** Root of an empty table. */
export const NO_PAGE = 0xffffffffffffffffn;
const TABLE_BYTES = 48;
/** A deeper tree would have more records than any disk can hold. */
const DEPTH_MAX = 32;

/** LMDB's description of a table. */
export interface TableRecord {
  readonly name: string;
  readonly flags: number;
  readonly depth: number;
  readonly counts: { branches: number; leaves: number; overflow: number; records: number };
  readonly root: bigint;
}

/** A node of a leaf, as offsets into its page. */
export interface PageNode {
  readonly keyAt: number;
  /** End of the key and start of the value. */
  readonly dataAt: number;
  /** Bytes of the value. */
  readonly size: number;
  /** Location of a value that has its own pages. */
  readonly large: { readonly first: number; readonly pages: number } | undefined;
  readonly isTable: boolean;
}

/** An open file, as its newest meta page describes it. */
export type PageFile = Awaited<ReturnType<typeof readMetaPage>>;

/** Reads both meta pages, checks that they fit together, and returns the newer one. */
export async function readPageFile(handle: FileHandle): Promise<PageFile> {
  const first = await readMetaPage(handle, 0);
  const second = await readMetaPage(handle, first.pageSize);
  if (second.pageSize !== first.pageSize) throw damaged(`it has page sizes ${first.pageSize} and ${second.pageSize}`);
  const apart = Math.abs(first.transaction - second.transaction);
  if (apart > 1 || (apart === 0 && first.transaction > 0)) {
    throw damaged(`its two newest transactions are ${first.transaction} and ${second.transaction}: one is lost`);
  }
  return first.transaction > second.transaction ? first : second;
}

async function readMetaPage(handle: FileHandle, at: number) {
  const page = Buffer.alloc(META_BYTES);
  const { bytesRead } = await handle.read(page, 0, META_BYTES, at);
  const pageSize = page.readUInt32LE(META.pageSize);
  const isLmdb = page.readUInt32LE(META.magic) === MAGIC && page.readUInt16LE(META.version) === VERSION;
  if (bytesRead < META_BYTES || !isLmdb || !PAGE_SIZES.includes(pageSize)) {
    throw damaged(`its ${at === 0 ? 'first' : 'second'} page is not an LMDB page of this version`);
  }
  return {
    handle,
    pageSize,
    lastPage: Number(page.readBigUInt64LE(META.lastPage)),
    transaction: Number(page.readBigUInt64LE(META.transaction)),
    freeTable: page.subarray(META.freeTable, META.mainTable),
    mainTable: page.subarray(META.mainTable, META.lastPage),
  };
}

/** Checks the number and kind of a page, and returns the transaction that wrote it. */
export function pageTransaction(page: Buffer, number: number, kind: keyof typeof PAGE_FLAGS): number {
  if (Number(page.readBigUInt64LE(0)) !== number) throw damaged(`page ${number} has the wrong page number`);
  if (page.readUInt16LE(FLAGS_AT) !== PAGE_FLAGS[kind]) throw damaged(`page ${number} should be a ${kind}, but is not`);
  return Number(page.readBigUInt64LE(TRANSACTION_AT));
}

/** The number of pages of a large value, read from its first page. */
export function largeValuePages(page: Buffer): number {
  return page.readUInt32LE(LOWER_AT);
}

/** The nodes of a leaf, in order. */
export function nodesOf(page: Buffer, number: number): PageNode[] {
  const nodes: PageNode[] = [];
  visitNodes(page, number, (at) => {
    const node = readNode(page, at);
    if (node === undefined) return undefined;
    nodes.push(node);
    return node.dataAt + (node.large === undefined ? node.size : BIG_DATA_BYTES);
  });
  return nodes;
}

/** The offsets of the keys of a branch, in order. */
export function branchKeys(page: Buffer, number: number): number[] {
  const keys: number[] = [];
  visitNodes(page, number, (at) => {
    const keyAt = at + NODE_HEADER_BYTES;
    if (keyAt > page.length) return undefined;
    keys.push(keyAt);
    return keyAt + keyLength(page, keyAt);
  });
  return keys;
}

function keyLength(page: Buffer, keyAt: number): number {
  // The argument checks of `readUInt16LE` would cost as much as comparing the keys.
  return (page[keyAt - 2] ?? 0) + (page[keyAt - 1] ?? 0) * 2 ** 8;
}

/** The child page of a branch key. */
export function pageBelow(page: Buffer, keyAt: number): number {
  return page.readUInt32LE(keyAt - NODE_HEADER_BYTES) + page.readUInt16LE(keyAt - 4) * 2 ** 32;
}

/**
 * Visits the nodes of a page. They must fill their part of it exactly; otherwise the list has lost a node.
 * @param take returns the end of the node at an offset, or undefined if the node is invalid
 */
function visitNodes(page: Buffer, number: number, take: (nodeAt: number) => number | undefined): void {
  const lower = page.readUInt16LE(LOWER_AT);
  if (lower % 2 !== 0 || HEADER_BYTES + lower > page.length) throw damaged(`page ${number} has an invalid key list`);
  let bytesLeft = page.length - HEADER_BYTES - page.readUInt16LE(UPPER_AT);
  for (let at = HEADER_BYTES; at < HEADER_BYTES + lower; at += 2) {
    const nodeAt = HEADER_BYTES + page.readUInt16LE(at);
    const end = take(nodeAt);
    if (end === undefined || end > page.length) throw damaged(`a key of page ${number} lies outside of it`);
    bytesLeft -= end - nodeAt + ((end - nodeAt) % 2);
  }
  if (bytesLeft !== 0) throw damaged(`page ${number} has lost a key`);
}

function readNode(page: Buffer, at: number): PageNode | undefined {
  const keyAt = at + NODE_HEADER_BYTES;
  if (keyAt > page.length) return undefined;
  const size = page.readUInt32LE(at);
  const flags = page.readUInt16LE(at + 4);
  const dataAt = keyAt + keyLength(page, keyAt);
  const isLarge = flags === BIG_DATA;
  if (!isLarge && flags !== 0 && flags !== SUB_TABLE) return undefined;
  if (isLarge && dataAt + BIG_DATA_BYTES > page.length) return undefined;
  const large = isLarge
    ? { first: Number(page.readBigUInt64LE(dataAt)), pages: page.readUInt32LE(dataAt + 16) }
    : undefined;
  return { keyAt, dataAt, size, large, isTable: flags === SUB_TABLE };
}

/** Decodes the description of a table. */
export function tableRecord(name: string, record: Buffer): TableRecord {
  if (record.length !== TABLE_BYTES) throw damaged(`the description of table ${name} has the wrong size`);
  const count = (at: number) => Number(record.readBigUInt64LE(at));
  const depth = record.readUInt16LE(6);
  const root = record.readBigUInt64LE(40);
  if (depth > DEPTH_MAX || (root === NO_PAGE) !== (depth === 0)) throw damaged(`table ${name} is ${depth} levels deep`);
  const counts = { branches: count(8), leaves: count(16), overflow: count(24), records: count(32) };
  return { name, flags: record.readUInt16LE(4), depth, counts, root };
}

/**
 * Whether the key at `aAt` of page `a` sorts before the key at `bAt` of page `b`. Keys are compared in place:
 * converting each to a string made the start a third slower.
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

/** The order of the table of free pages. A key that is not a number counts as zero. */
export const byNumber: KeyOrder = (a, aAt, b, bAt) => numberAt(a, aAt) < numberAt(b, bAt);

function numberAt(page: Buffer, keyAt: number): bigint {
  return keyLength(page, keyAt) === 8 ? page.readBigUInt64LE(keyAt) : 0n;
}

/** A page with only this key, at offset `NODE_HEADER_BYTES`. */
export function loneKey(key: Uint8Array): Buffer {
  const page = Buffer.alloc(NODE_HEADER_BYTES + key.length);
  page.writeUInt16LE(key.length, NODE_HEADER_BYTES - 2);
  page.set(key, NODE_HEADER_BYTES);
  return page;
}
