import { messageOf } from '../../base/errors.js';
import { formatDuration } from '../../base/words.js';
import {
  type AbortChangeRequest,
  ChangePhase,
  type ChangeRecord,
  ChangeResult,
  CheckStatus,
  MembershipContext,
  PromoteWhen,
} from '../../gen/raftctl/v1/member.js';
import {
  isBeyondAbort,
  isDialUntested,
  isTarget,
  judgeMove,
  lacksRoundTrips,
  type NextStep,
  nextStep,
  roundTripLimits,
  watchedVoters,
  wayOf,
} from '../../planning/members/index.js';
import { nodeName } from '../../planning/members/words.js';
import { EMPTY } from '../../raft/messages.js';
import type { NodeContext } from '../context.js';
import { bestSuccessor, requireCaughtUp, successionOf, successors } from '../leadership/successors.js';
import { transferLeadership } from '../leadership/transfer.js';
import { dropReason } from '../loop/core.js';
import { encodeCommands } from '../loop/proposals.js';
import { unrecordedInstance } from '../members/updates.js';
import { controlProposal } from '../state/control-commands.js';
import type { Control } from '../state/keyspace.js';
import type { AppliedChanges } from './applied-changes.js';
import { CatchUpWatch } from './catch-up.js';
import type { ChangeEvents } from './events.js';
import { type Execution, electionObstacle, goalOf, isAcknowledged, quorumAcks } from './situation.js';

/** A link needs four pings, a second apart, and one more to report its round trip. */
const MEASURING_MS_MAX = 7000;
/** Two dials without an answer take 11 s, and a ping reports them. */
const DIALLING_MS_MAX = 13_000;
/** Interval between two progress events. */
const PROGRESS_EVENT_MS = 500;

type Wait = NextStep & { readonly kind: 'wait' };

/**
 * Carries out the running membership change on the leader. After each turn it reads the replicated record and the
 * applied configuration, and proposes the next step. Its own state may be lost: a new leader resumes from the record.
 */
export class ChangeExecutor {
  /** An abort requested while there was no leader. This node proposes it if it becomes the next leader. */
  notedAbort: AbortChangeRequest | undefined;
  private run: ChangeRun | undefined;

  constructor(
    private readonly context: NodeContext,
    private readonly records: AppliedChanges,
    private readonly events: ChangeEvents,
  ) {}

  /** Undefined unless this node is executing a change. */
  get execution(): Execution | undefined {
    return this.context.isLeader && this.run?.term === this.context.core.raft.term ? this.run : undefined;
  }

  onTurn(): void {
    const { context } = this;
    const { running } = this.records;
    const { leaderId, term } = context.core.raft;
    if (this.run?.id !== running?.id) this.run = undefined;
    // Under another leader, the operator may have decided otherwise.
    if (this.notedAbort?.id !== running?.id || (!context.isLeader && leaderId !== 0)) this.notedAbort = undefined;
    if (running === undefined || context.stopping || !context.isLeader || !context.hasAppliedOwnTerm) return;
    if (this.run?.term !== term) this.run = new ChangeRun(context, this.events, running.id, term, this.run?.handOvers);
    this.run.advance(running, this.notedAbort);
  }
}

/** The execution of one change during one term. */
class ChangeRun implements Execution {
  catchUp: CatchUpWatch | undefined;
  obstacleSinceMs: number | undefined;
  /** Index of the last proposal. It must be applied before the next step is decided. */
  private awaited = 0;
  private isHandingOver = false;
  private waitingSinceMs: number | undefined;
  private measuringSinceMs: number | undefined;
  private caughtUpAtMs: number | undefined;
  private reportedAtMs = Number.NEGATIVE_INFINITY;
  /** When each watched voter lost its link. A new leader starts again, so it promotes late rather than needlessly. */
  private readonly downSinceMs = new Map<number, number>();

  constructor(
    private readonly context: NodeContext,
    private readonly events: ChangeEvents,
    readonly id: string,
    readonly term: number,
    /** Shared across terms: a failed transfer can end in an election that this node wins. */
    readonly handOvers = { failed: 0 },
  ) {}

