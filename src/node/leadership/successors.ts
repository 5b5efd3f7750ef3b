import { RaftctlError } from '../../base/errors.js';
import { formatDuration, nameOrDefault } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { DeclineCause } from '../../gen/raftctl/v1/transport.js';
import {
  describeTooFar,
  isTooFarToWin,
  rankSuccessors,
  reachesMajority,
  reportedTimeoutMs,
  type Succession,
  unreached,
  voterSets,
} from '../../planning/members/index.js';
import { ascending, memberIds, settledSets } from '../../planning/members/target.js';
import { STOPPED, tolerance } from '../../planning/members/tolerance.js';
import { nounWithIds } from '../../planning/members/words.js';
import type { NodeContext } from '../context.js';
import type { LinkStatus } from '../ports.js';

/**
 * The best of `among` to lead the configuration `goal`. The default is the applied configuration.
 * @throws RaftctlError E_REFUSED if none can lead
 */
export function bestSuccessor(context: NodeContext, among: readonly number[], goal?: ConfState): number {
  const [best] = successors(context, among, goal);
  if (best === undefined) throw noSuccessorError(context, []);
  return best;
}

/** Connected, willing voters, best first. */
export function successors(context: NodeContext, among?: readonly number[], goal?: ConfState): number[] {
  const facts = successionOf(context, goal);
  return rankSuccessors(facts, willingPeers(context, among ?? facts.voters));
}

/** The voters that are better successors of `leader` than this follower. A follower does not know their lag. */
export function votersAhead(context: NodeContext, leader: number): number[] {
  const { id } = context.options;
  const facts = { ...successionOf(context), leader, lag: () => 0 };
  const others = willingPeers(context, facts.voters).filter((peer) => peer !== leader);
  // An outgoing voter comes last.
  if (!facts.voters.includes(id)) return others;
  const order = rankSuccessors(facts, [...others, id]);
  return order.slice(0, order.indexOf(id));
}

function willingPeers(context: NodeContext, ids: readonly number[]): number[] {
  const isWilling = (link?: LinkStatus) => link?.connected && !link.declinesLeadership;
  return ids.filter((id) => id !== context.options.id && context.isVoter(id) && isWilling(context.linkTo(id)));
}

/** This leader's input for the choice of a successor. */
export function successionOf(context: NodeContext, goal: ConfState = context.applied.confState): Succession {
  const { id: self, transport, config } = context.options;
  const lastIndex = context.core.raft.raftLog.lastIndex();
  const distances = new Map(
    transport.links().flatMap((link) => (link.distances ? [[link.id, link.distances] as const] : [])),
  );
  return {
    members: context.members,
    voters: goal.voters,
    staying: memberIds(settledSets(goal)),
    live: context.quorum.reachableIds(),
    distances: distances.set(self, context.distances),
    preferredZone: context.preference.zone,
    lag(id) {
      const match = context.matchOf(id);
      return context.progresses.isTooLateToLead(id, match) ? Number.MAX_SAFE_INTEGER : lastIndex - match;
    },
    maxLag: config.maxLagEntries,
    leader: self,
    electors: voterSets(context.applied.confState),
    electionTimeoutMsOf: (id) => reportedTimeoutMs(context.linkTo(id)?.abilities) ?? context.electionTimeoutMs,
  };
}

