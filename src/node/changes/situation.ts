import { isSilent, SNAPSHOT_STILL_MS_MAX } from '../../base/limits.js';
import { cutHint, destroyedHint } from '../../base/lost-quorum.js';
import { majority } from '../../base/majority.js';
import { refusalOf } from '../../base/peer-facts.js';
import { nameIn, nameOrDefault } from '../../base/words.js';
import {
  type CatchUp,
  ChangePhase,
  type ChangeRecord,
  GetChangeResponse,
  type QuorumAcks,
  SpaceLevel,
} from '../../gen/raftctl/v1/member.js';
import { brokenLinksOf, type ElectionObstacle, isBeyondAbort, isSplit } from '../../planning/members/index.js';
import { toleratedFailures } from '../../planning/members/what-if.js';
import { braces } from '../../planning/members/words.js';
import type { NodeContext } from '../context.js';
import { knownMatch } from '../health/peer-progress.js';
import { successionOf } from '../leadership/successors.js';
import { isRunning } from '../state/change-records.js';
import type { CatchUpWatch } from './catch-up.js';

/** In these phases a configuration is proposed, and only the next leader can know whether it was committed. */
const undecided = [ChangePhase.ADDING_LEARNERS, ChangePhase.ENTERING_JOINT, ChangePhase.CHANGING];

/** The state of a running change that only the leader has. */
export interface Execution {
  /** Undefined until the change has waited for nodes. */
  readonly catchUp: CatchUpWatch | undefined;
  /** When the current wait for an `ElectionObstacle` began. */
  readonly obstacleSinceMs: number | undefined;
}

/** This node's view of a change: what it waits for, whether it is stuck, and what would help. Needs no leader. */
export function changeStatusOf(context: NodeContext, record: ChangeRecord, stillMs: number, run?: Execution) {
  const fromLeader = context.isLeader;
  if (!isRunning(record)) return GetChangeResponse.fromPartial({ change: record, fromLeader });
  const quorums = quorumAcks(context);
  const isCatchingUp = record.phase === ChangePhase.CATCHING_UP || record.phase === ChangePhase.READY;
  const nodes = isCatchingUp ? run?.catchUp?.poll() : undefined;
  const absent = unconnected(context, nodes?.behind);
  const hasLeader = context.core.raft.leaderId !== 0;
  const remedy = awaitedRepair(context, record, run);
  const isMissing = quorums.some(isBroken) || absent.length > 0 || remedy !== undefined;
  const stuck = (isMissing && stillMs > context.electionTimeoutMs) || (context.isJoint && !hasLeader);
  const obstacle = abortObstacle(context, record, quorums);
  const advice = stuck || isMissing ? adviceFor(context, quorums, absent, remedy) : [];
  if (advice.length > 0 && obstacle === '') advice.push(`or abort it: raftctl member change abort ${record.id}`);
  const text = currentText(context, record, run?.catchUp);
  const phase = hasLeader || !undecided.includes(record.phase) ? record.phase : ChangePhase.IN_DOUBT;
  return {
    change: { ...record, phase, text },
    quorums,
    catchUp: nodes?.all ?? [],
    stuck,
    canAbort: obstacle === '',
    abortObstacle: obstacle,
    advice,
    fromLeader,
    stillMs: Math.round(stillMs),
  };
}

/** The text of a running change. The recorded one may be outdated: nodes catch up, and a ready spare may fail. */
export function currentText(context: NodeContext, { phase, text }: ChangeRecord, watch?: CatchUpWatch): string {
  if (watch === undefined || watch.isForSpares) return text;
  const namesOf = (ids: readonly number[]) => ids.map((id) => nameIn(context.members, id)).join(', ');
  if (phase === ChangePhase.CATCHING_UP) {
    const names = namesOf(watch.poll().behind.map(({ id }) => id));
    return names === '' ? text : `waiting for ${names} to catch up`;
  }
  const absent = phase === ChangePhase.READY ? unconnected(context, watch.poll().behind) : [];
  return absent.length === 0
    ? text
    : `no promotion is possible now: the leader has no connection to ${namesOf(absent)}`;
}

/**
 * Which voters of each quorum have acknowledged the applied configuration. Only the leader knows. On other nodes
 * `acked` is empty, and `missing` lists the voters that this node cannot reach.
 */
