import { RaftctlError } from '../base/errors.js';
import { majority } from '../base/majority.js';
import { describeLoss } from '../base/peer-facts.js';
import type { ConfState } from '../gen/raft/v1/raft.js';
import { ClusterServiceService as Cluster, type NodeStatus, Role } from '../gen/raftctl/v1/cluster.js';
import type { Connections, Settings } from './connection.js';
import type { Directory, KnownLeader } from './directory.js';
import { startHint } from './status-error.js';

/** What asking one address came to. */
export type Probe =
  | {
      readonly address: string;
      readonly status: NodeStatus;
      readonly rttMs: number;
      /** How far its wall clock is ahead of this machine's, give or take half of `rttMs`; undefined where it does not tell the time. */
      readonly clockAheadMs: number | undefined;
      /** It is of another cluster than the one that is meant. */
      readonly isForeign: boolean;
    }
  | { readonly address: string; readonly error: RaftctlError };

/** A probe that was answered. */
export type Answer = Extract<Probe, { status: NodeStatus }>;

/** Whether the probe was answered. */
export function isAnswer(probe: Probe): probe is Answer {
  return 'status' in probe;
}

/** A change that was sent and has no answer yet. */
export interface UnansweredChange {
  /** How to find out what became of it, or to repeat it. */
  readonly hint: string | undefined;
}

/** What the calls of a client share. */
export interface ClientContext {
  readonly settings: Settings;
  readonly connections: Connections;
  readonly directory: Directory;
  readonly unanswered: Set<UnansweredChange>;
}

/**
 * Asks every known address for its status, all at once, and those that the answers name as well. A dead address costs its dial time once.
 * @param isEnough told after each probe; true ends the survey, and the calls that still run are given up
 */
export async function survey(
  context: ClientContext,
  deadlineMs: number,
  isEnough: (probes: readonly Probe[]) => boolean = () => false,
): Promise<readonly Probe[]> {
  const { settings, directory } = context;
  const limitMs = Math.min(deadlineMs, performance.now() + settings.dialTimeoutMs);
  const given = new AbortController();
  const asked = new Set<string>();
  const probes: Probe[] = [];
  await new Promise<void>((done, fail) => {
    const ask = () => {
      for (const address of directory.addresses()) {
        if (asked.has(address)) continue;
        asked.add(address);
        void probe(context, address, limitMs, given.signal).then((result) => {
          probes.push(result);
          ask();
          if (probes.length === asked.size || isEnough(probes)) done();
        }, fail);
      }
    };
    ask();
  });
  given.abort();
  return [...probes];
}

/** Surveys that run, of the clients whose calls wait for them. */
const running = new WeakMap<ClientContext, Promise<readonly Probe[]>>();

/**
 * Asks every known address until one names a leader. Calls of one client that have the time for it share one survey: a thousand that have
 * lost their leader at once must not keep the others from electing the next.
 */
export function lookForLeader(context: ClientContext, deadlineMs: number): Promise<readonly Probe[]> {
  const look = () => survey(context, deadlineMs, (seen) => namedLeader(seen, context.directory) !== undefined);
  if (deadlineMs < performance.now() + context.settings.dialTimeoutMs) return look();
  const shared = running.get(context) ?? look().finally(() => running.delete(context));
  running.set(context, shared);
  return shared;
}

