import { closeSync, fchmodSync, fsyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf, isDiskFault, RaftctlError, reasonOf, usageError } from '../base/errors.js';
import { endings, onFatalSignal } from './interrupted.js';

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

/** A file that is complete and has its name. */
export interface WrittenFile {
  readonly path: string;
  /** Why its name could not be flushed. */
  readonly unflushed?: string | undefined;
}

/**
 * Replaces a file atomically: `fill` writes a temporary file, which is flushed and renamed. An error or a signal
 * removes the temporary file. Nothing fails after the rename, so an error always means that `path` is unchanged.
 * @param finalPath replaces `path` if the name depends on the content; it must be in the same folder
 * @throws RaftctlError E_USAGE if the file cannot be created or replaced; E_DISK
 */
export async function writeWholeFile<Result>(
  path: string,
  mode: 0o600 | 0o644,
  fill: (file: FileHandle, partialPath: string) => Promise<Result>,
  finalPath?: (result: Result, partialPath: string) => Promise<string>,
): Promise<WrittenFile & { readonly result: Result }> {
  await refuseSpecialFile(path);
  // A unique name keeps concurrent writers from corrupting each other's file.
  const partial = `${path}.${crypto.randomUUID().slice(-12)}.partial`;
  const file = await open(partial, 'wx', mode).catch(cannotWrite(path));
  const removeHandler = onFatalSignal((signal) => {
    rmSync(partial, { force: true });
    process.exit(endings[signal]);
  });
  let result: Result;
  let written: string;
  try {
    result = await fill(file, partial);
    await file.sync();
    // A network file system may report a failed write only here.
    await file.close();
    written = (await finalPath?.(result, partial)) ?? path;
    await rename(partial, written);
  } catch (thrown) {
    await Promise.allSettled([file.close(), rm(partial, { force: true })]);
    if (thrown instanceof Error && 'syscall' in thrown) cannotWrite(path)(thrown);
    throw thrown;
  } finally {
    removeHandler();
  }
  return { path: written, unflushed: await flushFolderOf(written), result };
}

/** The name that a temporary file of `writeWholeFile` was to get. Undefined for any other file. */
export function unfinishedName(name: string): string | undefined {
  return /^(.+)\.[0-9a-f]{12}\.partial$/.exec(name)?.[1];
}

/** Returns the reason if it fails, as in a folder that may be written but not read. */
export async function flushFolderOf(path: string): Promise<string | undefined> {
  try {
    const folder = await open(dirname(path), 'r');
    await folder.sync().finally(() => folder.close());
    return undefined;
  } catch (thrown) {
    // Some network and FUSE file systems have no such flush.
    return codeOf(thrown) === 'EINVAL' || codeOf(thrown) === 'ENOTSUP' ? undefined : reasonOf(thrown);
  }
}

/**
 * Writes a new file, and never overwrites one.
 * @throws RaftctlError E_CONFLICT if it exists; E_USAGE or E_DISK if it cannot be written
 */
export function writeNewFile(path: string, text: string, mode: 0o600 | 0o644): WrittenFile {
  checkFileName(path);
  try {
    const file = openSync(path, 'wx', mode);
    try {
      fillAndClose(file, text, mode);
    } catch (thrown) {
      // An incomplete file would block the next attempt.
      rmSync(path, { force: true });
      throw thrown;
    }
  } catch (thrown) {
    if (codeOf(thrown) === 'EEXIST') {
      throw new RaftctlError('E_CONFLICT', `${path} already exists, and is not overwritten`);
    }
    cannotWrite(path)(thrown);
  }
  return { path };
}

function fillAndClose(file: number, text: string, mode: number): void {
  try {
    // Ignore the umask: the owner must be able to read the key.
    fchmodSync(file, mode);
    writeFileSync(file, text);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Replaces a JSON file atomically. @throws RaftctlError E_USAGE, E_DISK */
export function writeDocumentFile(path: string, document: object, mode: 0o600 | 0o644 = 0o600): Promise<WrittenFile> {
  const text = `${JSON.stringify(document, null, 2)}\n`;
  return writeWholeFile(path, mode, (file) => file.writeFile(text));
}

/** A handler that turns a file system error into E_DISK, or into E_USAGE if the path is at fault. */
export function cannotWrite(path: string): (cause: unknown) => never {
  return (cause) => {
    const code = isDiskFault(cause) ? 'E_DISK' : 'E_USAGE';
    throw new RaftctlError(code, `${path} cannot be written: ${reasonOf(cause)}`, { cause });
  };
}
