import { recordName } from '../damage.js';
import { unsealRecord } from '../database/sealed-record.js';
import { damaged } from './page-layout.js';
import { expectCount, type PageTrees, type TableLeaves } from './page-trees.js';

/** Pages that are read and checked in one step. */
const PAGES_PER_STEP = 64;

interface CheckedTable {
  readonly leaves: TableLeaves;
  /** For each leaf, 1 once it has passed the check. */
  readonly isSound: Uint8Array;
  readonly found: { overflow: number; records: number };
}

/**
 * Checks each leaf page of a file once, in any order. LMDB trusts its pages: after a bit flip it may hide a record,
 * return an old one, or crash. All methods throw DamagedPagesError.
 */
export class LeafPages {
  readonly #tables: readonly CheckedTable[];

  /** @param depth `records` also verifies the checksums of the state and of the meta table */
  constructor(
    private readonly trees: PageTrees,
    private readonly depth: 'pages' | 'records',
  ) {
    this.#tables = trees.tables.map((leaves) => ({
      leaves,
      isSound: new Uint8Array(leaves.pages.length),
      found: { overflow: 0, records: 0 },
    }));
  }

  get count(): number {
    return this.#tables.reduce((sum, { isSound }) => sum + isSound.length, 0);
  }

  /**
   * Checks the leaf of a key and both its neighbours. LMDB reads them if a search continues or pages are merged.
   * @param key undefined for the end of the table
   */
  checkAround(name: string, key: Uint8Array | undefined): void {
    const table = this.#tables.find(({ leaves }) => leaves.table.name === name);
    if (table === undefined) return;
    const { length } = table.leaves.pages;
    const leaf = key === undefined ? length - 1 : this.trees.leafOf(table.leaves, key);
    for (let at = Math.max(0, leaf - 1); at <= leaf + 1 && at < length; at++) this.#check(table, at);
  }

  /** Checks the remaining leaves in file order. @param afterStep may pause the check, or throw to end it */
  async checkAll(afterStep?: (elapsedMs: number) => Promise<void>): Promise<void> {
    for (const table of this.#tables) {
      await this.#checkTable(table, afterStep);
      expectCount(table.leaves.table, 'records', table.found.records);
      expectCount(table.leaves.table, 'overflow', table.found.overflow);
    }
  }

  async #checkTable(table: CheckedTable, afterStep?: (elapsedMs: number) => Promise<void>): Promise<void> {
    const { pageSize, lastPage } = this.trees.file;
    // For each page of the file, its position among the table's leaves, counted from 1. Other pages have 0.
    const leafAt = new Uint32Array(lastPage + 1);
    table.leaves.pages.forEach((page, leaf) => {
      leafAt[page] = leaf + 1;
    });
    for (let first = 0; first <= lastPage; first += PAGES_PER_STEP) {
      const numbers = leafAt.subarray(first, first + PAGES_PER_STEP);
      const isLeft = (leaf: number) => leaf > 0 && table.isSound[leaf - 1] !== 1;
      const [from, to] = [numbers.findIndex(isLeft), numbers.findLastIndex(isLeft) + 1];
      if (to === 0) continue;
      const startedMs = performance.now();
      const bytes = await this.trees.readPages(first + from, to - from);
      for (const [at, leaf] of numbers.subarray(from, to).entries()) {
        if (isLeft(leaf)) this.#check(table, leaf - 1, bytes.subarray(at * pageSize, (at + 1) * pageSize));
      }
      await afterStep?.(performance.now() - startedMs);
    }
  }

  #check({ leaves, isSound, found }: CheckedTable, leaf: number, read?: Buffer): void {
    if (isSound[leaf] === 1) return;
    const { name } = leaves.table;
    const isSealed = this.depth === 'records' && name !== 'log';
    const page = read ?? this.trees.read(leaves.pages[leaf] ?? 0);
    for (const node of this.trees.nodes(leaves, leaf, page)) {
      found.records++;
      found.overflow += node.large?.pages ?? 0;
      const value = this.trees.value(node, page, isSealed);
      const key = page.subarray(node.keyAt, node.dataAt);
      if (isSealed && unsealRecord(key, value) === undefined) throw damaged(`${recordName(name, key)} is damaged`);
    }
    isSound[leaf] = 1;
  }
}
