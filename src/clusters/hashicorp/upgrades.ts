/** The rules for versions that Vault, Nomad and Consul share. */
import type { Observation } from '../../model/observation.js';
import {
  compareReleases,
  compareVersions,
  isLastOfRelease,
  type Upgrades,
  type Version,
  versionOf,
} from '../upgrades.js';

/** Whether a server only takes back an unfinished upgrade: the leader, which writes the data, is not newer. */
export function isRollback(to: Version, { members, leader }: Observation): boolean {
  const ofLeader = versionOf(members.find(({ id }) => id === leader?.id));
  return ofLeader !== undefined && compareVersions(ofLeader, to) <= 0;
}

interface Guide {
  readonly name: string;
  /** The minor version of the release before 2.0. */
  readonly lastMinorOf1: number;
  /** Whether the guide has its own steps for a longer jump. */
  allowsJump?(from: Version, to: Version): boolean;
  /** Set if nothing forbids going back to an earlier patch of the same release. */
  readonly allowsEarlierPatch?: boolean;
}

const releasesMax = 2;

/** From the upgrade guides of Nomad and Consul. Both begin to write new kinds of entries once all servers know them. */
export function agentUpgrades({ name, lastMinorOf1, allowsJump, allowsEarlierPatch }: Guide): Upgrades {
  const releasesBetween = (from: Version, to: Version) => {
    if (from.major === to.major) return to.minor - from.minor;
    return from.major === 1 && to.major === 2 ? lastMinorOf1 - from.minor + 1 + to.minor : Infinity;
  };
  return {
    forbidsUpgrade: (from, to) =>
      releasesBetween(from, to) > releasesMax && !allowsJump?.(from, to)
        ? `${name} supports an upgrade by at most ${releasesMax} releases at a time`
        : undefined,
    forbidsDowngrade: (from, to, before) =>
      isRollback(to, before) || (allowsEarlierPatch && compareReleases(from, to) === 0)
        ? undefined
        : `${name} has no rolling downgrade`,
    endsRollback: (member, seen) =>
      isLastOfRelease(member, seen)
        ? `${name} may then write entries that the old version cannot apply, so going back needs a restore`
        : undefined,
  };
}
