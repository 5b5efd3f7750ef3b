/** The rules of a product for a rolling change of its version. `cluster restart` applies them. */
import type { Member, Observation } from '../model/observation.js';

export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  /** As the member tells it, such as `1.18.2+ent`. */
  readonly text: string;
}

/** The ability of a kind to judge versions. Each method returns a reason, or else undefined. */
export interface Upgrades {
  /** Why members of these two versions must not share a cluster. `to` is the newer one. */
  forbidsUpgrade?(from: Version, to: Version): string | undefined;
  /** Why a member must not go back to an older version. @param before the cluster before that member stopped */
  forbidsDowngrade?(from: Version, to: Version, before: Observation): string | undefined;
  /** For members that tell by themselves that they cannot share a cluster. The operator cannot accept that risk. */
  conflictIn?(seen: Observation): { readonly reason: string; readonly hint: string } | undefined;
  /** Why this member must not stop while the versions differ. */
  forbidsStop?(member: Member, seen: Observation): string | undefined;
  /** The loss if this member gets the newer version of the others. */
  endsRollback?(member: Member, seen: Observation): string | undefined;
}

/** Undefined if the member tells none, or none with three numbers. */
export function versionOf(member: Pick<Member, 'version'> | undefined): Version | undefined {
  const text = member?.version ?? '';
  const match = /^v?(\d{1,9})\.(\d{1,9})\.(\d{1,9})/.exec(text);
  return match ? { major: Number(match[1]), minor: Number(match[2]), patch: Number(match[3]), text } : undefined;
}

/** Negative if the first is of an older release. A release is all versions with the same first two numbers. */
export const compareReleases = (a: Version, b: Version) => a.major - b.major || a.minor - b.minor;

export const compareVersions = (a: Version, b: Version) => compareReleases(a, b) || a.patch - b.patch;

/** `3.6` */
export const releaseOf = ({ major, minor }: Version) => `${major}.${minor}`;

/** The known versions of the members, the oldest first. */
export function versionsIn(members: readonly Member[]): Version[] {
  return members.flatMap((member) => (member.role !== 'none' && versionOf(member)) || []).sort(compareVersions);
}

/** Whether all other members run a newer release, as far as they tell it. */
export function isLastOfRelease(member: Member, { members }: Observation): boolean {
  const [own, [oldest]] = [versionOf(member), versionsIn(members.filter(({ id }) => id !== member.id))];
  return own !== undefined && oldest !== undefined && compareReleases(own, oldest) < 0;
}
