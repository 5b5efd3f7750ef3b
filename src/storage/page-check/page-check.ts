import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { REBUILD_HINT } from '../damage.js';
import { DATA_FILE, type Environment } from '../database/environment.js';
import type { ReadTransaction } from '../database/table.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import { LeafPages } from './leaf-pages.js';
import { DamagedPagesError, damaged } from './page-layout.js';
import { type PageFile, PageTrees } from './page-trees.js';

/** What one of the two meta pages of an LMDB file says. */
type MetaPage = Omit<PageFile, 'handle'>;

// Offsets within a meta page, of the format that lmdb 3.5 writes (LMDB 0.9.90, 64 bit, little-endian).
const MAGIC_AT = 24;
const VERSION_AT = 28;
const PAGE_SIZE_AT = 48;
const FREE_TABLE_AT = 48;
const MAIN_TABLE_AT = 96;
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const META_BYTES = 160;

const MAGIC = 0xbeefc0de;
const FORMAT = 2;
const PAGE_SIZES = [512, 1024, 2048, 4096, 8192, 16384, 32768, 65536];

/** Size of the database file; undefined where there is none. */
export async function dataFileSize(dataDir: string): Promise<number | undefined> {
  const handle = await openDataFile(dataDir);
  try {
    return (await handle?.stat())?.size;
  } finally {
    await handle?.close();
  }
}

/** How much is looked at: all pages, how they hang together; the checksums of the records in them as well. */
type CheckDepth = 'pages' | 'records';

/**
 * Looks at the database file before it is opened. LMDB trusts what it maps: a file that is cut short ends the process by a signal, and
 * an older meta page silently brings back an older state.
 * @throws RaftctlError E_CORRUPT
 */
export async function checkDataFile(dataDir: string, depth: CheckDepth = 'records'): Promise<void> {
  const handle = await openDataFile(dataDir);
  if (handle === undefined) return;
  try {
    const newest = await newestMetaPage(handle);
    await new LeafPages(new PageTrees({ ...newest, handle }), depth === 'records').checkAll();
  } catch (thrown) {
    throw refusal(dataDir, thrown);
  } finally {
    await handle.close();
  }
}

/** What was found in a database file whose leaves are yet to be looked at. */
export interface FoundPages {
  readonly leaves: LeafPages;
  /** What was thrown for damage, as the error of this file. */
  refusal(thrown: unknown): RaftctlError;
  /** Lets go of the file. */
  close(): Promise<void>;
}

/**
 * Looks at how the database file hangs together, before it is opened: all but its leaves, which is a small part of it however large it is.
 * @throws RaftctlError E_CORRUPT
 */
export async function findPages(dataDir: string): Promise<FoundPages | undefined> {
  const handle = await openDataFile(dataDir);
  if (handle === undefined) return undefined;
  try {
    const leaves = new LeafPages(new PageTrees({ ...(await newestMetaPage(handle)), handle }), true);
    return { leaves, refusal: (thrown) => refusal(dataDir, thrown), close: () => handle.close() };
  } catch (thrown) {
    await handle.close();
    throw refusal(dataDir, thrown);
  }
}

function refusal(dataDir: string, thrown: unknown): RaftctlError {
  const path = join(dataDir, DATA_FILE);
  if (thrown instanceof DamagedPagesError) {
    return new RaftctlError('E_CORRUPT', `${path} is damaged: ${thrown.message}`, { hint: REBUILD_HINT });
  }
  return new RaftctlError('E_DISK', `${path} cannot be read: ${messageOf(thrown)}`, { cause: thrown });
}

/** @throws DamagedPagesError */
async function newestMetaPage(handle: FileHandle): Promise<MetaPage> {
  const first = await readMetaPage(handle, 0, 'first');
  const second = await readMetaPage(handle, first.pageSize, 'second');
  if (second.pageSize !== first.pageSize) {
    throw damaged(`its pages are ${first.pageSize} or ${second.pageSize} bytes long`);
  }
  const apart = Math.abs(first.transaction - second.transaction);
  if (apart > 1 || (apart === 0 && first.transaction > 0)) {
    throw damaged(`its two newest transactions are ${first.transaction} and ${second.transaction}: one is lost`);
  }
  return first.transaction > second.transaction ? first : second;
}

