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
} from '../../membership/index.js';
import { ascending, memberIds, settledSets } from '../../membership/target.js';
import { STOPPED, tolerance } from '../../membership/tolerance.js';
import { nounWithIds } from '../../membership/words.js';
import type { CallOptions, TransferResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { LinkStatus } from '../ports.js';

/** Election timeouts that a transfer may take: one for the core's attempt, the rest to learn who was elected. */
const patienceElections = 3;
/** Election timeouts for which a transfer waits for the commit of earlier writes, such as those in a full line. */
const backlogElections = 10;
/** Election timeouts that may pass between two acknowledgements of a target on a full line. */
const gapElections = 2;

/**
 * Transfers the leadership to `target`. Resolves when the target leads.
 * @param maxLag entries by which the target may lag at the start
 * @throws RaftctlError as `requireLeader` and `checkTarget`; E_TRANSFER_TIMEOUT, which names the current leader
 */
export async function transferLeadership(
  context: NodeContext,
  target: number,
  maxLag = context.options.config.maxLagEntries,
  { signal }: CallOptions = {},
): Promise<TransferResult> {
  const { core, options } = context;
  context.requireLeader();
  const startedMs = options.clock();
  if (target === options.id) return { ...resultOf(context, startedMs), unchanged: true };
  checkTarget(context, target, maxLag);
  const oldTerm = core.raft.term;
  // Send the commit index first, so that the target knows it as soon as it leads.
  core.ping();
  core.transferLeader(target);
  context.wake();
  const { isExpired, wasAsked } = transferTimer(context, target);
  const failure = () => timeoutError(context, { target, startedMs, oldTerm, wasAsked: wasAsked() });
  const probe = () => {
    const { leaderId, leadTransferee, term } = core.raft;
    if (leaderId === target && term > oldTerm) return resultOf(context, startedMs);
    const hasFailed =
      leaderId === options.id ? leadTransferee === 0 || term > oldTerm : leaderId !== 0 && leaderId !== target;
    if (hasFailed || isExpired()) throw failure();
    return undefined;
  };
  return context.conditions.until(probe, { signal, onAbort: failure });
}

/**
 * The timer of a transfer that has just begun. It must be polled after each turn, and restarts with the core's timeout:
 * - While the target makes progress, up to twice the time that earlier writes need to commit. New writes would wait
 *   for those anyway, and the target may have had the smaller share of a full line.
 * - When the target has the whole log, and so is asked to campaign. If writes resumed during its campaign, it would
 *   depose this leader and then lose.
 */
function transferTimer(context: NodeContext, target: number): Record<'isExpired' | 'wasAsked', () => boolean> {
  const { raft, knobs } = context.core;
  const hasWholeLog = () => context.matchOf(target) === raft.raftLog.lastIndex();
  const isBacklogOverdue = context.electionTimer(backlogElections);
  const startTick = context.ticks;
  let backlogTicks = 0;
  let isAsked = hasWholeLog();
  let isExpired = context.electionTimer(patienceElections);
  const poll = () => {
    if (isAsked || raft.leadTransferee !== target) return isExpired();
    isAsked = hasWholeLog();
    const ticks = context.ticks - startTick;
    if (raft.raftLog.committed < raft.raftLog.lastIndex()) backlogTicks = ticks;
    if (isAsked || (ticks < 2 * backlogTicks && !isBacklogOverdue() && makesProgress(context, target))) {
      knobs.extendTransfer();
      isExpired = context.electionTimer(patienceElections);
    }
    return isExpired();
  };
  return { isExpired: poll, wasAsked: () => isAsked };
}

function makesProgress({ core: { raft } }: NodeContext, target: number): boolean {
  const { progressedAt = -Infinity } = raft.tracker.get(target) ?? {};
  return raft.leaderTicks - progressedAt < gapElections * raft.config.electionTick;
}

/**
 * Transfers the leadership to any voter that accepts it, best first. Waits for a transfer already in progress.
 * @param maxLag as for `transferLeadership`
 * @returns the new leader; `to` is 0 if the election is still running
 * @throws RaftctlError E_NOT_LEADER; E_REFUSED, with a fact per voter, if this node remains the leader;
 * E_TRANSFER_TIMEOUT instead if a voter may still campaign
 */
export async function handOver(context: NodeContext, call: CallOptions = {}, maxLag?: number): Promise<TransferResult> {
  const { core, options } = context;
  const startedMs = options.clock();
  if (!context.isLeader) throw context.notLeaderError();
  const { term } = core.raft;
  const stillLeads = () => context.isLeader && core.raft.term === term;
  const isOtherRunning = () => stillLeads() && core.raft.leadTransferee !== 0;
  await untilLinked(context);
  const failures: RaftctlError[] = [];
  for (const target of successors(context)) {
    // Another caller may start its next attempt before this one wakes.
    while (isOtherRunning()) await waitBriefly(context, () => !isOtherRunning(), call);
    if (!stillLeads()) break;
    try {
      return await transferLeadership(context, target, maxLag, call);
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || call.signal?.aborted) throw thrown;
      failures.push(thrown);
    }
    // Without a quorum, this node would not hear that the target has won. So it waits until it steps down.
    // A shutdown does not wait, because the peers may be stopping too.
    await waitBriefly(context, () => !stillLeads() || context.quorum.isReachable || context.isShuttingDown, call);
  }
  await waitBriefly(context, () => !isOtherRunning(), call);
  if (stillLeads()) throw noSuccessorError(context, failures);
  await waitBriefly(context, () => core.raft.leaderId !== 0, call);
  return resultOf(context, startedMs);
}

