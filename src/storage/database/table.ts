import type { Database, RangeOptions, RootDatabase, Transaction } from 'lmdb';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { StateRecord } from '../../node/ports.js';
import type { Bytes } from '../../wire/index.js';
import { damagedData, storeClosed } from '../damage.js';

/** Puts one record, or removes it if `value` is undefined. */
export interface Write {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Bytes | undefined;
  /** If present, it is stored in front of the value. Keeping the two apart saves a buffer for each record. */
  readonly checksum?: number | undefined;
}

/** A range of keys, in lmdb's terms. */
export type TableRange = Omit<RangeOptions, 'start' | 'transaction'> & { readonly start?: Uint8Array };

/** Options for the database. */
export const binary = { keyEncoding: 'binary', encoding: 'binary', cache: false } as const;

/**
 * Stores the same bytes as `binary`, but copies what it reads into Node's buffer pool. lmdb would give each key and
 * value its own `ArrayBuffer`, which costs most of the time of a scan.
 */
const pooled: object = {
  cache: false,
  // With the inherited encoding, lmdb would copy a large value before the decoder does.
  encoding: undefined,
  encoder: {
    encode: (value: Uint8Array) => value,
    decode: (reused: Uint8Array) => copyToPool(reused, 0, reused.length),
  },
  keyEncoder: {
    writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
      target.set(key, start);
      return start + key.length;
    },
    readKey: copyToPool,
  },
};

/** A loop copies this many bytes sooner than a view of them is made. */
const LOOP_BYTES_MAX = 64;

function copyToPool(source: Uint8Array, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  if (copy.length > LOOP_BYTES_MAX) copy.set(source.subarray(start, end));
  else for (let at = start; at < end; at++) copy[at - start] = source[at] as number;
  return copy;
}

/** With a key encoder, lmdb's default for the low end of a range would skip the keys below byte 5. */
const LOWEST_KEY = Buffer.of(0);

function optionsOf(range: TableRange, held: HeldTransaction | undefined): RangeOptions {
  return range.reverse === true
    ? { end: LOWEST_KEY, ...held?.readOptions(), ...range }
    : { start: LOWEST_KEY, ...held?.readOptions(), ...range };
}

/**
 * A named LMDB sub-database of plain bytes. Reads throw RaftctlError E_CORRUPT if LMDB finds a damaged page.
 * The small keys and values that they return are in Node's buffer pool. Copy one before you keep it for long.
 */
export class Table {
  /**
   * Set while the page check runs. Called before LMDB looks up a key, or with undefined for the end of the table.
   * Throws if the pages there are damaged.
   */
  guard: ((key: Uint8Array | undefined) => void) | undefined;
  readonly #handle: Database<Uint8Array, Uint8Array>;

  constructor(
    readonly name: string,
    database: RootDatabase<Uint8Array, Uint8Array>,
  ) {
    this.#handle = database.openDB({ name, ...pooled });
    if (this.#handle === undefined) throw damagedData(`the database has lost its table ${name}`);
  }

  /** Bytes of the pages that hold the records. */
  get bytes(): number {
    const { treeLeafPageCount, overflowPages, pageSize } = statsOf(this.#handle);
    return (treeLeafPageCount + overflowPages) * pageSize;
  }

  /** Bytes of all its pages. */
  get treeBytes(): number {
    return treeBytes(statsOf(this.#handle));
  }

  /** Adds a write to the transaction that `Environment.write` has opened. */
  queue(key: Uint8Array, value: Uint8Array | undefined): void {
    if (value === undefined) void this.#handle.remove(key);
    else void this.#handle.put(key, value);
  }

  get(key: Uint8Array, held?: HeldTransaction): Uint8Array | undefined {
    this.guard?.(key);
    try {
      return this.#handle.get(key, held?.readOptions());
    } catch (thrown) {
      throw unreadable(thrown);
    }
  }

  /** An unfinished iteration keeps its read transaction open. A running node must not `await` inside it. */
  range(range: TableRange = {}, held?: HeldTransaction): Generator<StateRecord> {
    const open = () => this.#handle.getRange(optionsOf(range, held));
    return this.#scan(range, open, ({ key }) => key);
  }

  /** Like `range`, without reading the values. */
  keys(range: TableRange = {}, held?: HeldTransaction): Generator<Uint8Array> {
    const open = () => this.#handle.getKeys(optionsOf(range, held));
    return this.#scan(range, open, (key) => key);
  }

  /** The number of keys in a range. It does not call the guard, and has no limit. */
  count(range: Pick<TableRange, 'start' | 'end'>, held?: HeldTransaction): number {
    try {
      return this.#handle.getKeysCount(optionsOf(range, held));
    } catch (thrown) {
      throw unreadable(thrown);
    }
  }

  /** Calls the guard before each step of LMDB's cursor. */
  *#scan<Item>(range: TableRange, open: () => Iterable<Item>, keyOf: (item: Item) => Uint8Array): Generator<Item> {
    this.guard?.(range.start ?? (range.reverse === true ? undefined : new Uint8Array()));
    try {
      for (const item of open()) {
        yield item;
        this.guard?.(keyOf(item));
      }
    } catch (thrown) {
      throw unreadable(thrown);
    }
  }
}

function unreadable(cause: unknown): RaftctlError {
  if (cause instanceof RaftctlError) return cause;
  if (messageOf(cause).includes('closed database')) return storeClosed();
  return damagedData(`the database cannot be read: ${messageOf(cause)}`, { cause });
}

/** A past state of the database: a read transaction with a time limit. See `Environment.hold`. */
export class HeldTransaction {
  readonly #startedMs = performance.now();
  #ended: RaftctlError | undefined;

  constructor(
    private readonly transaction: Transaction,
    private readonly limitMs: number,
  ) {}

  get isReleased(): boolean {
    return this.#ended !== undefined;
  }

  /** @throws RaftctlError E_STOPPED after `release`, E_ABORTED if it has expired */
  readOptions(): { transaction: Transaction } {
    this.releaseIfExpired();
    if (this.#ended !== undefined) throw this.#ended;
    return { transaction: this.transaction };
  }

  release(reason = new RaftctlError('E_STOPPED', 'the state is not held any more')): void {
    if (!this.isReleased) this.transaction.done();
    this.#ended ??= reason;
  }

  releaseIfExpired(): void {
    if (performance.now() - this.#startedMs < this.limitMs) return;
    this.release(new RaftctlError('E_ABORTED', `reading the state took longer than ${this.limitMs / 60_000} minutes`));
  }
}

type TreeStats = Record<'pageSize' | 'treeBranchPageCount' | 'treeLeafPageCount' | 'overflowPages', number>;
type Stats = TreeStats &
  Record<'lastPageNumber' | 'lastTxnId' | 'mapSize' | 'numReaders', number> & { free: TreeStats };

/** Bytes of all pages of a tree. */
export function treeBytes({ treeBranchPageCount, treeLeafPageCount, overflowPages, pageSize }: TreeStats): number {
  return (treeBranchPageCount + treeLeafPageCount + overflowPages) * pageSize;
}

/** The results of `mdb_stat` and `mdb_env_info`, which lmdb types as an empty object. */
export function statsOf(database: Database<Uint8Array, Uint8Array>): Stats {
  return database.getStats() as Stats;
}
