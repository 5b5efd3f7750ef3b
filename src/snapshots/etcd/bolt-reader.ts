/**
 * Reads a bbolt database that comes from outside. It checks every number before it uses it, and holds only the nodes
 * between a root and one leaf, and one bit for each page.
 */
import { readSync } from 'node:fs';
import { RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import {
  BUCKET_FLAG,
  branchElement,
  bucketHeader,
  ELEMENT_BYTES,
  header,
  leafElement,
  MAGIC,
  meta,
  metaSum,
  NO_FREE_LIST,
  PageType,
  VERSION,
} from './bolt-layout.js';

/** The file breaks a rule of its format. The message says where. */
export class Damage extends Error {}

/** A key and its value. Both may be parts of a larger buffer. */
export interface BoltRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** A record, and the position of its value in the file. */
export interface PlacedRecord extends BoltRecord {
  readonly valueAt: number;
}

/** etcd accepts requests of 1.5 MiB by default. */
export const RECORD_BYTES_MAX = 256 * 1024 * 1024;
const USUAL_PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536];
const KEY_BYTES_MAX = 32_768;
/** A branch has at least two children, so no real tree is this deep. */
const DEPTH_MAX = 48;
/** Of a larger node, the rest is read record by record. */
const LOADED_BYTES_MAX = 2 * 1024 * 1024;

/** Bytes with numbers in the file's byte order. */
class Fields {
  constructor(
    readonly bytes: Buffer,
    readonly isLittleEndian: boolean,
  ) {}

  u16(at: number): number {
    return this.isLittleEndian ? this.bytes.readUInt16LE(at) : this.bytes.readUInt16BE(at);
  }

  u32(at: number): number {
    return this.isLittleEndian ? this.bytes.readUInt32LE(at) : this.bytes.readUInt32BE(at);
  }

  u64(at: number): bigint {
    return this.isLittleEndian ? this.bytes.readBigUInt64LE(at) : this.bytes.readBigUInt64BE(at);
  }
}

/** A node of a tree. An inline bucket is a leaf inside the value that names it. */
interface TreeNode {
  /** For messages. */
  readonly name: string;
  /** Its beginning, with the whole table of elements. */
  readonly loaded: Fields;
  readonly position: number;
  readonly bytes: number;
}

/** The keys that a node may hold: from `low`, and before `high`. */
interface KeyRange {
  readonly low?: Buffer | undefined;
  readonly high?: Buffer | undefined;
}

/** One walk through a database. A page may be reached only once, so that a cycle ends too. All methods throw `Damage`. */
export class BoltWalk {
  readonly #pageSize: number;
  readonly #pageCount: number;
  readonly #meta: Fields;
  readonly #reached: Uint8Array;
  #reachedCount = 0;

  /** The id of a meta page that is invalid. The other one is used then, as by bbolt. */
  readonly badMetaPage: number | undefined;
  /** Whether the file has the form in which bbolt writes a copy: one root, and no spare page. */
  readonly isCopy: boolean;

