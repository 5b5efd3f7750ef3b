import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { hears, isLinkAlive, TIMEOUT_MS_MAX } from '../../base/limits.js';
import { BOOTSTRAP_INDEX, isNamesake } from '../../base/peer-facts.js';
import { ClusterServiceService as Cluster, type NodeStatus } from '../../gen/raftctl/v1/cluster.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import { isDisconnect } from '../../rpc/status-error.js';
import type { Connection } from './connection.js';
import type { ClientContext } from './context.js';
import type { Directory, KnownLeader } from './directory.js';

/** The result of asking one address for its status. */
export type Probe = Answer | { readonly address: string; readonly error: RaftctlError };

export interface Answer {
  readonly address: string;
  readonly status: NodeStatus;
  readonly rttMs: number;
  /** How far the node's wall clock is ahead of this machine's, ± `rttMs` / 2. */
  readonly clockAheadMs: number | undefined;
  /** Whether the node belongs to another cluster, or to an old incarnation. */
  readonly isForeign: boolean;
}

/** The pause between two questions to a node while the client waits for an election. */
export const electionPollMs = 100;

/** While a client is in use, it asks for the members at this interval. */
const refreshMs = 5000;

/** How long the first write waits for the endpoint of a member that seems down. */
const unprovenWaitMs = 250;

type IsEnough = (probes: readonly Probe[]) => boolean;

/**
 * Probes all known addresses in parallel, including those that the answers reveal. Each address gets one dial timeout,
 * and the survey at most two. The probes are in the order of their first results.
 * @param isEnough called after each probe; true cancels the remaining probes. While the survey waits for silent nodes,
 * it asks the others again, because they may elect a leader meanwhile.
 */
export async function survey(
  context: ClientContext,
  deadlineMs: number,
  isEnough?: IsEnough,
): Promise<readonly Probe[]> {
  const limitMs = Math.min(deadlineMs, context.dialDeadline() + context.settings.dialTimeoutMs);
  const cancel = new AbortController();
  const { signal } = cancel;
  setMaxListeners(0, signal);
  const asked = new Set<string>();
  const probes = new Map<string, Probe>();
  // The cluster may have been recovered without the nearest nodes. Wait up to half of the timeout to find out.
  const doubtEndsMs = performance.now() + context.settings.timeoutMs / 2;
  const isInDoubt = (one: Probe) =>
    performance.now() < doubtEndsMs && laterEndpointsOf(one, context.directory).some((address) => !probes.has(address));
  // A node that has answered through a tunnel need not answer at its advertised address too.
  const isSettled = (address: string) =>
    probes.has(address) ||
    (!context.directory.hasEndpoint(address) &&
      answersOf([...probes.values()]).some((one) => hasCluster(one) && one.status.address === address));
  await new Promise<void>((done, fail) => {
    const ask = async (address: string) => {
      asked.add(address);
      while (!signal.aborted) {
        const result = await probe(context, address, context.dialDeadline(limitMs), signal);
        if (isAnswer(result) || !probes.has(address)) probes.set(address, result);
        askNew();
        const seen = [...probes.values()];
        if ([...asked].every(isSettled) || (isEnough?.(seen) && !seen.some(isInDoubt))) return done();
        if (isEnough === undefined || !isAnswer(result)) return;
        await sleep(electionPollMs, undefined, { ref: false });
      }
    };
    const askNew = () => {
      for (const address of context.directory.addresses()) if (!asked.has(address)) ask(address).catch(fail);
    };
    askNew();
  }).finally(() => cancel.abort());
  return [...probes.values()];
}

function laterEndpointsOf(probe: Probe, directory: Directory): string[] {
  return isAnswer(probe) ? directory.laterEndpoints(probe.status) : [];
}

const sharedSurveys = new WeakMap<ClientContext, Map<string, Promise<readonly Probe[]>>>();

/**
 * Asks for at most one dial timeout. Calls with the same `goal` and enough time left share the answers, so that
 * thousands of waiting calls do not flood the nodes.
 */
function share(
  context: ClientContext,
  deadlineMs: number,
  goal: string,
  ask: (deadlineMs: number) => Promise<readonly Probe[]>,
): Promise<readonly Probe[]> {
  const limitMs = context.dialDeadline();
  if (deadlineMs < limitMs) return ask(deadlineMs);
  const running = sharedSurveys.getOrInsert(context.root, new Map());
  return running.getOrInsertComputed(goal, () => ask(limitMs).finally(() => running.delete(goal)));
}