export function quorumAcks(context: NodeContext): QuorumAcks[] {
  const { confState, configIndex } = context.applied;
  const reachable = context.quorum.reachableIds();
  const acks = (set: string, ids: readonly number[]): QuorumAcks => {
    const acked = ids.filter((id) => context.isLeader && context.matchOf(id) >= configIndex);
    const missing = ids.filter((id) => !acked.includes(id) && !reachable.has(id));
    return { set, voters: [...ids], needed: majority(ids.length), acked, missing };
  };
  if (!context.isJoint) return [acks('voters', confState.voters)];
  return [acks('incoming', confState.voters), acks('outgoing', confState.votersOutgoing)];
}

/** Whether every quorum has acknowledged. */
export function isAcknowledged(quorums: readonly QuorumAcks[]): boolean {
  return quorums.every(({ acked, needed }) => acked.length >= needed);
}

/** The names and addresses of the unreachable nodes that a change waits for. Only the leader has a `watch`. */
export function absentNodes(context: NodeContext, watch: CatchUpWatch | undefined): string[] {
  return unconnected(context, watch?.poll().behind).map((id) => describeNode(context, id));
}

function unconnected(context: NodeContext, nodes: readonly CatchUp[] = []): number[] {
  return nodes.map(({ id }) => id).filter((id) => !context.linkTo(id)?.connected && !receivesSnapshot(context, id));
}

/** A snapshot has its own connection. On a slow line it can break the link, and still go on. */
function receivesSnapshot({ snapshotTransfers, options }: NodeContext, id: number): boolean {
  const transfer = snapshotTransfers.get(id);
  return transfer !== undefined && transfer.sent > 0 && options.clock() - transfer.movedAtMs <= SNAPSHOT_STILL_MS_MAX;
}

/** The configuration in which a change will end. */
export function goalOf({ abortRequested, from, to }: ChangeRecord) {
  return abortRequested ? from : to;
}

/** Why these voters could not work on their own. Undefined if they could, or if this node does not lead. */
export function electionObstacle(context: NodeContext, voters: readonly number[] = []): ElectionObstacle | undefined {
  if (!context.isLeader) return undefined;
  const text = missingLinks(context, voters);
  if (text !== undefined) return { kind: 'links', text, remedy: 'let the voters reach each other: raftctl check net' };
  const live = voters.flatMap((id) => context.linkTo(id) ?? []).filter(({ connected }) => connected);
  const hasCandidate = voters.includes(context.options.id) || live.some(({ electionsPaused }) => !electionsPaused);
  if (hasCandidate || live[0] === undefined) return undefined;
  const remedy = `let a paused voter lead: raftctl node election resume ${live[0].id}`;
  return { kind: 'paused', text: `elections are paused on all of ${braces(voters)} that answer`, remedy };
}

/**
 * The voters need a connected majority. If a voter leaves, the broken links of new voters must not lower the tolerance.
 * The plan could not know those links, and a learner catches up from the leader alone.
 */
function missingLinks(context: NodeContext, voters: readonly number[]): string | undefined {
  const topology = successionOf(context);
  if (isSplit(topology, voters)) return `the voters ${braces(voters)} do not reach each other`;
  if (topology.voters.every((id) => voters.includes(id))) return undefined;
  const live = liveIds(context);
  const broken = brokenLinksOf(topology, [...live]);
  const isOfNewVoter = (pair: readonly number[]) =>
    pair.every((id) => voters.includes(id)) && pair.some((id) => !context.isVoter(id));
  const missing = broken.filter(isOfNewVoter);
  if (missing.length === 0) return undefined;
  const tolerated = (set: readonly number[], brokenLinks: typeof broken) =>
    toleratedFailures({
      sets: [set],
      live,
      brokenLinks,
      leader: topology.leader,
      logs: new Map(),
      declining: new Set(),
    });
  const today = tolerated(topology.voters, broken);
  const otherBroken = broken.filter((pair) => !isOfNewVoter(pair));
  const planned = tolerated(voters, otherBroken);
  if (tolerated(voters, broken) >= Math.min(today, planned)) return undefined;
  const pairs = missing.map((pair) => pair.map((id) => nameIn(context.members, id)).join(' and '));
  return `the failure tolerance would drop, with no link between ${pairs.join(', ')}`;
}

/** The nodes that answer the leader and acknowledge its entries, including the leader. */
export function liveIds(context: NodeContext): Set<number> {
  // A new leader has not heard from all voters yet. A learner may be far behind, as long as it makes progress.
  const fallsBehind = (peer: number) =>
    context.isVoter(peer)
      ? context.leaderForMs > context.electionTimeoutMs && context.progresses.isFarBehind(peer, context.matchOf(peer))
      : context.progresses.stalledMs(peer) !== undefined;
  // A node with a full disk acknowledges no new entries, even if it does not lag yet.
  const isFull = (peer: number) => context.linkTo(peer)?.space === SpaceLevel.FULL;
  return new Set(answeringIds(context).filter((id) => !fallsBehind(id) && !isFull(id)));
}

