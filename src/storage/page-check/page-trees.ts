import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { TABLE_NAMES } from '../database/environment.js';
import {
  branchKeys,
  byBytes,
  byNumber,
  damaged,
  HEADER_BYTES,
  type KeyOrder,
  largeValuePages,
  loneKey,
  NO_PAGE,
  NODE_HEADER_BYTES,
  nodesOf,
  type PageNode,
  pageBelow,
  pageTransaction,
  type TableRecord,
  tableRecord,
} from './page-layout.js';

/** A file of pages, as its newest meta page says. */
export interface PageFile {
  readonly handle: FileHandle;
  readonly pageSize: number;
  readonly lastPage: number;
  readonly transaction: number;
  /** Records of the table of free pages and of the table of tables. */
  readonly tables: readonly [Buffer, Buffer];
}

/** The leaf pages of a table, in the order of their keys. */
export interface TableLeaves {
  readonly table: TableRecord;
  readonly pages: Uint32Array;
  /** Of each leaf the lowest key that it may have (`KeyPlace`): what it has is below that of the next one. */
  readonly lows: Float64Array;
}

/** A key on a branch: `KEYS_APART` times which of the branches that were read it is on, and where on it. */
type KeyPlace = number;
/** No page is longer. */
const KEYS_APART = 2 ** 16;
const lowestKey: KeyPlace = NODE_HEADER_BYTES;

/** No page of a file can be numbered higher: a larger number is damage, and no reason to ask for that much memory. */
const PAGES_MAX = 2 ** 32;

/**
 * The trees of an LMDB file down to their leaves, and its list of free pages, held against each other: every page is in one place, the keys of
 * the pages above are in order, and the newest page is of the newest transaction. What the leaves hold is not looked at, which is a hundred times as much.
 * The file may well be shorter than its last page number says, where the last pages are free ones that were never written.
 */
export class PageTrees {
  readonly tables: readonly TableLeaves[];
  /** Of each page whether it is in use or free: none is twice. */
  readonly #taken: Uint8Array;
  /** As they were read: the lowest keys of the leaves stand there. */
  readonly #branches: Buffer[] = [loneKey(Buffer.alloc(0))];
  #newest = 0;