  advance(record: ChangeRecord, abort: AbortChangeRequest | undefined): void {
    const { applied, core, options } = this.context;
    if (applied.index < this.awaited || this.isHandingOver || core.raft.leadTransferee !== 0) return;
    if (abort !== undefined && !record.abortRequested && !isBeyondAbort(record, applied.confState)) {
      this.propose({ $case: 'requestAbort', value: { ...abort, ...this.stamp() } });
      return;
    }
    const step = nextStep({
      record,
      confState: applied.confState,
      configIndex: applied.configIndex,
      leader: options.id,
      failedHandOvers: this.handOvers.failed,
      isAcknowledged: () => isAcknowledged(quorumAcks(this.context)),
      isCaughtUp: () => this.watch(record).poll().behind.length === 0,
      electionObstacle: (voters) => electionObstacle(this.context, voters),
    });
    this.obstacleSinceMs = isObstacle(step) ? (this.obstacleSinceMs ?? options.clock()) : undefined;
    if (!this.passesTimeoutCheck(record, step)) return;
    if (step.kind === 'end') this.end(step.result, step.errorCode, step.text);
    else if (step.kind === 'wait') this.wait(record, step);
    else if (step.kind === 'propose') this.proposeConfiguration(record, step);
    else if (this.enterPhase(record, step) && !this.isMeasuring(record, step.candidates))
      void this.handOver(record, step.candidates);
  }

  /**
   * Repeats the check `election-timeout` before a promotion, because the plan knew no round trips of new nodes.
   * Returns false while they are measured, or after ending the change.
   */
  private passesTimeoutCheck(record: ChangeRecord, step: NextStep): boolean {
    if (!approvesVoters(record, step) || record.request?.acceptRisks.includes('election-timeout')) return true;
    const { context } = this;
    const { electionTimeoutMs, options } = context;
    const move = {
      before: successionOf(context),
      after: successionOf(context, record.to),
      joint: wayOf(record).joint,
      promoteWhen: record.request?.promotion?.when,
    };
    const { status, message } = judgeMove(move, { electionTimeoutMs, tickMs: options.config.tickMs });
    if (status === CheckStatus.FAIL) {
      this.end(ChangeResult.FAILED, 'E_CHANGE_FAILED', `no learner was promoted: ${message}`);
      return false;
    }
    this.caughtUpAtMs ??= options.clock();
    if (options.clock() - this.caughtUpAtMs >= MEASURING_MS_MAX) return true;
    return !mayBeTooFar(context, [...move.before.voters, ...move.after.voters]);
  }

  /** Whether the choice of a successor still waits for the round trips of a new voter, or for the dials to it. */
  private isMeasuring(record: ChangeRecord, candidates: readonly number[]): boolean {
    const now = this.context.options.clock();
    this.measuringSinceMs ??= now;
    const waitedMs = now - this.measuringSinceMs;
    const facts = successionOf(this.context, goalOf(record));
    if (waitedMs < MEASURING_MS_MAX && lacksRoundTrips(facts, candidates)) return true;
    const ranked = successors(this.context, candidates, goalOf(record));
    return waitedMs < DIALLING_MS_MAX && ranked.length > 1 && isDialUntested(facts, ranked[0]!);
  }

  /**
   * Appends the next configuration. This is where learners are added and, once they have caught up, promoted to voters.
   * `nextStep` in src/planning/members decides what the configuration is.
   */
  private proposeConfiguration(record: ChangeRecord, step: NextStep & { readonly kind: 'propose' }): void {
    const { core } = this.context;
    if (core.confChangeRefusal(step.change) !== undefined) return;
    // A voter that leaves before its data directory is recorded could not return.
    const instance = unrecordedInstance(this.context);
    if (instance !== undefined && this.propose(instance)) return;
    if (!this.enterPhase(record, step)) return;
    // Names and addresses from the request go only with the first configuration, so they cannot undo a later update.
    const isFirst = record.configIndex === 0 && !record.abortRequested;
    const given = new Set(isFirst ? record.request?.peers.map(({ id }) => id) : []);
    const context = MembershipContext.encode({
      members: record.members.filter(({ id }) => given.has(id) || this.context.memberById(id) === undefined),
      changeId: record.id,
      reason: record.request?.reason ?? '',
      atMs: this.context.clusterTimeMs(),
    }).finish();
    this.append(() => core.proposeConfChange(EMPTY, { ...step.change, context }));
  }

