/** From the upgrade guides of Vault and OpenBao. They allow any jump forward. */
import type { MemberId, Observation } from '../../model/observation.js';
import { isRollback } from '../hashicorp/upgrades.js';
import { compareVersions, type Upgrades, versionOf, versionsIn } from '../upgrades.js';

/** The guides forbid a step-down then. The active server is shut down instead, which frees its lock. */
export function isUpgrading({ members }: Observation): boolean {
  return new Set(versionsIn(members).map(({ text }) => text)).size > 1;
}

export function vaultUpgrades(name: string): Upgrades {
  /** For the active server: how each voter's version compares with its own. */
  const successors = (id: MemberId, { members, leader }: Observation) => {
    const own = id === leader?.id ? versionOf(members.find((member) => member.id === id)) : undefined;
    return own
      ? versionsIn(members.filter(({ role }) => role === 'voter')).map((one) => compareVersions(one, own))
      : [];
  };
  return {
    forbidsDowngrade: (_, to, before) =>
      isRollback(to, before) ? undefined : `${name} goes back only together with a backup from before the upgrade`,
    forbidsStop: ({ id }, seen) =>
      successors(id, seen).some((order) => order < 0)
        ? `${name} must not fail over to a standby with an older version`
        : undefined,
    endsRollback: ({ id }, seen) =>
      successors(id, seen).some((order) => order > 0)
        ? 'the new version then becomes active and may change the stored data, so going back needs a restore'
        : undefined,
  };
}
