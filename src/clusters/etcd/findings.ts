/** The findings that only etcd has. Causes come before their effects. */
import { isSecureUrl } from '../../base/address.js';
import { MAX_LAG_DEFAULT } from '../../base/limits.js';
import { majority } from '../../base/majority.js';
import { memberName, memberWord } from '../../base/member-id.js';
import { shellWord } from '../../base/shell-word.js';
import { formatShare, orUnknown } from '../../base/units.js';
import { formatBytes } from '../../base/words.js';
import type { Finding, Member, Observation } from '../../model/observation.js';
import { isMostlyFree, quotaShareMax } from '../upkeep.js';
import { startAdvice } from './advice.js';
import { silenceCause, silenceHint } from './errors.js';
import { isTelling, reaches } from './liveness.js';
import type { Look, SeenMember } from './look.js';
import { isLocal } from './peer-ports.js';
import { alarmsOf } from './survey.js';

interface Facts {
  readonly look: Look;
  readonly members: readonly Member<string>[];
  readonly leader: SeenMember | undefined;
  readonly quorum: Observation['quorum'];
  readonly endpoints: readonly string[];
}

const makeRoom = [
  'raftctl cluster maintain',
  'if that frees too little: delete keys, or raise --quota-backend-bytes',
  'to see first what fills it: raftctl kv usage',
];

export function findingsOf(facts: Facts): Finding[] {
  return Object.values(rules).flatMap((rule) => [...rule(facts)]);
}

