/**
 * etcd as a kind of cluster.
 *
 *     observe.ts ─► liveness.ts, findings.ts       judge a look, and make no call
 *     look.ts ─► divergence.ts, peer-ports.ts      asks for more than a status: reads, metrics, revisions, peer ports
 *     connection.ts ─► survey.ts, channel.ts       finds the members, logs in, and checks which member has answered
 */

import type { Site } from '../access/choice.js';
import type { Cluster } from '../model.js';
import { advice, adviceUnder } from './advice.js';
import type { EtcdOptions } from './channel.js';
import { etcdClaims } from './claims.js';
import { EtcdConnection } from './connection.js';
import { distributionNamed } from './distributions.js';
import { EtcdKeys } from './keys.js';
import { look } from './look.js';
import { etcdMembership } from './membership.js';
import { etcdMeter } from './meter.js';
import { toObservation } from './observe.js';
import { PeerPorts } from './peer-ports.js';
import { etcdSnapshots } from './snapshots.js';
import { EtcdSpace } from './space.js';
import { stateHashesOf } from './state-hashes.js';
import { transferLeader } from './transfer.js';
import { etcdUpgrades } from './upgrades.js';

/** An etcd cluster. It connects on the first call. */
export function openCluster(options: EtcdOptions, site: Site = {}): Cluster {
  const distribution = distributionNamed(site.distribution);
  const connection = new EtcdConnection(options);
  const ports = new PeerPorts(options);
  const observe: Cluster['observe'] = ({ isThorough } = {}) =>
    connection.failed.during(async () => toObservation(await look(connection, ports, isThorough), options, Date.now()));
  const forKeys = new EtcdConnection({ ...options, needsStatus: false });
  // A renewal runs beside the looks, and must not change what they have seen.
  const forClaims = new EtcdConnection(options);
  const recovery = async () => (await import('./recovery/recovery.js')).etcdRecovery(connection, ports, site);
  return {
    observe,
    async listNames() {
      const { members } = await connection.survey();
      return members.map(({ id, name, isLearner }) => ({
        id,
        name: name || id,
        role: isLearner ? 'learner' : 'voter',
      }));
    },
    advice: distribution ? adviceUnder(distribution) : advice,
    meter: etcdMeter(connection),
    leadership: { transfer: (to, maxLag) => transferLeader(connection, to?.toString(), maxLag) },
    membership: etcdMembership(connection, observe),
    keys: new EtcdKeys(forKeys),
    claims: etcdClaims(forClaims),
    upgrades: etcdUpgrades,
    snapshots: etcdSnapshots(connection),
    recovery: {
      planRestore: async (...request) => (await recovery()).planRestore(...request),
      planRecovery: async (...request) => (await recovery()).planRecovery(...request),
    },
    stateHashes: stateHashesOf(connection),
    space: new EtcdSpace(connection),
    [Symbol.dispose]() {
      for (const one of [connection, forKeys, forClaims]) one.close();
    },
  };
}