  /** @throws DamagedPagesError */
  constructor(readonly file: PageFile) {
    const { tables, transaction, lastPage } = file;
    if (lastPage >= PAGES_MAX) throw damaged(`it claims to have ${lastPage} pages`);
    this.#taken = new Uint8Array(lastPage + 1);
    const main = this.#leavesOf(tableRecord('tables', tables[1]), byBytes);
    this.tables = this.#records(main, byBytes).map(({ node, page }) => {
      const name = page.toString('latin1', node.keyAt, node.dataAt).replace(/\0$/, '');
      if (!TABLE_NAMES.includes(name)) throw damaged(`it has a table ${name}, and should have none of that name`);
      if (!node.isTable) throw damaged(`its table of tables has a record ${name} that is none`);
      const record = tableRecord(name, page.subarray(node.dataAt, node.dataAt + node.size));
      if (record.flags !== 0) throw damaged(`table ${name} is of another kind`);
      return this.#leavesOf(record, byBytes);
    });
    const free = this.#leavesOf(tableRecord('free pages', tables[0]), byNumber);
    for (const { node, page } of this.#records(free, byNumber)) this.#takeFreePages(this.value(node, page, true));
    // Each transaction writes at least the roots anew.
    if (main.table.root !== NO_PAGE && this.#newest !== transaction) {
      throw damaged(`its newest page is of transaction ${this.#newest}, not of ${transaction}: one is lost`);
    }
  }

  /**
   * The nodes of a leaf, whose keys must be in order and within what the page above says.
   * @param page what stands in the file
   * @throws DamagedPagesError
   */
  nodes(
    { table, pages, lows }: TableLeaves,
    leaf: number,
    page: Buffer,
    order: KeyOrder = byBytes,
  ): readonly PageNode[] {
    const number = pages[leaf] ?? 0;
    this.#noteTransaction(pageTransaction(page, number, 'leaf'), number);
    const nodes = nodesOf(page, number);
    const [first, last] = [nodes[0], nodes.at(-1)];
    if (first === undefined || last === undefined) return nodes;
    const [low, high] = [lows[leaf] ?? lowestKey, lows[leaf + 1]];
    const isInOrder =
      !order(page, first.keyAt, this.#branchOf(low), low % KEYS_APART) &&
      nodes.every(({ keyAt }, at) => at === 0 || order(page, nodes[at - 1]?.keyAt ?? 0, page, keyAt)) &&
      (high === undefined || order(page, last.keyAt, this.#branchOf(high), high % KEYS_APART));
    if (!isInOrder) throw outOfOrder(number, table);
    return nodes;
  }

  /** The leaf on which a key is, or would be: the last one that does not begin behind it. */
  leafOf({ lows }: TableLeaves, key: Uint8Array): number {
    const sought = loneKey(key);
    let [low, high] = [0, lows.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const place = lows[middle] ?? lowestKey;
      if (byBytes(sought, NODE_HEADER_BYTES, this.#branchOf(place), place % KEYS_APART)) high = middle;
      else low = middle + 1;
    }
    return Math.max(0, low - 1);
  }

  /**
   * The value of a node, which belongs to it alone.
   * @param isRead otherwise only its pages are looked at
   * @throws DamagedPagesError
   */
  value({ dataAt, size, large }: PageNode, page: Buffer, isRead: boolean): Buffer {
    if (large === undefined) return page.subarray(dataAt, dataAt + size);
    const { first, pages } = large;
    const length = HEADER_BYTES + size;
    // It may have more: of a longer value that it took the place of.
    if (pages < Math.ceil(length / this.file.pageSize)) {
      throw damaged(`the large value in page ${first} has only ${pages} pages`);
    }
    for (let i = 0; i < pages; i++) this.#take(first + i);
    const bytes = this.read(first, isRead ? length : HEADER_BYTES);
    this.#noteTransaction(pageTransaction(bytes, first, 'large value'), first);
    if (largeValuePages(bytes) !== pages) throw damaged(`page ${first} is not the beginning of a large value`);
    return bytes.subarray(HEADER_BYTES);
  }

  /** Bytes of the file from the beginning of a page on. @throws DamagedPagesError where it has none there */
  read(number: number, length = this.file.pageSize): Buffer {
    const { handle, pageSize } = this.file;
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(handle.fd, bytes, 0, length, number * pageSize) !== length) {
      throw damaged(`page ${number} lies outside of the file, which is cut short`);
    }
    return bytes;
  }

  /** A run of pages, read while others have their turn. @throws DamagedPagesError where the file ends before */
  async readPages(first: number, count: number): Promise<Buffer> {
    const { handle, pageSize } = this.file;
    const bytes = Buffer.allocUnsafeSlow(count * pageSize);
    const { bytesRead } = await handle.read(bytes, 0, bytes.length, first * pageSize);
    if (bytesRead < bytes.length)
      throw damaged(`page ${first + count - 1} lies outside of the file, which is cut short`);
    return bytes;
  }

  #leavesOf(table: TableRecord, order: KeyOrder): TableLeaves {
    const room = Math.min(table.counts.leaves, this.file.lastPage);
    const [pages, lows] = [new Uint32Array(room), new Float64Array(room)];
    let [branches, leaves] = [0, 0];
    const descend = (number: number, level: number, low: KeyPlace, high: KeyPlace | undefined): void => {
      this.#take(number);
      if (level === table.depth) {
        pages[leaves] = number;
        lows[leaves++] = low;
        return;
      }
      branches++;
      const page = this.read(number);
      this.#noteTransaction(pageTransaction(page, number, 'branch'), number);
      const keys = branchKeys(page, number);
      const pageAt = (this.#branches.push(page) - 1) * KEYS_APART;
      // The first key of a branch stands for everything below the second.
      let key = low;
      // A loop without frills: a start waits for it, and a large database has hundreds of thousands of these.
      for (let at = 0; at < keys.length; at++) {
        const next = at + 1 < keys.length ? pageAt + (keys[at + 1] ?? 0) : high;
        if (next !== undefined && !this.#areInOrder(key, next, order)) throw outOfOrder(number, table);
        descend(pageBelow(page, keys[at] ?? 0), level + 1, key, next);
        if (next !== undefined) key = next;
      }
    };
    if (table.root !== NO_PAGE) descend(Number(table.root), 1, lowestKey, undefined);
    expectCount(table, 'branches', branches);
    expectCount(table, 'leaves', leaves);
    return { table, pages, lows };
  }

  #areInOrder(key: KeyPlace, next: KeyPlace, order: KeyOrder): boolean {
    return order(this.#branchOf(key), key % KEYS_APART, this.#branchOf(next), next % KEYS_APART);
  }

  #branchOf(place: KeyPlace): Buffer {
    return this.#branches[Math.floor(place / KEYS_APART)] as Buffer;
  }

  /** All records of a small table. */
  #records(leaves: TableLeaves, order: KeyOrder): { readonly node: PageNode; readonly page: Buffer }[] {
    const records = [...leaves.pages].flatMap((number, leaf) => {
      const page = this.read(number);
      return this.nodes(leaves, leaf, page, order).map((node) => ({ node, page }));
    });
    expectCount(leaves.table, 'records', records.length);
    return records;
  }

  /** A list of page numbers behind its length. A negative number says of how many pages from the next one on it speaks. */
  #takeFreePages(list: Buffer): void {
    const numbers = list.length >= 8 ? Number(list.readBigInt64LE(0)) : -1;
    if (numbers < 0 || (numbers + 1) * 8 > list.length) throw damaged('its list of free pages is cut short');
    let count = 1;
    for (let i = 1; i <= numbers; i++) {
      const number = Number(list.readBigInt64LE(i * 8));
      if (number < 0) count = -number;
      else {
        if (number > 0) for (let page = number; page < number + count; page++) this.#take(page);
        count = 1;
      }
    }
  }

  #take(number: number): void {
    if (number < 2 || number > this.file.lastPage) throw damaged(`there is no page ${number}`);
    if (this.#taken[number] === 1) throw damaged(`page ${number} is used twice`);
    this.#taken[number] = 1;
  }

  #noteTransaction(transaction: number, number: number): void {
    if (transaction > this.file.transaction) throw damaged(`page ${number} is of a transaction that never was`);
    this.#newest = Math.max(this.#newest, transaction);
  }
}

const whatCounts = {
  branches: 'branch pages',
  leaves: 'leaf pages',
  overflow: 'pages of large values',
  records: 'records',
};

/** @throws DamagedPagesError where a table does not have what it says */
export function expectCount({ name, counts }: TableRecord, what: keyof typeof whatCounts, found: number): void {
  if (found === counts[what]) return;
  throw damaged(`table ${name} has ${found} ${whatCounts[what]} and should have ${counts[what]}`);
}

function outOfOrder(number: number, { name }: TableRecord): Error {
  return damaged(`the keys of page ${number}, of table ${name}, are out of order`);
}
