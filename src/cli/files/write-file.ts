import { randomBytes } from 'node:crypto';
import { closeSync, fchmodSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf, isDiskFault, RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { endings, onFatalSignal } from '../terminal/interrupted.js';

/** The file name that means stdout. */
export const standardOutput = '-';

/** @throws RaftctlError E_USAGE for an empty name, and for `-`, which is never meant as a file */
export function checkFileName(path: string): void {
  if (path === '') throw usageError('the name of the file to write is empty');
  if (path !== standardOutput) return;
  const hint = 'name a file; for a file called -, write ./-';
  throw usageError('this is written to a file, and not to standard output', hint);
}

/** @throws RaftctlError E_CONFLICT if the file exists, E_USAGE for a bad name */
export async function refuseExisting(path: string, hint: string): Promise<void> {
  checkFileName(path);
  if (await lstat(path).catch(() => false)) throw new RaftctlError('E_CONFLICT', `${path} already exists`, { hint });
}

/** Like `refuseExisting`, for a command with `--overwrite`. */
export async function refuseToOverwrite(path: string, overwrite: boolean): Promise<void> {
  await refuseSpecialFile(path);
  if (!overwrite) await refuseExisting(path, 'add --overwrite');
}

/** A rename would replace a device or a link itself, instead of writing to it. */
async function refuseSpecialFile(path: string): Promise<void> {
  checkFileName(path);
  const found = await lstat(path).catch(() => undefined);
  if (found === undefined || found.isFile()) return;
  if (found.isSymbolicLink()) throw usageError(`${path} is a symbolic link`, 'name the file that it points to');
  throw usageError(`${path} cannot be replaced: it is ${found.isDirectory() ? 'a directory' : 'not a regular file'}`);
}

/**
 * Replaces a file atomically: `fill` writes a temporary file, which is flushed and renamed. An error or a signal
 * removes the temporary file.
 * @throws RaftctlError E_USAGE if the file cannot be created or replaced; E_DISK
 */
export async function writeWholeFile<Result>(
  path: string,
  mode: 0o600 | 0o644,
  fill: (file: FileHandle, partialPath: string) => Promise<Result>,
): Promise<Result> {
  await refuseSpecialFile(path);
  // A unique name keeps concurrent writers from corrupting each other's file.
  const partial = `${path}.${randomBytes(6).toString('hex')}.partial`;
  const file = await open(partial, 'wx', mode).catch(cannotWrite(path));
  const removeHandler = onFatalSignal((signal) => {
    rmSync(partial, { force: true });
    process.exit(endings[signal]);
  });
  try {
    const result = await fill(file, partial);
    await file
      .sync()
      .then(() => rename(partial, path))
      .catch(cannotWrite(path));
    await syncFolderOf(path);
    return result;
  } finally {
    removeHandler();
    await file.close();
    await rm(partial, { force: true });
  }
}

/** Some network and FUSE file systems cannot flush a folder. */
async function syncFolderOf(path: string): Promise<void> {
  const folder = await open(dirname(path), 'r');
  try {
    await folder.sync();
  } catch (thrown) {
    if (codeOf(thrown) !== 'EINVAL' && codeOf(thrown) !== 'ENOTSUP') throw thrown;
  } finally {
    await folder.close();
  }
}

/**
 * Writes a new file, and never overwrites one.
 * @throws RaftctlError E_CONFLICT if it exists; E_USAGE or E_DISK if it cannot be written
 */
export function writeNewFile(path: string, text: string, mode: 0o600 | 0o644): void {
  checkFileName(path);
  try {
    const file = openSync(path, 'wx', mode);
    try {
      // Ignore the umask: the owner must be able to read the key.
      fchmodSync(file, mode);
      writeFileSync(file, text);
    } catch (thrown) {
      // An empty file would block the next attempt.
      rmSync(path, { force: true });
      throw thrown;
    } finally {
      closeSync(file);
    }
  } catch (thrown) {
    if (codeOf(thrown) === 'EEXIST') {
      throw new RaftctlError('E_CONFLICT', `${path} already exists, and is not overwritten`);
    }
    cannotWrite(path)(thrown);
  }
}

/** Replaces a JSON file atomically. @throws RaftctlError E_USAGE, E_DISK */
export function writeDocumentFile(path: string, document: object, mode: 0o600 | 0o644 = 0o600): Promise<void> {
  const text = `${JSON.stringify(document, null, 2)}\n`;
  return writeWholeFile(path, mode, (file) => file.writeFile(text).catch(cannotWrite(path)));
}

/** A handler that turns a file system error into E_DISK, or into E_USAGE if the path is at fault. */
export function cannotWrite(path: string): (cause: unknown) => never {
  return (cause) => {
    const code = isDiskFault(cause) ? 'E_DISK' : 'E_USAGE';
    throw new RaftctlError(code, `${path} cannot be written: ${reasonOf(cause)}`, { cause });
  };
}