/** Asks one address for its status; why it did not answer is a result. */
export async function probe(
  { connections, directory }: ClientContext,
  address: string,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<Probe> {
  const start = performance.now();
  try {
    const { status } = await connections.to(address).unary(Cluster.getStatus, {}, deadlineMs, signal);
    if (status === undefined) throw new RaftctlError('E_NOT_RAFTNODE', `${address} has no status`);
    const isForeign = !signal.aborted && !directory.learn(address, status);
    const rttMs = performance.now() - start;
    const { wallClockMs } = status;
    const clockAheadMs = wallClockMs === undefined ? undefined : Math.round(wallClockMs - (Date.now() - rttMs / 2));
    return { address, status, rttMs, clockAheadMs, isForeign };
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    return { address, error: thrown };
  }
}

/** Clients whose endpoints are known to be of one cluster. */
const ofOneCluster = new WeakSet<ClientContext>();

/**
 * Makes sure, before the first change, that all endpoints are of one cluster: otherwise the one that answers first would decide which is changed. Endpoints of known
 * members are not asked.
 * @throws RaftctlError E_WRONG_CLUSTER
 */
export async function requireOneCluster(context: ClientContext, deadlineMs: number): Promise<void> {
  if (ofOneCluster.has(context)) return;
  const limitMs = Math.min(deadlineMs, performance.now() + context.settings.dialTimeoutMs);
  const { signal } = new AbortController();
  const asked = context.directory.strangeEndpoints().map((address) => probe(context, address, limitMs, signal));
  const foreign = (await Promise.all(asked)).filter(isAnswer).filter(({ isForeign }) => isForeign);
  if (foreign.length > 0) {
    throw new RaftctlError('E_WRONG_CLUSTER', 'the endpoints are of two clusters: which one is to be changed?', {
      facts: foreign.map(({ address, status }) => `${address} is node ${status.id} of cluster ${status.clusterId}`),
      hint: 'name nodes of one cluster alone: -e HOST:PORT,…',
    });
  }
  ofOneCluster.add(context);
}

/** Asks one address for its status, whoever it is; of the client's cluster or not. */
export async function identify({ connections, settings }: ClientContext, address: string): Promise<NodeStatus> {
  const deadlineMs = performance.now() + settings.dialTimeoutMs;
  const { status } = await connections.to(address).unary(Cluster.getStatus, {}, deadlineMs);
  if (status === undefined) throw new RaftctlError('E_NOT_RAFTNODE', `${address} has no status`);
  return status;
}

/**
 * The answers of the cluster that is meant, of its latest incarnation that has a leader, or if none has, of the latest. At the address of a member
 * there may be a node of a copy, whose incarnation is later.
 */
export function answersOf(probes: readonly Probe[]): Answer[] {
  const own = probes.filter(isAnswer).filter(({ isForeign }) => !isForeign);
  const led = own.filter(({ status }) => status.leader !== 0);
  const latest = Math.max(...(led.length > 0 ? led : own).map(({ status }) => status.incarnation));
  return own.filter(({ status }) => status.incarnation === latest);
}

/** The leader and its term. */
export interface LedBy {
  readonly id: number;
  readonly term: number;
}

/**
 * The leader: the node that is named as such in the highest term. It need not answer this client. If it does answer, it must say itself that it
 * leads. If it does not, a node that names it must be connected to it: followers go on naming a dead leader for an election timeout.
 */
export function leaderIn(probes: readonly Probe[]): LedBy | undefined {
  const answers = answersOf(probes).map(({ status }) => status);
  let leader: LedBy | undefined;
  for (const status of answers) {
    const { leader: id, hardState, links } = status;
    const term = hardState?.term ?? 0;
    if (id === 0 || term < (leader?.term ?? 0)) continue;
    const own = answers.find((answer) => answer.id === id);
    const leads = own === undefined ? links.find((link) => link.id === id)?.connected !== false : own.leader === id;
    if (leads) leader = { id, term };
  }
  return leader;
}

/** The leader, if this client knows an address of it. */
export function namedLeader(probes: readonly Probe[], directory: Directory): KnownLeader | undefined {
  const leader = leaderIn(probes);
  const address = leader && directory.addressOf(leader.id);
  return leader && address !== undefined ? { ...leader, address } : undefined;
}

/** Errors of a node that runs, and does not serve this client. */
const refusals: ReadonlySet<string> = new Set(['E_PERMISSION', 'E_OVERLOADED', 'E_TLS', 'E_TLS_REQUIRED']);

/** Whether a node runs, as far as is known: it answers or refuses this client, or a node that answers is connected to it. */
export function isRunning(id: number, address: string | undefined, probes: readonly Probe[]): boolean {
  const isSeen = answersOf(probes).some(
    ({ status }) => status.id === id || status.links.some((link) => link.id === id && link.connected),
  );
  return (
    isSeen || probes.some((probe) => probe.address === address && !isAnswer(probe) && refusals.has(probe.error.code))
  );
}

/** The answers of the cluster: the newest configuration first, and of equals the node that has applied most. */
export function newestFirst(probes: readonly Probe[]): Answer[] {
  return answersOf(probes).sort(
    ({ status: a }, { status: b }) => b.configIndex - a.configIndex || (b.log?.applied ?? 0) - (a.log?.applied ?? 0),
  );
}

/** Why no leader answers, as far as one round of asking shows. */
export interface Absence {
  readonly error: RaftctlError;
  /** Whether waiting may help: an election can be won, or a node is just starting. */
  readonly mayPass: boolean;
}

const roleText: Record<Role, string> = {
  [Role.UNSPECIFIED]: 'in an unknown role',
  [Role.FOLLOWER]: 'follower',
  [Role.PRE_CANDIDATE]: 'pre-candidate',
  [Role.CANDIDATE]: 'candidate',
  [Role.LEADER]: 'leader',
  [Role.LEARNER]: 'learner',
  [Role.NONE]: 'no member',
};

/** Judges a round of asking in which no leader answered. */
export function explainAbsence(probes: readonly Probe[], everyVoterAsked: boolean): Absence {
  const [newest] = newestFirst(probes);
  if (newest === undefined) return probes.every(isAnswer) ? strangersOnly(probes) : nobodyAnswers(probes);
  const { confState } = newest.status;
  if (confState === undefined || confState.voters.length === 0) return notBootstrapped(answersOf(probes));
  const leader = leaderIn(probes);
  if (leader !== undefined) return silentLeader(leader, probes, newest, confState);
  return withoutLeader(probes, newest, confState, everyVoterAsked);
}

/** There is a leader, and other nodes follow it: what keeps it from answering is between it and this client. */
function silentLeader(leader: LedBy, probes: readonly Probe[], newest: Answer, confState: ConfState): Absence {
  const name = nameOf(leader.id, newest.status);
  const address = newest.status.members.find(({ id }) => id === leader.id)?.address ?? '';
  const asked = probes.find((probe) => probe.address === address);
  if (asked !== undefined && !isAnswer(asked)) {
    const error = outOfReach(name, asked.error).with({ facts: voterFacts(confState, newest.status, probes) });
    return { error, mayPass: error.retryable };
  }
  const error = new RaftctlError('E_NOT_LEADER', `${name} leads, and was not asked`, {
    leaderHint: { ...leader, address },
    hint: `name it among the endpoints: --endpoints ${address}`,
  });
  return { error, mayPass: false };
}

/** Whether an error says that there was no connection to a node. */
export function isUnconnected({ code, changed }: RaftctlError): boolean {
  return changed === 'no' && (code === 'E_CONN_REFUSED' || code === 'E_CONN_TIMEOUT' || code === 'E_DNS');
}

/** The error of a node that runs, with a hint that fits: what is wrong is between the node and this client. */
export function ofRunningNode(name: string, error: RaftctlError): RaftctlError {
  if (isUnconnected(error) && (error.hint === undefined || error.hint === startHint)) {
    return error.with({ hint: `other nodes reach ${name}: run the command on a machine that does too` });
  }
  if (error.code !== 'E_PERMISSION' || error.hint !== undefined) return error;
  return error.with({ hint: `if other nodes take the same credentials, compare the files of ${name} with theirs` });
}

/** Why a node does not serve this client although it leads the others. */
export function outOfReach(name: string, error: RaftctlError): RaftctlError {
  const { code, message, facts, changed, retryable, hint } = ofRunningNode(name, error);
  return new RaftctlError(code, `${name} leads, but does not serve this client: ${message}`, {
    ...{ facts, changed, retryable, cause: error },
    ...(hint === undefined ? {} : { hint }),
  });
}

function nobodyAnswers(probes: readonly Probe[]): Absence {
  const errors = probes.flatMap((probe) => (isAnswer(probe) ? [] : [probe.error]));
  const [first] = errors;
  if (first === undefined) throw new Error('a survey asks at least one address');
  const grave = errors.find((error) => !error.retryable);
  if (errors.length === 1) return { error: first, mayPass: grave === undefined };
  if (grave !== undefined) return { error: withOthers(grave, errors), mayPass: false };
  const error = new RaftctlError(first.code, `none of the ${errors.length} addresses answers`, {
    facts: errors.map(({ message }) => message),
    retryable: true,
    ...(first.hint === undefined ? {} : { hint: first.hint }),
  });
  return { error, mayPass: true };
}

/** The worst of several errors says what is wrong; what the other addresses answered belongs to it. */
function withOthers(worst: RaftctlError, errors: readonly RaftctlError[]): RaftctlError {
  const others = errors.filter((error) => error !== worst).map(({ message }) => message);
  return worst.with({ facts: [...worst.facts, ...others] });
}

function strangersOnly(answers: readonly Answer[]): Absence {
  const error = new RaftctlError('E_WRONG_CLUSTER', 'all nodes that answer belong to another cluster than before', {
    facts: answers.map(({ address, status }) => `node ${status.id} at ${address} is of ${status.clusterId}`),
  });
  return { error, mayPass: false };
}

function notBootstrapped(answers: readonly Answer[]): Absence {
  const nodes = answers.map(({ status, address }) => `node ${status.id} at ${address}`).join(', ');
  const error = new RaftctlError('E_NOT_BOOTSTRAPPED', `${nodes}: not a member of any cluster yet`, {
    hint: 'raftctl cluster bootstrap --help',
  });
  return { error, mayPass: false };
}

function withoutLeader(
  probes: readonly Probe[],
  { status: known }: Answer,
  confState: ConfState,
  everyVoterAsked: boolean,
): Absence {
  const { voters, votersOutgoing } = confState;
  const isOut = ({ supersededBy, lost }: NodeStatus) => supersededBy !== undefined || lost !== undefined;
  const out = answersOf(probes).flatMap(({ status }) => (isOut(status) ? status.id : []));
  const sets = votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing];
  const [moved, ...others] = movedNodes(answersOf(probes).map(({ status }) => status));
  const facts = [...voterFacts(confState, known, probes), ...(moved ? [moved, ...others].map(movedText) : [])];
  const addressOf = (id: number) => known.members.find((member) => member.id === id)?.address;
  const hint = out.length > 0 ? 'raftctl doctor' : moved && joinHint(moved);
  for (const set of sets) {
    const missing = set.filter((id) => out.includes(id) || !isRunning(id, addressOf(id), probes));
    const up = set.length - missing.length;
    const needed = majority(set.length);
    if (up >= needed || !everyVoterAsked) continue;
    const down = missing.map((id) => nameOf(id, known));
    const which = sets.length === 1 ? '' : ` of {${set.join(',')}}`;
    const message = `no leader — ${up} of ${set.length} voters${which} ${up === 1 ? 'is' : 'are'} reachable, ${needed} are needed`;
    const error = new RaftctlError('E_NO_QUORUM', message, {
      facts,
      retryable: true,
      hint: hint ?? `start ${down.join(' or ')}`,
    });
    return { error, mayPass: false };
  }
  const error = new RaftctlError('E_NO_LEADER', 'no leader, although enough voters may be there to elect one', {
    facts,
    retryable: true,
    hint: hint ?? 'raftctl wait leader --timeout 30s',
  });
  return { error, mayPass: true };
}

