import { readSync } from 'node:fs';
import { TABLE_NAMES } from '../database/environment.js';
import { countWhile } from '../database/sealed-record.js';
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
  type PageFile,
  type PageNode,
  pageBelow,
  pageTransaction,
  type TableRecord,
  tableRecord,
} from './page-layout.js';

/** The leaf pages of a table, in key order. */
export interface TableLeaves {
  readonly table: TableRecord;
  readonly pages: Uint32Array;
  /** The lowest key that each leaf may have, as a `KeyPlace`. Its keys are below the next leaf's lowest. */
  readonly lows: Float64Array;
}

/** Location of a branch key: the index of its page in `#branches` times `KEYS_APART`, plus its offset. */
type KeyPlace = number;
/** The largest page size. */
const KEYS_APART = 2 ** 16;
const lowestKey: KeyPlace = NODE_HEADER_BYTES;

/** A higher page count is damage, and must not cause a huge allocation. */
const PAGES_MAX = 2 ** 32;

/**
 * Checks the trees of an LMDB file and its list of free pages, without reading the leaves of the tables. No page may be
 * used twice, branch keys must be in order, and the newest page must be from the newest transaction. The file may end
 * before its last page, because free pages need not have been written. All methods throw DamagedPagesError.
 */
export class PageTrees {
  readonly tables: readonly TableLeaves[];
  /** For each page, 1 if it was seen in a tree or in the free list. */
  readonly #taken: Uint8Array;
  /** All branch pages. They hold the lowest keys of the leaves. */
  readonly #branches: Buffer[] = [loneKey(Buffer.alloc(0))];
  #newest = 0;

  constructor(readonly file: PageFile) {
    const { mainTable, freeTable, transaction, lastPage } = file;
    if (lastPage >= PAGES_MAX) throw damaged(`it claims to have ${lastPage} pages`);
    this.#taken = new Uint8Array(lastPage + 1);
    const main = this.#leavesOf(tableRecord('tables', mainTable), byBytes);
    this.tables = this.#records(main, byBytes).map(({ node, page }) => {
      const name = page.toString('latin1', node.keyAt, node.dataAt).replace(/\0$/, '');
      if (!TABLE_NAMES.includes(name)) throw damaged(`it has a table ${name}, which is unknown`);
      if (!node.isTable) throw damaged(`its record ${name} does not describe a table`);
      const record = tableRecord(name, page.subarray(node.dataAt, node.dataAt + node.size));
      if (record.flags !== 0) throw damaged(`table ${name} has unexpected flags`);
      return this.#leavesOf(record, byBytes);
    });
    const free = this.#leavesOf(tableRecord('free pages', freeTable), byNumber);
    for (const { node, page } of this.#records(free, byNumber)) this.#takeFreePages(this.value(node, page, true));
    // Every transaction rewrites at least the roots.
    if (main.table.root !== NO_PAGE && this.#newest !== transaction) {
      throw damaged(`its newest page is of transaction ${this.#newest}, not of ${transaction}: one is lost`);
    }
  }

  /** The nodes of a leaf. Their keys must be in order and within the bounds that the parent page gives. */
  nodes({ table, pages, lows }: TableLeaves, leaf: number, page: Buffer, order = byBytes): readonly PageNode[] {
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

  /** The leaf that a key belongs on: the last one that starts at or before it. */
  leafOf({ lows }: TableLeaves, key: Uint8Array): number {
    const sought = loneKey(key);
    const startsAfter = (low: KeyPlace) => byBytes(sought, NODE_HEADER_BYTES, this.#branchOf(low), low % KEYS_APART);
    return Math.max(0, countWhile(lows, (low) => !startsAfter(low)) - 1);
  }

  /** The value of a node. Call this once for each node. @param isRead false only checks the pages of a large value */
  value({ dataAt, size, large }: PageNode, page: Buffer, isRead: boolean): Buffer {
    if (large === undefined) return page.subarray(dataAt, dataAt + size);
    const { first, pages } = large;
    const length = HEADER_BYTES + size;
    // The value may have more pages, left from a longer value that it replaced.
    if (pages < Math.ceil(length / this.file.pageSize)) {
      throw damaged(`the large value in page ${first} has only ${pages} pages`);
    }
    for (let i = 0; i < pages; i++) this.#take(first + i);
    const bytes = this.read(first, isRead ? length : HEADER_BYTES);
    this.#noteTransaction(pageTransaction(bytes, first, 'large value'), first);
    if (largeValuePages(bytes) !== pages) throw damaged(`page ${first} is not the beginning of a large value`);
    return bytes.subarray(HEADER_BYTES);
  }

  /** Reads bytes from the start of a page. */
  read(number: number, length = this.file.pageSize): Buffer {
    const { handle, pageSize } = this.file;
    const bytes = Buffer.allocUnsafe(length);
    if (readSync(handle.fd, bytes, 0, length, number * pageSize) !== length) throw cutShort(number);
    return bytes;
  }

  /** Reads consecutive pages without blocking the event loop. */
  async readPages(first: number, count: number): Promise<Buffer> {
    const { handle, pageSize } = this.file;
    const bytes = Buffer.allocUnsafeSlow(count * pageSize);
    const { bytesRead } = await handle.read(bytes, 0, bytes.length, first * pageSize);
    if (bytesRead < bytes.length) throw cutShort(first + count - 1);
    return bytes;
  }

  #leavesOf(table: TableRecord, order: KeyOrder): TableLeaves {
    const capacity = Math.min(table.counts.leaves, this.file.lastPage);
    const [pages, lows] = [new Uint32Array(capacity), new Float64Array(capacity)];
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
      // The first key of a branch is implicit: its child has everything below the second key.
      let key = low;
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

  /** The list is a count followed by page numbers. A negative number -N makes the next number a run of N pages. */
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
    if (transaction > this.file.transaction) throw damaged(`page ${number} is newer than the newest transaction`);
    this.#newest = Math.max(this.#newest, transaction);
  }
}

/** @throws DamagedPagesError if a count differs from the description of the table */
export function expectCount({ name, counts }: TableRecord, what: keyof TableRecord['counts'], found: number): void {
  const noun = what === 'overflow' ? 'pages of large values' : what;
  if (found !== counts[what]) throw damaged(`table ${name} has ${found} ${noun} and should have ${counts[what]}`);
}

const cutShort = (page: number) => damaged(`page ${page} lies outside of the file, which is cut short`);
const outOfOrder = (page: number, { name }: TableRecord) => damaged(`page ${page} of table ${name} has unsorted keys`);
