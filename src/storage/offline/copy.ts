import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, mkdtemp, readdir, readlink, rename, rm, stat, symlink } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { codeOf, RaftctlError, usageError } from '../../base/errors.js';
import { diskError, inconsistent } from '../damage.js';
import { DATA_FILE, type Environment, openEnvironment, READERS_FILE, WriteBatch } from '../database/environment.js';
import { bootRecord } from '../database/meta-records.js';
import { freeOnFileSystem } from '../directory/disk-space.js';
import { IDENTITY_FILE, markAsCopy, RETIRED_FILE, readIdentity } from '../directory/identity.js';
import { COMPACT_FOLDER, exists, PARTIAL, removeAll, syncPath } from '../directory/small-files.js';
import { checkDirectory } from './check.js';
import { DATA_NAMES, type OfflineDirectory } from './directory.js';
import { type OfflineReading, readOffline } from './reading.js';

/** Space that a compacted database needs in addition to its used pages: the readers file, and two transactions. */
const MARGIN_BYTES = 1024 * 1024;

/**
 * Copies a node's files before a command changes them, and returns the path of the copy. If `wanted` exists, the path
 * gets a number: that folder may be outdated, or belong to another node.
 * @param runsOn the node keeps its id and its incarnation, so the copy gets old, and must not start
 * @throws RaftctlError E_DISK; E_USAGE if the command would remove the copy too
 */
export async function backUpDirectory(from: string, wanted: string, runsOn = false): Promise<string> {
  const hint = 'name a writable folder with enough space for the backup: --backup-dir DIR';
  const [folder = ''] = relative(from, wanted).split(sep);
  if (DATA_NAMES.includes(folder)) throw usageError(`${wanted} is among the files of the node`, hint);
  let to = wanted;
  for (let number = 2; await exists(to); number++) to = `${wanted}-${number}`;
  await copyAtomically(from, to, hint, runsOn ? (copy) => markAsCopy(copy, from) : undefined);
  return to;
}

/** The copy gets its name only after it is flushed and `finish` has run on it. */
async function copyAtomically(from: string, to: string, hint: string, finish?: (copy: string) => Promise<void>) {
  // Only an interrupted copy of the same directory has this name, so it is safe to remove.
  const partial = join(dirname(to), `${basename(from)}.${(await readIdentity(from))?.instance.slice(0, 8)}${PARTIAL}`);
  try {
    await removeAll(partial);
    await copyFolder(from, partial, [...DATA_NAMES, IDENTITY_FILE, RETIRED_FILE]);
    await finish?.(partial);
    await rename(partial, to);
    await syncPath(dirname(to)).catch(async (thrown: unknown) => {
      // A failure must mean that there is no copy, and a backup that may vanish protects nothing.
      await rename(to, partial);
      throw thrown;
    });
  } catch (thrown) {
    await removeAll(partial).catch(() => undefined);
    throw diskError(`${from} cannot be copied to ${to}`, thrown, { hint });
  }
}

/**
 * Copies the data directory of a stopped node, and verifies every record of the copy. A node refuses to start on it.
 * @param compact leaves out free pages
 * @throws RaftctlError E_CONFLICT if `to` exists, E_CORRUPT if the copy is damaged, E_DISK
 */
export async function copyVerified({ path, identity }: OfflineDirectory, to: string, compact: boolean): Promise<void> {
  if (await exists(to)) throw new RaftctlError('E_CONFLICT', `${to} already exists`, { hint: 'name another folder' });
  await copyAtomically(path, to, 'name a writable folder with enough space', async (copy) => {
    const { damaged } = await readOffline(copy, (reading) => checkDirectory(reading, identity.clusterId));
    if (damaged.length > 0) throw new RaftctlError('E_CORRUPT', `the copy of ${path} is damaged`, { facts: damaged });
    if (compact) await compactDatabase(copy);
    await rm(join(copy, READERS_FILE), { force: true });
    await markAsCopy(copy, path);
  });
}

