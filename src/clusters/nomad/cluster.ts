import { fieldAt, flagAt, textAt } from '../../base/json-fields.js';
import { agentAdvice } from '../hashicorp/advice.js';
import { listPeers, surveyAgents } from '../hashicorp/agents.js';
import { Api } from '../hashicorp/api.js';
import { type Handover, moveLeadership } from '../hashicorp/leadership.js';
import { hashicorpMeter } from '../hashicorp/meter.js';
import { observationOf } from '../hashicorp/observe.js';
import { agentSnapshots } from '../hashicorp/snapshots.js';
import { agentUpgrades } from '../hashicorp/upgrades.js';
import type { Dialect } from '../hashicorp/witnesses.js';
import type { Cluster, LookOptions, Target } from '../model.js';
import { nomadClaims } from './claims.js';
import { nomadMembership } from './membership.js';
import { nomad } from './product.js';

const management = 'a management token';

const dialect: Dialect = {
  self(json) {
    const config = fieldAt(json, 'config');
    const dataDir = textAt(config, 'DataDir');
    return {
      scope: textAt(config, 'Region'),
      member: fieldAt(json, 'member'),
      raft: fieldAt(json, 'stats', 'raft'),
      leaderAddress: fieldAt(json, 'stats', 'nomad', 'leader_addr'),
      dataDir: textAt(config, 'Server', 'DataDir') ?? (dataDir && `${dataDir}/server`),
      hasPeerTls: flagAt(config, 'TLSConfig', 'EnableRPC') === true,
    };
  },
  tags: (region) => ({ role: 'nomad', region }),
  shortName: (name, region) => (name.endsWith(`.${region}`) ? name.slice(0, -region.length - 1) : name),
  needs: {
    self: 'agent { policy = "read" }',
    gossip: 'node { policy = "read" }',
    configuration: management,
    autopilot: 'operator { policy = "read" }',
  },
  forwardedRead: 'status/leader',
  tlsByte: 4,
};

export function openCluster(target: Target): Cluster {
  const api = new Api(nomad, target);
  const observe = (options: LookOptions = {}) =>
    api.failed.during(async () => observationOf(await surveyAgents(api, dialect, options), target));
  const handover: Handover = {
    observe,
    request({ id }) {
      const path = `/v1/operator/raft/transfer-leadership?id=${encodeURIComponent(id)}`;
      return api.call({ method: 'PUT', path, needs: management });
    },
    timeoutMs: target.timeoutMs,
  };
  return {
    observe,
    listNames: () => listPeers(api, dialect),
    advice: agentAdvice,
    meter: hashicorpMeter(api, { needs: 'no right', pingPath: '/v1/regions', requests: 'nomad.rpc.request' }),
    leadership: {
      transfer: (to, maxLag) => moveLeadership(handover, to, maxLag),
      stepDown: () => moveLeadership(handover),
    },
    membership: nomadMembership(api, handover),
    snapshots: agentSnapshots(api, observe, {
      path: '/v1/operator/snapshot',
      needs: 'operator { capabilities = ["snapshot-save"] }',
    }),
    claims: nomadClaims(api),
    upgrades: agentUpgrades({ name: nomad.name, lastMinorOf1: 11 }),
    space: 'automatic',
    [Symbol.dispose]() {},
  };
}
