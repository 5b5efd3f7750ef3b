/** Collects what a status alone does not show: metrics, reads, revisions and peer ports. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Certificate } from '../../model/observation.js';
import { reachesIndex } from '../probing/progress.js';
import { timed } from '../probing/timed.js';
import type { EtcdConnection } from './connection.js';
import { type Divergence, findDivergence } from './divergence.js';
import { fetchMetrics, type Metrics } from './metrics.js';
import type { PeerPort, PeerPorts } from './peer-ports.js';
import type { Survey, SurveyedMember } from './survey.js';

/** The answers of a cluster, before they are judged. */
export interface Look extends Omit<Survey, 'members'> {
  readonly members: readonly SeenMember[];
  /** Whether some linearizable read has completed. */
  readonly hasQuorum: boolean;
  /** The time of the fastest such read. */
  readonly readMs?: number | undefined;
  readonly divergence: Divergence;
}

export interface SeenMember extends SurveyedMember {
  readonly metrics?: Metrics | undefined;
  /** Why there are none. */
  readonly metricsProblem?: string | undefined;
  /** Whether a voter has completed a linearizable read, or a learner has caught up. Undefined if it was not tried. */
  readonly keepsUp?: boolean | undefined;
  /** The member sends no Raft messages, though its peers list it as connected. */
  readonly isFrozen?: boolean | undefined;
  readonly peerPorts: readonly PeerPort[];
  /** The certificates of its client port. */
  readonly chain: readonly Certificate[];
}

/** In the order of the members. */
type Pages = readonly (Metrics | undefined)[];

/** 1.5 s in all: etcd's heartbeat interval is 100 ms by default, and often 500 ms on slow networks. */
const heartbeatWaitsMs = [150, 450, 900];

/** @throws RaftctlError if no voter answers */
export async function look(connection: EtcdConnection, ports: PeerPorts, isThorough = false): Promise<Look> {
  const first = await complete(await connection.survey(), connection, ports, isThorough);
  if (first.leader === undefined || (first.hasQuorum && first.leader.status)) return first;
  // A read can outlast an election or a step-down, so the leader that the voters had named may be gone.
  const now = await Promise.all(first.members.map((member) => connection.statusOf(member)));
  const hasChanged = now.some((status, at) => status && status.leader !== first.members[at]?.status?.leader);
  return hasChanged ? complete(await connection.survey(), connection, ports, isThorough) : first;
}

async function complete(survey: Survey, connection: EtcdConnection, ports: PeerPorts, isThorough: boolean) {
  const { members, leader, balancedUrls } = survey;
  const problems = new Map<SurveyedMember, string>();
  const pageOf = async (member: SurveyedMember) => {
    const page = await metricsOf(member, connection);
    if (typeof page === 'string') problems.set(member, page);
    return typeof page === 'string' ? undefined : page;
  };
  const fetchPages = () => Promise.all(members.map(pageOf));
  const firstPages = fetchPages();
  const [pages, frozen, tests, balancedReads, peerPorts, divergence] = await Promise.all([
    firstPages,
    firstPages.then((first) => findFrozen(survey, first, fetchPages)),
    Promise.all(members.map((member) => timed(() => testProgress(member, survey, connection)))),
    Promise.all(leader ? balancedUrls.map((url) => timed(() => connection.servesReads(url))) : []),
    Promise.all(members.map((member) => ports.probe(member, survey, isThorough))),
    findDivergence(connection, members),
  ]);
  const seen = members.map((member, at) => ({
    ...member,
    metrics: pages[at],
    metricsProblem: problems.get(member),
    keepsUp: tests[at]?.result,
    isFrozen: frozen.includes(member.id),
    peerPorts: peerPorts[at] ?? [],
    chain: pages[at]?.chain ?? (member.url === undefined ? [] : connection.chainAt(member.url)),
  }));
  const reads = [...balancedReads, ...tests.filter((_, at) => !members[at]?.isLearner)].filter(({ result }) => result);
  const [readMs] = reads.map(({ ms }) => ms).sort((a, b) => a - b);
  return { ...survey, members: seen, hasQuorum: reads.length > 0, readMs, divergence };
}

/** The page comes over a new connection, so it counts only if it names the member. */
async function metricsOf({ id, url }: SurveyedMember, { options }: EtcdConnection) {
  const page = url === undefined ? undefined : await fetchMetrics(url, options);
  return typeof page !== 'object' || page.id === id ? page : 'the page is that of another member';
}

/**
 * Whether a member that names the leader also gets and applies its entries. Its status looks healthy with a hung disk,
 * a slow line or a fresh cut. A learner serves no reads, so it must reach the commit index of the voters instead.
 */
async function testProgress(member: SurveyedMember, { leader, members }: Survey, connection: EtcdConnection) {
  const { url, status, isLearner } = member;
  if (url === undefined || leader === undefined || status?.leader !== leader.id) return undefined;
  if (!isLearner) return connection.servesReads(url);
  const commit = Math.max(...members.map((other) => other.status?.commit ?? 0));
  return reachesIndex(commit, status.applied, async () => (await connection.statusOf(member))?.applied);
}

/**
 * The members that neither answer nor send Raft messages, though their peers list them as connected for another 5 s.
 * Followers send nothing to each other, so only the links of the leader can show this.
 */
async function findFrozen({ members, leader }: Survey, first: Pages, fetchPages: () => Promise<Pages>) {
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
    silent = silent.filter((id) => [counters(id, first), ''].includes(counters(id, pages)));
  }
  return silent;
}
