import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../base/errors.js';
import { isNamesake } from '../base/peer-facts.js';
import { nameOrDefault } from '../base/words.js';
import { ConfState } from '../gen/raft/v1/raft.js';
import { ClusterServiceService as Cluster, type NodeStatus } from '../gen/raftctl/v1/cluster.js';
import type { Member } from '../gen/raftctl/v1/member.js';
import type { ClientContext } from './routing/context.js';
import { foundersOf, mayShareBootstrap } from './routing/directory.js';
import { explainAbsence, ofRunningNode } from './routing/no-leader.js';
import type { Answer, LedBy, Probe } from './routing/survey.js';
import {
  answersAt,
  electionPollMs,
  errorAt,
  isAnswer,
  isJoining,
  isRunning,
  leaderIn,
  missedBootstrap,
  newestFirst,
  probe,
  survey,
} from './routing/survey.js';

/** One node as this client sees it: its own status, or an error. */
export interface NodeView {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  /** Undefined if the node is not a member. */
  readonly member: Member | undefined;
  readonly status: NodeStatus | undefined;
  /** Whether the node is known to run, even if it does not answer this client. */
  readonly isRunning: boolean;
  /** Whether it has answered this client at `address`, and not only at another one. */
  readonly answersAtListedAddress?: boolean;
  readonly rttMs: number | undefined;
  /** How far its wall clock is ahead of this machine's. */
  readonly clockAheadMs: number | undefined;
  readonly error: RaftctlError | undefined;
}

/** A node that answers at a member's address or at an endpoint, but does not belong to this cluster. */
export interface Stranger {
  readonly address: string;
  readonly id: number;
  /** Empty on a node that belongs to no cluster. */
  readonly clusterId: string;
  readonly incarnation: number;
  /** Whether it knows a leader of its own cluster. */
  readonly hasLeader?: boolean;
  /** Whether it is a voter that an interrupted bootstrap has left without a cluster. */
  readonly hasMissedBootstrap?: boolean;
  /** Whether it has the id of a member, but another data directory. */
  readonly isNamesake?: boolean;
}

/** A whole cluster as this client sees it, whether there is a leader or not. */
export interface ClusterView {
  readonly clusterId: string;
  readonly name: string;
  readonly incarnation: number;
  /** The index of the newest configuration that any node has applied. */
  readonly configIndex: number;
  readonly confState: ConfState;
  /** The leader, as the nodes that answer name it. */
  readonly ledBy: LedBy | undefined;
  /** The leader's own status; undefined if it does not answer this client. */
  readonly leader: NodeStatus | undefined;
  /** All configured members and any other nodes of the cluster that answered, sorted by id. */
  readonly nodes: readonly NodeView[];
  /** Why there is no leader, or why it does not answer this client; undefined if it does. */
  readonly absence: RaftctlError | undefined;
  readonly strangers: readonly Stranger[];
  /** Set if an endpoint leads to a second cluster, so that either cluster may be meant. */
  readonly twoClustersError?: RaftctlError | undefined;
}

/** The view, or the reason why it is unavailable. */
export type ClusterSight = ClusterView | RaftctlError;

/** The options of a watch of the whole cluster. */
export interface ClusterWatchOptions {
  /** Ask the nodes again for each view. Otherwise a frozen node keeps its last status until its connection times out. */
  readonly fresh?: boolean;
}

/** The interval between probes of a node that is down. */
const retryMs = 500;
/** How long a fresh view waits for a node, in addition to a few of its round trips. */
const confirmMs = 500;
/** The maximum number of views while the leader changes. */
const handOverLooksMax = 4;
/** A smaller difference may only be the delay of a status. */
const clockJumpMsMin = 2000;

/** @throws RaftctlError if no member of the cluster answers */
export async function viewCluster(context: ClientContext): Promise<ClusterView> {
  let probes = await freshSurvey(context);
  for (let looks = 1; ; looks++) {
    const sight = sightOf(probes, context);
    if (sight instanceof RaftctlError) throw sight;
    if (looks === handOverLooksMax || !mayBeHandingOver(sight)) return sight;
    await sleep(electionPollMs);
    probes = await askAgain(context, probes);
  }
}

