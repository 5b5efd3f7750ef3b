import { readSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { recordName } from '../damage.js';
import { CHECKSUM_BYTES, checksumOf, unsealRecord } from '../database/sealed-record.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from '../limits.js';
import {
  branchKeys,
  damaged,
  HEADER_BYTES,
  largeValuePages,
  nodesOf,
  type PageNode,
  pageBelow,
  pageTransaction,
  type TableRecord,
} from '../page-check/page-layout.js';
import { compareLocated, copyKey, copyValue, keyOf, type LocatedKey, type LocatedRecord } from './located.js';

/** Leaves that follow each other in the file are read in one call, up to this number. */
const PAGES_PER_READ = 64;

/**
 * Any bytes, followed by their CRC-32 xor this number in little-endian order, have the CRC 0. That is also the value
 * with which a CRC begins, so a chain of such parts has it too, and loses it if one part is damaged.
 */
const CRC_RESET = 0x6dd90a9d;

/** Reads the records of a keyspace from LMDB's pages, which takes a fraction of the time of a cursor. */
export class PageReader {
  readonly #leaves: Buffer;
  readonly #chain: Buffer;
  #large = Buffer.alloc(0);

  /** @param table as a read transaction has it. That must stay open, or LMDB reuses the pages. */
  constructor(
    private readonly fd: number,
    private readonly pageSize: number,
    private readonly table: TableRecord,
  ) {
    this.#leaves = Buffer.allocUnsafeSlow(PAGES_PER_READ * pageSize);
    this.#chain = Buffer.allocUnsafeSlow(pageSize);
  }

  /** Yields the verified records in key order. Each is valid until the next. @throws DamagedPagesError */
  *records(): Generator<LocatedRecord> {
    const { name, depth, root, counts } = this.table;
    let previous: LocatedKey = { keyIn: Buffer.alloc(0), keyAt: 0, keyBytes: 0 };
    let count = 0;
    for (const { first, pages } of depth === 0 ? [] : this.#leavesBelow([Number(root)], depth)) {
      previous = { keyIn: Buffer.from(keyOf(previous)), keyAt: 0, keyBytes: previous.keyBytes };
      const bytes = this.#read(this.#leaves.subarray(0, pages * this.pageSize), first);
      for (let at = 0; at < pages; at++) {
        const page = bytes.subarray(at * this.pageSize, (at + 1) * this.pageSize);
        pageTransaction(page, first + at, 'leaf');
        const nodes = nodesOf(page, first + at);
        const small = nodes.map((node) => (node.large ? undefined : recordAt(page, node, page, node.dataAt)));
        const areSound = this.#areSound(small);
        for (let place = 0; place < nodes.length; place++) {
          const record = (areSound && small[place]) || this.#verified(nodes[place] as PageNode, page);
          if (compareLocated(previous, record) >= 0)
            throw damaged(`${recordName(name, keyOf(record))} is out of order`);
          previous = record;
          count++;
          yield record;
        }
      }
    }
    if (count !== counts.records) throw damaged(`table ${name} has ${count} records, not ${counts.records}`);
  }

  /** Verifies the records of a page with one call of `crc32`. A call for each would take half the time of a scan. */
  #areSound(records: readonly (LocatedRecord | undefined)[]): boolean {
    const chain = this.#chain;
    let end = 0;
    for (const record of records) {
      if (record === undefined) continue;
      // Nodes that overlap could be longer than their page.
      if (record.valueBytes < 0 || end + record.keyBytes + record.valueBytes + CHECKSUM_BYTES > chain.length)
        return false;
      end = chain.writeInt32LE(record.checksum ^ CRC_RESET, copyValue(record, chain, copyKey(record, chain, end)));
    }
    return crc32(chain.subarray(0, end)) === 0;
  }

  /** The leaves below pages of one level, as stretches of the file. */
  *#leavesBelow(numbers: readonly number[], depth: number): Generator<{ first: number; pages: number }> {
    for (let at = 0; at < numbers.length;) {
      const first = numbers[at] as number;
      let pages = 1;
      if (depth === 1) {
        while (pages < PAGES_PER_READ && numbers[at + pages] === first + pages) pages++;
        yield { first, pages };
      } else {
        const page = this.#read(Buffer.allocUnsafe(this.pageSize), first);
        pageTransaction(page, first, 'branch');
        yield* this.#leavesBelow(
          branchKeys(page, first).map((keyAt) => pageBelow(page, keyAt)),
          depth - 1,
        );
      }
      at += pages;
    }
  }

  #verified(node: PageNode, page: Buffer): LocatedRecord {
    const { keyAt, dataAt, size, large } = node;
    const key = page.subarray(keyAt, dataAt);
    const sealed = large ? this.#largeValue(large, size) : page.subarray(dataAt, dataAt + size);
    if (unsealRecord(key, sealed) !== undefined) return recordAt(page, node, sealed, 0);
    throw damaged(`the checksum of ${recordName(this.table.name, key)} does not match`);
  }

  #largeValue({ first, pages }: NonNullable<PageNode['large']>, size: number): Buffer {
    const length = HEADER_BYTES + size;
    if (length > Math.min(pages * this.pageSize, SNAPSHOT_FRAME_BYTES_MAX))
      throw damaged(`the value at page ${first} is longer than its pages`);
    if (length > this.#large.length) this.#large = Buffer.allocUnsafeSlow(2 * length);
    const bytes = this.#read(this.#large.subarray(0, length), first);
    pageTransaction(bytes, first, 'large value');
    if (largeValuePages(bytes) !== pages) throw damaged(`page ${first} is not the beginning of a large value`);
    return bytes.subarray(HEADER_BYTES);
  }

  #read(bytes: Buffer, page: number): Buffer {
    const position = page * this.pageSize;
    if (Number.isSafeInteger(position) && readSync(this.fd, bytes, 0, bytes.length, position) === bytes.length)
      return bytes;
    throw damaged(`page ${page} lies beyond its end`);
  }
}

/** @param at where the stored value begins in `valueIn`, with its checksum */
function recordAt(page: Buffer, { keyAt, dataAt, size }: PageNode, valueIn: Buffer, at: number): LocatedRecord {
  const valueAt = at + CHECKSUM_BYTES;
  const checksum = checksumOf(valueIn, at);
  return {
    keyIn: page,
    keyAt,
    keyBytes: dataAt - keyAt,
    valueIn,
    valueAt,
    valueBytes: size - CHECKSUM_BYTES,
    checksum,
  };
}
