/** etcd changes one member at a time. A new member is added as a learner before it starts. */
import { normalizeAddress, parseAddress } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { ClusterService, MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Observation } from '../../model/observation.js';
import type { RosterMember, StepRules } from '../../planning/members/single-steps/roster.js';
import { rosterOf, type StepMembership } from '../membership.js';
import type { Cluster } from '../model.js';
import { probePort } from '../probing/port-probe.js';
import type { EtcdConnection } from './connection.js';
import { findDataProblems } from './divergence.js';
import { wireId } from './status.js';

export function etcdMembership(connection: EtcdConnection, observe: Cluster['observe']): StepMembership {
  /** Found once, because each member may read its whole database for it. */
  let corrupt: ReadonlyMap<string, string> | undefined;
  return {
    engine: 'steps',
    lacks: { demote: 'remove it, and add it again with an empty data directory' },
    async roster() {
      const seen = await observe({ isThorough: true });
      const roster = rosterOf(seen, rulesOf(seen));
      const hasAlarm = seen.alarms?.includes('CORRUPT') ?? false;
      if (hasAlarm) corrupt ??= await findDataProblems(connection, (await connection.survey()).members);
      const members = roster.members.map((member) => ({
        ...member,
        dataProblem: member.dataProblem ?? (hasAlarm ? corrupt?.get(member.id) : undefined),
      }));
      return { ...roster, members, hasDiverged: roster.hasDiverged || hasAlarm };
    },
    remove: ({ id }) => step(connection.change('voter', ClusterService.memberRemove, { ID: wireId(id) })),
    handOver: ({ id }) => connection.change('leader', MaintenanceService.moveLeader, { targetID: wireId(id) }),
    start: ({ id, name }, { members }) => ({ flags: startFlags(members, id, name) }),
    rename: (from, to) => `restart ${from} with --name ${to}`,
    learners: {
      add: (url) => step(connection.change('voter', ClusterService.memberAdd, { peerURLs: [url], isLearner: true })),
      promote: (id) => step(connection.change('voter', ClusterService.memberPromote, { ID: wireId(id) })),
    },
    addresses: {
      async set(id, url) {
        await connection.change('voter', ClusterService.memberUpdate, { ID: wireId(id), peerURLs: [url] });
      },
      async listensAt(url) {
        const address = parseAddress(normalizeAddress(url));
        const probe = address && (await probePort(address, { timeoutMs: connection.options.dialTimeoutMs }));
        return probe?.state === 'open';
      },
      commandForSeveral: (id, urls) => `etcdctl member update ${id} --peer-urls ${shellWord(urls)}`,
    },
  };
}

/** A client cannot read the settings `strict-reconfig-check` and `max-learners`, so their defaults are assumed. */
function rulesOf({ members, findings }: Observation): Omit<StepRules, 'removesDead'> {
  const downgrades = findings.filter(({ id }) => id === 'downgrade');
  return {
    joinsItself: false,
    rejoins: false,
    successorBy: 'command',
    additionNeeds: members.every(({ version }) => !version || addsWithMajority(version)) ? 'majority' : 'all',
    learnersMax: 1,
    joinObstacles: downgrades.map(({ id, what }) => ({ id, message: `${what}; to end it: etcdctl downgrade cancel` })),
    risks: {
      'voters-connected': 'etcd runs with --strict-reconfig-check=false',
      'learner-limit': 'etcd runs with a higher --max-learners',
      downgrade: 'the new member has the older version',
    },
    addressName: 'peer URL',
    usualPeerPort: 2380,
  };
}

/** Before 3.5.30 and 3.6.11, etcd refuses an addition while any voter is not connected. */
function addsWithMajority(version: string): boolean {
  const since = version.startsWith('3.5.') ? '3.5.30' : '3.6.11';
  return version.localeCompare(since, 'en', { numeric: true }) >= 0;
}

/**
 * etcd wants every member in `initial-cluster`, and compares only their URLs. It takes the URLs of one name for one
 * member, so a member without a name of its own goes by its id.
 */
function startFlags(members: readonly RosterMember[], joinerId: string | null, name: string): Record<string, string> {
  const nameOf = (member: RosterMember) => {
    if (member.id === joinerId) return name;
    const isShared = member.name === name || members.some((other) => other !== member && other.name === member.name);
    return isShared || !/^\w[\w.-]*$/.test(member.name) ? member.id : member.name;
  };
  return {
    name,
    'initial-advertise-peer-urls': members.flatMap(({ id, peerUrls }) => (id === joinerId ? peerUrls : [])).join(),
    'initial-cluster': members.flatMap((member) => member.peerUrls.map((url) => `${nameOf(member)}=${url}`)).join(),
    'initial-cluster-state': 'existing',
  };
}

/** An earlier call with an unknown outcome may have taken the step just now. The next roster shows that. */
async function step(call: Promise<unknown>): Promise<undefined> {
  await call.catch((thrown: unknown) => {
    const taken = /already exist|member not found|ID removed|can only promote a learner/;
    throw thrown instanceof RaftctlError && taken.test(thrown.message) ? thrown.with({ retryable: true }) : thrown;
  });
}
