import { X509Certificate } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { cutHint, mayBeCutOff } from '../../base/lost-quorum.js';
import { majority } from '../../base/majority.js';
import { shownId, standInFor } from '../../base/wide-ids.js';
import { quorumShortage } from '../../base/words.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { ConfState } from '../../gen/raft/v1/raft.js';
import { NodeStatus, PeerProgress, ProgressState, Role } from '../../gen/raftctl/v1/cluster.js';
import { Member } from '../../gen/raftctl/v1/member.js';
import type { EtcdOptions } from './channel.js';
import type { EtcdConnection } from './connection.js';
import { fetchMetrics, type Metrics } from './metrics.js';
import type { Status } from './status.js';
import { alarmsOf, type Survey, type SurveyedMember } from './survey.js';

const numberOf = (id = '0') => standInFor(`0x${id}`);

/** In the order of the members. */
type Pages = readonly (Metrics | undefined)[];

/** 1.5 s in all: etcd's heartbeat interval is 100 ms by default, and often 500 ms on slow networks. */
const heartbeatWaitsMs = [150, 450, 900];

/** Completes a survey with the metrics of the members, and a test of whether each one keeps up. */
export async function viewCluster(survey: Survey, connection: EtcdConnection): Promise<ClusterView> {
  const { options } = connection;
  const fetchPages = () => Promise.all(survey.members.map(({ url }) => (url ? fetchMetrics(url, options) : undefined)));
  const pages = await fetchPages();
  const [frozen, stalled] = await Promise.all([
    findFrozen(survey, pages, fetchPages),
    Promise.all(
      survey.members.map(async (member) => ((await isStalled(member, survey, connection)) ? numberOf(member.id) : 0)),
    ),
  ]);
  const linksOf = ({ links }: Metrics) =>
    links.map(({ id, connected }) => ({ id, connected: connected && !frozen.includes(id) }));
  const metrics = pages.map((page) => page && { ...page, links: linksOf(page) });
  return toView(survey, metrics, options, stalled);
}

/**
 * Whether a member names the leader, but does not get or apply its entries. Its status alone looks healthy then, as with
 * a hung disk, a slow line or a fresh cut. A learner serves no reads, so it must reach the leader's index instead.
 */
async function isStalled(member: SurveyedMember, { leader }: Survey, connection: EtcdConnection) {
  const { url, status, isLearner } = member;
  if (url === undefined || status === undefined || leader === undefined || status.leader !== leader.id) return false;
  if (leader.error?.code === 'E_CONN_REFUSED') return false;
  if (!isLearner) return !(await connection.servesReads(url));
  const commit = leader.status?.commit ?? 0;
  if (status.applied >= commit) return false;
  for (const waitMs of heartbeatWaitsMs) {
    await sleep(waitMs);
    if (((await connection.statusOf(member))?.applied ?? 0) >= commit) return false;
  }
  return true;
}

/**
 * The members that neither answer nor send Raft messages, though their peers list them as connected for another 5 s.
 * Followers send nothing to each other, so only the links of the leader can show this.
 */
async function findFrozen(
  { members, leader }: Survey,
  first: Pages,
  fetchPages: () => Promise<Pages>,
): Promise<string[]> {
  const counters = (id: string, pages: Pages) =>
    pages
      .flatMap((page, at) => (id === leader?.id || members[at] === leader ? (page?.receivedBytes.get(id) ?? []) : []))
      .join();
  const isLinked = (id: string) => first.some((page) => page?.links.some((link) => link.id === id && link.connected));
  let silent = members.flatMap(({ id, status }) => (!status && isLinked(id) && counters(id, first) !== '' ? id : []));
  for (const waitMs of heartbeatWaitsMs) {
    if (silent.length === 0) break;
    await sleep(waitMs);
    const pages = await fetchPages();
    silent = silent.filter((id) => counters(id, pages) === counters(id, first));
  }
  return silent;
}