/** Copies and flushes a folder, without partial files. It follows links. @param names copies only these entries */
async function copyFolder(from: string, to: string, names?: readonly string[]): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const name of await readdir(from)) {
    if (name.endsWith(PARTIAL) || names?.includes(name) === false) continue;
    const [source, target] = [join(from, name), join(to, name)];
    // A link may lead nowhere.
    const entry = await stat(source).catch((thrown) =>
      codeOf(thrown) === 'ENOENT' ? undefined : Promise.reject(thrown),
    );
    if (entry?.isDirectory()) await copyFolder(source, target);
    if (entry?.isFile()) {
      await copyFile(source, target, constants.COPYFILE_FICLONE);
      await syncPath(target);
    }
  }
  await syncPath(to);
}

/**
 * Rewrites the database of a stopped node without its free pages. The new file is compared with the old one, and then
 * replaces it atomically. It is built next to the backup if the node's disk has no space for it.
 * @param backupPath as for `backUpDirectory`. The backup is made last, so that a failed compaction leaves none.
 * @throws RaftctlError E_CORRUPT if the old file is damaged or the new one differs; E_DISK
 */
export async function compactDatabase(path: string, backupPath?: string) {
  const oldFile = join(path, DATA_FILE);
  const digestOf = (reading: OfflineReading) => `${reading.logDigest()} ${reading.stateDigest()}`;
  const local = join(path, COMPACT_FOLDER);
  let partial = local;
  let changed: 'no' | 'unknown' = 'no';
  try {
    await removeAll(local);
    const digest = await readOffline(path, async (reading) => {
      const fits = (await freeOnFileSystem(path)) >= reading.environment.fileUse.usedBytes + MARGIN_BYTES;
      if (fits || backupPath === undefined) await mkdir(local, { mode: 0o700 });
      else partial = await mkdtemp(`${resolve(backupPath)}${PARTIAL}-`);
      await writeCompacted(reading.environment, partial);
      return digestOf(reading);
    });
    if (digest !== (await readOffline(partial, digestOf))) {
      throw new RaftctlError('E_CORRUPT', `the compacted database of ${path} differs from the original`);
    }
    const newFile = join(partial, DATA_FILE);
    const sizes = { bytesBefore: (await stat(oldFile)).size, bytesAfter: (await stat(newFile)).size };
    const backup = backupPath === undefined ? '' : await backUpDirectory(path, backupPath, true);
    changed = 'unknown';
    await (partial === local ? rename(newFile, oldFile) : replaceFromElsewhere(path, newFile));
    await syncPath(path);
    await rm(join(path, READERS_FILE), { force: true });
    return { ...sizes, backup };
  } catch (thrown) {
    const hint =
      changed === 'no'
        ? 'name a writable folder on a disk with space: --backup-dir DIR'
        : `keep ${partial} if ${oldFile} links to it; free some space, and run this command again`;
    throw diskError(`${path} cannot be compacted`, thrown, { changed, hint });
  } finally {
    await removeAll(local);
    const linked = await readlink(oldFile).catch(() => '');
    if (dirname(linked) !== partial) await removeAll(partial);
  }
}

/**
 * Replaces the database if its disk cannot hold both files. A link to the new file first takes the place of the old one,
 * which frees the space. So the directory has a complete database at every moment.
 */
async function replaceFromElsewhere(path: string, newFile: string): Promise<void> {
  const [next, target] = [join(path, COMPACT_FOLDER), join(path, DATA_FILE)];
  await syncPath(dirname(dirname(newFile)));
  // A full disk may have no block for the link. LMDB recreates this file.
  await rm(join(path, READERS_FILE), { force: true });
  await symlink(newFile, next);
  await rename(next, target);
  await syncPath(path);
  await copyFile(newFile, next);
  await syncPath(next);
  await rename(next, target);
}

async function writeCompacted(environment: Environment, to: string): Promise<void> {
  const boot = bootRecord.read(environment);
  if (boot === undefined) throw inconsistent('it does not name its owner');
  await environment.writeCompacted(to);
  await chmod(join(to, DATA_FILE), 0o600);
  // One of the two meta pages of a compacted file is empty, which the page check takes for a lost transaction. Two more
  // transactions fill both.
  const copy = openEnvironment(to);
  try {
    const batch = new WriteBatch();
    bootRecord.write(batch, copy, boot);
    await copy.write(batch.writes);
    await copy.write(batch.writes);
  } finally {
    await copy.close();
  }
  await syncPath(join(to, DATA_FILE));
  await syncPath(to);
}
