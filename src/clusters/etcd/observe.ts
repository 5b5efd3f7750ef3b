/** Turns a look at an etcd cluster into an observation. */

import { isSecureUrl } from '../../base/address.js';
import { memberName } from '../../base/member-id.js';
import type { Certificate, Member, NotChecked, Observation } from '../../model/observation.js';
import { skippedLoopback } from '../probing/advertised.js';
import { certificatesIn } from '../probing/port-probe.js';
import type { EtcdOptions } from './channel.js';
import { dataProblemsIn } from './divergence.js';
import { findingsOf, listensElsewhere } from './findings.js';
import { type Judgement, judge, type Presence, reaches } from './liveness.js';
import type { Look, SeenMember } from './look.js';
import { isLocal } from './peer-ports.js';
import { alarmsOf } from './survey.js';

/** @param nowMs the wall clock, for certificates and uptimes */
export function toObservation(look: Look, options: Pick<EtcdOptions, 'endpoints' | 'tls'>, nowMs: number): Observation {
  const { endpoints, tls } = options;
  const judgement = judge(look, endpoints);
  const { leader, quorum } = judgement;
  const statuses = look.members.flatMap(({ status }) => status ?? []);
  const [furthest] = statuses.toSorted((a, b) => b.commit - a.commit);
  const witness =
    leader && (leader.status ?? statuses.find((status) => status.leader === leader.id && !status.isLearner));
  const dataProblems = dataProblemsIn(look.members, look.divergence);
  const members = look.members.map((seen): Member<string> => {
    const member = toMember(seen, look, judgement, nowMs);
    const lag = leader && furthest && seen.status && Math.max(0, furthest.commit - seen.status.applied);
    return { ...member, lag, dataProblem: dataProblems.get(seen.id) };
  });
  const alarms = alarmsOf(look.members);
  return {
    cluster: { id: look.clusterId, name: 'etcd' },
    leader: leader && { id: leader.id, term: witness?.term },
    quorum,
    alarms: [...new Set(alarms.map(({ type }) => type))],
    voterSets: [members.flatMap(({ id, role }) => (role === 'voter' ? id : []))],
    members,
    certificates: certificatesIn(tls?.cert, 'client'),
    findings: findingsOf({ look, members, leader, quorum, endpoints }),
    notChecked: [...unchecked(look, judgement)],
    twoClustersError: look.twoClustersError,
    measurements: [{ id: 'storage', ok: 'there is no alarm', value: null }],
    latency: { of: 'quorum-read', ms: look.readMs },
    details: {
      log: logOf(leader?.status ?? furthest),
      alarms: alarms.map(({ type, member }) => ({ type, node: member === '0' ? 0 : member })),
    },
  };
}

function toMember(seen: SeenMember, look: Look, { leader, presence }: Judgement, nowMs: number): Member<string> {
  const { id, status, metrics, clientUrls } = seen;
  const own = presence.get(id)!;
  const quotaBytes = status?.quotaBytes ?? metrics?.quotaBytes ?? 0;
  // A completed read proves the link between a voter and the leader, whatever their metrics say.
  const isProven = (a: SeenMember, b: SeenMember) => a === leader && !b.isLearner && b.keepsUp === true;
  const unreached = look.members.filter(
    (peer) => peer !== seen && reaches(seen, peer) === false && !isProven(seen, peer) && !isProven(peer, seen),
  );
  return {
    id,
    name: seen.name || id,
    role: seen.isLearner ? 'learner' : 'voter',
    address: [seen.url, ...clientUrls].find((url) => url !== undefined && !look.sharedUrls.includes(url)),
    peerAddresses: seen.peerUrls,
    clientUrls,
    ...own,
    error: seen.error,
    mayHang: seen.error?.code === 'E_CONN_TIMEOUT' && seen.peerPorts.some(({ state }) => state === 'open'),
    state: status === undefined && clientUrls.length === 0 ? 'not started' : undefined,
    term: status?.term,
    commit: status?.commit,
    commitMark: seen.answeredMs === undefined ? undefined : { atMs: seen.answeredMs },
    applied: status?.applied,
    version: status?.version,
    uptimeMs: metrics?.startedMs === undefined ? undefined : Math.max(0, nowMs - metrics.startedMs),
    startedMs: metrics?.startedMs,
    unreached: unreached.map((peer) => peer.id),
    restartProblem: own.liveness === 'down' ? undefined : restartProblem(seen, look, nowMs),
    certificates: [...seen.chain, ...peerChainOf(seen)],
    securePeerPorts: seen.peerPorts.flatMap((port) => (isSecureUrl(port.url) ? { ...port, address: port.url } : [])),
    figures: {
      dbBytes: status?.dbBytes ?? null,
      dbInUseBytes: status?.dbInUseBytes ?? null,
      quotaBytes: quotaBytes > 0 ? quotaBytes : null,
    },
    details: {
      log: status ? logOf(status) : null,
      progress: leader?.status && seen !== leader ? progressOf(seen, own, leader.status.commit) : null,
    },
  };
}