const rules: Readonly<Record<string, (facts: Facts) => Iterable<Finding>>> = {
  *otherCluster({ look }) {
    const finding = { id: 'other-cluster', code: 'W_WRONG_CLUSTER', severity: 'acts-now' } as const;
    for (const { address, id, clusterId } of look.strangers) {
      if (clusterId === look.clusterId) {
        const what = `split brain: ${address} has this cluster's id, but belongs to another cluster`;
        const next = ['both sides take writes: compare them with etcdctl member list, and stop one'];
        yield { ...finding, what, next, nodes: [id], explains: ['W_UNREACHABLE'], checks: { members: 'fail' } };
        continue;
      }
      const next = [
        'correct the endpoints',
        'if it was meant to join, it needs an empty data directory and --initial-cluster-state existing',
      ];
      yield { ...finding, what: `${address} belongs to cluster ${clusterId}, not ${look.clusterId}`, next };
    }
  },

  *diverged({ look: { divergence }, members, leader }) {
    const evidence = members.flatMap(({ id }) => {
      const sample = divergence.samples.get(id);
      return sample ? `${memberName(id, members)}  revision ${sample.revision} at index ${sample.applied}` : [];
    });
    for (const { id, isAhead } of divergence.odd) {
      const word = memberWord(id, members);
      const isVoter = members.some((member) => member.id === id && member.role === 'voter');
      yield {
        id: 'diverged',
        code: 'W_DIVERGED',
        severity: 'acts-now',
        what: `${word} has diverged: its revision is ${isAhead ? 'higher' : 'lower'} than that of other members at the same index`,
        evidence,
        next: [
          ...(id === leader?.id && !isAhead ? ['raftctl leader transfer'] : []),
          `keep a copy of the data directory of ${word}${isAhead ? ': it may have writes that the others have lost' : ''}`,
          `raftctl member remove ${word}`,
          `then add it again, with an empty data directory: raftctl member add NAME=PEER-URL${isVoter ? ' --voter' : ''}`,
        ],
        nodes: [id],
        checks: { replication: 'fail' },
      };
    }
  },

  *swappedPorts({ members, endpoints }) {
    const finding = { id: 'ports', code: 'W_PORTS', severity: 'warning' } as const;
    const evidence = ['by default, etcd serves clients on port 2379 and peers on 2380'];
    for (const member of members) {
      const { id, name, clientUrls = [], peerAddresses: peerUrls } = member;
      const asPeer = peerUrls.find((url) => isClientPort(url, clientUrls));
      if (asPeer !== undefined) {
        const url = shellWord(asPeer.replace(/\d+$/, (port) => (port === '2379' ? '2380' : 'PORT')));
        const what = `the peer URL of ${name} has a client port: ${asPeer}`;
        const peerProblem = `its peer URL ${asPeer} has a client port`;
        yield { ...finding, what, evidence, next: moveAdvice(member, url, members), nodes: [id], peerProblem };
      }
      const asClient = clientUrls.find((url) => url.endsWith(':2380'));
      if (asClient !== undefined) {
        const what = `the client URL of ${name} has a peer port: ${asClient}`;
        const next = [`correct --advertise-client-urls of ${name}, and restart it`];
        yield { ...finding, what, evidence, next, nodes: [id] };
      }
      const endpoint = endpoints.find((url) => peerUrls.includes(url) && !clientUrls.includes(url));
      if (endpoint !== undefined && clientUrls.length > 0) {
        const next = [`use ${clientUrls[0]} instead`];
        yield { ...finding, what: `the endpoint ${endpoint} is the peer URL of ${name}`, next, nodes: [id] };
      }
    }
  },

  *closedPeerUrl({ look, members }) {
    for (const [at, seen] of look.members.entries()) {
      if (!listensElsewhere(seen, look.members)) continue;
      const member = members[at]!;
      // Only this client may be shut out, unless the port is on this machine or a peer fails too.
      const isConfirmed =
        seen.peerUrls.every(isLocal) || look.members.some((peer) => peer !== seen && reaches(peer, seen) === false);
      yield {
        id: 'peer-url',
        code: 'W_PEER_URL',
        severity: 'warning',
        what: `${member.name} runs, but its peer URL ${seen.peerUrls.join()} refuses connections`,
        evidence: ['new members and snapshots need this URL, though open connections go on'],
        next: [
          ...moveAdvice(member, 'PEER-URL', members),
          `or correct --listen-peer-urls of ${member.name}, or the firewall`,
        ],
        nodes: [seen.id],
        peerProblem: `it does not listen at its peer URL ${seen.peerUrls}`,
        ...(isConfirmed && { checks: { members: 'warn' } }),
      };
    }
  },

  *peerScheme({ look, members }) {
    for (const [at, { peerPorts }] of look.members.entries()) {
      const member = members[at]!;
      const { url } = peerPorts.find(({ hasWrongScheme }) => hasWrongScheme) ?? {};
      if (url === undefined) continue;
      const [speaks, right] = isSecureUrl(url)
        ? ['plain text', url.replace('https:', 'http:')]
        : ['TLS', url.replace('http:', 'https:')];
      yield {
        id: 'peer-scheme',
        code: 'W_PEER_SCHEME',
        severity: 'acts-now',
        what: `${member.name} speaks ${speaks} at its peer URL ${url}`,
        evidence: ['open connections go on, but a member that restarts cannot rejoin'],
        next: [
          ...moveAdvice(member, shellWord(right), members),
          `or restart ${member.name} with that scheme in --listen-peer-urls`,
        ],
        nodes: [member.id],
        peerProblem: `it speaks ${speaks} at its peer URL ${url}`,
        checks: { members: 'warn' },
      };
    }
  },

  *sharedUrls({ look }) {
    for (const url of look.sharedUrls) {
      const sharing = look.members.filter(({ clientUrls }) => clientUrls.includes(url));
      const hidden = sharing.filter(({ status }) => status === undefined);
      if (sharing.length < 2 || hidden.length === 0) continue;
      yield {
        id: 'shared-url',
        code: 'W_SHARED_URL',
        severity: 'warning',
        what: `${namesOf(sharing, look.members)} all advertise ${url}, so it is no member’s address`,
        next: ['give the URL of each member as an endpoint, or add it to its --advertise-client-urls'],
      };
    }
  },

  *notStarted({ members, quorum }) {
    const voters = members.filter(({ role }) => role === 'voter').length;
    for (const member of members.filter(({ state }) => state === 'not started')) {
      const { id, role, peerAddresses } = member;
      const effect =
        role === 'voter'
          ? `it counts as a failed voter: the quorum is now ${majority(voters)} of ${voters}`
          : 'it does not count for the quorum, but by default etcd allows only one learner';
      const remove = `raftctl member remove ${id}`;
      const start = 'start it with --initial-cluster-state existing and an empty data directory';
      yield {
        id: 'not-started',
        code: 'W_NOT_STARTED',
        severity: role === 'voter' ? 'acts-now' : 'warning',
        what: `${role} ${id} was added, but has never started`,
        evidence: [`its peer URL is ${peerAddresses}`, effect],
        next:
          quorum === 'proven'
            ? [start, `or, if it is not wanted: ${remove}`]
            : [...startAdvice(member, members), `or, when the quorum is back: ${remove}`],
        nodes: [id],
        replaces: ['W_UNREACHABLE'],
        checks: { members: 'warn' },
      };
    }
  },

  *silentSurvivor({ look, leader }) {
    for (const { id, error, peerPorts } of leader === undefined ? look.members : []) {
      if (error?.code !== 'E_CONN_TIMEOUT' || !peerPorts.some(({ state }) => state === 'open')) continue;
      yield {
        id: 'unreachable-node',
        code: 'W_UNREACHABLE',
        severity: 'acts-now',
        what: `${memberName(id, look.members)} listens for its peers, but answers nothing`,
        evidence: [silenceCause],
        next: [silenceHint],
        nodes: [id],
        replaces: ['W_UNREACHABLE'],
        checks: { members: 'warn' },
      };
    }
  },

  *otherLeader({ look, members, leader, quorum }) {
    if (leader === undefined || quorum !== 'proven') return;
    const term = Math.max(...look.members.map(({ status }) => (status?.leader === leader.id ? status.term : 0)));
    for (const [at, { id, status, peerUrls, isLearner }] of look.members.entries()) {
      if (status === undefined || members[at]?.replicates) continue;
      const named = status.leader === leader.id ? undefined : status.leader;
      const own = `${named === undefined ? 'no leader' : `the leader ${memberName(named, members)}`} in term ${status.term}`;
      yield {
        id: 'silent-node',
        code: 'W_SILENT',
        severity: 'acts-now',
        what: `${memberName(id, members)} has ${own}, but ${memberName(leader.id, members)} leads in term ${term}`,
        next: [
          `check the network and the peer certificates between ${peerUrls} and ${leader.peerUrls}`,
          ...(isLearner ? [] : [`has it moved? raftctl member update ${memberWord(id, members)} --address PEER-URL`]),
        ],
        nodes: [id],
        replaces: ['W_SILENT'],
        explains: ['W_LAG'],
        checks: { members: 'warn' },
      };
    }
  },

  *stalled({ members, leader }) {
    const voters = members.filter(({ role }) => role === 'voter');
    // Without a majority, no member can complete a read.
    if (voters.filter(({ liveness }) => liveness === 'live').length < majority(voters.length)) return;
    for (const { id, name, isStalled, seenBy } of voters) {
      if (!isStalled || seenBy !== 'itself') continue;
      yield {
        id: 'stalled-node',
        code: 'W_STALLED',
        severity: 'acts-now',
        what: `${name} ${leader?.id === id ? 'leads' : 'follows the leader'}, but completes no linearizable read`,
        next: [`check the disk of ${name}, and that the network to it passes large packets and is not full`],
        nodes: [id],
        explains: ['W_LAG'],
        checks: { replication: 'fail' },
      };
    }
  },

  *learners({ members }) {
    for (const { id, name, role, replicates, isStalled, applied, lag, dataProblem } of members) {
      if (role !== 'learner' || !replicates || applied === undefined || lag === undefined) continue;
      const evidence = [`it has applied ${applied} of ${applied + lag} entries`];
      const finding = { severity: 'warning', evidence, nodes: [id] } as const;
      const word = memberWord(id, members);
      if (isStalled) {
        const [what, next] = [`${name} lags ${lag} entries`, [`raftctl wait node=${word}:caught-up`]];
        yield {
          ...finding,
          id: 'lag',
          code: 'W_LAG',
          what,
          next,
          replaces: ['W_LAG'],
          checks: { replication: 'warn' },
        };
      } else if (lag <= MAX_LAG_DEFAULT && dataProblem === undefined) {
        const what = `the learner ${name} has caught up, and can be promoted`;
        const next = [`raftctl member promote ${word}`];
        yield { ...finding, id: 'learner-ready', code: 'W_LEARNER_READY', what, next };
      }
    }
  },

  *duplicateNames({ look: { members } }) {
    for (const [name, same] of Map.groupBy(members, (member) => member.name)) {
      if (name === '' || same.length < 2) continue;
      yield {
        id: 'duplicate-name',
        code: 'W_DUPLICATE_NAME',
        severity: 'warning',
        what: `${same.length} members have the name ${name}, so an --initial-cluster with their names starts no member`,
        evidence: same.map(({ id, peerUrls }) => `${id}  ${peerUrls}`),
        next: ['restart them one at a time, each with a --name of its own; until then, use their ids'],
        nodes: same.map(({ id }) => id),
      };
    }
  },

  *downgrade({ look }) {
    const [target] = look.members.flatMap(({ status }) => status?.downgradesTo ?? []);
    if (target === undefined) return;
    const version = target.split('.').slice(0, 2).join('.');
    yield {
      id: 'downgrade',
      code: 'W_DOWNGRADE',
      severity: 'warning',
      what: `a downgrade to ${version} is enabled, so only members of that version can join`,
      next: [`restart each member with etcd ${version}, one at a time`, 'or: etcdctl downgrade cancel'],
    };
  },

  *alarms({ look, members }) {
    for (const [type, alarms] of Map.groupBy(alarmsOf(look.members), (alarm) => alarm.type)) {
      const nodes = alarms.map(({ member }) => (member === '0' ? 0 : member));
      const names = nodes
        .map((id) => members.find((member) => member.id === id)?.name ?? 'an unknown member')
        .sort()
        .join(', ');
      const finding = { id: 'alarm', severity: 'acts-now', nodes, checks: { storage: 'fail' } } as const;
      if (type === 'NOSPACE') {
        const what = `alarm NOSPACE: ${names} reached the quota, so the cluster only reads and deletes`;
        yield { ...finding, code: 'W_NO_SPACE', what, evidence: members.flatMap(sizeLine), next: makeRoom };
      } else {
        const what = `alarm ${type} for ${names}: the cluster refuses writes, and its data may be wrong`;
        const next = [
          'raftctl cluster verify',
          'replace the member that differs, verify again, then: etcdctl alarm disarm',
        ];
        yield { ...finding, code: 'W_CORRUPT', what, next };
      }
    }
  },

  *databaseSize({ look, members }) {
    if (alarmsOf(look.members).some(({ type }) => type === 'NOSPACE')) return;
    const full = members.filter(
      ({ figures }) => (figures?.dbBytes ?? 0) > quotaShareMax * (figures?.quotaBytes ?? Infinity),
    );
    const sparse = members.filter(isMostlyFree);
    const about = (some: readonly Member[], problem: string) => ({
      severity: 'warning' as const,
      what: `the database of ${namesOf(some, members)} ${problem}`,
      evidence: some.flatMap(sizeLine),
      nodes: some.map(({ id }) => id),
    });
    if (full.length > 0) {
      const finding = about(full, `takes more than ${formatShare(quotaShareMax)} of its quota`);
      yield { ...finding, id: 'quota', code: 'W_QUOTA', next: makeRoom, checks: { storage: 'warn' } };
    } else if (sparse.length > 0) {
      const next = ['raftctl cluster maintain --no-compact'];
      yield { ...about(sparse, 'is mostly free space'), id: 'fragmented', code: 'W_FRAGMENTED', next };
    }
  },
};

