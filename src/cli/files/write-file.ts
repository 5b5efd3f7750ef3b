import { randomBytes } from 'node:crypto';
import { closeSync, fchmodSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { endings } from '../terminal/interrupted.js';
import { readInputText, reasonOf } from './read-file.js';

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

/**
 * Writes a file that is not there yet: a key that is in use is never written over.
 * @param mode 0o600 for what nobody else may read
 * @throws RaftctlError E_CONFLICT where it is there, E_USAGE where it cannot be written
 */
export function writeNewFile(path: string, text: string, mode: 0o600 | 0o644): void {
  checkFileName(path);
  try {
    const file = openSync(path, 'wx', mode);
    try {
      // What the process takes off the mode of new files is not asked: a key is its owner's, and its owner can read it.
      fchmodSync(file, mode);
      writeFileSync(file, text);
    } finally {
      closeSync(file);
    }
  } catch (thrown) {
    if (thrown instanceof Error && 'code' in thrown && thrown.code === 'EEXIST') {
      throw new RaftctlError('E_CONFLICT', `${path} is there already, and is not written over`);
    }
    throw new RaftctlError('E_USAGE', `cannot write ${path}: ${reasonOf(thrown)}`, { cause: thrown });
  }
}

/** Where a plan is written to; undefined for a dry run. @throws RaftctlError E_USAGE where nothing says */
export function outFile({
  out,
  'dry-run': dryRun,
}: {
  readonly out?: string | undefined;
  readonly 'dry-run': boolean;
}) {
  if (dryRun) return undefined;
  if (out !== undefined) return out;
  throw new RaftctlError('E_USAGE', 'where is the plan to be written?', { hint: '--out FILE, or --dry-run' });
}

/** Most bytes of a file of a recovery: what was collected of a node names each entry that nobody knows to be committed. */
const bytesMax = 256 * 1024 * 1024;

/** @throws RaftctlError E_USAGE where it cannot be read */
export function readDocumentFile(path: string): Promise<string> {
  return readInputText(path, { bytesMax });
}

/** Writes a document under its name, whole or not at all, in the place of whatever was there. @throws RaftctlError E_USAGE */
export function writeDocumentFile(path: string, document: object, mode: 0o600 | 0o644 = 0o600): Promise<void> {
  return writeWholeFile(path, mode, async (file) => {
    await file.writeFile(`${JSON.stringify(document, null, 2)}\n`).catch((cause: unknown) => {
      throw new RaftctlError('E_USAGE', `${path} cannot be written: ${reasonOf(cause)}`, { cause });
    });
  });
}

/**
 * A plan that was written may have been carried out on a node already: it is never replaced by another one.
 * @throws RaftctlError E_CONFLICT
 */
export function refuseExistingPlan(path: string): Promise<void> {
  return refuseExisting(path, 'carry that one out everywhere, or, if it was carried out nowhere, remove it first');
}
