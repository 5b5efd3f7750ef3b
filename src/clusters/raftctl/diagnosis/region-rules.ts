import { shellWord } from '../../../base/shell-word.js';
import { formatDuration } from '../../../base/words.js';
import type { ClusterView, NodeStatus } from '../../../client/index.js';
import { toQuorumData } from '../../../diagnosis/quorum.js';
import type { Finding } from '../../../model/observation.js';
import { isTooFar } from '../../../planning/members/placement/distances.js';
import { roundTripLimits, tickAdvice } from '../../../planning/members/placement/election-timeout.js';
import { forbidsTransfer } from '../../../planning/members/promotion.js';
import { nameOf, statusesOf } from './cluster-data.js';
import { situationOf, votingOf } from './configuration.js';
import { restartProblem } from './credential-rules.js';
import { type Facts, type Rules, votes } from './facts.js';
import { dialFailures, isReachedByAll, returnHint } from './network-rules.js';

/** Findings about distance: election timeouts, and the zone of the leader. */
export const regionRules: Rules = {
  *shortTimeout({ view }) {
    const finding = judgeTimeout(view)?.finding;
    if (finding !== undefined) yield finding;
  },

  *mixedTimeouts({ view }) {
    const finding = compareTimeouts(view);
    if (finding !== undefined) yield finding;
  },

  *leaderZone(facts) {
    const { preferredZone } = facts.data;
    const leader = facts.members.find(({ id }) => id === facts.view.leader?.id);
    if (preferredZone === null || leader === undefined || leader.zone === preferredZone) return;
    const cause = whyOutside(facts, preferredZone);
    const what = `${leader.name} leads outside the preferred zone ${preferredZone}: ${cause.what}`;
    yield { id: 'leader-zone', code: 'W_LEADER_ZONE', ...cause, what, nodes: [leader.id] };
  },
};

const endPreference = 'to end the preference: raftctl leader prefer --none';

function whyOutside(facts: Facts, zone: string): Pick<Finding, 'severity' | 'what' | 'next'> {
  const { view, members, data } = facts;
  const voters = members.filter((node) => node.zone === zone && data.config.voters.includes(node.id));
  const now = [`raftctl leader prefer ${shellWord(zone)}`];
  if (voters.length === 0) return { severity: 'warning', what: 'it has no voter', next: addVoterSteps(facts, zone) };
  if (view.leader?.pinned) {
    const next = voters.some(({ id }) => isReachedByAll(id, view)) ? now : returnHint(view);
    return { severity: 'warning', what: 'an operator chose this leader', next };
  }
  if (voters.some(({ id }) => id === data.transferee)) return { severity: 'note', what: 'it is handing over now' };
  const returnMs = view.leader?.zoneReturnMs;
  if (returnMs) {
    const what = `it hands over in ${formatDuration(returnMs)}, if a voter there stays healthy`;
    return { severity: 'note', what, next: now };
  }
  const links = view.leader?.links.filter((link) => voters.some(({ id }) => id === link.id)) ?? [];
  const willing = links.filter((link) => link.connected && !link.declinesLeadership);
  if (willing.length === 0) return { severity: 'note', what: 'no voter there can lead now' };
  if (willing.every(({ id }) => dialFailures(id, view).length > 0)) {
    return { severity: 'note', what: 'new connections to its voters fail', next: ['raftctl check net'] };
  }
  if (!willing.some(({ id }) => isReachedByAll(id, view))) {
    return { severity: 'note', what: 'its voters have broken links', next: ['raftctl check net'] };
  }
  if (willing.every(({ id }) => cannotTakeOver(id, facts))) {
    const next = ['for a longer election timeout: raftctl check net', endPreference];
    return { severity: 'warning', what: 'its voters are too far from a majority for the election timeout', next };
  }
  if (forbidsTransfer(view.leader?.change)) {
    return { severity: 'note', what: 'it hands over after the running change', next: ['raftctl member change status'] };
  }
  const lagging = view.leader?.progress.filter(({ match = 0 }) => match < data.log.commit) ?? [];
  if (willing.every(({ id }) => lagging.some((peer) => peer.id === id))) {
    const what = 'it hands over once a voter there keeps up with the writes';
    return { severity: 'note', what, next: ['raftctl progress --watch'] };
  }
  return { severity: 'note', what: 'it hands over once a voter there has stayed healthy', next: now };
}

/** Applies the leader's check to the links that the nodes report to this client. */
function cannotTakeOver(id: number, { view, data }: Facts): boolean {
  const statuses = statusesOf(view);
  const distances = new Map(statuses.map((node) => [node.id, node.links.filter(({ connected }) => connected)]));
  const topology = { members: view.leader?.members ?? [], live: situationOf(view).live, distances };
  const timeoutMs = (statuses.find((node) => node.id === id) ?? view.leader)?.electionTimeoutMs ?? Infinity;
  return isTooFar(topology, { leader: id, voters: data.config.voters }, timeoutMs);
}