function nameOf(id: number, { members }: NodeStatus): string {
  return members.find((member) => member.id === id)?.name || `n${id}`;
}

/** One line for each voter: its address and state. */
function voterFacts({ voters, votersOutgoing }: ConfState, known: NodeStatus, probes: readonly Probe[]): string[] {
  const ids = [...new Set([...voters, ...votersOutgoing])].sort((a, b) => a - b);
  return ids.map((id) => voterFact(id, known, probes));
}

/** `n1  10.0.0.1:7400  up, term 9, candidate`. */
function voterFact(id: number, known: NodeStatus, probes: readonly Probe[]): string {
  const member = known.members.find((candidate) => candidate.id === id);
  const name = nameOf(id, known);
  const answer = answersOf(probes).find(({ status }) => status.id === id);
  if (answer !== undefined) {
    const { status, address } = answer;
    if (status.supersededBy !== undefined) {
      return `${name}  ${address}  up, fenced off: it has heard that the cluster is at incarnation ${status.supersededBy}`;
    }
    if (status.lost !== undefined) return `${name}  ${address}  up, but ${describeLoss('it', status.lost)}`;
    return `${name}  ${address}  up, term ${status.hardState?.term ?? 0}, ${roleText[status.role]}`;
  }
  const address = member?.address ?? '?';
  const failed = probes.find((probe) => probe.address === address);
  return `${name}  ${address}  ${failed === undefined ? 'not asked' : whyNot(failed, known)}`;
}

