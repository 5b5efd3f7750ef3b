import { assert } from '../../base/assert.js';
import type { Cluster, Target } from '../model.js';
import { observing } from './observing.js';
import { ownSnapshots } from './snapshots.js';
import { stateHashesOf } from './state-hashes.js';

/** raftctl's own nodes. The owner of `target.nodes` closes that client. */
export function openCluster({ nodes }: Target): Cluster {
  assert(nodes !== undefined, 'the client of the nodes is missing');
  return {
    ...observing(nodes),
    leadership: {
      transfer: (to, maxLag) => nodes.transferLeader(to === undefined ? to : Number(to), maxLag),
    },
    membership: { engine: 'joint', nodes },
    keys: nodes.keys,
    snapshots: ownSnapshots(nodes),
    stateHashes: stateHashesOf(nodes),
    space: 'automatic',
    [Symbol.dispose]: () => {},
  };
}
