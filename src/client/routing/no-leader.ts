import { ExitCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { hears } from '../../base/limits.js';
import {
  describeFirstElection,
  destroyedHint,
  judgeShortage,
  laterIncarnationOf,
  type MissingVoter,
  missingFounders,
  runsInOtherIncarnation,
  startAdvice,
} from '../../base/lost-quorum.js';
import { majority } from '../../base/majority.js';
import { describeLoss, foundClusterHint, foundClusterText, repeatBootstrapHint } from '../../base/peer-facts.js';
import { nameOrDefault, quorumShortage } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import { type NodeStatus, Role } from '../../gen/raftctl/v1/cluster.js';
import { hasHungUp, mayDistrust, startHint } from '../../rpc/status-error.js';
import { joinHint, movedNodes, movedText } from './moved-nodes.js';
import {
  answersAt,
  answersOf,
  errorAt,
  isAnswer,
  isRunning,
  leaderIn,
  missedBootstrap,
  newestFirst,
  type Probe,
} from './survey.js';

/** Explains why no leader answered a survey. */
export function explainAbsence(probes: readonly Probe[], everyVoterAsked: boolean): RaftctlError {
  const known = newestFirst(probes)[0]?.status;
  if (known === undefined) return noMemberAnswers(probes);
  const { confState } = known;
  if (confState === undefined || confState.voters.length === 0) return onlyFreshNodes(probes);
  const leader = leaderIn(probes);
  if (leader === undefined) return noLeader(probes, known, confState, everyVoterAsked);

  const { name, address = '' } = memberOf(leader.id, known);
  const error = errorAt(address, probes);
  if (error !== undefined) return unreachableLeader(name, error).with({ facts: voterFacts(confState, known, probes) });
  return new RaftctlError('E_NOT_LEADER', `${name} leads, and was not asked`, {
    leaderHint: { ...leader, address },
    hint: `name it among the endpoints: --endpoints ${address}`,
  });
}

/** Whether the client failed to connect. */
export function isUnconnected({ code, changed }: RaftctlError): boolean {
  return changed === 'no' && (code === 'E_CONN_REFUSED' || code === 'E_CONN_TIMEOUT' || code === 'E_DNS');
}

/** Whether the node cannot serve a read now, so that another node should get it. */
export function isUnavailable({ exitCode, code }: RaftctlError): boolean {
  return exitCode === ExitCode.unreachable || code === 'E_OVERLOADED';
}

/** Adapts the hint for a node that is known to run: the fault lies between the node and this client. */
export function ofRunningNode(name: string, error: RaftctlError): RaftctlError {
  if (isUnconnected(error) && (error.hint === undefined || error.hint === startHint)) {
    return error.with({ hint: `other nodes reach ${name}: run the command on a machine that does too` });
  }
  if (isUnconnected(error) && hasHungUp(error)) {
    return error.with({
      hint: `other nodes accept this client: compare the CA file, token file and clock of ${name} with theirs`,
    });
  }
  if (error.code !== 'E_PERMISSION' || error.hint !== undefined) return error;
  return error.with({ hint: `if other nodes take the same credentials, compare the files of ${name} with theirs` });
}

/** The error for a leader that other nodes follow, but that does not serve this client. */
export function unreachableLeader(name: string, cause: RaftctlError): RaftctlError {
  const details = { ...ofRunningNode(name, cause), leaderHint: undefined, cause };
  return new RaftctlError(cause.code, `${name} leads, but does not serve this client: ${cause.message}`, details);
}

function onlyFreshNodes(probes: readonly Probe[]): RaftctlError {
  const nodes = answersOf(probes).map(({ status, address }) => `node ${status.id} at ${address}`);
  const error = new RaftctlError('E_NOT_BOOTSTRAPPED', `${nodes.join(', ')}: not a member of any cluster yet`);
  const fresh = answersOf(probes).flatMap(({ address, status }) => [address, status.address]);
  for (const { status } of answersOf(probes)) {
    const found = status.foundClusterAt.find((address) => !fresh.includes(address));
    if (found) return error.with({ facts: [foundClusterText(status.id, found)], hint: foundClusterHint(found) });
  }
  const failedJoins = answersOf(probes).flatMap(({ status: { id, joinError } }) =>
    joinError === undefined ? [] : `--join of node ${id} fails: ${joinError}`,
  );
  const silent = probes.flatMap((probe) =>
    isAnswer(probe) || fresh.includes(probe.address) ? [] : probe.error.message,
  );
  const cautions = [
    ...(silent.length > 0 ? ['check first whether a cluster runs at the endpoints that do not answer'] : []),
    ...(failedJoins.length > 0 ? ['give --join a running member'] : []),
  ];
  const advice = cautions.length === 0 ? '' : `${cautions.join('; ')}; only if there is no cluster yet: `;
  return error.with({ facts: [...silent, ...failedJoins], hint: `${advice}raftctl cluster bootstrap --help` });
}

function noMemberAnswers(probes: readonly Probe[]): RaftctlError {
  const errors = probes.flatMap((probe) => (isAnswer(probe) ? [] : probe.error));
  const worst = errors.find((error) => !error.retryable) ?? errors[0];
  if (worst === undefined) {
    const answers = probes.filter(isAnswer);
    return new RaftctlError('E_WRONG_CLUSTER', 'all nodes that answer belong to another cluster than before', {
      facts: answers.map(({ address, status }) => `node ${status.id} at ${address} belongs to ${status.clusterId}`),
      hint: 'a new bootstrap makes another cluster, even under the old id; to use it, restart this client',
    });
  }
  const others = [...new Set(errors.map(({ message }) => message))].filter((message) => message !== worst.message);
  if (others.length === 0 || !worst.retryable) return worst.with({ facts: [...worst.facts, ...others] });
  const details = { facts: [worst.message, ...others], retryable: true, hint: worst.hint };
  return new RaftctlError(worst.code, `none of the ${errors.length} addresses answers`, details);
}

function noLeader(
  probes: readonly Probe[],
  known: NodeStatus,
  conf: ConfState,
  everyVoterAsked: boolean,
): RaftctlError {
  const statuses = answersOf(probes).map(({ status }) => status);
  const fenced = statuses.filter((node) => node.supersededBy !== undefined || node.lost).map(({ id }) => id);
  const moved = movedNodes(
    statuses.map((status) => ({ status, answersAtListedAddress: answersAt(status.id, status.address, probes) })),
  );
  const facts = [...voterFacts(conf, known, probes), ...moved.map(movedText)];
  const hint = fenced.length > 0 ? 'raftctl doctor' : moved[0] && joinHint(moved[0]);

  const awaited = missingFounders(statuses.filter(({ clusterId }) => clusterId !== ''));
  if (awaited.length > 0 && everyVoterAsked && hint === undefined) {
    const { what, next } = describeFirstElection(awaited.map((id) => memberOf(id, known).name));
    return new RaftctlError('E_NO_LEADER', `no leader — ${what}`, { facts, retryable: true, hint: next.join('; ') });
  }

  const sets = [conf.voters, conf.votersOutgoing].filter((set) => set.length > 0);
  const short = sets.map((set) => countVoters(set, known, probes, fenced)).filter(({ count }) => count > 0);
  if (short[0] !== undefined && everyVoterAsked) {
    const { set, missing, count } = short[0];
    const shortage = quorumShortage(set.length - missing.length, set.length, sets.length === 1 ? '' : ` of {${set}}`);
    const message = `no leader — ${shortage}`;
    const start =
      hint ?? (short.some(({ names, count }) => names.length < count) ? 'raftctl doctor' : startAdvice(short));
    const missingVoters = missing.map((id) => toMissingVoter(id, known, probes));
    const error = (hint: string) => new RaftctlError('E_NO_QUORUM', message, { facts, retryable: true, hint });
    const missed = statuses.filter((status) => missedBootstrap(status, known));
    if (missed.length >= count) return error(repeatBootstrapHint);
    // The majority of a fenced or moved node may be running elsewhere.
    if (statuses.some(({ supersededBy }) => supersededBy !== undefined)) return error(start);
    if (moved.length > 0) return error(`${start}; ${destroyedHint}`);
    const { isSplit, cautions } = judgeShortage(missingVoters, count);
    if (isSplit) return error('enough voters run, but in different incarnations: raftctl doctor');
    if (cautions.length > 0) return error([...cautions, `if not, ${start}`, destroyedHint].join('; '));
    return error(`${start}; quorum lost? raftctl recover --help`);
  }
  const voters = statuses.filter(({ id }) => sets.flat().includes(id));
  const arePaused = everyVoterAsked && voters.every(({ electionsPaused }) => electionsPaused);
  const isUp = (id: number) => voters.some((voter) => voter.id === id);
  const hasBrokenLink = voters.some(({ links }) => links.some(({ id, connected }) => !connected && isUp(id)));
  const isRefused = everyVoterAsked && sets.some((set) => set.filter(isUp).length < majority(set.length));
  const next = hasBrokenLink || isRefused ? 'doctor' : 'wait leader --timeout 30s';
  const remedy = arePaused && voters[0] ? `node election resume ${voters[0].id}` : next;
  const details = { facts, retryable: true, hint: hint ?? `raftctl ${remedy}` };
  return new RaftctlError('E_NO_LEADER', 'no leader, although enough voters may be there to elect one', details);
}

/** The missing voters of a set, the names of those that could be started, and how many its majority lacks. */
function countVoters(set: readonly number[], known: NodeStatus, probes: readonly Probe[], fenced: readonly number[]) {
  const missing = set.filter((id) => fenced.includes(id) || !isRunning(id, memberOf(id, known).address, probes));
  // Starting does not help a node that already runs, without its data or in another cluster.
  const stopped = missing.filter((id) => !answersAt(id, memberOf(id, known).address, probes));
  const statuses = answersOf(probes).map(({ status }) => status);
  const names = stopped.filter((id) => !laterIncarnationOf(id, statuses)).map((id) => memberOf(id, known).name);
  return { set, missing, names, count: majority(set.length) - (set.length - missing.length) };
}

function toMissingVoter(id: number, known: NodeStatus, probes: readonly Probe[]): MissingVoter {
  const statuses = probes.filter(isAnswer).map(({ status }) => status);
  const { address = '' } = memberOf(id, known);
  const error = errorAt(address, probes);
  return {
    address,
    error,
    mayDistrust: mayDistrust(error, known.certificateEndsMs !== undefined),
    isOtherIncarnation: runsInOtherIncarnation(id, known, statuses),
  };
}

function memberOf(id: number, { members }: NodeStatus) {
  const member = members.find((candidate) => candidate.id === id);
  return { name: nameOrDefault(id, member?.name), address: member?.address };
}

/** One line per voter, such as `n1  10.0.0.1:7400  up, term 9, candidate`. */
function voterFacts({ voters, votersOutgoing }: ConfState, known: NodeStatus, probes: readonly Probe[]): string[] {
  const ids = [...new Set([...voters, ...votersOutgoing])].sort((a, b) => a - b);
  return ids.map((id) => {
    const { name, address = '?' } = memberOf(id, known);
    const answer = answersOf(probes).find(({ status }) => status.id === id);
    if (answer?.status.clusterId === '' && !isRunning(id, address, probes)) {
      const problem = missedBootstrap(answer.status, known) ? 'it has missed the bootstrap' : 'its data is gone';
      return `${name}  ${answer.address}  up, but ${problem}`;
    }
    if (answer !== undefined) return `${name}  ${answer.address}  up, ${stateText(answer.status)}`;
    const probe = probes.find((candidate) => candidate.address === address);
    const hearer = answersOf(probes).find(({ status }) => hears(status, id));
    const heard = hearer === undefined ? '' : `, but ${memberOf(hearer.status.id, known).name} hears it`;
    return `${name}  ${address}  ${probe === undefined ? 'not asked' : whyMissing(probe, known)}${heard}`;
  });
}

const roleText: Record<Role, string> = {
  [Role.UNSPECIFIED]: 'in an unknown role',
  [Role.FOLLOWER]: 'follower',
  [Role.PRE_CANDIDATE]: 'pre-candidate',
  [Role.CANDIDATE]: 'candidate',
  [Role.LEADER]: 'leader',
  [Role.LEARNER]: 'learner',
  [Role.NONE]: 'not a member',
};

function stateText({ supersededBy, lost, hardState, role, electionsPaused }: NodeStatus): string {
  if (supersededBy !== undefined) return `fenced off: it has heard that the cluster is at incarnation ${supersededBy}`;
  if (lost !== undefined) return `but ${describeLoss('it', lost)}`;
  return `term ${hardState?.term ?? 0}, ${roleText[role]}${electionsPaused ? ', elections paused' : ''}`;
}

/** Why the probe of a voter's address did not find that voter. */
function whyMissing(probe: Probe, known: NodeStatus): string {
  if (!isAnswer(probe)) {
    if (probe.error.code === 'E_CONN_REFUSED')
      return hasHungUp(probe.error) ? 'connection closed' : 'connection refused';
    return probe.error.code === 'E_CONN_TIMEOUT' ? 'no answer in time' : probe.error.message;
  }
  const { id, clusterId, incarnation } = probe.status;
  if (clusterId === '') return `up as node ${id}, of no cluster yet`;
  if (clusterId !== known.clusterId) return `up as node ${id}, of cluster ${clusterId}`;
  if (incarnation === known.incarnation) return `up as node ${id}`;
  return `up, of incarnation ${incarnation}: the cluster was recovered or restored since, and is at ${known.incarnation}`;
}
