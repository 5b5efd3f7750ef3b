import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { REBUILD_HINT } from '../damage.js';
import { DATA_FILE } from '../database/environment.js';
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