  private wait(record: ChangeRecord, step: Wait): void {
    const { options, electionTimeoutMs } = this.context;
    if (step.for === 'promotion') this.watch(record).restartStall();
    const text = this.voterDownReason(record);
    // A promotion request is final, so make it only when the spares are ready.
    if (step.for === 'promotion' && text !== undefined && this.watch(record).poll().behind.length === 0) {
      if (this.propose({ $case: 'requestPromotion', value: { ...this.stamp(), text, reason: '', by: '' } })) return;
    }
    const isForNodes = step.for === 'catching-up' || step.for === 'majority';
    const obstacleMs = options.clock() - (this.obstacleSinceMs ?? options.clock());
    const failure = isForNodes ? this.watch(record).failure() : this.splitFailure(record, step, obstacleMs);
    if (failure !== undefined) {
      this.end(ChangeResult.FAILED, 'E_CHANGE_FAILED', failure);
      return;
    }
    this.waitingSinceMs ??= options.clock();
    // A short wait for a majority is not worth recording: a new leader hears from its peers in a moment.
    if (step.for === 'majority' && options.clock() - this.waitingSinceMs < electionTimeoutMs) return;
    // Record an obstacle only if it lasts: new voters often need a moment to connect to each other.
    const isUnrecorded = obstacleMs > electionTimeoutMs && record.text !== step.text;
    if (record.phase !== step.phase || isUnrecorded) this.recordPhase(step);
    else if (step.for !== 'leave') this.reportProgress(record, step, isForNodes);
  }

  /** Broken links fail a change, unless it is joint. A joint change waits for a repair or an abort. */
  private splitFailure({ request, to }: ChangeRecord, step: Wait, waitedMs: number): string | undefined {
    const { isJoint, options } = this.context;
    const { stallMs = options.config.catchUpStallMs } = request ?? {};
    if (isJoint || step.for !== 'links' || waitedMs <= stallMs) return undefined;
    return `${electionObstacle(this.context, to?.voters)?.text}; the voters stay as they are`;
  }

  /** For `--promote-when voter-down`: the reason to promote now, if a voter has been down or stalled long enough. */
  private voterDownReason(record: ChangeRecord): string | undefined {
    const { request, from, to } = record;
    const { when, voterDownMs = 0 } = request?.promotion ?? {};
    if (when !== PromoteWhen.VOTER_DOWN) return undefined;
    const reachable = this.context.quorum.reachableIds();
    const now = this.context.options.clock();
    // A cut may take a spare together with the voter. After the repair, the voter gets the full time to return.
    if (!wayOf(record).catchUp.every((id) => reachable.has(id))) this.downSinceMs.clear();
    for (const id of watchedVoters(from, to)) {
      if (reachable.has(id) && this.context.progresses.stalledMs(id) === undefined) this.downSinceMs.delete(id);
      else if (!this.downSinceMs.has(id)) this.downSinceMs.set(id, now);
    }
    const [id, sinceMs] = [...this.downSinceMs].find(([, since]) => now - since >= voterDownMs) ?? [];
    if (sinceMs === undefined) return undefined;
    return `voter ${id} has been down for ${formatDuration(now - sinceMs)}: the new voters are promoted`;
  }