/** The steps that give the preferred zone a voter. Ending the preference comes last. */
function addVoterSteps({ view, members, data }: Facts, zone: string): string[] {
  if (data.change !== null) return ['raftctl member change status'];
  const unplaced = members.filter((node) => !node.zone && votes(node.id, view));
  const learner = members.find((node) => node.zone === zone && node.reachable && !votes(node.id, view));
  return [
    ...unplaced.map(({ id, name }) => `is ${name} there? raftctl member update ${id} --zone ${shellWord(zone)}`),
    ...(learner ? [`raftctl member promote ${learner.id}`] : []),
    endPreference,
  ];
}

/**
 * Compares the round trips between voters with their election timeouts, for `status`, `doctor` and `check net`.
 * Returns the worst link, or undefined if none is measured yet. Learners do not count: they take no part in elections.
 */
export function judgeTimeout(view: ClusterView): { rttMs: number; limitMs: number; finding?: Finding } | undefined {
  const links = votersIn(view).flatMap((from) =>
    from.links.flatMap(({ id: to, baseRttMs: rttMs }) =>
      rttMs !== undefined && votes(to, view) ? { from, to, rttMs } : [],
    ),
  );
  const [worst] = links.sort((a, b) => b.rttMs / b.from.electionTimeoutMs - a.rttMs / a.from.electionTimeoutMs);
  if (worst === undefined) return undefined;
  const { from, to, rttMs } = worst;
  const { electionTimeoutMs } = from;
  const { shortMs: limitMs, criticalMs } = roundTripLimits(electionTimeoutMs);
  if (rttMs <= limitMs) return { rttMs, limitMs };

  const longestMs = Math.max(...links.map((link) => link.rttMs));
  const trip = `the round trip of ${formatDuration(rttMs)} between ${from.name} and ${nameOf(to, view)}`;
  const isCritical = rttMs > criticalMs;
  // If elections keep failing, writes have stopped already, and a lost voter cannot be replaced first.
  const blocksElection = isCritical && view.ledBy === undefined;
  const finding: Finding = {
    id: 'short-timeout',
    code: 'W_SHORT_TIMEOUT',
    severity: isCritical ? 'acts-now' : 'warning',
    what: `the election timeout of ${formatDuration(electionTimeoutMs)} is short for ${trip}`,
    evidence: [blocksElection ? 'elections can keep failing' : 'a few lost packets can cause an election'],
    next: [(blocksElection ? 'if no leader is elected, ' : whenToRestart(view)) + restartAdvice(view, from, longestMs)],
    // This check does not block `wait healthy`, which the rolling restart needs.
    checks: isCritical ? { network: 'warn' } : {},
    nodes: [from.id, to],
  };
  return { rttMs, limitMs, finding };
}

/** If some voters have a timeout that suits the round trip, only the others need a restart. */
function restartAdvice(view: ClusterView, worst: NodeStatus, rttMs: number): string {
  const voters = votersIn(view).sort((a, b) => a.electionTimeoutMs - b.electionTimeoutMs);
  const suits = (voter: NodeStatus) => rttMs <= roundTripLimits(voter.electionTimeoutMs).shortMs;
  const model = voters.find((voter) => suits(voter) && voter.tickMs !== undefined);
  const { electionTimeoutMs, tickMs = electionTimeoutMs } = worst;
  if (model === undefined) return tickAdvice(rttMs, { tickMs, electionTimeoutMs });
  const names = voters.filter((voter) => !suits(voter)).map(({ name }) => name);
  const pace = names.length > 1 ? ' one at a time' : '';
  return `restart ${names.join(', ')}${pace} with the values of ${model.name}: ${timingFlags(model)}`;
}

function timingFlags({ tickMs = 1, electionTimeoutMs }: NodeStatus): string {
  return `--tick ${tickMs}ms --election-ticks ${electionTimeoutMs / tickMs}`;
}

/** The start of the advice for a rolling restart, if now is the wrong time. A snapshot can fill a line for minutes. */
function whenToRestart(view: ClusterView): string {
  const { tolerates, toleratesNominal } = toQuorumData(votingOf(view));
  const sendsSnapshot = view.leader?.progress.some(({ snapshotBytesSent }) => snapshotBytesSent);
  return [
    sendsSnapshot ? 'if this lasts beyond the running snapshot, ' : '',
    view.nodes.some(({ id }) => restartProblem(id, view)) ? 'once the certificates are in order, ' : '',
    tolerates === 0 && toleratesNominal > 0 ? 'once all voters are live, ' : '',
  ].join('');
}

/** A finding if the voters have different election timeouts, as in the middle of a rolling restart. */
export function compareTimeouts(view: ClusterView): Finding | undefined {
  const voters = votersIn(view).filter(({ tickMs }) => tickMs !== undefined);
  const timeouts = [...new Set(voters.map((voter) => voter.electionTimeoutMs))].sort((a, b) => a - b);
  if (timeouts.length < 2) return undefined;
  return {
    id: 'mixed-timeouts',
    code: 'W_MIXED_TIMEOUTS',
    severity: 'warning',
    what: `the voters have different election timeouts: ${timeouts.map(formatDuration).join(', ')}`,
    evidence: voters.map((voter) => `${voter.name} ${timingFlags(voter)}`),
    next: [`${whenToRestart(view)}restart the nodes one at a time, with the same values`],
  };
}

function votersIn(view: ClusterView) {
  return statusesOf(view).filter(({ id }) => votes(id, view));
}