/** Why who was asked does not count: no answer, or that of a cluster, or of an incarnation of it, which is not meant. */
function whyNot(probe: Probe, known: NodeStatus): string {
  if (!isAnswer(probe)) return shortReason(probe.error);
  const { id, clusterId, incarnation } = probe.status;
  if (clusterId === '') return `up as node ${id}, of no cluster yet`;
  if (clusterId !== known.clusterId) return `up as node ${id}, of cluster ${clusterId}`;
  if (incarnation === known.incarnation) return `up as node ${id}`;
  return `up, of incarnation ${incarnation}: the cluster was recovered or restored since, and is at ${known.incarnation}`;
}

function shortReason(error: RaftctlError): string {
  if (error.code === 'E_CONN_REFUSED') return 'connection refused';
  if (error.code === 'E_CONN_TIMEOUT') return 'no answer in time';
  return error.message;
}

/** A node without a leader that was started at another address than the cluster has. */
export interface MovedNode {
  readonly id: number;
  readonly name: string;
  /** The address that it goes by. */
  readonly address: string;
  /** The address at which the other nodes look for it. */
  readonly listed: string;
}

/** The nodes among these that the others may not find, by id. */
export function movedNodes(statuses: readonly NodeStatus[]): MovedNode[] {
  const moved = statuses.flatMap(({ id, name, address: listed, saysAddress: address, leader, links }) => {
    const isLost = leader === 0 && links.some(({ connected }) => !connected);
    return isLost && address !== undefined ? { id, name: name || `n${id}`, address, listed } : [];
  });
  return moved.sort((a, b) => a.id - b.id);
}

/** `n2 answers at 10.0.9.2:7400, the cluster has 10.0.0.2:7400`. */
export function movedText({ name, address, listed }: MovedNode): string {
  return `${name} answers at ${address}, the cluster has ${listed}`;
}

/** The hint for nodes of which none knows the address of another one. */
export function joinHint(first: MovedNode): string {
  return `start the other nodes again, each with --join ${first.address}`;
}