async function readMetaPage(handle: FileHandle, at: number, which: string): Promise<MetaPage> {
  const reject = () => damaged(`its ${which} page is no LMDB page of this version`);
  const page = Buffer.alloc(META_BYTES);
  const { bytesRead } = await handle.read(page, 0, META_BYTES, at);
  if (bytesRead < META_BYTES) throw reject();
  if (page.readUInt32LE(MAGIC_AT) !== MAGIC || (page.readUInt32LE(VERSION_AT) & 0xffff) !== FORMAT) throw reject();
  const pageSize = page.readUInt32LE(PAGE_SIZE_AT);
  if (!PAGE_SIZES.includes(pageSize)) throw reject();
  return {
    pageSize,
    lastPage: Number(page.readBigUInt64LE(LAST_PAGE_AT)),
    transaction: Number(page.readBigUInt64LE(TRANSACTION_AT)),
    tables: [page.subarray(FREE_TABLE_AT, MAIN_TABLE_AT), page.subarray(MAIN_TABLE_AT, LAST_PAGE_AT)],
  };
}

/** Undefined where there is none. */
async function openDataFile(dataDir: string): Promise<FileHandle | undefined> {
  const path = join(dataDir, DATA_FILE);
  try {
    return await open(path, 'r');
  } catch (thrown) {
    if (thrown instanceof Error && 'code' in thrown && thrown.code === 'ENOENT') return undefined;
    throw new RaftctlError('E_DISK', `${path} cannot be read`, { cause: thrown });
  }
}

/**
 * The check of a database that is open and in use already. What it holds is looked at in the background, as of the moment of the start: a held
 * view keeps those pages as they were. Until that is done, each page is looked at before LMDB reads or changes it, so that damage is never an answer.
 */
export class DatabaseCheck {
  readonly #transaction: ReadTransaction;
  /** Until it begins. Of a large database they take much, and are let go of once all is sound. */
  #pages: FoundPages | undefined;
  #done: Promise<void> | undefined;
  #damage: RaftctlError | undefined;
  #closed = false;

  /** @param pages of the environment's file, which nobody has written to since they were found */
  constructor(
    private readonly environment: Environment,
    pages: FoundPages,
    private readonly logger: Logger,
    private readonly failure: DiskFailure,
  ) {
    this.#pages = pages;
    this.#transaction = environment.hold();
    for (const table of environment.tables) table.guard = (key) => this.#checkAround(pages, table.name, key);
  }

  /** Begins to look at everything, a few pages at a time. */
  begin(): void {
    if (this.#pages !== undefined) this.#done = this.#run(this.#pages);
    this.#pages = undefined;
  }

  /** Ends it, whether it is done or not. */
  close(): Promise<void> {
    this.#closed = true;
    this.begin();
    return this.#done ?? Promise.resolve();
  }

  #checkAround({ leaves, refusal }: FoundPages, name: string, key: Uint8Array | undefined): void {
    if (this.#damage !== undefined) throw this.#damage;
    try {
      leaves.checkAround(name, key);
    } catch (thrown) {
      this.#damage = refusal(thrown);
      this.failure.report(this.#damage);
      throw this.#damage;
    }
  }

  async #run({ leaves, refusal, close }: FoundPages): Promise<void> {
    const pages = leaves.left;
    try {
      const isStopped = () => this.#closed || this.#damage !== undefined;
      // Half of the time is for whoever is served meanwhile; no more, for LMDB can reuse no page as long as the view is held.
      await leaves.checkAll(isStopped, (workedMs) => pause(workedMs));
      if (leaves.left === 0) this.logger.info('the database is verified', { pages });
    } catch (thrown) {
      this.#damage ??= refusal(thrown);
      this.failure.report(this.#damage);
      this.logger.error('the database is damaged', { reason: messageOf(this.#damage) });
    }
    // Damage stays in the way of who comes near it.
    if (this.#damage === undefined) for (const table of this.environment.tables) table.guard = undefined;
    this.#transaction.done();
    await close();
  }
}