/** A survey that calls with the same `goal` share. */
export function sharedSurvey(context: ClientContext, deadlineMs: number, goal: string, isEnough: IsEnough) {
  return share(context, deadlineMs, goal, (limitMs) => survey(context, limitMs, isEnough));
}

/** A probe that concurrent calls share. No caller's signal cancels it. */
export async function sharedProbe(context: ClientContext, deadlineMs: number, address: string): Promise<Probe> {
  const ask = async (limitMs: number) => [await probe(context.root, address, limitMs)];
  return (await share(context, deadlineMs, address, ask))[0]!;
}

/** Surveys until a node names the leader. */
export function lookForLeader(context: ClientContext, deadlineMs: number): Promise<readonly Probe[]> {
  return sharedSurvey(context, deadlineMs, 'leader', (seen) => locatesLeader(seen, context.directory));
}

/**
 * Asks one address for its status, and updates the directory. Asks once more if the connection breaks. Otherwise a
 * silent node would seem to hang up when the client's own ping times out.
 */
export async function probe(
  context: ClientContext,
  address: string,
  deadlineMs: number,
  signal?: AbortSignal,
): Promise<Probe> {
  const first = await probeOnce(context, address, deadlineMs, signal);
  const isFinal = isAnswer(first) || !isDisconnect(first.error) || signal?.aborted;
  return isFinal ? first : probeOnce(context, address, deadlineMs, signal);
}

async function probeOnce(
  context: ClientContext,
  address: string,
  deadlineMs: number,
  signal?: AbortSignal,
): Promise<Probe> {
  let startMs = performance.now();
  try {
    const node = context.connect(address);
    // The request waits for the connection and for TLS. That time is not part of its round trip.
    node.settle(deadlineMs).then(
      () => (startMs = performance.now()),
      () => {},
    );
    const status = await getStatus(node, deadlineMs, signal);
    const isForeign = !signal?.aborted && !context.directory.learn(address, status);
    if (!signal?.aborted) checkLateAnswer(context.root, address);
    const rttMs = performance.now() - startMs;
    const { wallClockMs } = status;
    const clockAheadMs = wallClockMs === undefined ? undefined : Math.round(wallClockMs - (Date.now() - rttMs / 2));
    return { address, status, rttMs, clockAheadMs, isForeign };
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    if (!signal?.aborted) context.directory.forgetAnswer(address);
    return { address, error: thrown };
  }
}

/**
 * Asks a node that has just answered for the members, in the background. A client must know them before it fails.
 * Then asks the endpoints for which that node cannot vouch. A recovered cluster or a second one may run there.
 */
export function refreshMembers({ directory, root }: ClientContext, address: string): void {
  const nowMs = performance.now();
  if (nowMs - directory.askedMs < refreshMs) return;
  directory.askedMs = nowMs;
  const ask = (target: string) => probe(root, target, root.dialDeadline());
  void ask(address).then((found) => {
    const unheard = isAnswer(found) ? directory.unheardEndpoints(found.status) : [];
    const doubtful = new Set([...unheard, ...laterEndpointsOf(found, directory), ...root.silentEndpoints]);
    return Promise.all(doubtful.values().map(ask));
  });
}

export async function getStatus(node: Connection, deadlineMs: number, signal?: AbortSignal): Promise<NodeStatus> {
  const { status } = await node.unary(Cluster.getStatus, {}, deadlineMs, signal);
  if (status === undefined) throw new RaftctlError('E_NOT_RAFTNODE', `${node.address} has no status`);
  return status;
}

/**
 * Checks before the first write that all endpoints are in one cluster. Otherwise the fastest cluster would get it.
 * The check outlasts a call with a short timeout, so that a later call finds it done.
 * @throws RaftctlError E_WRONG_CLUSTER; E_CONN_TIMEOUT if an endpoint is still silent at the deadline
 */
export async function requireOneCluster({ root }: ClientContext, deadlineMs: number): Promise<void> {
  if (root.isOneCluster) return;
  const check = sharedCheck(root).then(() => (root.isOneCluster = true));
  await waitUntil(deadlineMs, check);
  // A member that seems down does not fail the call. Only an unknown endpoint does.
  const silent = root.directory.unknownEndpoints();
  if (root.isOneCluster || silent.length === 0) return;
  throw new RaftctlError('E_CONN_TIMEOUT', `no answer from ${silent.join(', ')} in time`, {
    facts: ['an endpoint at which no member is known may belong to another cluster'],
    hint: 'leave that endpoint out, or raise --timeout',
    retryable: true,
  });
}

