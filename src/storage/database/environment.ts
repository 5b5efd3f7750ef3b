import { existsSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { open, type RootDatabase } from 'lmdb';
import { codeOf, messageOf, RaftctlError } from '../../base/errors.js';
import type { StorageStatus } from '../../gen/raftctl/v1/cluster.js';
import type { FreePages } from '../../node/ports.js';
import { type Bytes, joined } from '../../wire/index.js';
import { damagedData, diskError } from '../damage.js';
import { HOLD_MS_MAX, VALUE_BUFFER_BYTES_MAX } from '../limits.js';
import { isLimited } from '../process-limits.js';
import { type FileUse, FreePageWatch } from './free-pages.js';
import { copyStored, recordChecksum, storedBytes } from './sealed-record.js';
import { binary, HeldTransaction, statsOf, Table, treeBytes, type Write } from './table.js';

/** Name of the database file within the data directory. */
export const DATA_FILE = 'data.mdb';

/** Name of the file in which LMDB lists its read transactions. LMDB recreates it if it is missing. */
export const READERS_FILE = 'lock.mdb';
const READERS_BYTES_MAX = 64 * 1024;

/** All tables of a database. LMDB silently creates a table that it does not find. */
export const TABLE_NAMES: readonly string[] = ['log', 'meta', 'state-a', 'state-b'];

/** Reserved address space; costs neither memory nor disk. Each time it is outgrown, lmdb keeps one more mapping. */
const MAP_BYTES = 16 * 1024 ** 3;

const LIMITED_MAP_BYTES_MIN = 256 * 1024 ** 2;

/** Under `ulimit -v`, address space is scarce, so the map begins at twice the size of the file. */
function mapBytesFor(dataDir: string): number {
  if (!isLimited('address space')) return MAP_BYTES;
  const file = join(dataDir, DATA_FILE);
  return Math.max(LIMITED_MAP_BYTES_MIN, existsSync(file) ? 2 * statSync(file).size : 0);
}

/** One of the two keyspaces. The live one has the state; the idle one receives snapshots. */
export type KeyspaceNumber = 0 | 1;

/** The keyspace that is not live. */
export const idleKeyspace = (live: KeyspaceNumber): KeyspaceNumber => (live === 0 ? 1 : 0);

/** Sizes of the database, as `status` shows them. */
export type DatabaseStats = Pick<StorageStatus, 'dbBytes' | 'dbUsedBytes' | 'mapBytes' | 'readers'>;

/**
 * Opens the environment in a folder. For writing, missing files and tables are created.
 * @throws RaftctlError E_CORRUPT, E_DISK
 */
export function openEnvironment(dataDir: string, mode: 'reading' | 'writing' = 'writing'): Environment {
  try {
    if (existsSync(dataDir)) createFiles(dataDir, mode);
    const database = open<Uint8Array, Uint8Array>({
      path: dataDir,
      // Otherwise lmdb takes a folder with a dot in its name for a file.
      noSubdir: false,
      mapSize: mapBytesFor(dataDir),
      // A commit resolves only after its flush. With lmdb's default, a meta page can reach the disk before its data
      // pages, and a power cut then destroys the database (docs/internals/storage.md). For the same reason, never
      // set noSync, noMetaSync or useWritemap.
      overlappingSync: false,
      // lmdb's own batches have a hidden promise, which ends the process if a flush fails.
      eventTurnBatching: false,
      readOnly: mode === 'reading',
      ...binary,
    });
    return new Environment(database, join(dataDir, DATA_FILE));
  } catch (cause) {
    const what = `${join(dataDir, DATA_FILE)} cannot be opened`;
    // lmdb passes on the errno of the system, which says nothing about the data. LMDB's own codes are negative.
    const isOfSystem = Number(codeOf(cause)) > 0 || (cause instanceof Error && 'syscall' in cause);
    if (cause instanceof RaftctlError || isOfSystem) throw diskError(what, cause);
    throw damagedData(`${what}: ${messageOf(cause)}`, { cause });
  }
}

/** LMDB would create its files readable for all. It fills empty ones, and keeps their mode. */
function createFiles(dataDir: string, mode: 'reading' | 'writing'): void {
  requireSpaceForReaders(dataDir);
  for (const name of mode === 'writing' ? [READERS_FILE, DATA_FILE] : [READERS_FILE]) {
    const path = join(dataDir, name);
    if (!existsSync(path)) writeFileSync(path, '', { flag: 'wx', mode: 0o600 });
  }
}

/** LMDB maps a new readers file without allocating it. On a full disk, the process would die of SIGBUS. */
function requireSpaceForReaders(dataDir: string): void {
  if (statSync(join(dataDir, READERS_FILE), { throwIfNoEntry: false })?.size) return;
  const found = statfsSync(dataDir);
  if ((process.geteuid?.() === 0 ? found.bfree : found.bavail) * found.frsize >= READERS_BYTES_MAX) return;
  throw new RaftctlError('E_DISK', `the database in ${dataDir} cannot be opened: no space is left on the disk`, {
    hint: 'free some space',
  });
}

/** The LMDB environment of a node. */
export class Environment {
  readonly log: Table;
  readonly meta: Table;
  readonly states: readonly [Table, Table];
  /** The order is part of the journal's format. */
  readonly tables: readonly Table[];
  #lastWrite: Promise<void> = Promise.resolve();
  #held: HeldTransaction[] = [];
  readonly #freePages: FreePageWatch;
  /** Reused for the values of each transaction, which saves garbage collections. Absent while LMDB may read it. */
  #spareBuffer: Buffer | undefined;

  /** @param path of the database file */
  constructor(
    private readonly database: RootDatabase<Uint8Array, Uint8Array>,
    readonly path: string,
  ) {
    this.log = new Table('log', database);
    this.meta = new Table('meta', database);
    this.states = [new Table('state-a', database), new Table('state-b', database)];
    this.tables = [this.log, this.meta, ...this.states];
    this.#freePages = new FreePageWatch(this.fileUse);
  }

  get pageSize(): number {
    return statsOf(this.database).pageSize;
  }

  /** LMDB's record of a table in a past state. It has the number of the root page. */
  describe({ name }: Table, held: HeldTransaction): Buffer {
    return Buffer.from(this.database.get(Buffer.from(`${name}\0`), held.readOptions()) ?? []);
  }

  get fileUse(): FileUse {
    const { lastPageNumber, pageSize, free } = statsOf(this.database);
    const usedBytes = this.tables.reduce((sum, table) => sum + table.treeBytes, treeBytes({ ...free, pageSize }));
    return { fileBytes: (lastPageNumber + 1) * pageSize, usedBytes };
  }

  /** As of the last transaction. */
  get freePages(): FreePages {
    return this.#freePages.estimate(this.#isHeld);
  }

  get stats(): DatabaseStats {
    const { lastPageNumber, pageSize, mapSize, numReaders } = statsOf(this.database);
    const dbUsedBytes = this.tables.reduce((sum, table) => sum + table.bytes, 0);
    return { dbBytes: (lastPageNumber + 1) * pageSize, dbUsedBytes, mapBytes: mapSize, readers: numReaders };
  }

  /** The sizes that the `offline` commands show. */
  get details() {
    const { lastTxnId, pageSize, free } = statsOf(this.database);
    const freeListBytes = treeBytes({ ...free, pageSize });
    return { ...this.stats, lastTransaction: lastTxnId, pageBytes: pageSize, freeListBytes };
  }

  /**
   * Holds the database as it is now, in a read transaction. LMDB cannot reuse the pages that are freed meanwhile.
   * The first read or write after `limitMs` therefore ends the hold.
   */
  hold(limitMs = HOLD_MS_MAX): HeldTransaction {
    const held = new HeldTransaction(this.database.useReadTransaction(), limitMs);
    this.#held.push(held);
    return held;
  }

  /** Writes one transaction; only one may run at a time. Resolves when it is flushed and visible to reads. */
  write(writes: readonly Write[]): Promise<void> {
    for (const held of this.#held) held.releaseIfExpired();
    this.#held = this.#held.filter((held) => !held.isReleased);
    this.#lastWrite = this.#commit(this.#withoutOldMetaRecords(writes));
    return this.#lastWrite;
  }

  /** Writes a copy of the database, without its free pages, into a folder. */
  writeCompacted(folder: string): Promise<void> {
    return this.database.backup(folder, true);
  }

  async close(): Promise<void> {
    await this.#lastWrite.catch(() => undefined);
    for (const held of this.#held) held.release();
    await this.database.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #isHeld(): boolean {
    return this.#held.some((held) => !held.isReleased);
  }

  /** Every turn rewrites some meta records. Only the last version of each needs to be written. */
  #withoutOldMetaRecords(writes: readonly Write[]): Write[] {
    const records: Write[] = [];
    const metaRecords = new Map<Uint8Array, Write>();
    for (const write of writes) {
      if (write.table === this.meta) metaRecords.set(write.key, write);
      else records.push(write);
    }
    return [...records, ...metaRecords.values()];
  }

  /** A buffer for `storedValues`. A new one has room to spare, because transactions differ in size. */
  #takeBuffer(writes: readonly Write[]): Buffer {
    const bytes = writes.reduce((sum, write) => sum + (write.checksum === undefined ? 0 : storedBytes(write)), 0);
    const spare = this.#spareBuffer;
    this.#spareBuffer = undefined;
    if (spare !== undefined && spare.length >= bytes) return spare;
    return Buffer.allocUnsafeSlow(Math.max(bytes, Math.min(2 * bytes, VALUE_BUFFER_BYTES_MAX)));
  }

  async #commit(writes: readonly Write[]): Promise<void> {
    // All guards run before the first write, so that one that throws leaves no partial transaction.
    for (const { table, key } of writes) table.guard?.(key);
    const before = statsOf(this.database).lastTxnId;
    const wasHeld = this.#isHeld;
    const buffer = this.#takeBuffer(writes);
    const values = storedValues(writes, buffer);
    const queueAll = () => {
      let at = 0;
      for (const { table, key } of writes) table.queue(key, values[at++]);
    };
    await this.database.batch(queueAll).catch(throwCommitError);
    if (buffer.length <= VALUE_BUFFER_BYTES_MAX) this.#spareBuffer = buffer;
    // If the number did not grow, LMDB has overwritten an earlier commit (ITS#9496). Only removals may commit nothing.
    const after = statsOf(this.database).lastTxnId;
    if (after <= before && writes.some(({ value }) => value !== undefined)) {
      throw damagedData(`the database went from transaction ${before} to ${after}: one is lost`);
    }
    // lmdb's shared read transaction may be older than this commit.
    this.database.resetReadTxn();
    const writtenBytes = values.reduce((sum, value) => sum + (value?.length ?? 0), 0);
    this.#freePages.onCommit(this.fileUse, writtenBytes, wasHeld);
  }
}