/** A hand-over takes a few round trips, during which a healthy cluster would seem to have no leader or no majority. */
function mayBeHandingOver({ leader, absence, nodes }: ClusterView): boolean {
  if (leader === undefined) return absence?.code === 'E_NO_LEADER';
  const isNew = (leader.leaderForMs ?? Infinity) < leader.electionTimeoutMs;
  const term = leader.hardState?.term ?? 0;
  return (
    (isNew && leader.progress.some(({ match }) => match === undefined)) ||
    nodes.some(({ status }) => status?.hardState?.term === term + 1)
  );
}

/** Yields the view now and after each change of a node's status, until the signal is aborted. */
export async function* watchCluster(
  context: ClientContext,
  signal: AbortSignal,
  { fresh }: ClusterWatchOptions = {},
): AsyncGenerator<ClusterSight> {
  const finished = new AbortController();
  const stop = AbortSignal.any([signal, finished.signal]);
  setMaxListeners(0, stop);
  const probes = new Map((await freshSurvey(context)).map((result) => [result.address, result]));
  const watched = new Set<string>();
  let changed = Promise.withResolvers<void>();

  const watch = async (address: string) => {
    watched.add(address);
    for await (const result of watchNode(context, address, probes.get(address), stop)) {
      changed.resolve();
      if (!context.directory.addresses().includes(address)) {
        probes.delete(address);
        watched.delete(address);
        return;
      }
      probes.set(address, result);
      watchNewNodes();
    }
  };
  const watchNewNodes = () => {
    for (const address of context.directory.addresses()) if (!watched.has(address)) void watch(address);
  };
  const confirm = async (old: Probe) => {
    if (!isAnswer(old)) return old;
    const { address, rttMs } = old;
    const result = await probe(context, address, context.dialDeadline(performance.now() + confirmMs + 4 * rttMs), stop);
    if (!isAnswer(result) && !stop.aborted && probes.has(address)) {
      // The node counts as down. Its stream ends, so that `watchNode` asks until it answers again.
      probes.set(address, result);
      context.interrupt(address);
    }
    return result;
  };

  stop.addEventListener('abort', () => changed.resolve(), { once: true });
  try {
    watchNewNodes();
    // The first survey may outlast the signal, if a node is silent. Its result still counts.
    yield sightOf([...probes.values()], context);
    while (!stop.aborted) {
      await changed.promise;
      if (fresh) await sleep(electionPollMs);
      changed = Promise.withResolvers();
      const seen = fresh ? await Promise.all([...probes.values()].map(confirm)) : [...probes.values()];
      if (!stop.aborted) yield sightOf(seen, context);
    }
  } finally {
    finished.abort();
  }
}

/** A survey waits for silent nodes. After such a wait, the nodes that answered early are asked again. */
async function freshSurvey(context: ClientContext): Promise<readonly Probe[]> {
  const probes = await survey(context, context.deadline());
  const hasWaited = probes.some(({ address }) => errorAt(address, probes)?.code === 'E_CONN_TIMEOUT');
  return hasWaited ? askAgain(context, probes) : probes;
}

function askAgain(context: ClientContext, probes: readonly Probe[]): Promise<readonly Probe[]> {
  return Promise.all(probes.map((old) => (isAnswer(old) ? probe(context, old.address, context.dialDeadline()) : old)));
}

/** Streams the status of a node while it is up, and polls it while it is down. */
async function* watchNode(context: ClientContext, address: string, first: Probe | undefined, signal: AbortSignal) {
  const ask = () => probe(context, address, context.dialDeadline(), signal);
  for (let known = first; !signal.aborted; known = undefined) {
    const result = known ?? (await ask());
    if (known === undefined) yield result;
    if (isAnswer(result) && !signal.aborted) {
      try {
        const updates = context.connect(address).serverStream(Cluster.watchStatus, {}, Infinity, signal);
        for await (const { status } of updates) {
          if (status === undefined) continue;
          if (hasClockJumped(result, status)) break;
          yield { ...result, status, isForeign: !context.directory.learn(address, status) };
        }
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError)) throw thrown;
      }
      // Report at once whether the node is still up.
      if (!signal.aborted) yield await ask();
    }
    await sleep(retryMs, undefined, { signal }).catch(() => {});
  }
}

