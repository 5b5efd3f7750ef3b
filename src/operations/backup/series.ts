/**
 * The rule of rotation: a backup expires only for one that continues it. A new backup joins a series if it is of the
 * same cluster and its data is not older. Any other starts a new series, and the old one stays whole.
 */

import {
  continues,
  type FullLineage,
  hasCommonMember,
  hasRemovedAll,
  isBumped,
  markOf,
  type Relation,
  relationOf,
  restoreProof,
} from '../../snapshots/lineage.js';
import { type BackupName, type Place, seriesOf } from './backup-name.js';

export type PlacedBackup = BackupName & { readonly place: Place };

/** A backup that has no name yet. */
export interface NewBackup {
  /** `PRODUCT-ID`. */
  readonly cluster: string;
  /** False if the product has no cluster ids. Its members alone then tell its clusters apart. */
  readonly hasId: boolean;
  readonly lineage: FullLineage;
  /** It was taken without a quorum check, so older data proves no loss. */
  readonly isStale: boolean;
}

export interface Placement extends Omit<PlacedBackup, 'timeMs'> {
  /**
   * - `continues`: the ordinary case.
   * - `first`: it is the first of its cluster. Any `other` is of another cluster.
   * - `stale`: it joins a series that has newer data, and expires nothing.
   * - `restored`: it starts the series that replaces `other`.
   * - `bumped`: it starts a series, because the members of `other` were restored from an unknown backup.
   * - `short`: it starts a series, although `other` has a short name of the same cluster.
   * - a relation: it starts a series, although `other` has the same id or the same members.
   */
  readonly reason: 'continues' | 'first' | 'stale' | 'restored' | 'bumped' | 'short' | Exclude<Relation, 'proven'>;
  /** The backup with the newest data in the series that it was compared with. */
  readonly other?: BackupName | undefined;
}

interface Compared {
  readonly files: readonly PlacedBackup[];
  readonly newest: PlacedBackup;
  readonly relation: Relation;
}

/**
 * Chooses the series of a new backup.
 * @param backups those of the same product in the folder
 * @param isConcurrent whether a backup was added after the new one had begun
 */
export function placeBackup(
  backup: NewBackup,
  backups: readonly PlacedBackup[],
  isConcurrent: (other: PlacedBackup) => boolean,
): Placement {
  const { cluster, hasId, isStale } = backup;
  const lineage = mayTrustIds(backup, backups) ? backup.lineage : { ...backup.lineage, removedIds: [] };
  const byRun = backups.toSorted((a, b) => b.place.run - a.place.run);
  const run = (byRun[0]?.place.run ?? 0) + 1;
  const all = [...Map.groupBy(byRun, seriesOf).values()].map((files) => compare(lineage, files, isConcurrent));
  const sameId = all.filter(({ newest }) => !hasId || newest.cluster === cluster);
  // Without a proof, only the series that was written last counts. A wiped cluster would catch up with the others.
  const closest = sameId.find(({ relation }) => relation === 'proven') ?? sameId.find(isRelated);
  if (closest !== undefined) {
    const { relation, newest: other } = closest;
    const joined = { cluster: other.cluster, place: { ...other.place, run, lineage }, other };
    // A stale copy cannot show that the fall before it was only a member that lagged.
    const mayHaveFallen = isStale && relation === 'alike' && hasStaleEnd(closest);
    if (continues(relation) && !mayHaveFallen) return { ...joined, reason: 'continues' };
    if (relation === 'older' && isStale) return { ...joined, reason: 'stale' };
  }

  // A copy of raftctl's own nodes keeps their bootstrap, and has another id.
  const replaced = sourceOfRestore(lineage, lineage.founding === undefined ? all : sameId);
  if (replaced !== undefined) {
    const { family } = replaced.place;
    const generation = Math.max(...backups.map(({ place }) => (place.family === family ? place.generation : 0))) + 1;
    return { cluster, place: { run, family, generation, lineage }, reason: 'restored', other: replaced };
  }
  const place = { run, family: markOf(cluster, lineage.members, run), generation: 1, lineage };
  const bumped = all.find(({ relation, newest }) => relation === 'diverged' && isBumped(lineage, newest.place.lineage));
  if (bumped !== undefined) return { cluster, place, reason: 'bumped', other: bumped.newest };
  const other = closest ?? (hasId ? sameId[0] : undefined);
  if (other === undefined || other.relation === 'proven')
    return { cluster, place, reason: 'first', other: all[0]?.newest };
  return { cluster, place, reason: other.relation, other: other.newest };
}

const isRelated = ({ relation }: Compared) => relation !== 'unrelated';

/**
 * Twins with the same peer URLs have the same member ids. So the removed ids count only if they point to one series,
 * and no member points to another.
 */