  private reportProgress(record: ChangeRecord, step: Wait, isForNodes: boolean): void {
    const now = this.context.options.clock();
    if (now - this.reportedAtMs < PROGRESS_EVENT_MS) return;
    this.reportedAtMs = now;
    if (isForNodes || step.for === 'promotion') {
      const { all, behind } = this.watch(record).poll();
      const nodes = behind.map(({ id }) => {
        const link = this.context.linkTo(id);
        const name = nodeName(this.context, id);
        return link?.error && !link.connected ? `${name} (${link.error})` : name;
      });
      const text = isForNodes ? `waiting for ${nodes.join(', ')}` : step.text;
      this.events.publishProgress(record, { text, catchUp: all });
    } else {
      const quorums = isObstacle(step) ? [] : quorumAcks(this.context);
      this.events.publishProgress(record, { text: step.text, quorums });
    }
  }

  private watch(record: ChangeRecord): CatchUpWatch {
    const isForSpares = isTarget(record, this.context.applied.confState);
    if (this.catchUp?.isForSpares !== isForSpares) this.catchUp = new CatchUpWatch(this.context, record, isForSpares);
    return this.catchUp;
  }

  private async handOver(record: ChangeRecord, candidates: readonly number[]): Promise<void> {
    const { context } = this;
    this.isHandingOver = true;
    try {
      const successor = bestSuccessor(context, candidates, goalOf(record));
      await requireCaughtUp(context, successor);
      await transferLeadership(context, successor);
    } catch (thrown) {
      this.handOvers.failed++;
      context.options.logger.warn('the leadership was not handed over', { change: this.id, reason: messageOf(thrown) });
      // Pause before the next attempt.
      await context.conditions.until(context.electionTimer(1)).catch(() => {});
    }
    this.isHandingOver = false;
  }

  /** Records the phase if it is new. Returns false if the core dropped that proposal. */
  private enterPhase(record: ChangeRecord, step: Pick<ChangeRecord, 'phase' | 'text'>): boolean {
    return record.phase === step.phase || this.recordPhase(step);
  }

  private recordPhase({ phase, text }: Pick<ChangeRecord, 'phase' | 'text'>): boolean {
    return this.propose({ $case: 'advanceChange', value: { ...this.stamp(), phase, text } });
  }

  private end(result: ChangeResult, errorCode: string, text: string): void {
    this.propose({ $case: 'endChange', value: { ...this.stamp(), result, errorCode, text } });
  }

  private stamp(): { id: string; atMs: number } {
    return { id: this.id, atMs: this.context.clusterTimeMs() };
  }

  private propose(command: Control): boolean {
    return this.append(() => this.context.core.propose(EMPTY, encodeCommands([controlProposal(command)])));
  }

  /** Returns false if the core dropped the proposal. A later turn then decides again. */
  private append(propose: () => void): boolean {
    const { core, options, wake } = this.context;
    const reason = dropReason(propose);
    if (reason !== undefined) {
      options.logger.debug('a step of the change was postponed', { change: this.id, reason });
      return false;
    }
    this.awaited = core.raft.raftLog.lastIndex();
    this.waitingSinceMs = undefined;
    wake();
    return true;
  }
}

function isObstacle(step: NextStep): boolean {
  return step.kind === 'wait' && (step.for === 'links' || step.for === 'paused');
}

/** Whether a step promotes learners, or first reports them as ready for that. */
function approvesVoters(record: ChangeRecord, step: NextStep): boolean {
  if (step.kind === 'wait') return step.for === 'promotion' && record.phase !== ChangePhase.READY;
  const changesVoters =
    step.kind === 'propose' && [ChangePhase.ENTERING_JOINT, ChangePhase.CHANGING].includes(step.phase);
  return changesVoters && wayOf(record).catchUp.length > 0;
}

/** Whether an unknown round trip may be critical. Two nodes within half that limit of the leader are near enough. */
function mayBeTooFar(context: NodeContext, voters: readonly number[]): boolean {
  const { criticalMs } = roundTripLimits(context.electionTimeoutMs);
  const far = voters
    .flatMap((id) => context.linkTo(id) ?? [])
    .filter(({ baseRttMs, rttMs = 0 }) => (baseRttMs ?? rttMs) > criticalMs / 2);
  if (far.length === 0) return false;
  return far.some(({ baseRttMs }) => baseRttMs === undefined) || lacksRoundTrips(successionOf(context), voters);
}
