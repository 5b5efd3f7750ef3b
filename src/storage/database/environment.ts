import { join } from 'node:path';
import { open, type RootDatabase } from 'lmdb';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { REBUILD_HINT } from '../damage.js';
import { binary, type ReadTransaction, statOf, Table, type Write } from './table.js';

/** For what a database is opened; for reading, nothing is created and nothing can be written. */
type Mode = 'reading' | 'writing';

/** Room in the address space for the database, in bytes. It takes neither memory nor disk. If it is too small, LMDB maps the file again, and lmdb keeps the old mapping. */
const MAP_BYTES = 16 * 1024 ** 3;

/** Which of the two keyspaces. */
export type KeyspaceNumber = 0 | 1;

/** Name of the database file within the data directory. */
export const DATA_FILE = 'data.mdb';

/** Name of the file in which LMDB lists the transactions that read. It is made anew when it is missing. */
export const READERS_FILE = 'lock.mdb';

/** All that a database has. LMDB makes a table that it does not find, and says nothing. */
export const TABLE_NAMES: readonly string[] = ['log', 'meta', 'state-a', 'state-b'];

/** Sizes of the environment. */
export interface DatabaseStats {
  readonly dbBytes: number;
  readonly mapBytes: number;
  readonly readers: number;
}

/** What else is known of an environment, for who looks at it from outside. */
export interface DatabaseDetails extends DatabaseStats {
  readonly lastTransaction: number;
  readonly pageBytes: number;
  /** Pages that hold the list of free pages, in bytes. */
  readonly freeListBytes: number;
}

/** The LMDB environment of a node. Nothing is ever kept in its unnamed root. */
export class Environment {
  readonly log: Table;
  readonly meta: Table;
  /** The two keyspaces; the applied state says which one is live. */
  readonly states: readonly [Table, Table];
  /** The same two for who keeps nothing of what it reads. */
  readonly passingStates: readonly [Table, Table];
  readonly tables: readonly Table[];
  readonly #database: RootDatabase<Uint8Array, Uint8Array>;
  #isWriting = false;
  /** The newest transaction, with what is done behind it. */
  #written: Promise<void> = Promise.resolve();
  /** Who waits for the end of a transaction. */
  readonly #waiting: (() => void)[] = [];

  /** Made by `openEnvironment`. */
  constructor(dataDir: string, mode: Mode) {
    this.#database = openDatabase(dataDir, mode);
    const table = (name: string, isPassing = false) => new Table(name, this.#database, isPassing);
    this.log = table('log');
    this.meta = table('meta');
    this.states = [table('state-a'), table('state-b')];
    this.passingStates = [table('state-a', true), table('state-b', true)];
    this.tables = [this.log, this.meta, ...this.states, ...this.passingStates];
  }

  get stats(): DatabaseStats {
    const stats = this.#database.getStats();
    return {
      dbBytes: (statOf(stats, 'lastPageNumber') + 1) * statOf(stats, 'pageSize'),
      mapBytes: statOf(stats, 'mapSize'),
      readers: statOf(stats, 'numReaders'),
    };
  }

  get details(): DatabaseDetails {
    const stats: { readonly free?: Partial<Record<string, unknown>> } = this.#database.getStats();
    const free = (name: string) => statOf(stats.free ?? {}, name);
    const pageBytes = statOf(stats, 'pageSize');
    const freePages = free('treeBranchPageCount') + free('treeLeafPageCount') + free('overflowPages');
    return {
      ...this.stats,
      lastTransaction: this.#lastTransaction,
      pageBytes,
      freeListBytes: freePages * pageBytes,
    };
  }

  /** Lets whoever reads next see what was committed meanwhile. */
  refresh(): void {
    this.#database.resetReadTxn();
  }

  /** Keeps all as it is now for whoever reads with what is given back, until it is released. LMDB can reuse no page of it meanwhile. */
  hold(): ReadTransaction {
    return this.#database.useReadTransaction();
  }

  /** Makes one transaction. Resolves when it is flushed, and is what is read from then on. Only one at a time. */
  write(writes: readonly Write[]): Promise<void> {
    this.#written = this.#write(writes);
    return this.#written;
  }

  async #write(writes: readonly Write[]): Promise<void> {
    this.#isWriting = true;
    try {
      // All are asked for before the first is written: what a guard throws must not leave a part of the transaction behind.
      for (const { table, key } of writes) {
        table.guard?.(key);
        const wait = table.beforeChange?.(key);
        if (wait !== undefined) await wait;
      }
      const last = this.#lastTransaction;
      await this.meta.write(writes);
      // LMDB makes no transaction of removals that find nothing.
      if (writes.some(({ value }) => value !== undefined)) this.#expectNewer(last);
      // A read that began before the commit must not hide it from what runs next.
      this.refresh();
    } finally {
      this.#isWriting = false;
      for (const look of this.#waiting.splice(0)) look();
    }
  }

  /** Lets somebody look between two transactions, and have what he sets up in force for the next. */
  between<T>(look: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const lookNow = () => {
        try {
          resolve(look());
        } catch (thrown) {
          reject(thrown);
        }
      };
      if (this.#isWriting) this.#waiting.push(lookNow);
      else lookNow();
    });
  }

