/**
 * Holds a rolling restart against the product's rules for versions. The operator's command is opaque, so the new version
 * is known only after the first member has it.
 */
import { RaftctlError } from '../../base/errors.js';
import { memberName } from '../../base/member-id.js';
import type { Cluster } from '../../clusters/model.js';
import { compareVersions, type Version, versionOf, versionsIn } from '../../clusters/upgrades.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { memberIn } from './evidence.js';

/** The value of `--accept-risk` for a change of versions that the product forbids. */
export const VERSION = 'version';

export interface VersionRules {
  readonly cluster: Pick<Cluster, 'upgrades'>;
  readonly acceptsVersion?: boolean | undefined;
}

const accept = `or accept the risk: --accept-risk ${VERSION}`;

const forbidden = (message: string, reason: string, hint: string) =>
  new RaftctlError('E_VERSION_SKEW', message, { facts: [reason], hint });

/** Judges a member that has restarted, against its old version and against those of the others. */
export function judgeStep(id: MemberId, before: Observation, after: Observation, rules: VersionRules) {
  const { upgrades } = rules.cluster;
  const [from, to] = [versionOf(memberIn(before, id)), versionOf(memberIn(after, id))];
  const name = memberName(id, after.members);
  if (upgrades === undefined || to === undefined) return undefined;
  const conflict = upgrades.conflictIn?.(after);
  if (conflict) return forbidden(`${name} now runs ${to.text}`, conflict.reason, conflict.hint);
  if (rules.acceptsVersion || from?.text === to.text) return undefined;
  const refuse = (old: Version, reason: string | undefined) => {
    const hint = `put ${(from ?? old).text} back on ${name}, ${accept}`;
    return reason
      ? forbidden(`${name} now runs ${to.text}, which must not follow ${old.text}`, reason, hint)
      : undefined;
  };
  if (from && compareVersions(to, from) < 0) return refuse(from, upgrades.forbidsDowngrade?.(from, to, before));
  const older = versionsIn(before.members).filter((old) => compareVersions(old, to) < 0);
  return older.map((old) => refuse(old, upgrades.forbidsUpgrade?.(old, to))).find(Boolean);
}

/** Why a member must not restart now. An earlier run may have stopped at a forbidden version, which must not spread. */
export function judgeTurn(id: MemberId, seen: Observation, { cluster: { upgrades }, acceptsVersion }: VersionRules) {
  const member = memberIn(seen, id);
  const [own, newest] = [versionOf(member), versionsIn(seen.members).at(-1)];
  if (acceptsVersion || member === undefined || own === undefined || newest === undefined) return undefined;
  const name = memberName(id, seen.members);
  const refuse = (message: string, reason: string, remedy: string) =>
    new RaftctlError('E_REFUSED', message, { facts: [reason], hint: `${remedy}, ${accept}` });
  const jump = compareVersions(own, newest) < 0 && upgrades?.forbidsUpgrade?.(own, newest);
  if (jump) {
    const remedy = `put ${own.text} back on the members with ${newest.text}`;
    return refuse(`${name} runs ${own.text}, and must not follow the others to ${newest.text}`, jump, remedy);
  }
  const stop = upgrades?.forbidsStop?.(member, seen);
  return stop ? refuse(`${name} runs ${own.text}, and must not stop`, stop, 'upgrade the others first') : undefined;
}

/** The cluster as it will be when these members have got the newest version that any member runs. */
export function afterUpgradeOf(ids: readonly MemberId[], seen: Observation): Observation {
  const version = versionsIn(seen.members).at(-1)?.text;
  return { ...seen, members: seen.members.map((one) => (ids.includes(one.id) ? { ...one, version } : one)) };
}

/** A warning if the last of these members will end the chance to go back. */
export function rollbackWarning(ids: readonly MemberId[], seen: Observation, { cluster }: VersionRules) {
  const then = afterUpgradeOf(ids.slice(0, -1), seen);
  const last = then.members.find(({ id }) => id === ids.at(-1));
  const loss = last && cluster.upgrades?.endsRollback?.(last, then);
  if (!loss) return undefined;
  const newest = versionsIn(seen.members).at(-1)?.text;
  return `the upgrade of ${memberName(last.id, seen.members)} to ${newest} ends the way back to ${last.version}: ${loss}`;
}

/** `3.6.11 -> 3.7.5`, or `3.7.5, as before`. */
export function versionChange(before: string | null, after: string | null): string {
  if (before === after) return after === null ? 'version unknown' : `${after}, as before`;
  return `${before ?? 'unknown'} -> ${after ?? 'unknown'}`;
}