/** Whether a member answers, but does not listen at any of its peer URLs. */
export function listensElsewhere(
  { status, peerPorts, clientUrls }: SeenMember,
  members: readonly SeenMember[],
): boolean {
  return (
    status !== undefined &&
    peerPorts.every(
      ({ url, state }) =>
        state === 'refused' && !isClientPort(url, clientUrls) && (members.length === 1 || isTelling(url, members)),
    )
  );
}

function isClientPort(peerUrl: string, clientUrls: readonly string[]): boolean {
  return peerUrl.endsWith(':2379') || (clientUrls.includes(peerUrl) && !peerUrl.endsWith(':2380'));
}

/** After an update, etcd 3.4 would list a learner as a voter. */
function moveAdvice({ id, role }: Member, url: string, members: readonly Member[]): string[] {
  const word = memberWord(id, members);
  return role === 'learner'
    ? [`raftctl member remove ${word}`, `raftctl member add NAME=${url}`]
    : [`raftctl member update ${word} --address ${url}`];
}

type Named = readonly Pick<Member, 'id' | 'name'>[];

function namesOf(some: Named, members: Named): string {
  return some.map(({ id }) => memberName(id, members)).join(', ');
}

function sizeLine({ name, figures = {} }: Member): string[] {
  const [bytes, inUse, quota] = [figures.dbBytes, figures.dbInUseBytes, figures.quotaBytes].map((size) =>
    orUnknown(size, formatBytes),
  );
  return typeof figures.dbBytes === 'number' ? [`${name}  ${bytes} of ${quota}, ${inUse} in use`] : [];
}