/** Like `handOver`, but resolves only if another node leads. @throws RaftctlError E_TRANSFER_TIMEOUT otherwise */
export async function transferToAny(context: NodeContext, maxLag?: number, call?: CallOptions) {
  const result = await handOver(context, call, maxLag);
  const { from, to, term } = result;
  if (to !== 0 && to !== from) return result;
  const outcome =
    to === 0
      ? `node ${from} no longer leads, and has not heard of a successor`
      : `no other voter has taken over: node ${from} was elected again`;
  const details = { changed: to === 0 ? 'unknown' : 'yes', hint: 'raftctl status' } as const;
  throw new RaftctlError('E_TRANSFER_TIMEOUT', `${outcome}, in term ${term}`, details);
}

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
  const isWilling = (link?: LinkStatus) => link?.connected && !link.declinesLeadership;
  const isAble = (id: number) => id !== context.options.id && context.isVoter(id) && isWilling(context.linkTo(id));
  return rankSuccessors(facts, (among ?? facts.voters).filter(isAble));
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
    throw new RaftctlError('E_REFUSED', message, { hint: `raftctl node show ${target}` });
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

/** Waits for a condition, but no longer than a transfer may take. */
async function waitBriefly(context: NodeContext, isMet: () => boolean, { signal }: CallOptions): Promise<void> {
  const isExpired = context.electionTimer(patienceElections);
  const message = `the caller did not wait until node ${context.options.id} had handed over`;
  const onAbort = () => new RaftctlError('E_OUTCOME_UNKNOWN', message, { changed: 'unknown', hint: 'raftctl status' });
  await context.conditions.until(() => isMet() || isExpired(), { signal, onAbort });
}

function resultOf({ core, options }: NodeContext, startedMs: number): TransferResult {
  const { leaderId: to, term } = core.raft;
  return { from: options.id, to, term, elapsedMs: Math.round(options.clock() - startedMs), unchanged: false };
}

function noSuccessorError(context: NodeContext, failures: readonly RaftctlError[]): RaftctlError {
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

interface Attempt {
  readonly target: number;
  readonly startedMs: number;
  readonly oldTerm: number;
  /** Whether the target was asked to campaign. */
  readonly wasAsked: boolean;
}

function timeoutError(context: NodeContext, { target, startedMs, oldTerm, wasAsked }: Attempt): RaftctlError {
  const { from, to, term, elapsedMs } = resultOf(context, startedMs);
  const elapsed = formatDuration(elapsedMs);
  const outcome = to === 0 ? 'no leader is known' : `node ${to} is ${to === from ? 'still leader' : 'leader now'}`;
  const link = context.linkTo(target);
  // The caller's deadline does not end the transfer.
  const isRunning = context.core.raft.leadTransferee === target;
  const isSame = to === from && term === oldTerm;
  // A frozen or cut-off target gets the request to campaign later.
  const mayCampaign = isSame && wasAsked;
  const ending = mayCampaign
    ? `, but node ${target} was asked to campaign, and may still cause an election`
    : ` — outcome checked: ${outcome}, in term ${term}`;
  const state = isRunning ? `still runs after ${elapsed}` : `ended after ${elapsed}${ending}`;
  return new RaftctlError('E_TRANSFER_TIMEOUT', `leadership transfer to node ${target} ${state}`, {
    facts: [
      `leader: ${to === 0 ? 'none known' : `node ${to}`}, term ${term}; before: node ${from}, term ${oldTerm}`,
      `node ${target}: ${link?.connected ? 'connected' : link?.error || 'not connected'}`,
      ...backlogFacts(context),
      ...(isRunning ? ['to wait for the result next time, raise --timeout'] : []),
    ],
    changed: to === 0 || isRunning || mayCampaign ? 'unknown' : isSame ? 'no' : 'yes',
    hint: retryHint(target),
  });
}

function backlogFacts({ isLeader, quorum, progresses, core }: NodeContext): string[] {
  const hasBacklog = isLeader && quorum.isReachable && progresses.hasBacklog(core.raft.raftLog.committed);
  return hasBacklog ? ['earlier writes still wait for their commit: if the lines are full, write less'] : [];
}

function lagError(target: number, lag: string): RaftctlError {
  return new RaftctlError('E_TARGET_LAG', `node ${target} lags ${lag}`, {
    facts: ['if it cannot keep up with the writes, reduce them or choose another voter'],
    hint: retryHint(target),
  });
}

function retryHint(target: number): string {
  return `raftctl wait node=${target}:caught-up --timeout 1m && raftctl leader transfer ${target}`;
}
