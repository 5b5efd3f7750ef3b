/** Where an LMDB file makes no sense, in words that follow its name. */
export class DamagedPagesError extends Error {}

/** Layout of the pages that lmdb 3.5 writes (LMDB 0.9.90, 64 bit, little-endian): their number, their transaction, flags, what is in use. */
const TRANSACTION_AT = 8;
const FLAGS_AT = 18;
/** Of a page of keys: end of their list, counted from behind the header. Of the first page of a large value: how many pages it has. */
const LOWER_AT = 20;
/** Of a page of keys: where its nodes begin, which lie without gaps up to its end; counted from behind the header. */
const UPPER_AT = 22;
export const HEADER_BYTES = 24;

const PAGE_FLAGS = { branch: 0x01, leaf: 0x02, 'large value': 0x04 } as const;

/** What stands before each key. */
export const NODE_HEADER_BYTES = 8;
const BIG_DATA = 0x01;
const SUB_TABLE = 0x02;
/** What stands on the page in the place of a large value: its first page, a transaction, how many pages it has. */
const BIG_DATA_BYTES = 24;

/** Of a table without pages. */
export const NO_PAGE = 0xffffffffffffffffn;
const TABLE_BYTES = 48;
/** A tree of more levels than this has more records than a disk can hold. */
const DEPTH_MAX = 32;

/** What the record of a table says. */
export interface TableRecord {
  readonly name: string;
  readonly flags: number;
  readonly depth: number;
  readonly counts: { branches: number; leaves: number; overflow: number; records: number };
  readonly root: bigint;
}

/** A node of a leaf, by where its parts lie in the page. */
export interface PageNode {
  readonly keyAt: number;
  /** Where the key ends, and what belongs to it begins. */
  readonly dataAt: number;
  /** Bytes of the value. */
  readonly size: number;
  /** Where the value lies, if not on the page. */
  readonly large: { readonly first: number; readonly pages: number } | undefined;
  readonly isTable: boolean;
}

/** Transaction that a page is of. @throws DamagedPagesError where it is another page than `number`, or of another kind */
export function pageTransaction(page: Buffer, number: number, kind: keyof typeof PAGE_FLAGS): number {
  if (Number(page.readBigUInt64LE(0)) !== number) throw damaged(`page ${number} says that it is another one`);
  if (page.readUInt16LE(FLAGS_AT) !== PAGE_FLAGS[kind])
    throw damaged(`page ${number} is no ${kind}, and should be one`);
  return Number(page.readBigUInt64LE(TRANSACTION_AT));
}

/** Of the first page of a large value: how many it has. */
export function largeValuePages(page: Buffer): number {
  return page.readUInt32LE(LOWER_AT);
}

/** The nodes of a leaf, in their order. @throws DamagedPagesError */
export function nodesOf(page: Buffer, number: number): PageNode[] {
  const nodes: PageNode[] = [];
  goThrough(page, number, (at) => {
    const node = readNode(page, at);
    if (node === undefined) return undefined;
    nodes.push(node);
    return node.dataAt + (node.large === undefined ? node.size : BIG_DATA_BYTES);
  });
  return nodes;
}

/** Where the keys of a branch begin, in their order: each has its length before it (`keyLength`), and the page below (`pageBelow`). @throws DamagedPagesError */
export function branchKeys(page: Buffer, number: number): number[] {
  const keys: number[] = [];
  goThrough(page, number, (at) => {
    const keyAt = at + NODE_HEADER_BYTES;
    if (keyAt > page.length) return undefined;
    keys.push(keyAt);
    return keyAt + keyLength(page, keyAt);
  });
  return keys;
}

/** Of the key that begins at `keyAt`, in bytes. */
export function keyLength(page: Buffer, keyAt: number): number {
  // What `readUInt16LE` does costs as much as the rest, where there are hundreds of thousands.
  return (page[keyAt - 2] ?? 0) + (page[keyAt - 1] ?? 0) * 2 ** 8;
}

/** Number of the page that a key of a branch leads to. */
export function pageBelow(page: Buffer, keyAt: number): number {
  return page.readUInt32LE(keyAt - NODE_HEADER_BYTES) + page.readUInt16LE(keyAt - 4) * 2 ** 32;
}

/**
 * Goes through the nodes of a page of keys. They must fill their part of the page to the byte: one that its list does not name is missed.
 * @param take given where a node begins, says where it ends; undefined where it makes no sense
 * @throws DamagedPagesError
 */
function goThrough(page: Buffer, number: number, take: (nodeAt: number) => number | undefined): void {
  const lower = page.readUInt16LE(LOWER_AT);
  if (lower % 2 !== 0 || HEADER_BYTES + lower > page.length) {
    throw damaged(`the list of keys of page ${number} makes no sense`);
  }
  let room = page.length - HEADER_BYTES - page.readUInt16LE(UPPER_AT);
  for (let at = HEADER_BYTES; at < HEADER_BYTES + lower; at += 2) {
    const nodeAt = HEADER_BYTES + page.readUInt16LE(at);
    const end = take(nodeAt);
    if (end === undefined || end > page.length) throw damaged(`a key of page ${number} lies outside of it`);
    room -= end - nodeAt + ((end - nodeAt) % 2);
  }
  if (room !== 0) throw damaged(`page ${number} has lost a key`);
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

/** @throws DamagedPagesError */
export function tableRecord(name: string, record: Buffer): TableRecord {
  if (record.length !== TABLE_BYTES) throw damaged('its table of tables has a record that is none');
  const count = (at: number) => Number(record.readBigUInt64LE(at));
  const depth = record.readUInt16LE(6);
  const root = record.readBigUInt64LE(40);
  if (depth > DEPTH_MAX || (root === NO_PAGE) !== (depth === 0)) throw damaged(`table ${name} is ${depth} levels deep`);
  const counts = { branches: count(8), leaves: count(16), overflow: count(24), records: count(32) };
  return { name, flags: record.readUInt16LE(4), depth, counts, root };
}

export function damaged(reason: string): DamagedPagesError {
  return new DamagedPagesError(reason);
}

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
