/** From etcd's upgrade guides. A downgrade needs no rule: a member that is older than its cluster does not start. */
import { compareReleases, isLastOfRelease, releaseOf, type Upgrades } from '../upgrades.js';

/** The patch that all members of a release need before the first one gets the next release. */
const patchesMin: Readonly<Record<string, number>> = { '3.5': 32, '3.6': 11 };

export const etcdUpgrades: Upgrades = {
  forbidsUpgrade(from, to) {
    if (compareReleases(from, to) === 0) return undefined;
    if (to.major !== from.major || to.minor > from.minor + 1) return 'etcd upgrades only one minor version at a time';
    const patchMin = patchesMin[releaseOf(from)] ?? 0;
    if (from.patch >= patchMin) return undefined;
    return `etcd needs ${releaseOf(from)}.${patchMin} or later on every member before an upgrade to ${releaseOf(to)}`;
  },
  endsRollback: (member, seen) =>
    isLastOfRelease(member, seen)
      ? 'etcd then raises the version of the cluster, and the old program starts only after a restore or a downgrade'
      : undefined,
};
