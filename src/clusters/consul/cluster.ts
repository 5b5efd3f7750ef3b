import { orError, RaftctlError } from '../../base/errors.js';
import { fieldAt, textAt } from '../../base/json-fields.js';
import type { Member } from '../../model/observation.js';
import { agentAdvice } from '../hashicorp/advice.js';
import { listPeers, surveyAgents } from '../hashicorp/agents.js';
import { Api } from '../hashicorp/api.js';
import { type Handover, moveLeadership } from '../hashicorp/leadership.js';
import { isBefore } from '../hashicorp/membership.js';
import { hashicorpMeter } from '../hashicorp/meter.js';
import { observationOf } from '../hashicorp/observe.js';
import { agentSnapshots } from '../hashicorp/snapshots.js';
import type { Dialect } from '../hashicorp/witnesses.js';
import type { Cluster, LookOptions, Target } from '../model.js';
import { consulClaims } from './claims.js';
import { consulMembership } from './membership.js';
import { consul } from './product.js';
import { consulUpgrades } from './upgrades.js';

const dialect: Dialect = {
  self: (json) => ({
    scope: textAt(json, 'Config', 'Datacenter'),
    member: fieldAt(json, 'Member'),
    raft: fieldAt(json, 'Stats', 'raft'),
    leaderAddress: fieldAt(json, 'Stats', 'consul', 'leader_addr'),
    dataDir: textAt(json, 'DebugConfig', 'DataDir'),
    hasPeerTls: textAt(json, 'Member', 'Tags', 'use_tls') === '1',
  }),
  tags: (dc) => ({ role: 'consul', dc }),
  shortName: (name) => name,
  needs: {
    self: 'agent_prefix "" { policy = "read" }',
    gossip: 'node_prefix "" { policy = "read" }',
    configuration: 'operator = "read"',
    autopilot: 'operator = "read"',
  },
  // The answer is empty, so the token needs no right.
  verifiedRead: 'catalog/node/-?consistent',
  forwardedRead: 'catalog/node/-?leader',
  tlsByte: 3,
};

export function openCluster(target: Target): Cluster {
  const api = new Api(consul, target);
  const observe = (options: LookOptions = {}) =>
    api.failed.during(async () => observationOf(await surveyAgents(api, dialect, options), target));
  const handover: Handover = { observe, request: (to) => requestTransfer(api, to), timeoutMs: target.timeoutMs };
  return {
    observe,
    listNames: () => listPeers(api, dialect),
    advice: {
      ...agentAdvice,
      start: (member, seen) => [...agentAdvice.start(member, seen), rejoinLimit(member) ?? []].flat(),
      startNeeds: rejoinLimit,
      handOver: ({ version }) =>
        isBefore(version, '1.15') ? 'this version cannot, so writes pause for an election' : 'raftctl leader transfer',
    },
    meter: hashicorpMeter(api, {
      needs: dialect.needs.self,
      pingPath: '/v1/catalog/datacenters',
      requests: 'rpc.request',
    }),
    leadership: {
      transfer: (to, maxLag) => moveLeadership(handover, to, maxLag),
      stepDown: () => moveLeadership(handover),
      isFixed: ({ version }) => isBefore(version, '1.15'),
    },
    membership: consulMembership(api, handover),
    snapshots: agentSnapshots(api, observe, { path: '/v1/snapshot', needs: 'acl = "write"' }),
    claims: consulClaims(api),
    upgrades: consulUpgrades,
    space: 'automatic',
    [Symbol.dispose]() {},
  };
}

function rejoinLimit({ version }: Member): string | undefined {
  if (isBefore(version, '1.15.3')) return undefined;
  return 'a server refuses to start with its data once it has been down for server_rejoin_age_max, by default 7 days';
}

async function requestTransfer(api: Api, { id }: Member): Promise<void> {
  const path = `/v1/operator/raft/transfer-leader?id=${encodeURIComponent(id)}`;
  const result = await orError(api.call({ method: 'POST', path, needs: 'operator = "write"' }));
  if (!(result instanceof RaftctlError)) return;
  if (result.code !== 'E_VERSION_SKEW') throw result;
  const details = {
    facts: ['that needs Consul 1.15 or newer'],
    hint: 'stop the leader, and the others elect a new one',
  };
  throw new RaftctlError('E_REFUSED', 'this version of Consul cannot move the leadership', details);
}