/** The nodes that answer the leader, including the leader. The connection to a frozen node may still be open. */
export function answeringIds(context: NodeContext): number[] {
  return [...context.quorum.reachableIds()].filter((peer) => {
    const recentActive = context.core.raft.tracker.progress.get(peer)?.recentActive ?? false;
    return !isSilent(context.linkTo(peer)?.lastSeenMs ?? 0, recentActive, context.electionTimeoutMs);
  });
}

/** A new leader must not judge a peer whose first answer is on its way. It waits for an election timeout at most. */
export function hasHeardPeers(context: NodeContext): boolean {
  const isHeard = (id: number) => {
    const progress = context.core.raft.tracker.progress.get(id);
    return progress === undefined || knownMatch(progress) !== undefined;
  };
  return context.leaderForMs >= context.electionTimeoutMs || answeringIds(context).every(isHeard);
}

/** The remedy for the obstacle that the change waits for, or for broken links in a joint configuration. */
function awaitedRepair(context: NodeContext, record: ChangeRecord, run?: Execution): string | undefined {
  const obstacle = electionObstacle(context, goalOf(record)?.voters);
  const counts = run?.obstacleSinceMs !== undefined || (context.isJoint && obstacle?.kind === 'links');
  return counts ? obstacle?.remedy : undefined;
}

function isBroken({ voters, needed, missing }: QuorumAcks): boolean {
  return voters.length - missing.length < needed;
}

/** Why an abort would fail now; empty if it would succeed. */
function abortObstacle(context: NodeContext, record: ChangeRecord, quorums: readonly QuorumAcks[]): string {
  if (record.abortRequested) return 'it is already being aborted';
  if (isBeyondAbort(record, context.applied.confState))
    return 'its final configuration is in force; only a new change can undo it';
  const needs = quorums.filter(isBroken).map(({ voters, needed, missing }) => {
    const names = missing.map((id) => nameIn(context.members, id)).join(', ');
    return `${needed} of ${braces(voters)}: ${names} ${missing.length === 1 ? 'is' : 'are'} unreachable`;
  });
  const action = context.isJoint ? 'leaving the joint configuration, forwards or back,' : 'that';
  if (needs.length > 0) return `${action} needs ${needs.join('; and ')}`;
  if (context.core.raft.leaderId === 0) return 'there is no leader at the moment: the voters are holding an election';
  return electionObstacle(context, context.applied.confState.votersOutgoing)?.text ?? '';
}

function adviceFor(context: NodeContext, quorums: QuorumAcks[], absent: number[], remedy?: string): string[] {
  const describe = (ids: number[]) => ids.map((id) => describeNode(context, id)).join(', ');
  const advice = quorums.filter(isBroken).map(({ set, voters, needed, missing }) => {
    const lacking = needed - (voters.length - missing.length);
    const which = lacking === missing.length ? '' : `${lacking === 1 ? 'one' : lacking} of `;
    const half = set === 'voters' ? 'voters' : `${set} voters`;
    return `start or reconnect ${which}${describe(missing)}: the ${half} need ${needed} of ${braces(voters)}`;
  });
  for (const id of absent) {
    const node = describeNode(context, id);
    const link = context.linkTo(id);
    advice.push(
      link && refusalOf(link)
        ? `${node} ${link.error}`
        : `start or reconnect ${node}, which the change needs as a voter`,
    );
  }
  if (remedy !== undefined) advice.push(remedy);
  if (quorums.some(isBroken)) {
    // The missing voters may only be cut off, and have a leader. So a node never suggests a recovery.
    if (quorums.some(({ missing, needed }) => missing.length >= needed)) advice.unshift(cutHint);
    if (context.isJoint) advice.push(destroyedHint);
    return advice;
  }
  if (context.isLeader && !isAcknowledged(quorums)) {
    advice.unshift('all required nodes are reachable: wait for their acknowledgements');
  }
  return advice;
}

/** `n3 at 10.0.0.3:7400 (it has 99.9% of the log)` */
function describeNode(context: NodeContext, id: number): string {
  const member = context.memberById(id);
  const last = context.core.raft.raftLog.lastIndex();
  const match = Math.min(context.matchOf(id), last);
  const share = match === 0 ? '' : ` (it has ${((match * 100) / last).toFixed(1)}% of the log)`;
  return `${nameOrDefault(id, member?.name)}${member === undefined ? '' : ` at ${member.address}`}${share}`;
}