  /** Writes a copy of the database, without its free pages, into a folder. */
  async writeCompacted(to: string): Promise<void> {
    await this.#database.backup(to, true);
  }

  async close(): Promise<void> {
    await this.#written.catch(() => undefined);
    await this.#database.close();
  }

  /** Number of the newest transaction, from the file itself. */
  get #lastTransaction(): number {
    return statOf(this.#database.getStats(), 'lastTxnId');
  }

  /** Each commit has a higher number. If it has not, LMDB has written it over an earlier one (ITS#9496). */
  #expectNewer(last: number): void {
    const now = this.#lastTransaction;
    if (now > last) return;
    throw new RaftctlError('E_CORRUPT', `the database went from transaction ${last} to ${now}: one is lost`, {
      hint: REBUILD_HINT,
    });
  }
}

function openDatabase(dataDir: string, mode: Mode): RootDatabase<Uint8Array, Uint8Array> {
  // Files that LMDB creates get their mode from the umask alone.
  const umask = process.umask(0o077);
  try {
    return open<Uint8Array, Uint8Array>({
      path: dataDir,
      // A folder whose name has a dot in it would be taken for the name of a file.
      noSubdir: false,
      mapSize: MAP_BYTES,
      // Commits resolve when they are flushed, and what was rejected stays gone; by default neither holds, and a meta page may reach the
      // disk before the pages it speaks of: that lasted 4 simulated power cuts, this lost nothing in hundreds (docs/internals/durability.md). What
      // makes LMDB faster by leaving flushes out (noSync, noMetaSync, useWritemap) is never set.
      overlappingSync: false,
      // What belongs together is written at once (`Environment.write`). Left to itself, lmdb makes a transaction of each turn of the event loop, with a
      // promise that nobody sees: it would end the process where the flush fails.
      eventTurnBatching: false,
      readOnly: mode === 'reading',
      ...binary,
    });
  } finally {
    process.umask(umask);
  }
}

/**
 * Opens, or creates, the environment in a folder. lmdb opens each table in a synchronous transaction, which creates it where it is not there yet; those that only
 * look it up write nothing.
 * @throws RaftctlError E_CORRUPT
 */
export function openEnvironment(dataDir: string, mode: Mode = 'writing'): Environment {
  try {
    return new Environment(dataDir, mode);
  } catch (thrown) {
    throw new RaftctlError('E_CORRUPT', `${join(dataDir, DATA_FILE)} cannot be opened: ${messageOf(thrown)}`, {
      cause: thrown,
      hint: REBUILD_HINT,
    });
  }
}

/** Gathers writes in their order. Keys and values belong to the disk from then on, until the database has them. */
export class WriteBatch {
  readonly writes: Write[] = [];

  /**
   * @param isJournaled false for what can be had again, and goes to the database alone
   * @param onSettled called when the database has it
   */
  constructor(
    readonly isJournaled = true,
    readonly onSettled?: () => void,
  ) {}

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.writes.push({ table, key, value });
  }

  remove(table: Table, key: Uint8Array): void {
    this.writes.push({ table, key, value: undefined });
  }
}

/**
 * Hands writes to the database as one transaction. Resolves when it is flushed, and is what is read from then on. Of the records of the meta table, which are
 * written with each turn, it gets the last.
 */
export async function writeToDatabase(environment: Environment, batches: readonly WriteBatch[]): Promise<void> {
  const records: Write[] = [];
  const metaRecords = new Map<Uint8Array, Write>();
  for (const { writes } of batches) {
    for (const write of writes) {
      if (write.table === environment.meta) metaRecords.set(write.key, write);
      else records.push(write);
    }
  }
  records.push(...metaRecords.values());
  await environment.write(records);
}
