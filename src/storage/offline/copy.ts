import { chmod, constants, copyFile, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import {
  DATA_FILE,
  type Environment,
  openEnvironment,
  READERS_FILE,
  WriteBatch,
  writeToDatabase,
} from '../database/environment.js';
import { type BootRecord, bootRecord } from '../database/meta-records.js';
import { LOCK_FILE } from '../directory/lock.js';
import { syncFolder } from '../directory/small-files.js';
import { checkDirectory } from './check.js';
import type { OfflineDirectory } from './directory.js';
import { readOffline } from './reading.js';

/** What a compaction came to. */
export interface CompactedDatabase {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/**
 * Copies the data directory of a stopped node, and reads the copy from the first record to the last before it has its name.
 * @param compact leaves free pages out
 * @throws RaftctlError E_CONFLICT if `to` is there, E_CORRUPT if what was copied is damaged, E_DISK
 */
export async function copyVerified({ path, identity }: OfflineDirectory, to: string, compact: boolean): Promise<void> {
  if (await exists(to)) throw new RaftctlError('E_CONFLICT', `${to} is there already`, { hint: 'name another folder' });
  const partial = `${to}${PARTIAL}`;
  try {
    await onDisk(`${path} cannot be copied to ${to}`, async () => {
      await rm(partial, { recursive: true, force: true });
      await copyFolder(path, partial);
    });
    const { damaged } = await readOffline(partial, (reading) => checkDirectory(reading, identity.clusterId));
    if (damaged.length > 0) throw new RaftctlError('E_CORRUPT', `the copy of ${path} is damaged`, { facts: damaged });
    if (compact) await compactDatabase(partial);
    await rm(join(partial, READERS_FILE), { force: true });
    await onDisk(`${to} cannot be written`, async () => {
      await rename(partial, to);
      await syncFolder(dirname(to));
    });
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

/**
 * Writes the database of a node that does not run anew, without the pages that are free. The new one is held against the old one, record by
 * record, and then takes its place in one step: a crash leaves the old or the new.
 * @throws RaftctlError E_CORRUPT where the old one is damaged, or the new one is not the same; E_DISK
 */
export async function compactDatabase(path: string): Promise<CompactedDatabase> {
  const partial = join(path, 'compact.partial');
  try {
    await rm(partial, { recursive: true, force: true });
    const before = await readOffline(path, async (reading) => {
      await onDisk(`${path} cannot be compacted`, () => writeCompacted(reading.environment, partial));
      return [reading.logDigest(), reading.stateDigest()];
    });
    const after = await readOffline(partial, (reading) => [reading.logDigest(), reading.stateDigest()]);
    if (before.join() !== after.join())
      throw new RaftctlError('E_CORRUPT', `the compacted database of ${path} is another one`);
    const [bytesBefore, bytesAfter] = [await sizeOf(join(path, DATA_FILE)), await sizeOf(join(partial, DATA_FILE))];
    await onDisk(`${path} cannot be compacted`, async () => {
      await rename(join(partial, DATA_FILE), join(path, DATA_FILE));
      await syncFolder(path);
      await rm(join(path, READERS_FILE), { force: true });
    });
    return { bytesBefore, bytesAfter };
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

async function writeCompacted(environment: Environment, to: string): Promise<void> {
  const boot = bootRecord.read(environment);
  if (boot === undefined) throw new RaftctlError('E_CORRUPT', 'the database does not say whose it is');
  await mkdir(to, { mode: 0o700 });
  await environment.writeCompacted(to);
  await chmod(join(to, DATA_FILE), 0o600);
  await writeTwice(to, boot);
  await syncFolder(join(to, DATA_FILE));
  await syncFolder(to);
}

/**
 * A database that was written without its free pages has one page with its newest transaction, and another one that is as good as empty: like
 * one that has lost its newest transaction, which a node refuses. Two more transactions make it like any other.
 */
async function writeTwice(folder: string, boot: BootRecord): Promise<void> {
  const copy = openEnvironment(folder);
  try {
    for (let time = 0; time < 2; time++) {
      const batch = new WriteBatch();
      bootRecord.write(batch, copy, boot);
      await writeToDatabase(copy, [batch]);
    }
  } finally {
    await copy.close();
  }
}

async function sizeOf(path: string): Promise<number> {
  const handle = await open(path, 'r');
  try {
    return (await handle.stat()).size;
  } finally {
    await handle.close();
  }
}

/** @throws RaftctlError E_DISK saying what could not be done, unless it says more itself */
async function onDisk<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw new RaftctlError('E_DISK', `${what}: ${messageOf(thrown)}`, { cause: thrown });
  }
}

/** Ending of a copy that is not complete. */
export const PARTIAL = '.partial';

/**
 * Copies a data directory that nobody writes to: complete and flushed under its name, or not there. One that is there already is left as it is.
 * @throws RaftctlError E_DISK
 */
export async function copyDataDirectory(from: string, to: string): Promise<void> {
  if (await exists(to)) return;
  const partial = `${to}${PARTIAL}`;
  try {
    await rm(partial, { recursive: true, force: true });
    await copyFolder(from, partial);
    await rename(partial, to);
    await syncFolder(dirname(to));
  } catch (thrown) {
    throw new RaftctlError('E_DISK', `${from} cannot be copied to ${to}: ${messageOf(thrown)}`, { cause: thrown });
  }
}

/** Whether something of this name is there. */
export async function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    () => false,
  );
}

/** Copies the content of a stopped node's data directory, and flushes it. Leaves out the lock and unfinished files. */
export async function copyFolder(from: string, to: string): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    // What is not complete is nobody's.
    const isUnfinished = entry.name.endsWith(PARTIAL);
    if (isUnfinished || entry.name.startsWith(LOCK_FILE) || entry.name === READERS_FILE) continue;
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) await copyFolder(source, target);
    else if (entry.isFile()) await copyDurably(source, target);
  }
  await syncFolder(to);
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  const handle = await open(to, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
