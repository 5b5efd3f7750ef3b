import { nameOrDefault } from '../../base/words.js';
import type { Client } from '../../client/index.js';
import { stepDown, transferLeader } from '../../client/leadership.js';
import { listMembers } from '../../client/member-changes.js';
import type { Cluster } from '../model.js';
import { ownClaims } from './claims.js';
import { ownKeys } from './keys.js';
import { ownMeter } from './meter.js';
import { observing } from './observing.js';
import { ownSnapshots } from './snapshots.js';
import { stateHashesOf } from './state-hashes.js';

/** raftctl's own nodes. The owner of the client closes it. */
export function openCluster(nodes: Client): Cluster {
  return {
    ...observing(nodes),
    async listNames() {
      const { members, confState } = await listMembers(nodes.context);
      const roleOf = (id: number) => (confState?.learners.includes(id) ? 'learner' : 'voter');
      return members.map(({ id, name }) => ({ id, name: nameOrDefault(id, name), role: roleOf(id) }));
    },
    leadership: {
      isManaged: true,
      transfer: (to, maxLag, isOnce) =>
        transferLeader(nodes.context, to === undefined ? to : Number(to), maxLag, isOnce),
      stepDown: (cooldownMs, isOnce) => stepDown(nodes.context, cooldownMs, isOnce),
    },
    meter: ownMeter(nodes),
    membership: { engine: 'joint' },
    keys: ownKeys(nodes),
    snapshots: ownSnapshots(nodes),
    claims: ownClaims(nodes.context),
    upgrades: {
      // Releases with the same data format may be mixed, in either order.
      conflictIn({ findings }) {
        const found = findings.find(({ id }) => id === 'other-format');
        return found && { reason: found.what, hint: found.next?.join('; ') ?? 'raftctl doctor' };
      },
    },
    stateHashes: stateHashesOf(nodes),
    space: 'automatic',
    [Symbol.dispose]: () => {},
  };
}