/** The values as LMDB takes them. Those with a separate checksum are joined with it in `buffer`. */
function storedValues(writes: readonly Write[], buffer: Buffer): (Uint8Array | undefined)[] {
  const memory = buffer.buffer;
  let end = 0;
  return writes.map((write) => {
    if (write.checksum === undefined) return write.value && joined(write.value);
    const start = end;
    end = copyStored(write, buffer, start);
    return new Uint8Array(memory, start, end - start);
  });
}

/** lmdb reports why a commit failed in a second promise. If its rejection is not handled, the process ends. */
async function throwCommitError(thrown: unknown): Promise<never> {
  // The second promise may never settle.
  if (thrown instanceof Error && 'commitError' in thrown) await Promise.race([thrown.commitError, pause(1000)]);
  throw thrown;
}

/** Collects writes in order. The caller must not change keys or values until the database has them. */
export class WriteBatch {
  readonly writes: Write[] = [];

  /** @param checksum see `Write` */
  put(table: Table, key: Uint8Array, value: Bytes, checksum?: number): void {
    this.writes.push({ table, key, value, checksum });
  }

  /** Puts a record that `unsealRecord` reads. */
  putSealed(table: Table, key: Uint8Array, value: Bytes): void {
    this.put(table, key, value, recordChecksum(key, value));
  }

  remove(table: Table, key: Uint8Array): void {
    this.writes.push({ table, key, value: undefined });
  }
}
