/** `snapshot save --dir`: adds a backup to a folder, and removes the expired ones. */
import { lstat, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { optional, orError, RaftctlError, reasonOf } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import { verifySnapshot } from '../../clusters/snapshot-formats.js';
import type { Download, SnapshotOrigin, VerifiedSnapshot } from '../../clusters/snapshots.js';
import { openSnapshot } from '../../input/snapshot-input.js';
import type { Warning } from '../command/documents.js';
import { cannotWrite, checkFileName, flushFolderOf, unfinishedName, writtenFiles } from '../files/write-file.js';
import {
  type BackupFile,
  backupName,
  CLOCK_SKEW_MS_MAX,
  fileNamesIn,
  listBackups,
  parseBackupName,
  seriesOf,
} from './backup-folder.js';
import { expiredBackups, type Retention } from './retention.js';
import { type SaveOptions, saveSnapshotFile } from './save.js';

/** A partial file that has not changed for this long belongs to a run that was killed. */
const LEFTOVER_AGE_MS = 3_600_000;

/**
 * Creates the folder if it is missing. Removes the leftovers of killed runs now, because they may have filled the disk.
 * A run that is alive after all fails at its rename, and removes no backup.
 * @throws RaftctlError E_USAGE, E_DISK
 */
export async function prepareBackupFolder(folder: string): Promise<void> {
  checkFileName(folder);
  const created = await mkdir(folder, { recursive: true, mode: 0o700 }).catch(cannotWrite(folder));
  if (created !== undefined) await flushFolderOf(created);
  for (const name of await fileNamesIn(folder)) {
    if (parseBackupName(unfinishedName(name) ?? '') === undefined) continue;
    const path = join(folder, name);
    const found = await lstat(path).catch(() => undefined);
    // A failure is ignored, because the file may belong to another user.
    if (found !== undefined && Date.now() - found.mtimeMs > LEFTOVER_AGE_MS) await rm(path).catch(() => undefined);
  }
}

/** Saves a download under the name of its cluster and time. */
export async function addBackup(
  folder: string,
  { product, id, timeMs }: SnapshotOrigin & { readonly timeMs: number },
  download: Download,
  options: SaveOptions,
) {
  const fileOf = (series: string): BackupFile => ({
    ...{ series, timeMs },
    path: join(folder, backupName(series, timeMs, options.gzip === true)),
  });
  let backup = fileOf(seriesOf(product, id ?? '0'));
  const finalPath = async (snapshot: VerifiedSnapshot) => {
    if (id === undefined) backup = fileOf(await seriesOfMembers(folder, product, snapshot));
    return backup.path;
  };
  const snapshot = await saveSnapshotFile(backup.path, download, { ...options, finalPath });
  return { backup, snapshot };
}

/**
 * The series of a cluster that has no id. Its members have random ids, so a hash of those names a new series. After a
 * change of the members, it continues the series whose newest readable backup has one of them.
 */
async function seriesOfMembers(folder: string, product: string, snapshot: VerifiedSnapshot): Promise<string> {
  const idsOf = ({ members = [] }: VerifiedSnapshot) => members.map(({ id }) => id).sort();
  const ids = idsOf(snapshot);
  const own = seriesOf(product, JSON.stringify(ids));
  const all = await listBackups(folder);
  if (all.has(own)) return own;
  for (const [series, files] of all) {
    if (!series.startsWith(`${product}-`)) continue;
    for (const { path } of files) {
      const earlier = await optional(openSnapshot(path).then(verifySnapshot));
      if (earlier === undefined) continue;
      if (idsOf(earlier).some((id) => ids.includes(id))) return series;
      break;
    }
  }
  return own;
}

/** The result of `removeExpired`. */
export interface Rotation {
  readonly removed: readonly string[];
  readonly warning?: Warning | undefined;
  /** E_PARTIAL */
  readonly error?: RaftctlError | undefined;
}

/**
 * Removes the expired backups of the series that `added` belongs to, if `added` is durable. Files with a later date
 * neither count nor expire: they come from a concurrent run, or one of two clocks was wrong.
 */
export async function removeExpired(folder: string, added: BackupFile, retention: Retention): Promise<Rotation> {
  if (!writtenFiles.some(({ path, unflushed }) => path === added.path && unflushed === undefined)) {
    return { removed: [], error: notRemoved(added, ['the new one may not survive a power cut']) };
  }
  const all = await orError(listBackups(folder));
  if (all instanceof RaftctlError) return { removed: [], error: notRemoved(added, [all.message]) };
  const files = all.get(added.series) ?? [];
  const removed: string[] = [];
  const failures: string[] = [];
  const earlier = files.filter(({ timeMs }) => timeMs < added.timeMs);
  for (const { path } of expiredBackups([added, ...earlier], retention).reverse()) {
    await rm(path, { force: true }).then(
      () => removed.push(path),
      (thrown: unknown) => failures.push(`${path}: ${reasonOf(thrown)}`),
    );
  }
  const future = files.filter(({ timeMs }) => timeMs > Date.now() + CLOCK_SKEW_MS_MAX);
  const message = `keeping ${counted(future.length, 'backup')} with a future date, such as ${future[0]?.path}; check the clock`;
  return {
    removed,
    warning: future.length > 0 ? { code: 'W_FUTURE_BACKUP', message } : undefined,
    error: failures.length > 0 ? notRemoved(added, failures) : undefined,
  };
}

function notRemoved({ path }: BackupFile, facts: readonly string[]): RaftctlError {
  return new RaftctlError('E_PARTIAL', `${path} is saved, but expired backups are not removed`, { facts });
}
