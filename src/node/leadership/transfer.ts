import { RaftctlError } from '../../base/errors.js';
import { formatDuration } from '../../base/words.js';
import type { CallOptions, TransferResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { LinkStatus } from '../ports.js';
import { backlogFacts, checkTarget, noSuccessorError, retryHint, successors, untilLinked } from './successors.js';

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
  const isSame = to === from && term === oldTerm;
  const role = isSame ? 'is still leader' : to === from ? 'was elected again' : 'is leader now';
  const outcome = to === 0 ? 'no leader is known' : `node ${to} ${role}`;
  // The caller's deadline does not end the transfer.
  const isRunning = context.core.raft.leadTransferee === target;
  // A frozen or cut-off target gets the request to campaign later.
  const mayCampaign = isSame && wasAsked;
  const ending = mayCampaign
    ? `, but node ${target} was asked to campaign, and may still cause an election`
    : ` — outcome checked: ${outcome}, in term ${term}`;
  const state = isRunning ? `still runs after ${elapsed}` : `ended after ${elapsed}${ending}`;
  return new RaftctlError('E_TRANSFER_TIMEOUT', `leadership transfer to node ${target} ${state}`, {
    facts: [
      `leader: ${to === 0 ? 'none known' : `node ${to}`}, term ${term}; before: node ${from}, term ${oldTerm}`,
      `node ${target}: ${linkText(context.linkTo(target))}`,
      ...backlogFacts(context),
      ...(isRunning ? ['to wait for the result next time, raise --timeout'] : []),
    ],
    changed: to === 0 || isRunning || mayCampaign ? 'unknown' : isSame ? 'no' : 'yes',
    hint: retryHint(target),
  });
}

/** A link stays open for some seconds after a cut, so only the last message shows the silence. */
function linkText(link: LinkStatus | undefined): string {
  if (!link?.connected) return link?.error || 'not connected';
  return link.lastSeenMs === undefined ? 'connected' : `connected, last heard ${formatDuration(link.lastSeenMs)} ago`;
}