  /** @param bytes the size of the database, without a hash after it */
  constructor(
    private readonly fd: number,
    bytes: number,
  ) {
    const first = this.#readMeta(0, 0);
    const pageSizes = first ? [first.u32(meta.pageSize)] : USUAL_PAGE_SIZES.filter((size) => 2 * size <= bytes);
    if (pageSizes.some((size) => size < 512 || size % 512 !== 0)) throw new Damage('its page size is invalid');
    const second = pageSizes
      .values()
      .map((size) => this.#readMeta(1, size))
      .find(Boolean);
    const newest = first && second && second.u64(meta.txId) > first.u64(meta.txId) ? second : (first ?? second);
    if (newest === undefined) throw new Damage('meta page 0 is invalid');
    this.#meta = newest;
    this.#pageSize = (first ?? newest).u32(meta.pageSize);
    if (second && second.u32(meta.pageSize) !== this.#pageSize)
      throw new Damage('its meta pages differ in the page size');
    this.badMetaPage = first === undefined ? 0 : second === undefined ? 1 : undefined;
    this.#pageCount = Number(this.#meta.u64(meta.pages));
    const usedBytes = this.#pageCount * this.#pageSize;
    if (usedBytes > bytes || bytes % this.#pageSize !== 0) throw new Damage('it is cut short');
    const hasOneRoot = !first || !second || first.u64(meta.root) === second.u64(meta.root);
    this.isCopy = hasOneRoot && usedBytes === bytes;
    this.#reached = new Uint8Array(Math.ceil(this.#pageCount / 8));
  }

  /** The number of pages that the walk has read so far, the meta pages included. */
  get pagesInUse(): number {
    return this.#reachedCount + 2;
  }

  /** The size of those pages. */
  get bytesInUse(): number {
    return this.pagesInUse * this.#pageSize;
  }

  /** The size of all pages, used or free. A member's file has spare pages after them. */
  get databaseBytes(): number {
    return this.#pageCount * this.#pageSize;
  }

  /** Yields the buckets by name. The records of each come in key order, and must be read before the next bucket. */
  *buckets(): Generator<{ name: string; records: Generator<PlacedRecord> }> {
    for (const { key, value, valueAt } of this.#records(this.#node(this.#meta.u64(meta.root)), BUCKET_FLAG)) {
      const name = key.toString('latin1');
      yield { name, records: this.#records(this.#rootOf(value, valueAt), 0) };
    }
  }

  /**
   * Checks that each page is either in use or free. Call it after all buckets. etcd usually stores no free list, and
   * takes every page that no tree reaches as free.
   */
  checkFreeList(): void {
    const id = this.#meta.u64(meta.freeList);
    if (id === NO_FREE_LIST) return;
    const node = this.#node(id);
    const { loaded } = node;
    if (loaded.u16(header.type) !== PageType.freeList) throw new Damage(`${node.name} is not a free list`);
    // A count that needs more than 16 bits precedes the ids.
    const isLong = loaded.u16(header.count) === 0xffff;
    const count = isLong ? Number(loaded.u64(header.bytes)) : loaded.u16(header.count);
    const start = header.bytes + (isLong ? 8 : 0);
    if (this.pagesInUse + count !== this.#pageCount) {
      throw new Damage(`of its ${this.#pageCount} pages, ${this.pagesInUse} are in use and ${count} are free`);
    }
    for (let at = 0; at < count; at++) {
      const free = Number(new Fields(this.#slice(node, start + at * 8, 8), loaded.isLittleEndian).u64(0));
      if (!this.#isDataPage(free) || !this.#mark(free)) throw new Damage(`the free list wrongly names page ${free}`);
    }
  }

  /** Yields the bytes that the walk has not reached, in pieces of whole pages. Call it after all buckets. */
  *unusedPages(fileBytes: number): Generator<Buffer> {
    const isUnused = (id: number) => id * this.#pageSize < fileBytes && !this.#isMarked(id);
    for (let id = 2; id * this.#pageSize < fileBytes; id++) {
      if (!isUnused(id)) continue;
      const first = id;
      while (isUnused(id + 1) && (id - first) * this.#pageSize < LOADED_BYTES_MAX) id++;
      yield this.#read(first * this.#pageSize, (id + 1 - first) * this.#pageSize);
    }
  }

  #readMeta(id: number, position: number): Fields | undefined {
    const bytes = this.#read(position, meta.bytes);
    const page = new Fields(bytes, bytes.readUInt32LE(meta.magic) === MAGIC);
    const isValid =
      page.u64(header.id) === BigInt(id) &&
      page.u16(header.type) === PageType.meta &&
      page.u32(meta.magic) === MAGIC &&
      page.u32(meta.version) === VERSION &&
      page.u64(meta.sum) === metaSum(bytes);
    return isValid ? page : undefined;
  }

  #rootOf(bucket: Buffer, position: number): TreeNode {
    const { isLittleEndian } = this.#meta;
    if (bucket.length < bucketHeader.bytes) throw new Damage('the header of a bucket is too short');
    const root = new Fields(bucket, isLittleEndian).u64(bucketHeader.root);
    if (root !== 0n) return this.#node(root);
    const loaded = new Fields(bucket.subarray(bucketHeader.bytes), isLittleEndian);
    if (loaded.bytes.length < header.bytes || loaded.u16(header.type) !== PageType.leaf) {
      throw new Damage('an inline bucket is not a leaf');
    }
    return { name: 'an inline bucket', loaded, position: position + bucketHeader.bytes, bytes: loaded.bytes.length };
  }

  /** @param flags those of every record: etcd has buckets in the root tree only, and nothing else there */
  *#records(root: TreeNode, flags: number): Generator<PlacedRecord> {
    for (const { node, range } of this.#leaves(root, {}, 1)) {
      const { loaded } = node;
      for (const { at, key, end } of this.#elements(node, range)) {
        if (loaded.u32(at + leafElement.flags) !== flags)
          throw new Damage(`${node.name} has a record with wrong flags`);
        const valueBytes = loaded.u32(at + leafElement.valueBytes);
        yield {
          key,
          value: this.#slice(node, end - valueBytes, valueBytes),
          valueAt: node.position + end - valueBytes,
        };
      }
    }
  }

  *#leaves(node: TreeNode, range: KeyRange, depth: number): Generator<{ node: TreeNode; range: KeyRange }> {
    const { loaded } = node;
    const type = loaded.u16(header.type);
    if (type !== PageType.leaf && type !== PageType.branch) throw new Damage(`${node.name} is not a branch or a leaf`);
    if (loaded.u16(header.count) === 0 && (depth > 1 || type === PageType.branch)) {
      throw new Damage(`${node.name} is empty`);
    }
    if (type === PageType.leaf) return yield { node, range };
    if (depth === DEPTH_MAX) throw new Damage(`${node.name} lies too deep in its tree`);
    const children = this.#elements(node, range);
    for (let child = children.next().value; child !== undefined;) {
      const next = children.next().value;
      const childRange = { low: child.key, high: next?.key ?? range.high };
      yield* this.#leaves(this.#node(loaded.u64(child.at + branchElement.child)), childRange, depth + 1);
      child = next;
    }
  }

  /** Yields each element's offset, its key, and the offset at which its key and value end. */
  *#elements(node: TreeNode, { low, high }: KeyRange): Generator<{ at: number; key: Buffer; end: number }, undefined> {
    const { loaded } = node;
    const isLeaf = loaded.u16(header.type) === PageType.leaf;
    const element = isLeaf ? leafElement : branchElement;
    const tableEnd = header.bytes + loaded.u16(header.count) * ELEMENT_BYTES;
    if (tableEnd > node.bytes) throw new Damage(`${node.name} is too small for its elements`);
    let previous: Buffer | undefined;
    for (let at = header.bytes, end = tableEnd; at < tableEnd; at += ELEMENT_BYTES) {
      const keyBytes = loaded.u32(at + element.keyBytes);
      if (at + loaded.u32(at + element.position) !== end || keyBytes === 0 || keyBytes > KEY_BYTES_MAX) {
        throw new Damage(`${node.name} has an element with a wrong position or size`);
      }
      const key = this.#slice(node, end, keyBytes);
      const isAfter = previous ? previous.compare(key) < 0 : low === undefined || low.compare(key) <= 0;
      // The keys ascend, so only the last one can be too high.
      const isBefore = high === undefined || at + ELEMENT_BYTES < tableEnd || key.compare(high) < 0;
      if (!isAfter || !isBefore) throw new Damage(`the keys of ${node.name} are out of order`);
      end += keyBytes + (isLeaf ? loaded.u32(at + leafElement.valueBytes) : 0);
      previous = key;
      yield { at, key, end };
    }
  }

  #node(pageId: bigint): TreeNode {
    const id = Number(pageId);
    const name = `page ${pageId}`;
    if (!this.#isDataPage(id)) throw new Damage(`it refers to ${name}, which holds no data`);
    const position = id * this.#pageSize;
    const { isLittleEndian } = this.#meta;
    const first = new Fields(this.#read(position, Math.min(this.#pageSize, LOADED_BYTES_MAX)), isLittleEndian);
    if (first.u64(header.id) !== pageId) throw new Damage(`${name} has the id ${first.u64(header.id)}`);
    const pages = 1 + first.u32(header.overflow);
    if (id + pages > this.#pageCount) throw new Damage(`${name} overflows the database`);
    for (let page = id; page < id + pages; page++) {
      if (!this.#mark(page)) throw new Damage(`page ${page} is used twice`);
    }
    this.#reachedCount += pages;
    const bytes = pages * this.#pageSize;
    const loaded = pages === 1 ? first.bytes : this.#read(position, Math.min(bytes, LOADED_BYTES_MAX));
    return { name, loaded: new Fields(loaded, isLittleEndian), position, bytes };
  }

  #isDataPage(id: number): boolean {
    return id >= 2 && id < this.#pageCount;
  }

  #isMarked(id: number): boolean {
    return ((this.#reached[Math.floor(id / 8)] ?? 0) & (1 << (id % 8))) !== 0;
  }

  /** Returns false if the page was marked before. */
  #mark(id: number): boolean {
    if (this.#isMarked(id)) return false;
    this.#reached[Math.floor(id / 8)]! |= 1 << (id % 8);
    return true;
  }

  #slice({ name, loaded, position, bytes }: TreeNode, start: number, length: number): Buffer {
    if (start + length > bytes) throw new Damage(`${name} is too small for its content`);
    if (start + length <= loaded.bytes.length) return loaded.bytes.subarray(start, start + length);
    if (length <= RECORD_BYTES_MAX) return this.#read(position + start, length);
    throw new RaftctlError('E_TOO_LARGE', `${name} has a record of more than ${formatBytes(RECORD_BYTES_MAX)}`);
  }

  #read(position: number, length: number): Buffer {
    return readAt(this.fd, position, length);
  }
}

/** Reads are synchronous, because a trip to the thread pool for each page would take longer than the read. */
export function readAt(fd: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (readSync(fd, bytes, 0, length, position) < length) throw new Damage('it is cut short');
  return bytes;
}
