import { unsealRecord } from '../database/sealed-record.js';
import { damaged } from './page-layout.js';
import { expectCount, type PageTrees, type TableLeaves } from './page-trees.js';

/** Tables whose every record stands behind a checksum over key and value. */
const SEALED_TABLES = new Set(['meta', 'state-a', 'state-b']);

/** Pages that are looked at before others have their turn. */
const PAGES_PER_TURN = 64;

/** Lets others work after so many milliseconds of it. */
type Rest = (workedMs: number) => Promise<void> | void;

/** The leaves of one table, with what was found in those that were looked at. */
interface CheckedTable {
  readonly leaves: TableLeaves;
  /** Of each leaf, in order: 1 where it is sound. */
  readonly isSound: Uint8Array;
  readonly isSealed: boolean;
  readonly found: { overflow: number; records: number };
}

/**
 * The leaf pages of a file, which are looked at one at a time, in any order, and each once: LMDB believes what it reads, and answers that a
 * record is not there, brings back an old one, or ends the process, where a bit of a page has flipped.
 */
export class LeafPages {
  readonly #tables: ReadonlyMap<string, CheckedTable>;
  #left = 0;

  /** @param areRecordsChecked whether records that carry a checksum are held against it */
  constructor(
    private readonly trees: PageTrees,
    areRecordsChecked: boolean,
  ) {
    this.#tables = new Map(
      trees.tables.map((leaves) => {
        this.#left += leaves.pages.length;
        const { name } = leaves.table;
        const isSealed = areRecordsChecked && SEALED_TABLES.has(name);
        const isSound = new Uint8Array(leaves.pages.length);
        return [name, { leaves, isSound, isSealed, found: { overflow: 0, records: 0 } }];
      }),
    );
  }

  /** How many were not looked at yet. */
  get left(): number {
    return this.#left;
  }

  /**
   * Looks at the leaf on which a key is, or would be, and at those beside it: whoever finds nothing there looks on, and what gets too short is
   * joined with its neighbour.
   * @param key undefined: behind the last one
   * @throws DamagedPagesError
   */
  checkAround(name: string, key: Uint8Array | undefined): void {
    const table = this.#tables.get(name);
    if (table === undefined) return;
    const { length } = table.leaves.pages;
    const leaf = key === undefined ? length - 1 : this.trees.leafOf(table.leaves, key);
    for (let at = Math.max(0, leaf - 1); at <= leaf + 1 && at < length; at++) this.#check(table, at);
  }

  /**
   * Looks at all that are left, in the order in which they lie in the file, a run of pages at a time: others have their turn in between.
   * @param isStopped asked between them
   * @param rest waited for behind each run, which has taken so many milliseconds
   * @throws DamagedPagesError
   */
  async checkAll(isStopped = () => false, rest: Rest = () => {}): Promise<void> {
    for (const table of this.#tables.values()) {
      await this.#checkTable(table, isStopped, rest);
      if (isStopped()) return;
      const { leaves, found } = table;
      expectCount(leaves.table, 'records', found.records);
      expectCount(leaves.table, 'overflow', found.overflow);
    }
  }

  async #checkTable(table: CheckedTable, isStopped: () => boolean, rest: Rest): Promise<void> {
    const { pageSize, lastPage } = this.trees.file;
    /** Of each page of the file: which leaf it is, from 1 on. */
    const leafAt = new Uint32Array(lastPage + 1);
    table.leaves.pages.forEach((page, leaf) => {
      leafAt[page] = leaf + 1;
    });
    for (let first = 0; first <= lastPage && !isStopped(); first += PAGES_PER_TURN) {
      const numbers = leafAt.subarray(first, first + PAGES_PER_TURN);
      const isLeft = (leaf: number) => leaf > 0 && table.isSound[leaf - 1] !== 1;
      const [from, to] = [numbers.findIndex(isLeft), numbers.findLastIndex(isLeft) + 1];
      if (to === 0) continue;
      const startedMs = performance.now();
      const bytes = await this.trees.readPages(first + from, to - from);
      for (let at = from; at < to; at++) {
        const leaf = numbers[at] ?? 0;
        if (isLeft(leaf))
          this.#check(table, leaf - 1, bytes.subarray((at - from) * pageSize, (at - from + 1) * pageSize));
      }
      await rest(performance.now() - startedMs);
    }
  }

  #check({ leaves, isSound, isSealed, found }: CheckedTable, leaf: number, read?: Buffer): void {
    if (isSound[leaf] === 1) return;
    const page = read ?? this.trees.read(leaves.pages[leaf] ?? 0);
    for (const node of this.trees.nodes(leaves, leaf, page)) {
      found.records++;
      found.overflow += node.large?.pages ?? 0;
      const value = this.trees.value(node, page, isSealed);
      const key = page.subarray(node.keyAt, node.dataAt);
      if (isSealed && unsealRecord(key, value) === undefined) throw damagedRecord(leaves.table.name, key);
    }
    isSound[leaf] = 1;
    this.#left--;
  }
}

function damagedRecord(table: string, key: Buffer): Error {
  const [where, name] = table === 'meta' ? ['the database', key.toString()] : ['the state', key.toString('hex')];
  return damaged(`the record ${name} of ${where} is damaged`);
}