/** Whether the probe's reading of the clock is outdated. A delayed status is not exact enough to replace it. */
function hasClockJumped({ clockAheadMs, rttMs }: Answer, { wallClockMs }: NodeStatus): boolean {
  if (clockAheadMs === undefined || wallClockMs === undefined) return false;
  return Math.abs(wallClockMs - Date.now() - clockAheadMs) > clockJumpMsMin + rttMs;
}

function sightOf(probes: readonly Probe[], { settings, directory }: ClientContext): ClusterSight {
  const everyVoterAsked = settings.discover;
  const newest = newestFirst(probes)[0]?.status;
  if (newest === undefined || newest.clusterId === '') return explainAbsence(probes, everyVoterAsked);
  const { clusterId, incarnation } = newest;
  // Only a learner can join: peers refuse a voter without data.
  const learners = newest.members.filter(({ id }) => newest.confState?.learners.includes(id));
  const isOwn = (status: NodeStatus) =>
    status.clusterId === clusterId && status.incarnation === incarnation && !isNamesake(status, newest.members);
  const belongs = ({ address, status, isForeign }: Answer) =>
    (!isForeign && isOwn(status)) ||
    learners.some((member) => member.id === status.id && member.address === address && isJoining(status, member));
  const answers = probes.filter(isAnswer).filter(belongs);
  const strangers = probes.filter(isAnswer).filter((answer) => !belongs(answer));

  const ledBy = leaderIn(probes);
  const leader = answers.find(({ status }) => status.id === ledBy?.id)?.status;
  const source = leader !== undefined && leader.configIndex >= newest.configIndex ? leader : newest;
  const members = new Map(source.members.map((member) => [member.id, member]));
  const confState = source.confState ?? ConfState.create();
  const configured = [confState.voters, confState.votersOutgoing, confState.learners, confState.learnersNext].flat();
  const ids = new Set([...configured, ...answers.map(({ status }) => status.id)]);
  return {
    clusterId,
    name: source.clusterName,
    incarnation,
    configIndex: source.configIndex,
    confState,
    ledBy,
    leader,
    nodes: [...ids].sort((a, b) => a - b).map((id) => nodeView(id, members.get(id), probes, answers)),
    absence: leader === undefined ? explainAbsence(probes, everyVoterAsked) : undefined,
    strangers: strangers.map((answer) => toStranger(answer, source)),
    twoClustersError: directory.twoClustersError(),
  };
}

function toStranger({ address, status }: Answer, known: NodeStatus): Stranger {
  const { id, clusterId, incarnation, leader } = status;
  return {
    address,
    id,
    clusterId,
    incarnation,
    hasLeader: leader !== 0,
    hasMissedBootstrap: missedBootstrap(status, known),
    // An endpoint of a second bootstrap has other directories too, but is another cluster.
    isNamesake: isNamesake(status, known.members) && mayShareBootstrap(foundersOf(status), foundersOf(known)),
  };
}

function nodeView(id: number, member: Member | undefined, probes: readonly Probe[], answers: Answer[]): NodeView {
  const { status, rttMs, clockAheadMs } = answers.find((answer) => answer.status.id === id) ?? {};
  const address = member?.address ?? status?.address ?? '';
  const name = nameOrDefault(id, member?.name || status?.name);
  const runs = status !== undefined || isRunning(id, address, probes);
  const failure = status === undefined ? errorAt(address, probes) : undefined;
  const error = failure && runs ? ofRunningNode(name, failure) : failure;
  const answersAtListedAddress = answersAt(id, address, answers);
  return { id, name, address, member, status, isRunning: runs, answersAtListedAddress, rttMs, clockAheadMs, error };
}
