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
  /** For raftctl's own nodes: the mark of their bootstrap, which a restore keeps. */
  readonly founding?: string | undefined;
}

/** The lineage of a snapshot that has just been read. */
export interface FullLineage extends Lineage {
  /** The marks of all members that it knows, also of former ones. */
  readonly allMembers: readonly string[];
  /** The marks of all its writes at the revisions that the reader was asked for. */
  readonly writes?: ReadonlyMap<number, readonly string[]> | undefined;
  /** The same for compacted revisions, of which only the current values are left. */
  readonly keptWrites?: ReadonlyMap<number, readonly string[]> | undefined;
}

/** The length of a mark, in hex digits. */
export const MARK_CHARS = 6;
/** One shared member shows the same cluster, so a sample is enough. */
export const MARKED_MEMBERS_MAX = 5;

/** A restore of etcd bumps the revision by at least this, as etcd's manual advises. It may keep the cluster's id. */
const BUMP_MIN = 1_000_000_000;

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
 * - `proven`: it has the last write of the earlier one.
 * - `alike`: it shares a member, its data is not older, and nothing contradicts that it continues the earlier one.
 * - `older`: it shares a member, but its data is older.
 * - `diverged`: it shares a member, but has another write at the earlier one's revision, or a restore has bumped it.
 * - `unrelated`: it shares no member.
 */
export type Relation = 'proven' | 'alike' | 'older' | 'diverged' | 'unrelated';

export function relationOf(now: FullLineage, earlier: Lineage): Relation {
  const hasWrite = hasLastWrite(now, earlier);
  if (hasWrite) return 'proven';
  if (!sharesMember(now, earlier)) return 'unrelated';
  if (now.position < earlier.position) return 'older';
  return hasWrite === false || now.position - earlier.position >= BUMP_MIN ? 'diverged' : 'alike';
}

/** Whether a snapshot may take the place of an earlier one. */
export function continues(relation: Relation | undefined): boolean {
  return relation === 'proven' || relation === 'alike';
}

/**
 * Whether a cluster was restored from one of these backups, and has taken the place of their cluster. Ask only if it
 * does not continue them. A copy on other machines has not taken that place.
 */
export function isRestoredFrom(now: FullLineage, backups: readonly Lineage[]): boolean {
  const hasFounding = ({ founding, position }: Lineage) => founding === now.founding && position < now.position;
  if (now.founding !== undefined) return backups.every((backup) => hasFounding(backup) && !sharesMember(now, backup));
  return backups.some((backup) => hasLastWrite(now, backup) && sharesMember(now, backup));
}

function sharesMember({ allMembers }: FullLineage, { members }: Lineage): boolean {
  return members.some((mark) => allMembers.includes(mark));
}

/** Undefined if the snapshots do not show it. */
function hasLastWrite({ writes, keptWrites }: FullLineage, { position, lastWrite }: Lineage): boolean | undefined {
  if (lastWrite === undefined) return undefined;
  return keptWrites?.get(position)?.includes(lastWrite) || writes?.get(position)?.includes(lastWrite);
}