function peerChainOf({ peerPorts }: SeenMember): Certificate[] {
  return peerPorts.flatMap(({ certificates }) => certificates);
}

/** Open connections outlive their certificates. A new one needs a valid chain at both ends. */
function restartProblem(member: SeenMember, { members }: Look, nowMs: number): string | undefined {
  for (const owner of members.length > 1 ? [member, ...members.filter((other) => other !== member)] : []) {
    // The restart of a member with the wrong scheme may be its repair.
    const { url } = owner.peerPorts.find(({ hasWrongScheme }) => hasWrongScheme) ?? {};
    if (url !== undefined && owner !== member) return `it could not connect to ${url}, which has the wrong scheme`;
    const invalid = peerChainOf(owner).find(({ startsMs = 0, endsMs }) => nowMs < startsMs || nowMs > endsMs);
    if (invalid === undefined) continue;
    const fault = nowMs > invalid.endsMs ? 'has expired' : 'is not valid yet';
    const certificate =
      owner === member ? 'its peer certificate' : `the peer certificate of ${memberName(owner.id, members)}`;
    return `${invalid.use === 'authority' ? `a CA of ${certificate}` : certificate} ${fault}`;
  }
  return undefined;
}

/** etcd does not tell where its log ends, so the commit index stands for that. */
function logOf({ commit = 0, applied = 0 } = {}) {
  return { first: 0, last: commit, commit, applied, bytes: 0 };
}

/** The field `progress` of `--json`. The leader does not publish its trackers, so it is made from what members say. */
function progressOf({ status }: SeenMember, { liveness, replicates, isStalled }: Presence, leaderCommit: number) {
  const recentActive = liveness === 'live' && replicates !== false;
  return {
    state: recentActive ? 'replicate' : 'probe',
    match: status?.commit ?? null,
    next: 0,
    lag: status ? Math.max(0, leaderCommit - status.commit) : null,
    rate: 0,
    inflight: 0,
    inflightMax: 0,
    paused: false,
    recentActive,
    pendingSnapshot: null,
    needsSnapshot: false,
    caughtUpAgoMs: null,
    snapshotBytesSent: null,
    snapshotBytesTotal: null,
    snapshotStillMs: null,
    stalledMs: null,
    farBehind: status === undefined && isStalled === true,
  };
}

/** Members that lack a check for one reason share a line. A member that is down has a finding instead. */
function* unchecked({ members, divergence, skipsLoopback }: Look, { presence }: Judgement): Iterable<NotChecked> {
  const candidates = members.filter(({ id }) => presence.get(id)?.liveness !== 'down');
  const about = (check: string, reason: string, test: (member: SeenMember) => unknown) => {
    const names = candidates.filter(test).map(({ id }) => memberName(id, members));
    return names.length === 0 ? [] : [{ check: `${check} of ${names.join(', ')}`, reason }];
  };
  const isSkipped = ({ status, error, clientUrls }: SeenMember) =>
    !status && !error && skipsLoopback && clientUrls.some(isLocal);
  yield* about(
    'data, disk and version',
    `each client URL ${skippedLoopback}; add one that reaches it with -e`,
    isSkipped,
  );
  yield* about('data, disk and version', 'no answer to this client', (member) => !member.status && !isSkipped(member));
  yield* about('reads', 'a load balancer chooses the member for each call', ({ status, url }) => status && !url);
  const isUndecided = ({ id }: SeenMember) => divergence.undecided.includes(id);
  yield* about('revision', 'no other member was seen at a comparable index', isUndecided);
  for (const problem of new Set(candidates.map(({ metricsProblem }) => metricsProblem))) {
    const reason = `no /metrics could be read at the client URL${problem ? `: ${problem}` : ''}`;
    const lacks = ({ status, metrics, metricsProblem }: SeenMember) => status && !metrics && metricsProblem === problem;
    yield* about('links', reason, lacks);
    yield* about('quota', reason, (member) => lacks(member) && member.status?.quotaBytes === undefined);
  }
  const lacksChain = ({ url, chain }: SeenMember) => url && isSecureUrl(url) && chain.length === 0;
  yield* about('server certificate', 'it was not verified', lacksChain);

  const failed = candidates
    .flatMap((member) => (listensElsewhere(member, members) ? [] : member.peerPorts))
    .filter(
      ({ url, state, certificates, hasWrongScheme }) =>
        state !== 'open' || (isSecureUrl(url) && certificates.length === 0 && !hasWrongScheme),
    );
  for (const [problem, ports] of Map.groupBy(failed, (port) => port.problem ?? 'was not asked for a certificate')) {
    const check = ports.some(({ url }) => isSecureUrl(url)) ? 'peer URL and certificate' : 'peer URL';
    const reason = `${ports.length === 1 ? ports[0]?.url : 'each URL'} ${problem}`;
    yield* about(check, reason, ({ peerPorts }) => peerPorts.some((port) => ports.includes(port)));
  }
  yield* about(
    'root of the peer certificate',
    'it is neither presented nor in the CA file of this client',
    ({ peerPorts }) => peerPorts.some(({ lacksRoot }) => lacksRoot),
  );
}
