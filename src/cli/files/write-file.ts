import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { type FileHandle, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { reasonOf } from '../file-reason.js';
import { endings } from '../terminal/interrupted.js';

/** What stands for standard output where a file is to be named. */
export const standardOutput = '-';

/** @throws RaftctlError E_USAGE for no name, and for `-`: whoever types that does not want a file that is called so */
export function checkFileName(path: string): void {
  if (path === '') throw new RaftctlError('E_USAGE', 'the name of the file to write is empty');
  if (path !== standardOutput) return;
  throw new RaftctlError('E_USAGE', 'this is written to a file, and not to standard output', {
    hint: 'name a file; one that is called - is ./-',
  });
}

/** @throws RaftctlError E_CONFLICT with this hint where there is such a file, E_USAGE as `checkFileName` */
export async function refuseExisting(path: string, hint: string): Promise<void> {
  checkFileName(path);
  const isThere = await lstat(path).then(
    () => true,
    () => false,
  );
  if (isThere) throw new RaftctlError('E_CONFLICT', `${path} is there already`, { hint });
}

/** The same for a command with the flag `--overwrite`. @throws RaftctlError as `refuseExisting` */
export async function refuseToOverwrite(path: string, overwrite: boolean): Promise<void> {
  if (overwrite) checkFileName(path);
  else await refuseExisting(path, 'add --overwrite');
}

/**
 * Writes a file, in the place of whatever was there: beside it first, and under its name only when all of it is there and flushed. Ended before
 * that, by an error, by Ctrl-C or by who has waited for long enough, it leaves nothing.
 *
 * @param fill writes the content; what it throws is thrown
 * @throws RaftctlError E_USAGE where there can be no such file
 */
export async function writeWholeFile<Result>(
  path: string,
  mode: 0o600 | 0o644,
  fill: (file: FileHandle, partialPath: string) => Promise<Result>,
): Promise<Result> {
  checkFileName(path);
  // A name of its own: of two who write under one name, the second would write over what the first has finished.
  const partial = `${path}.${randomBytes(6).toString('hex')}.partial`;
  const file = await open(partial, 'wx', mode).catch((cause: unknown) => {
    throw new RaftctlError('E_USAGE', `${path} cannot be written: ${reasonOf(cause)}`, { cause });
  });
  const end = (signal: keyof typeof endings) => {
    rmSync(partial, { force: true });
    process.exit(endings[signal]);
  };
  const signals = Object.keys(endings);
  for (const signal of signals) process.once(signal, end);
  try {
    const result = await fill(file, partial);
    await file.sync();
    await rename(partial, path).catch((cause: unknown) => {
      throw new RaftctlError('E_USAGE', `${path} cannot be replaced: ${reasonOf(cause)}`, { cause });
    });
    await syncFolder(dirname(path));
    return result;
  } finally {
    for (const signal of signals) process.off(signal, end);
    await file.close();
    await rm(partial, { force: true });
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