/** Throws unless `target` is a willing voter that has caught up and could commit, and no transfer is running. */
export function checkTarget(context: NodeContext, target: number, maxLag: number): void {
  const { voters, learners } = context.applied.confState;
  if (learners.includes(target)) {
    const hint = `raftctl member promote ${target}`;
    throw new RaftctlError('E_TARGET_LEARNER', `node ${target} is a learner: only a voter can lead`, { hint });
  }
  if (!context.isVoter(target)) {
    throw new RaftctlError('E_NOT_FOUND', `node ${target} is not a member: the voters are ${voters.join(', ')}`, {
      facts: context.members.map((member) => `${nameOrDefault(member.id, member.name)}  ${member.address}`),
      hint: 'raftctl member list',
    });
  }
  const { leadTransferee, raftLog } = context.core.raft;
  if (leadTransferee !== 0) {
    const message = `the leadership is being handed to node ${leadTransferee}`;
    throw new RaftctlError('E_TRANSFER_IN_PROGRESS', message, { retryable: true });
  }
  const link = context.linkTo(target);
  if (!link?.connected) {
    const address = link?.address || context.memberById(target)?.address || 'an unknown address';
    const message = `node ${target} at ${address} is not reachable: ${link?.error || 'not connected'}`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl doctor' });
  }
  if (link.declinesLeadership) {
    const { reason, hint } = whyDeclines(context, target);
    throw new RaftctlError('E_TARGET_DECLINES', `node ${target} does not want to lead: ${reason}`, { hint });
  }
  const missing = missingLinks(context, target);
  if (missing.length > 0) {
    const message = `node ${target} could not win an election: it does not reach ${nounWithIds('node', missing)}`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl check net' });
  }
  // A leader that shuts down is replaced in any case, and a transfer is faster than an election.
  if (!context.isShuttingDown) checkProspects(context, target);
  // Entries that this leader holds back go out as soon as the transfer starts.
  const lag = raftLog.lastIndex() - context.matchOf(target) - context.batcher.heldEntries(target);
  if (lag > maxLag) throw lagError(target, `${lag} entries behind, more than ${maxLag}`);
}

/** Throws if `target` would probably lose its election, or could commit nothing after it. */
function checkProspects(context: NodeContext, target: number): void {
  const succession = successionOf(context);
  if (isTooFarToWin(succession, target)) {
    const message = `node ${target} ${describeTooFar(succession, target)}`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl check net' });
  }
  const disks = blockingDisks(context, context.linkTo(target));
  if (disks.length > 0) {
    const message = `node ${target} could commit nothing, and reads might stop: too many disks are full or hung`;
    const facts = [`no entries are stored by ${nounWithIds('node', disks)}`];
    throw new RaftctlError('E_REFUSED', message, { facts, hint: 'raftctl doctor' });
  }
}

/**
 * The voters with a full or hung disk, if a successor would have no quorum without them. Otherwise empty.
 * @param successor it may reach voters that this node does not
 */
export function blockingDisks(context: NodeContext, successor?: LinkStatus): number[] {
  const { options, space, stalls, quorum, applied } = context;
  const isBroken = (id: number) =>
    id === options.id
      ? space.isFull || stalls.diskStalledMs !== undefined
      : context.linkTo(id)?.space === SpaceLevel.FULL;
  const reached = quorum.reachableIds();
  for (const { id } of successor?.distances ?? []) reached.add(id);
  const voters = ascending(reached).filter((id) => context.isVoter(id));
  const working = new Set(voters.filter((id) => !isBroken(id)));
  return tolerance(voterSets(applied.confState), working) === STOPPED ? voters.filter(isBroken) : [];
}

/**
 * Waits up to an election timeout until one of the candidates reaches a majority. A node that has just started connects
 * to its peers in a moment.
 */
export async function untilLinked(context: NodeContext, candidates = successors(context)): Promise<void> {
  const isExpired = context.electionTimer(1);
  const isLinked = (id: number) => missingLinks(context, id).length === 0;
  await context.conditions.until(() => candidates.length === 0 || candidates.some(isLinked) || isExpired());
}

/**
 * Gives a voter an election timeout to catch up. Writes continue meanwhile, unlike during a transfer.
 * The wait also covers the entries that are committed now, because a new leader cannot yet tell that a voter is slow.
 * @throws RaftctlError as `requireLeader` and `checkTarget`; E_TARGET_LAG if it still lacks old entries
 */
export async function requireCaughtUp(context: NodeContext, target: number): Promise<void> {
  const isLate = () => context.progresses.isTooLateToLead(target, context.matchOf(target));
  const mayCatchUp = () => context.isLeader && context.isVoter(target) && context.linkTo(target)?.connected;
  const isExpired = context.electionTimer(1);
  const { committed } = context.core.raft.raftLog;
  const hasCaughtUp = () => !isLate() && context.matchOf(target) >= committed;
  await context.conditions.until(() => hasCaughtUp() || !mayCatchUp() || isExpired());
  context.requireLeader();
  if (!isLate()) return;
  checkTarget(context, target, context.options.config.maxLagEntries);
  throw lagError(target, `more than ${formatDuration(context.electionTimeoutMs)} behind`);
}

