import { assert } from '../../base/assert.js';
import { nameOrDefault } from '../../base/words.js';
import type { Cluster, Target } from '../model.js';
import { ownClaims } from './claims.js';
import { observing } from './observing.js';
import { ownSnapshots } from './snapshots.js';
import { stateHashesOf } from './state-hashes.js';

/** raftctl's own nodes. The owner of `target.nodes` closes that client. */
export function openCluster({ nodes }: Target): Cluster {
  assert(nodes !== undefined, 'the client of the nodes is missing');
  return {
    ...observing(nodes),
    async listNames() {
      const { members, confState } = await nodes.listMembers();
      const roleOf = (id: number) => (confState?.learners.includes(id) ? 'learner' : 'voter');
      return members.map(({ id, name }) => ({ id, name: nameOrDefault(id, name), role: roleOf(id) }));
    },
    leadership: {
      transfer: (to, maxLag) => nodes.transferLeader(to === undefined ? to : Number(to), maxLag),
    },
    membership: { engine: 'joint', nodes },
    keys: nodes.keys,
    snapshots: ownSnapshots(nodes),
    claims: ownClaims(nodes.context),
    stateHashes: stateHashesOf(nodes),
    space: 'automatic',
    [Symbol.dispose]: () => {},
  };
}
