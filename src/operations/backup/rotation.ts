/** `snapshot save --dir`: adds a backup to a folder, and removes the expired ones. */

import { lstat, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { optional, orError, RaftctlError, reasonOf } from '../../base/errors.js';
import type { WarningCode } from '../../base/warning-codes.js';
import { counted } from '../../base/words.js';
import type { Download, SnapshotOrigin } from '../../clusters/snapshots.js';
import { openSnapshot } from '../../input/snapshot-input.js';
import type { Warning } from '../../output/result.js';
import {
  cannotWrite,
  checkFileName,
  flushFolderOf,
  unfinishedName,
  type WrittenFile,
} from '../../output/write-file.js';
import type { VerifiedSnapshot } from '../../snapshots/format.js';
import { continues, type FullLineage, type Lineage, relationOf } from '../../snapshots/lineage.js';
import { verifySnapshot } from '../../snapshots/readers.js';
import { type BackupFile, CLOCK_SKEW_MS_MAX, fileNamesIn, listBackups } from './backup-folder.js';
import { type BackupName, backupName, clusterLabel, DIGEST_CHARS, parseBackupName, seriesOf } from './backup-name.js';
import { expiredBackups, type Retention } from './retention.js';
import { type SavedSnapshot, type SaveOptions, saveSnapshotFile } from './save.js';
import {
  earlierInSeries,
  isInSeries,
  isPlaced,
  newestData,
  type PlacedBackup,
  type Placement,
  placeBackup,
  positionOf,
} from './series.js';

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

/** The facts of one run that the snapshot does not have. */
export interface BackupRun extends SnapshotOrigin {
  readonly timeMs: number;
  readonly isStale: boolean;
  /** The backups that the folder had before the snapshot was requested. */
  readonly before: readonly BackupFile[];
}

/** A new backup in a folder. */
export interface AddedBackup extends SavedSnapshot {
  readonly path: string;
  readonly file: WrittenFile;
  /** Undefined if it must not replace any other. */
  readonly backup: (BackupFile & PlacedBackup) | undefined;
  readonly warning: Warning | undefined;
}

/** Saves a download under the name of its cluster, time and series. */
export async function addBackup(
  folder: string,
  run: BackupRun,
  download: Download,
  { gzip = false, encrypt }: Pick<SaveOptions, 'gzip' | 'encrypt'>,
): Promise<AddedBackup> {
  const { product, id, timeMs, before } = run;
  const pathOf = (name: Omit<Parameters<typeof backupName>[0], 'timeMs'>) =>
    join(folder, backupName({ ...name, timeMs }, gzip, encrypt !== undefined));
  const cluster = clusterLabel(product, id ?? '0');
  let placement: Placement | undefined;
  let path = pathOf({ cluster });
  const saved = await saveSnapshotFile(path, download, {
    gzip,
    encrypt,
    revisions: before.map(positionOf),
    async finalPath({ snapshot, mismatch, encryptedSha256 }, partial) {
      placement = mismatch?.isSuspect ? undefined : await choosePlace(folder, run, snapshot, partial);
      const digest = encryptedSha256?.slice(0, DIGEST_CHARS);
      path = pathOf(placement ? { ...placement, digest } : { cluster, place: 'suspect' });
      return path;
    },
  });
  const mayReplace = saved.mismatch === undefined && placement?.reason !== 'stale';
  const backup = placement && mayReplace ? { ...placement, timeMs, path } : undefined;
  return { ...saved, path, backup, warning: placement && warningOf(placement) };
}

/** @param path has the snapshot */
async function choosePlace(folder: string, run: BackupRun, snapshot: VerifiedSnapshot, path: string) {
  const { product, id, isStale, before } = run;
  const { lineage, members = [] } = snapshot;
  const cluster = clusterLabel(product, id ?? JSON.stringify(members.map((member) => member.id).sort()));
  const all = (await listBackups(folder)).filter((file) => file.cluster.startsWith(`${product}-`));
  const backup = { cluster, hasId: id !== undefined, lineage, isStale };
  const placeAmong = (files: readonly BackupFile[]) => {
    const known = new Set<BackupName>(files.filter((file) => before.some((earlier) => earlier.path === file.path)));
    return placeBackup(backup, files.filter(isPlaced), (file) => !known.has(file));
  };
  let placement = placeAmong(all);
  if (placement.reason !== 'continues' && lineage.ids !== undefined) placement = placeAmong(await withAllMarks(all));
  if (placement.reason !== 'first' && placement.reason !== 'unrelated') return placement;

  // The first backup with a long name decides whether its series continues the short ones.
  const short = all.filter((file) => !isPlaced(file) && (id === undefined || file.cluster === cluster));
  const compared = await compareShortNames(path, lineage, short);
  const related = compared.filter(({ relation }) => relation !== undefined && relation !== 'unrelated');
  const broken = related.find(({ relation }) => !continues(relation)) ?? (id && !related[0] ? compared[0] : undefined);
  if (broken !== undefined) return { ...placement, reason: 'short', other: broken.file } as const;
  if (related[0] === undefined) return placement;
  const place = { ...placement.place, generation: 0 };
  return { cluster: related[0].file.cluster, place, reason: 'continues' } as const;
}

/** The names of 0.2.0 lack two marks of etcd. This reads them from the newest file of each series, if it opens. */
async function withAllMarks(all: readonly BackupFile[]): Promise<BackupFile[]> {
  const files: BackupFile[] = [];
  for (const series of Map.groupBy(all, seriesOf).values()) {
    const newest = newestData(series)!;
    const { place } = newest;
    const found = place !== undefined && place.lineage.ids === undefined ? await read(newest.path) : undefined;
    const complete = place && found ? { ...newest, place: { ...place, lineage: found.lineage } } : newest;
    files.push(...series.map((file) => (file === newest ? complete : file)));
  }
  return files;
}

const read = (path: string, revisions?: number[]) =>
  optional(openSnapshot(path).then((input) => verifySnapshot(input, undefined, revisions)));

/** Reads backups with short names, and compares a new one with each. The relation is undefined if one is unreadable. */
async function compareShortNames(path: string, lineage: FullLineage, files: readonly BackupFile[]) {
  const earlier: (Lineage | undefined)[] = [];
  for (const file of files) earlier.push((await read(file.path))?.lineage);
  const revisions = earlier.flatMap((one) => (one?.lastWrite === undefined ? [] : one.position));
  const now = revisions.length === 0 ? lineage : (await read(path, revisions))?.lineage;
  return files.map((file, at) => ({ file, relation: now && earlier[at] && relationOf(now, earlier[at]) }));
}

function warningOf({ reason, other, place }: Placement): Warning | undefined {
  if (other === undefined || reason === 'continues') return undefined;
  const [series, from] = [seriesOf(other), positionOf(other)];
  const fall = `its data ends at ${place.lineage.position}, and that of ${series} at ${from}`;
  if (reason === 'stale') return { code: 'W_STALE_BACKUP', message: `this backup replaces no other: ${fall}` };
  const cause = {
    first: `it is of another cluster than ${series}`,
    restored: `the cluster was restored since the backups of ${series}`,
    bumped: `the cluster was restored, and nothing proves that its data is that of ${series}`,
    older: `the cluster may have lost data: ${fall}`,
    alike: `the stale backups of ${series} show a fall of its data`,
    diverged: `the cluster may have lost data: it lacks the last write of ${series}`,
    unrelated: `${series} has the same cluster id, but other members`,
    short: `nothing shows that it continues the earlier backups of ${series}`,
  }[reason];
  const message = `this backup starts a new series, because ${cause}; those files stay until you move them away`;
  return { code: 'W_NEW_SERIES', message };
}

/** The result of `removeExpired`. */
export interface Rotation {
  readonly removed: readonly string[];
  readonly warnings: readonly Warning[];
  /** E_PARTIAL */
  readonly error?: RaftctlError | undefined;
}

/**
 * Removes the expired backups that a new one continues, if it is durable. Files with a later date or newer data
 * neither count nor expire: they come from a concurrent run, or one of two clocks was wrong.
 */
export async function removeExpired(folder: string, added: AddedBackup, retention: Retention): Promise<Rotation> {
  const { backup, path, snapshot } = added;
  const nothing = { removed: [], warnings: [] };
  if (backup === undefined) return nothing;
  if (added.file.unflushed !== undefined) {
    return { ...nothing, error: notRemoved(backup, ['the new one may not survive a power cut']) };
  }
  const all = await orError(listBackups(folder));
  if (all instanceof RaftctlError) return { ...nothing, error: notRemoved(backup, [all.message]) };
  const earlier = earlierInSeries(backup, all);
  // A short name may belong to a twin, so it takes the place of no long one.
  const long = expiredBackups([backup, ...earlier.filter(isPlaced)], retention);
  const short = expiredBackups([backup, ...earlier], retention).filter((file) => !isPlaced(file));
  const compared = await compareShortNames(path, snapshot.lineage, short);
  const doubtful = compared.flatMap(({ file, relation }) => (continues(relation) ? [] : file));

  const removed: string[] = [];
  const failures: string[] = [];
  for (const file of [...long, ...short].filter((one) => !doubtful.includes(one)).reverse()) {
    await rm(file.path, { force: true }).then(
      () => removed.push(file.path),
      (thrown: unknown) => failures.push(`${file.path}: ${reasonOf(thrown)}`),
    );
  }
  const future = all.filter((file) => isInSeries(backup, file) && file.timeMs > Date.now() + CLOCK_SKEW_MS_MAX);
  const keeping = (code: WarningCode, kept: readonly BackupFile[], which: string, advice: string) => {
    const message = `keeping ${counted(kept.length, 'backup')} ${which}, such as ${kept[0]?.path}; ${advice}`;
    return kept.length === 0 ? [] : [{ code, message }];
  };
  const warnings = [
    ...keeping('W_FUTURE_BACKUP', future, 'with a future date', 'check the clock'),
    ...keeping(
      'W_OTHER_BACKUP',
      doubtful,
      path.endsWith('.age') ? 'that cannot be compared with an encrypted one' : 'that this one may not continue',
      'move such files away',
    ),
  ];
  return { removed, warnings, error: failures.length > 0 ? notRemoved(backup, failures) : undefined };
}

function notRemoved({ path }: BackupFile, facts: readonly string[]): RaftctlError {
  return new RaftctlError('E_PARTIAL', `${path} is saved, but expired backups are not removed`, { facts });
}