/**
 * The same check before the first read. A silent endpoint does not fail a read, and gets at most half of its time.
 * @throws RaftctlError E_WRONG_CLUSTER
 */
export async function refuseTwoClusters(context: ClientContext, deadlineMs: number): Promise<void> {
  const { root, directory } = context;
  // There is no doubt if only empty nodes have answered. The caller's cluster id is no proof: two clusters may have it.
  if (root.hasCheckedEndpoints || directory.clusterId === undefined) return;
  await waitUntil((performance.now() + deadlineMs) / 2, sharedCheck(root));
  const error = directory.twoClustersError();
  if (error !== undefined) throw error;
}

function sharedCheck(root: ClientContext): Promise<void> {
  root.endpointCheck ??= checkEndpoints(root).finally(() => (root.endpointCheck = undefined));
  return root.endpointCheck;
}

/** Waits for the work, or until the deadline. */
async function waitUntil(deadlineMs: number, work: Promise<unknown>): Promise<void> {
  const expired = Promise.withResolvers<void>();
  const timer = setTimeout(expired.resolve, Math.max(0, Math.min(deadlineMs - performance.now(), TIMEOUT_MS_MAX)));
  await Promise.race([work, expired.promise]).finally(() => clearTimeout(timer));
}

async function checkEndpoints(context: ClientContext): Promise<void> {
  const { directory } = context;
  const probes = await Promise.all([
    ...directory.unknownEndpoints().map((address) => probe(context, address, context.dialDeadline())),
    ...directory.unprovenEndpoints().map((address) => probe(context, address, context.briefDeadline(unprovenWaitMs))),
  ]);
  for (const one of probes) if (!isAnswer(one)) context.root.silentEndpoints.add(one.address);
  const error = directory.twoClustersError();
  if (error !== undefined) throw error;
  context.root.hasCheckedEndpoints = true;
}

/** If an endpoint that was silent in the check shows a second cluster, the next calls must check again. */
function checkLateAnswer(root: ClientContext, address: string): void {
  if (!root.silentEndpoints.delete(address) || root.directory.twoClustersError() === undefined) return;
  root.hasCheckedEndpoints = false;
  root.isOneCluster = false;
}

export function isAnswer(probe: Probe): probe is Answer {
  return 'status' in probe;
}

/** False for a new or wiped node, and for a failed probe. */
export function hasCluster(probe: Probe): boolean {
  return isAnswer(probe) && probe.status.clusterId !== '';
}

/** Whether node `id` has answered at this address. */
export function answersAt(id: number, address: string | undefined, probes: readonly Probe[]): boolean {
  return probes.some((probe) => isAnswer(probe) && probe.status.id === id && probe.address === address);
}

/** Why the probe of an address failed; undefined if it succeeded or was not made. */
export function errorAt(address: string | undefined, probes: readonly Probe[]): RaftctlError | undefined {
  const found = probes.find((probe) => probe.address === address);
  return found === undefined || isAnswer(found) ? undefined : found.error;
}

/**
 * The answers from the latest incarnation of the client's cluster. An incarnation with a leader takes precedence,
 * because a node of a restored copy may listen at a member's address. A member takes precedence over another node with
 * its id.
 */
export function answersOf(probes: readonly Probe[]): Answer[] {
  const answers = probes.filter(isAnswer).filter(({ isForeign }) => !isForeign);
  const memberIds = new Set(answers.filter(hasCluster).map(({ status }) => status.id));
  const own = answers.filter((answer) => hasCluster(answer) || !memberIds.has(answer.status.id));
  const led = own.filter(({ status }) => status.leader !== 0);
  const latest = Math.max(...(led.length > 0 ? led : own).map(({ status }) => status.incarnation));
  const current = own.filter(({ status }) => status.incarnation === latest);
  const [newest] = current.map(({ status }) => status).sort((a, b) => b.configIndex - a.configIndex);
  return current.filter((answer) => !hasCluster(answer) || !isNamesake(answer.status, newest?.members ?? []));
}

/** The leader and its term. */
export interface LedBy {
  readonly id: number;
  readonly term: number;
}

