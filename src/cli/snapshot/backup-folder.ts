/**
 * The files in a folder of backups. Each is named `PRODUCT-ID-TIME.snap`, with `.gz` if it is compressed. The backups
 * of one cluster form a *series*, `PRODUCT-ID`. The name is the only record, so a copy of the folder works like the
 * original, and a renamed file is no longer one of ours.
 */
import { createHash } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { formatDuration } from '../../base/words.js';
import { inputName, STANDARD_INPUT } from '../../input/read-input.js';

export interface BackupFile {
  readonly path: string;
  readonly series: string;
  /** When the backup began, by the clock of the machine that saved it. */
  readonly timeMs: number;
}

/** A file that is dated further ahead comes from a wrong clock. */
export const CLOCK_SKEW_MS_MAX = 5 * 60_000;

const BACKUP_NAME = /^(?<series>[a-z]+-[0-9a-f]{1,16})-(?<time>\d{8}T\d{6}\.\d{3}Z)\.snap(?:\.gz)?$/;

/** The series of a cluster. It shows the beginning of an id that is in hex. */
export function seriesOf(product: string, id: string): string {
  const digits = id.replaceAll('-', '');
  const hex = /^[0-9a-f]+$/.test(digits) ? digits : createHash('sha256').update(id).digest('hex');
  return `${product}-${hex.slice(0, 16)}`;
}

export function backupName(series: string, timeMs: number, isCompressed: boolean): string {
  return `${series}-${timeText(timeMs)}.snap${isCompressed ? '.gz' : ''}`;
}

/** The basic format of ISO 8601 has no colons, which some file systems refuse. */
function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
}

/** The inverse of `backupName`. Undefined for any other name. */
export function parseBackupName(name: string): Omit<BackupFile, 'path'> | undefined {
  const { series, time } = BACKUP_NAME.exec(name)?.groups ?? {};
  if (series === undefined || time === undefined) return undefined;
  const timeMs = Date.parse(time.replace(/^(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'));
  return Number.isNaN(timeMs) || timeText(timeMs) !== time ? undefined : { series, timeMs };
}

/** The names of the regular files in a folder. Links are left out. @throws RaftctlError E_USAGE */
export async function fileNamesIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((cause: unknown) => {
    throw new RaftctlError('E_USAGE', `cannot read ${folder}: ${reasonOf(cause)}`, { cause });
  });
  return entries.filter((entry) => entry.isFile()).map(({ name }) => name);
}

/** The backups in a folder by series, each newest first. @throws RaftctlError E_USAGE */
export async function listBackups(folder: string): Promise<Map<string, BackupFile[]>> {
  const backups = (await fileNamesIn(folder)).sort().flatMap((name) => {
    const parsed = parseBackupName(name);
    return parsed === undefined ? [] : { ...parsed, path: join(folder, name) };
  });
  return Map.groupBy(
    backups.sort((a, b) => b.timeMs - a.timeMs),
    ({ series }) => series,
  );
}

/**
 * The newest backup of each cluster in a folder, and an error if one is missing or too old. Each series counts,
 * so that one cluster's backups cannot hide that another's have stopped. A file with a future date proves nothing.
 */
async function newestBackups(folder: string, ageMsMax = Number.POSITIVE_INFINITY) {
  const nowMs = Date.now();
  const paths: string[] = [];
  const problems: string[] = [];
  for (const [series, files] of await listBackups(folder)) {
    const newest = files.find(({ timeMs }) => timeMs <= nowMs + CLOCK_SKEW_MS_MAX);
    if (newest === undefined) {
      problems.push(`all backups of ${series} in ${folder} are dated in the future`);
      continue;
    }
    paths.push(newest.path);
    const ageMs = nowMs - newest.timeMs;
    if (ageMs > ageMsMax) problems.push(`the newest backup of ${series} in ${folder} is ${formatDuration(ageMs)} old`);
  }
  const [message, ...facts] = problems;
  const hint = 'check the job that saves it, and the clocks; if that cluster is gone, move its files away';
  const error = message === undefined ? undefined : new RaftctlError('E_UNHEALTHY', message, { facts, hint });
  return { paths, error: error ?? (paths.length === 0 ? noBackup(folder) : undefined) };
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
export async function filesToVerify(path: string, ageMsMax: number | undefined) {
  const found = path === STANDARD_INPUT ? undefined : await stat(path).catch((thrown: unknown) => codeOf(thrown));
  if (typeof found === 'object' && found.isDirectory()) {
    const newest = await newestBackups(path, ageMsMax);
    if (newest.paths.length > 0 || ageMsMax !== undefined) return newest;
    throw usageError(`cannot read ${path}: it is a directory without a usable backup`, 'name the snapshot files in it');
  }
  if (ageMsMax === undefined) return { paths: [path], error: undefined };
  if (found === 'ENOENT') return { paths: [], error: noBackup(path) };
  // Any other failure of `stat` is reported when the folder is read.
  if (typeof found === 'string') return newestBackups(path, ageMsMax);
  throw usageError(
    `${inputName(path)} is not a folder`,
    '--max-age is for the folder of raftctl snapshot save --dir DIR',
  );
}
