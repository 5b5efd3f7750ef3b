/**
 * Decides whether two snapshots come from one cluster. An id is not enough: a wiped cluster gets its old id again, and
 * one template or one set of certificates gives the same id to several clusters.
 */

import { hash } from 'node:crypto';

/** What a snapshot shows of its cluster and its age. It fits into a file name. */
export interface Lineage {
  /** The revision or the log index. It never falls while a cluster keeps its data. */
  readonly position: number;
  /** The marks of some of its members. Each format makes them from all that tells its members from their twins. */
  readonly members: readonly string[];
  /** For etcd: the mark of the write at `position`. */
  readonly lastWrite?: string | undefined;
  /** For etcd: the mark of all the keys and the history that it has. */
  readonly content?: string | undefined;
  /** For etcd: the mark of the oldest write that it has. Its key is rarely written again, so it outlasts compactions. */
  readonly oldestWrite?: string | undefined;
  /** For etcd: the marks of some of its members' ids. A twin with the same peer URLs has them too. */
  readonly ids?: readonly string[] | undefined;
  /** For raftctl's own nodes: the mark of their bootstrap, which a restore keeps. */
  readonly founding?: string | undefined;
}

/** The lineage of a snapshot that has just been read. */
export interface FullLineage extends Lineage {
  /** The marks of all members that it knows, also of former ones. */
  readonly allMembers: readonly string[];
  /** The marks of all its writes at the revisions that the reader was asked for. */
  readonly writes?: ReadonlyMap<number, readonly string[]> | undefined;
  /** For the same revisions, the marks of its content up to each. A compaction changes them. */
  readonly contents?: ReadonlyMap<number, string> | undefined;
  /** For the same revisions, the marks of the writes that it still has. A compaction may have removed others. */
  readonly keptWrites?: ReadonlyMap<number, readonly string[]> | undefined;
  /** For etcd: the marks of the ids that it has removed. A restore forgets them. */
  readonly removedIds?: readonly string[] | undefined;
  /** For etcd: the revision to which its last restore was bumped. */
  readonly bumpedTo?: number | undefined;
  /** Whether it has never been compacted. */
  readonly hasWholeHistory?: boolean | undefined;
}

/** The length of a mark, in hex digits. */
export const MARK_CHARS = 6;
/** One shared member shows the same cluster, so a sample is enough. */
export const MARKED_MEMBERS_MAX = 5;

/** A restore of etcd bumps the revision by at least this, as etcd's manual advises. It may keep the cluster's id. */
export const BUMP_MIN = 1_000_000_000;

/** A short hash of some facts. */
export function markOf(...facts: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(facts)).slice(0, MARK_CHARS);
}

/** The fields of a lineage that describe its members. */
export function memberMarks(current: readonly string[], former: readonly string[] = []) {
  return { members: current.toSorted().slice(0, MARKED_MEMBERS_MAX), allMembers: [...current, ...former] };
}

/**
 * How a snapshot relates to an earlier one with the same cluster id.
 * - `proven`: it has the whole content of the earlier one, or shares a member and has its last write.
 * - `alike`: it shares a member, its data is not older, and nothing contradicts that it continues the earlier one.
 * - `older`: it shares a member, but its data is older.
 * - `diverged`: it shares a member, but has another write at the earlier one's revision, or a restore has bumped it.
 * - `unrelated`: it shares no member.
 *
 * A snapshot that has removed all members of the earlier one counts as sharing them.
 */
export type Relation = 'proven' | 'alike' | 'older' | 'diverged' | 'unrelated';

export function relationOf(now: FullLineage, earlier: Lineage): Relation {
  if (sharesMember(now, earlier) && isBumped(now, earlier)) return 'diverged';
  const hasData = hasDataOf(now, earlier);
  if (hasData) return 'proven';
  if (!sharesMember(now, earlier)) return 'unrelated';
  if (now.position < earlier.position) return 'older';
  return hasData === false ? 'diverged' : 'alike';
}

/** Whether a snapshot may take the place of an earlier one. */
export function continues(relation: Relation | undefined): boolean {
  return relation === 'proven' || relation === 'alike';
}

/**
 * How well a snapshot shows that its cluster was restored from a series, and has taken the place of that cluster. Ask
 * only if it does not continue the series. A copy on other machines has not taken that place.
 *
 * A bump alone shows a restore, but not its source: that may be a backup of the same members after a wipe.
 * @returns the revision up to which it has the data of the series; 0 if only their beginning is known to be the same;
 * undefined without a proof
 */
export function restoreProof(now: FullLineage, series: readonly Lineage[]): number | undefined {
  const hasFounding = ({ founding, position }: Lineage) => founding === now.founding && position < now.position;
  if (now.founding !== undefined)
    return series.every((backup) => hasFounding(backup) && !sharesMember(now, backup)) ? 0 : undefined;
  const proofs = series.flatMap((backup) => {
    const { position, lastWrite = '', oldestWrite } = backup;
    if (!sharesMember(now, backup)) return [];
    if (hasDataOf(now, backup)) return position;
    if (!isBumped(now, backup)) return [];
    if (now.keptWrites?.get(position)?.includes(lastWrite)) return position;
    return oldestWrite !== undefined && oldestWrite === now.oldestWrite ? 0 : [];
  });
  return proofs.length === 0 ? undefined : Math.max(...proofs);
}

/** Whether all members of an earlier snapshot have been replaced in the cluster of this one. */
export function hasRemovedAll({ removedIds = [] }: FullLineage, { ids = [] }: Lineage): boolean {
  return ids.length > 0 && ids.every((id) => removedIds.includes(id));
}

/** Whether two snapshots list a member with the same mark. */
export function hasCommonMember(members: readonly string[], other: Lineage): boolean {
  return other.members.some((mark) => members.includes(mark));
}

function sharesMember(now: FullLineage, earlier: Lineage): boolean {
  return hasCommonMember(now.allMembers, earlier) || hasRemovedAll(now, earlier);
}

/** Whether a restore has raised the revision since the earlier snapshot. A second one may raise it only a little. */
export function isBumped({ position, bumpedTo = 0 }: FullLineage, earlier: Lineage): boolean {
  return bumpedTo > earlier.position || position - earlier.position >= BUMP_MIN;
}

/** Undefined if the snapshots do not show it. Twins from one script may end with the same write. */
function hasDataOf(now: FullLineage, earlier: Lineage): boolean | undefined {
  const { position, lastWrite, content } = earlier;
  if (lastWrite === undefined) return undefined;
  const own = now.contents?.get(position);
  if (own !== undefined && content !== undefined && (own === content || now.hasWholeHistory)) return own === content;
  return sharesMember(now, earlier) ? now.writes?.get(position)?.includes(lastWrite) : undefined;
}
