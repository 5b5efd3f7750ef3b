/** Reads a folder of backups, and finds the newest one of each series. */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { formatDuration } from '../../base/words.js';
import { inputName, STANDARD_INPUT } from '../../input/read-input.js';
import { type BackupName, parseBackupName, seriesOf } from './backup-name.js';
import { continuesShortNames, endedByRestore, newestData } from './series.js';

export interface BackupFile extends BackupName {
  readonly path: string;
}

/** A file that is dated further ahead comes from a wrong clock. */
export const CLOCK_SKEW_MS_MAX = 5 * 60_000;

/** The names of the regular files in a folder. Links are left out. @throws RaftctlError E_USAGE */
export async function fileNamesIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((cause: unknown) => {
    throw new RaftctlError('E_USAGE', `cannot read ${folder}: ${reasonOf(cause)}`, { cause });
  });
  return entries.filter((entry) => entry.isFile()).map(({ name }) => name);
}

/** The backups in a folder, latest first. @throws RaftctlError E_USAGE */
export async function listBackups(folder: string): Promise<BackupFile[]> {
  const backups = (await fileNamesIn(folder)).sort().flatMap((name) => {
    const parsed = parseBackupName(name);
    return parsed === undefined ? [] : { ...parsed, path: join(folder, name) };
  });
  return backups.sort((a, b) => b.timeMs - a.timeMs);
}

/** A file that `snapshot verify` reads. */
interface WantedFile {
  readonly path: string;
  /** In a folder: whether a restore has replaced its series. Its age does not count then. */
  readonly replaced?: boolean;
}

/**
 * The newest backup of each series in a folder, and an error if one is missing or too old. Each series counts, so that
 * the backups of a twin or of an emptied cluster cannot hide that others have stopped. A future date proves nothing.
 */
async function newestBackups(folder: string, ageMsMax = Number.POSITIVE_INFINITY) {
  const nowMs = Date.now();
  const all = await listBackups(folder);
  const ended = endedByRestore(all);
  const files: WantedFile[] = [];
  const problems: string[] = [];
  for (const [series, backups] of Map.groupBy(all, seriesOf)) {
    const [first] = backups as [BackupFile];
    if (all.some((other) => continuesShortNames(other, first))) continue;
    const replaced = ended.has(series);
    const newest = newestData(backups.filter(({ timeMs }) => replaced || timeMs <= nowMs + CLOCK_SKEW_MS_MAX));
    if (newest === undefined) {
      problems.push(`all backups of ${series} in ${folder} are dated in the future`);
      continue;
    }
    files.push({ path: newest.path, replaced });
    const ageMs = nowMs - newest.timeMs;
    if (replaced || ageMs <= ageMsMax) continue;
    problems.push(`the newest backup of ${series} in ${folder} is ${formatDuration(ageMs)} old`);
  }
  const [message, ...facts] = problems;
  const hint = 'check the job that saves it, and the clocks; if that cluster or its data is gone, move its files away';
  const error = message === undefined ? undefined : new RaftctlError('E_UNHEALTHY', message, { facts, hint });
  return { files, error: error ?? (files.length === 0 ? noBackup(folder) : undefined) };
}

function noBackup(folder: string): RaftctlError {
  return new RaftctlError('E_UNHEALTHY', `there is no backup in ${folder}`, {
    facts: ['only the files of snapshot save --dir count, under the names that it gave them'],
    hint: `raftctl snapshot save --dir ${shellWord(folder)}`,
  });
}

/**
 * The files that a path of `snapshot verify` stands for: itself, or the newest backups if it is a folder.
 * @throws RaftctlError E_USAGE for a file with an age limit, and for a folder with neither a limit nor a backup
 */
export async function filesToVerify(
  path: string,
  ageMsMax: number | undefined,
): Promise<{ files: WantedFile[]; error: RaftctlError | undefined }> {
  const found = path === STANDARD_INPUT ? undefined : await stat(path).catch((thrown: unknown) => codeOf(thrown));
  if (typeof found === 'object' && found.isDirectory()) {
    const newest = await newestBackups(path, ageMsMax);
    if (newest.files.length > 0 || ageMsMax !== undefined) return newest;
    throw usageError(`cannot read ${path}: it is a directory without a usable backup`, 'name the snapshot files in it');
  }
  if (ageMsMax === undefined) return { files: [{ path }], error: undefined };
  if (found === 'ENOENT') return { files: [], error: noBackup(path) };
  // Any other failure of `stat` is reported when the folder is read.
  if (typeof found === 'string') return newestBackups(path, ageMsMax);
  throw usageError(
    `${inputName(path)} is not a folder`,
    '--max-age is for the folder of raftctl snapshot save --dir DIR',
  );
}
