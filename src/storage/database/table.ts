import type { Database, RootDatabase, Transaction } from 'lmdb';
import { RaftctlError } from '../../base/errors.js';
import { REBUILD_HINT, unreadable } from '../damage.js';

type Bytes = Uint8Array;
type Handle = Database<Bytes, Bytes>;

/** A held view of the database as of one moment. */
export type ReadTransaction = Transaction;

/** Which records, as lmdb has it. */
type RangeOptions = Omit<NonNullable<Parameters<Handle['getRange']>[0]>, 'start'> & {
  readonly start?: Uint8Array;
};

/** One record that is put, or removed where it has no value. */
export interface Write {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** Told of a key before LMDB looks for it; undefined: of the end of the table. Throws where LMDB must not look there. */
type TableGuard = (key: Uint8Array | undefined) => void;

/** How the database and its tables are opened. */
export const binary = { keyEncoding: 'binary', encoding: 'binary', cache: false } as const;

/** Gives out lmdb's own buffer, which it would copy otherwise. */
const passing = {
  encode: (value: Uint8Array) => value,
  decode: (buffer: Buffer, length: number) => buffer.subarray(0, length),
};

/** A named sub-database of plain bytes. */
export class Table {
  /** Undefined where the table needs none, as nearly always. */
  guard: TableGuard | undefined;
  /** Told of a key before its record is changed or removed, which waits for what it returns. */
  beforeChange: ((key: Uint8Array) => Promise<void> | undefined) | undefined;
  readonly #handle: Handle;

  /**
   * @param isPassing for who goes through all of the table and keeps nothing: a value is overwritten when LMDB reads the next one, of
   * whatever table
   */
  constructor(
    readonly name: string,
    database: RootDatabase<Bytes, Bytes>,
    isPassing = false,
  ) {
    const options = { name, ...binary, ...(isPassing ? { encoder: passing } : {}) };
    const handle: Handle | undefined = database.openDB<Bytes, Bytes>(options);
    if (handle === undefined) {
      throw new RaftctlError('E_CORRUPT', `the database has lost its table ${name}`, { hint: REBUILD_HINT });
    }
    this.#handle = handle;
  }

  /** Bytes of the pages that hold the records: about what the records have. */
  get bytes(): number {
    const stats = this.#handle.getStats();
    return (statOf(stats, 'treeLeafPageCount') + statOf(stats, 'overflowPages')) * statOf(stats, 'pageSize');
  }

  /** Makes one transaction of writes, to this table or others. Resolves when it is flushed. */
  async write(writes: readonly Write[]): Promise<void> {
    await this.#handle.batch(() => {
      for (const { table, key, value } of writes) {
        if (value === undefined) void table.#handle.remove(key);
        else void table.#handle.put(key, value);
      }
    });
  }

  /**
   * The record of a key.
   * @throws RaftctlError E_CORRUPT where LMDB finds that its own pages make no sense
   */
  get(key: Uint8Array, transaction?: ReadTransaction): Uint8Array | undefined {
    this.guard?.(key);
    try {
      return this.#handle.get(key, transaction === undefined ? undefined : { transaction });
    } catch (thrown) {
      throw unreadable(thrown);
    }
  }

  /**
   * The records of a range, one at a time.
   * @throws RaftctlError E_CORRUPT, as `get`
   */
  *range(options: RangeOptions = {}): Generator<{ key: Uint8Array; value: Uint8Array }> {
    let records: Iterator<{ key: Uint8Array; value: Uint8Array }> | undefined;
    const next = (at: Uint8Array | undefined) => {
      this.guard?.(at);
      try {
        records ??= this.#handle.getRange(options)[Symbol.iterator]();
        return records.next();
      } catch (thrown) {
        throw unreadable(thrown);
      }
    };
    try {
      const first = options.start ?? (options.reverse === true ? undefined : new Uint8Array());
      for (let step = next(first); step.done !== true; step = next(step.value.key)) yield step.value;
    } finally {
      records?.return?.();
    }
  }

  /** The keys of a range, one at a time, for who goes through them at once. */
  *keys(options: RangeOptions = {}): Generator<Uint8Array> {
    this.guard?.(options.start ?? new Uint8Array());
    for (const key of this.#handle.getKeys(options)) {
      yield key;
      this.guard?.(key);
    }
  }
}

/** One of lmdb's statistics, which it types as an empty object. */
export function statOf(stats: Partial<Record<string, unknown>>, name: string): number {
  const value = stats[name];
  return typeof value === 'number' ? value : 0;
}