/** The voters that `leader` does not reach, if it has no majority without them. Otherwise empty. */
function missingLinks(context: NodeContext, leader: number): number[] {
  const facts = successionOf(context);
  const voters = facts.electors.find((voters) => !reachesMajority(facts, { leader, voters }));
  return voters === undefined ? [] : unreached(facts, { leader, voters });
}

/** Why a peer declines the leadership, as far as its link tells, and what would change that. */
export function whyDeclines(context: NodeContext, id: number): { reason: string; hint: string } {
  const { space, electionsPaused, declineCause } = context.linkTo(id) ?? {};
  if (space === SpaceLevel.LOW || space === SpaceLevel.FULL) {
    return { reason: 'its disk is low on space', hint: `free some space there; raftctl node show ${id}` };
  }
  const [resume, doctor] = [`raftctl node election resume ${id}`, 'raftctl doctor'];
  if (declineCause === DeclineCause.DISK) return { reason: 'its disk is slow or hung', hint: doctor };
  if (declineCause === DeclineCause.CERTIFICATE) {
    return { reason: 'its certificate has expired, or does not name its address', hint: doctor };
  }
  if (declineCause === DeclineCause.DRAINED) return { reason: 'it is drained', hint: `raftctl node undrain ${id}` };
  if (electionsPaused) return { reason: 'its elections are paused', hint: resume };
  if (declineCause === DeclineCause.COOLDOWN) return { reason: 'it is cooling down after a step-down', hint: resume };
  return { reason: 'it does not say why', hint: doctor };
}

/** The error if no voter has taken over. @param failures the errors of the attempted transfers */
export function noSuccessorError(context: NodeContext, failures: readonly RaftctlError[]): RaftctlError {
  const { options, applied } = context;
  const voters = options.transport.links().filter(({ id }) => applied.confState.voters.includes(id));
  const others = voters.flatMap(({ id, connected, error, declinesLeadership }) => {
    if (!connected) return `node ${id} is not connected: ${error || 'no connection'}`;
    return declinesLeadership ? `node ${id} does not want to lead: ${whyDeclines(context, id).reason}` : [];
  });
  const declining = voters.find(({ connected, declinesLeadership }) => connected && declinesLeadership);
  const succession = successionOf(context);
  const isAnyTooFar = voters.some(({ id }) => isTooFarToWin(succession, id));
  const otherHint = isAnyTooFar ? 'raftctl check net' : 'raftctl status';
  const hint = declining ? whyDeclines(context, declining.id).hint : otherHint;
  const message =
    failures.length === 0
      ? `there is no other voter that node ${options.id} could hand over to: it remains the leader`
      : `no other voter could take over from node ${options.id}: it remains the leader`;
  const facts = [...failures.map((failure) => failure.message), ...others, ...backlogFacts(context)];
  return failures.some(({ changed }) => changed === 'unknown')
    ? new RaftctlError('E_TRANSFER_TIMEOUT', message, { facts, hint, changed: 'unknown' })
    : new RaftctlError('E_REFUSED', message, { facts, hint });
}

/** A fact for an error, if earlier writes delay a transfer. */
export function backlogFacts({ isLeader, quorum, progresses, core }: NodeContext): string[] {
  const hasBacklog = isLeader && quorum.isReachable && progresses.hasBacklog(core.raft.raftLog.committed);
  return hasBacklog ? ['earlier writes still wait for their commit: if the lines are full, write less'] : [];
}

function lagError(target: number, lag: string): RaftctlError {
  return new RaftctlError('E_TARGET_LAG', `node ${target} lags ${lag}`, {
    facts: ['if it cannot keep up with the writes, reduce them or choose another voter'],
    hint: retryHint(target),
  });
}

/** The commands that repeat a transfer once its target has caught up. */
export function retryHint(target: number): string {
  return `raftctl wait node=${target}:caught-up --timeout 1m && raftctl leader transfer ${target}`;
}