function mayTrustIds({ cluster, lineage }: NewBackup, backups: readonly PlacedBackup[]): boolean {
  const ended = endedByRestore(backups);
  const pointedTo = [...Map.groupBy(backups, seriesOf)]
    .flatMap(([series, files]) =>
      files[0]?.cluster === cluster && !ended.has(series) ? lineageOf(newestData(files)!) : [],
    )
    .filter((earlier) => hasRemovedAll(lineage, earlier) || hasCommonMember(lineage.allMembers, earlier));
  return pointedTo.length === 1;
}

/**
 * The newest backup of the series that the cluster was restored from. Two lives of a cluster may begin with the same
 * writes, so a proof counts only if it reaches beyond the data of all other families that have one.
 */
function sourceOfRestore(lineage: FullLineage, all: readonly Compared[]): PlacedBackup | undefined {
  const proven = all.flatMap(({ files, newest }) => {
    const upTo = restoreProof(lineage, files.map(lineageOf));
    return upTo === undefined ? [] : { newest, upTo };
  });
  const [best, ...others] = proven.sort((a, b) => b.upTo - a.upTo);
  // The bootstrap of raftctl's own nodes is random, so all series that have it are of one cluster.
  if (best === undefined || lineage.founding !== undefined) return best?.newest;
  const rivals = others.filter(({ newest }) => newest.place.family !== best.newest.place.family);
  return rivals.every(({ newest }) => positionOf(newest) < best.upTo) ? best.newest : undefined;
}

const lineageOf = ({ place }: PlacedBackup) => place.lineage;

/** A run that overlaps this one may have newer data. That is not a fall. */
function compare(
  lineage: FullLineage,
  files: PlacedBackup[],
  isConcurrent: (other: PlacedBackup) => boolean,
): Compared {
  const comparable = files.filter((file) => !isConcurrent(file) || positionOf(file) <= lineage.position);
  const newest = newestData(comparable) ?? files[0]!;
  const relation = relationOf(lineage, newest.place.lineage);
  return { files, newest, relation: comparable.length === 0 && relation === 'older' ? 'alike' : relation };
}

function hasStaleEnd({ files, newest }: Compared): boolean {
  const isLater = ({ place, timeMs }: PlacedBackup) => place.run > newest.place.run && timeMs > newest.timeMs;
  return files.some((file) => isLater(file) && positionOf(file) < positionOf(newest));
}

/** 0 for a short name. */
export function positionOf({ place }: BackupName): number {
  return place?.lineage.position ?? 0;
}

/** The backup of a series that has the newest data. Of equal ones, it is the latest. */
export function newestData<Backup extends BackupName>(series: readonly Backup[]): Backup | undefined {
  return series.toSorted((a, b) => positionOf(b) - positionOf(a) || b.timeMs - a.timeMs)[0];
}

/** The files that a new backup may replace. Those with a later date or newer data are not among them. */
export function earlierInSeries<Backup extends BackupName>(backup: BackupName, all: readonly Backup[]): Backup[] {
  return all.filter(
    (file) => isInSeries(backup, file) && file.timeMs < backup.timeMs && positionOf(file) <= positionOf(backup),
  );
}

export function isInSeries(backup: BackupName, file: BackupName): boolean {
  return seriesOf(file) === seriesOf(backup) || continuesShortNames(backup, file);
}

/** Whether a backup is in the series that continues the short names of its cluster. */
export function continuesShortNames({ cluster, place }: BackupName, short: BackupName): boolean {
  return short.place === undefined && place?.generation === 0 && cluster === short.cluster;
}

/**
 * The series that a restore has ended. One is the series that it was restored from. The others are those that the same
 * members wrote between that series and the restore, for example after a wipe.
 */
export function endedByRestore(backups: readonly BackupName[]): Set<string> {
  const byRun = backups.filter(isPlaced).sort((a, b) => a.place.run - b.place.run);
  const all = [...Map.groupBy(byRun, seriesOf).values()].map((files) => ({ first: files[0]!, last: files.at(-1)! }));
  const ended = new Set<string>();
  for (const { last: source } of all) {
    for (const { first: restored } of all.filter(({ first }) => isReplacedBy(source, first))) {
      const between = all.filter(
        ({ first, last }) =>
          source.place.run < first.place.run &&
          last.place.run < restored.place.run &&
          hasCommonMember(lineageOf(source).members, lineageOf(first)),
      );
      for (const file of [source, ...between.map(({ last }) => last)]) ended.add(seriesOf(file));
    }
  }
  return ended;
}

/** Whether a restore has replaced the series of a backup by that of another one. */
function isReplacedBy({ place }: BackupName, { place: other }: BackupName): boolean {
  return place !== undefined && other?.family === place.family && other.generation > place.generation;
}

export function isPlaced<Backup extends BackupName>(backup: Backup): backup is Backup & PlacedBackup {
  return backup.place !== undefined;
}