/**
 * The node that is named as leader in the highest term. If it answered, it must agree. Otherwise the follower must
 * hear it, because followers keep naming a dead leader for an election timeout.
 */
export function leaderIn(probes: readonly Probe[]): LedBy | undefined {
  const answers = answersOf(probes).map(({ status }) => status);
  let leader: LedBy | undefined;
  for (const { leader: id, hardState, links } of answers) {
    const term = hardState?.term ?? 0;
    if (id === 0 || term < (leader?.term ?? 0)) continue;
    const own = answers.find((answer) => answer.id === id && answer.clusterId !== '');
    const leads = own === undefined ? links.every((link) => link.id !== id || isLinkAlive(link)) : own.leader === id;
    if (leads) leader = { id, term };
  }
  return leader;
}

/** Another call may have found a later incarnation since these probes were made. */
function currentLeaderIn(probes: readonly Probe[], { incarnation }: Directory): LedBy | undefined {
  return answersOf(probes).some(({ status }) => status.incarnation < incarnation) ? undefined : leaderIn(probes);
}

/** The leader, if this client knows an address of it. */
export function namedLeader(probes: readonly Probe[], directory: Directory): KnownLeader | undefined {
  const leader = currentLeaderIn(probes, directory);
  const address = leader && directory.addressOf(leader.id);
  return leader && address !== undefined ? { ...leader, address } : undefined;
}

/** Whether a survey has found the leader's address. A deposed leader does not count, although it may answer first. */
export function locatesLeader(probes: readonly Probe[], directory: Directory): boolean {
  const leader = currentLeaderIn(probes, directory);
  return leader !== undefined && leader.term >= directory.ledTerm && locates(leader.id, probes, directory);
}

/** Whether a survey has found a node's address. An endpoint that has not answered yet may be the only way to it. */
export function locates(id: number, probes: readonly Probe[], directory: Directory): boolean {
  if (directory.addressOf(id) === undefined) return false;
  const isAsked = (endpoint: string) => probes.some(({ address }) => address === endpoint);
  const statuses = answersOf(probes)
    .filter(hasCluster)
    .map(({ status }) => status);
  const own = statuses.find((status) => status.id === id);
  // A node without any link may have been removed, and a new member may have its id.
  const isDoubtful = statuses.length === 1 && own !== undefined && own.leader !== id && !own.links.some(isLinkAlive);
  if (isDoubtful) return directory.endpoints.every(isAsked);
  return own !== undefined || directory.unknownEndpoints().every(isAsked);
}

/** Errors that prove that the node is running. A closed connection does not: the proxy of a stopped node does that too. */
const refusals: ReadonlySet<string> = new Set(['E_PERMISSION', 'E_OVERLOADED', 'E_TLS']);

/**
 * Whether a node without a cluster still waits for its first data. A node that has lost its data directory is no
 * longer the member, and cannot vote.
 */
export function isJoining({ clusterId, instance }: NodeStatus, member: Member | undefined): boolean {
  return clusterId === '' && (!member?.instance || member.instance === instance);
}

/** Whether a voter has no cluster because a bootstrap was interrupted. It has the data directory that was recorded. */
export function missedBootstrap({ id, clusterId, instance }: NodeStatus, known: NodeStatus | undefined): boolean {
  const member = known?.members.find((other) => other.id === id);
  if (clusterId !== '' || member?.addedIndex !== BOOTSTRAP_INDEX || !member.hasVoted) return false;
  return member.instance !== undefined && member.instance === instance;
}

/** Whether a node answers or refuses this client, or is heard by a node that answers. */
export function isRunning(id: number, address: string | undefined, probes: readonly Probe[]): boolean {
  const known = newestFirst(probes)[0]?.status;
  const member = known?.members.find((other) => other.id === id);
  const joins = (status: NodeStatus) => isJoining(status, member) && !missedBootstrap(status, known);
  const isMember = (status: NodeStatus) => status.id === id && (status.clusterId !== '' || joins(status));
  const isSeen = answersOf(probes).some(({ status }) => isMember(status) || hears(status, id));
  return isSeen || refusals.has(errorAt(address, probes)?.code ?? '');
}

/** The cluster's answers, sorted by configuration index and then by applied index, highest first. */
export function newestFirst(probes: readonly Probe[]): Answer[] {
  return answersOf(probes).sort(
    ({ status: a }, { status: b }) => b.configIndex - a.configIndex || (b.log?.applied ?? 0) - (a.log?.applied ?? 0),
  );
}