/** Converts the answers of the members. */
export function toView(
  survey: Survey,
  metrics: Pages,
  { endpoints, tls }: Pick<EtcdOptions, 'endpoints' | 'tls'>,
  stalled: readonly number[] = [],
): ClusterView {
  const { clusterId, members, strangers, twoClustersError } = survey;
  const ids = (learners: boolean) =>
    members.filter(({ isLearner }) => isLearner === learners).map(({ id }) => numberOf(id));
  const links = metrics.flatMap((page) => page?.links ?? []);
  // Followers name a dead leader for a while, so their word counts only if their links are unknown.
  const isSeen = (id: string) =>
    links.length === 0 ? id === survey.leader?.id : links.some((link) => link.id === id && link.connected);
  const leaderLinks = metrics[members.findIndex(({ id }) => id === survey.leader?.id)]?.links ?? [];
  // Without a leader no read completes, which says nothing about the members.
  const hasLeader = survey.leader !== undefined && (survey.leader.status !== undefined || isSeen(survey.leader.id));
  const nodes = members.map((member, at) => {
    // A voter that is cut off soon names no leader. A learner never campaigns, so it names its last one forever.
    const isCutOff = member.isLearner && leaderLinks.some(({ id, connected }) => id === member.id && !connected);
    const status = member.status && isCutOff ? { ...member.status, leader: undefined } : member.status;
    const node = toNode({ ...member, status }, metrics[at], isSeen(member.id), clusterId);
    return node.status && hasLeader && stalled.includes(node.id)
      ? { ...node, status: { ...node.status, applyStalled: true } }
      : node;
  });
  const leader = nodes.find(({ id, isRunning }) => id === numberOf(survey.leader?.id) && isRunning);
  const witness = leader?.status ?? nodes.find(({ status }) => status && status.leader === leader?.id)?.status;
  const ledBy = leader && { id: leader.id, term: witness?.hardState?.term ?? 0 };
  // A stopping member closes its client port first, and can go on replicating for seconds. Writes cannot count on it.
  const discoveryWorks = members.some(({ url }) => url !== undefined && !endpoints.includes(url));
  const isStopping = ({ error, clientUrls = [] }: NodeView) =>
    error?.code === 'E_CONN_REFUSED' && (discoveryWorks || clientUrls.some((url) => endpoints.includes(url)));
  const confState = ConfState.create({ voters: ids(false), learners: ids(true) });
  return {
    clusterId,
    name: 'etcd',
    incarnation: 0,
    configIndex: 0,
    confState,
    ledBy,
    leader: leader?.status && {
      ...leader.status,
      progress: nodes.map((node) => progressOf(node, leader.id, isStopping(node))),
    },
    nodes,
    absence: explainAbsence(
      nodes.filter(({ id }) => confState.voters.includes(id)),
      leader,
    ),
    strangers: strangers.map((one) => ({ ...one, id: numberOf(one.id), incarnation: 0 })),
    twoClustersError,
    etcd: {
      alarms: alarmsOf(members).map(({ type, member }) => ({ type, node: numberOf(member) })),
      endpoints,
      clientCertificateEndsMs: tls?.cert ? Date.parse(new X509Certificate(tls.cert).validTo) : undefined,
    },
  };
}

function toNode(listed: SurveyedMember, metrics: Metrics | undefined, isSeen: boolean, clusterId: string): NodeView {
  const id = numberOf(listed.id);
  const { status: own, error, peerUrls, clientUrls } = listed;
  const name = listed.name || String(shownId(id));
  const address = listed.url ?? clientUrls[0] ?? '';
  // A negative value disables the quota.
  const quotaBytes = Math.max(0, own?.quotaBytes || metrics?.quotaBytes || 0) || undefined;
  return {
    id,
    name,
    address,
    member: Member.create({ id, name, address: peerUrls.join(',') }),
    status: own && { ...toStatus(own, metrics), id, name, address, clusterId },
    isRunning: own !== undefined || isSeen,
    rttMs: undefined,
    clockAheadMs: undefined,
    error,
    clientUrls,
    database: own && { bytes: own.dbBytes, inUseBytes: own.dbInUseBytes, quotaBytes },
  };
}

/** etcd does not tell where its log ends, so the commit index stands for that. */
function toStatus(own: Status, metrics: Metrics | undefined): NodeStatus {
  return NodeStatus.create({
    version: own.version,
    leader: numberOf(own.leader),
    role: own.leader === own.id ? Role.LEADER : own.isLearner ? Role.LEARNER : Role.FOLLOWER,
    hardState: { term: own.term, commit: own.commit },
    log: { last: own.commit, commit: own.commit, applied: own.applied },
    links: metrics?.links.map((link) => ({ ...link, id: numberOf(link.id) })) ?? [],
    load: { flushP99Ms: metrics?.flushP99Ms },
    uptimeMs: metrics?.startedMs === undefined ? 0 : Math.max(0, Date.now() - metrics.startedMs),
    certificateEndsMs: metrics?.chain?.[0]?.endsMs,
  });
}

/** The leader does not publish its trackers, so they are made from what each member says. */
function progressOf({ id, status, isRunning }: NodeView, leader: number, farBehind: boolean): PeerProgress {
  const recentActive = status === undefined ? isRunning : status.leader === leader;
  const state = recentActive ? ProgressState.REPLICATE : ProgressState.PROBE;
  return PeerProgress.create({ id, state, match: status?.log?.commit, recentActive, farBehind });
}

function explainAbsence(voters: readonly NodeView[], leader: NodeView | undefined): RaftctlError | undefined {
  const up = voters.filter(({ isRunning }) => isRunning).length;
  const details = { retryable: true, hint: 'raftctl doctor' };
  if (up >= majority(voters.length))
    return leader ? undefined : new RaftctlError('E_NO_LEADER', 'there is no leader', details);
  const mayBeCut = voters.some((voter) => !voter.isRunning && mayBeCutOff(voter));
  details.hint = mayBeCut
    ? `${cutHint}; if not, run raftctl doctor`
    : 'raftctl doctor; quorum lost? etcdutl snapshot restore --help';
  return new RaftctlError('E_NO_QUORUM', `no quorum — ${quorumShortage(up, voters.length)}`, details);
}
