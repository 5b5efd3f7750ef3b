import { RaftctlError } from '../../base/errors.js';
import {
  type ChangeMembersRequest,
  ChangePlan,
  type ChangeRecord,
  ChangeResult,
  type GetChangeResponse,
} from '../../gen/raftctl/v1/member.js';
import type { CallOptions } from '../api.js';
import type { Proposing } from '../calls/proposing.js';
import type { NodeContext } from '../context.js';
import type { Announcements } from '../members/roster.js';
import { AppliedChanges } from './applied-changes.js';
import { ChangeEvents, type ChangeStream } from './events.js';
import { ChangeExecutor } from './executor.js';
import { OperatorSteps } from './operator-steps.js';
import {
  answersRequest,
  differsInPromotion,
  newChange,
  planHash,
  planningFacts,
  planOf,
  planRequest,
  requireJoinable,
  requireNeverJoined,
  requirePlan,
  requireSameChange,
  requireSameTarget,
  sameChange,
} from './planning.js';
import { isPaused, runningError, waitLimits } from './refusals.js';
import { absentNodes, changeStatusOf, currentText, hasHeardPeers } from './situation.js';

/**
 * Plans and begins membership changes. A change is a replicated record (state/change-records.ts) that the leader
 * carries out (executor.ts). It continues if its caller goes away or the leader changes.
 *
 * ```
 *   change() ─► plan ─► BeginChange ────┐                    ┌─► events.ts
 *   operator-steps.ts ─► RequestAbort … ┼─► log ─► record ───┤
 *                                       │                    └─► executor.ts ─┐
 *                                       └── AdvanceChange, configurations, EndChange
 * ```
 */
export class MembershipChanges {
  readonly records: AppliedChanges;
  readonly events: ChangeEvents;
  readonly executor: ChangeExecutor;
  readonly steps: OperatorSteps;

  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
    private readonly announcements: Announcements,
  ) {
    this.records = new AppliedChanges(context, (record) => this.events.onRecord(record));
    this.events = new ChangeEvents(context, this.records);
    this.executor = new ChangeExecutor(context, this.records, this.events);
    this.steps = new OperatorSteps(context, proposing, this.records, this.executor);
  }

  /**
   * Plans a change. Unless it is a dry run, begins it and streams its events.
   * @throws RaftctlError E_NOT_LEADER, E_USAGE, E_CONFLICT, E_CHANGE_RUNNING, E_REFUSED, E_NO_SPACE before anything
   * is changed; E_CHANGE_FAILED if a new voter did not catch up; E_OUTCOME_UNKNOWN if the leadership was lost
   */
  async *change(
    { joinedChangeId, answerLost, ...request }: ChangeMembersRequest,
    call: CallOptions = {},
  ): ChangeStream {
    const { context, records, events } = this;
    const id = request.requestId || Math.floor(context.options.random() * 2 ** 52).toString(16);
    // Any node can answer the retry of a change that has ended.
    if (request.dryRun || !records.hasEnded(id))
      await context.untilLeaderReady(waitLimits(call), () => hasHeardPeers(context));
    const known = records.find(id);
    requireSameChange(known, request);
    const joined = joinedChangeId ? records.require(joinedChangeId) : undefined;
    requireSameTarget(joined, request);
    if (known !== undefined && joined === undefined && !request.dryRun) return yield* events.answerRetry(known, call);
    const other = joined ?? this.equivalentChange(request);
    if (other !== undefined) {
      if (request.dryRun) yield events.planned(planOf(other));
      else yield* this.join(other, id, request, call);
      return;
    }
    // Nothing is awaited from here to the proposal, so the checks still hold when it is made.
    const facts = planningFacts(context, this.announcements, records.running?.id ?? '');
    const planned = planRequest(facts, request, records.list(1)[0]);
    const plan = { ...planned.plan, changeId: id, hash: planHash(planned.plan) };
    const first = events.planned(plan, planned.unchanged);
    requirePlan(request, plan);
    if (!planned.unchanged) context.space.requireForControl(context.quorum.blockingFullDisks);
    if (request.dryRun) return yield first;
    if (records.running !== undefined) throw this.refusal(records.running, request);
    if (answerLost && !planned.unchanged) requireNeverJoined(records.list(0), request);
    if (planned.refusal !== undefined) {
      yield first;
      throw planned.refusal;
    }
    const watcher = events.subscribe(id);
    try {
      // A request with nothing to change is recorded too, so that a late retry cannot undo a later change.
      const faster = await this.begin(
        newChange(id, this.marked(request), planned, context.clusterTimeMs()),
        request,
        call,
      );
      if (faster !== undefined) return yield* this.join(faster, id, request, call);
      yield first;
      if (!planned.unchanged) yield* events.follow(watcher, call, isPaused);
    } finally {
      events.unsubscribe(watcher);
    }
  }

  /** An empty id means the running change, or else the last one. @throws RaftctlError E_NOT_FOUND */
  get(id: string): GetChangeResponse {
    const { context, records } = this;
    const latest = id === '' ? (this.steps.unmanagedJoint() ?? records.list(1)[0]) : undefined;
    if (id === '' && latest === undefined) throw new RaftctlError('E_NOT_FOUND', 'there was no membership change yet');
    const { execution, notedAbort } = this.executor;
    const record = latest ?? records.require(id);
    const status = changeStatusOf(context, record, records.stillMs, execution);
    if (notedAbort?.id !== record.id || record.abortRequested) return status;
    const { change = record } = status;
    const note = `node ${context.options.id} will try to abort it if it becomes the leader, as ${notedAbort.by || 'a caller'} asked`;
    return { ...status, change: { ...change, text: `${change.text}; ${note}` } };
  }

  /** The running change, as a status reports it. */
  current(): ChangeRecord | undefined {
    const { running } = this.records;
    return running && { ...running, text: currentText(this.context, running, this.executor.execution?.catchUp) };
  }

  /** The unreachable nodes that the running change waits for. */
  absent(): string[] {
    return absentNodes(this.context, this.executor.execution?.catchUp);
  }

  /** The request as it is recorded. A member without the feature would drop the mark, and its state would differ. */
  private marked(request: ChangeMembersRequest): ChangeMembersRequest {
    return { ...request, reverts: this.context.allSupport('revert-marks') ? (request.reverts ?? '') : undefined };
  }

  private refusal(running: ChangeRecord, request: ChangeMembersRequest): RaftctlError {
    const error = runningError(running, this.absent());
    if (!differsInPromotion(running, request)) return error;
    const follow = `to follow it: raftctl member change watch ${running.id}`;
    return error.with({ facts: ['it has the same target, but a different --promote-when', follow, ...error.facts] });
  }

  /** Appends the record. If another caller began an equivalent change first, returns that change. */
  private async begin(record: ChangeRecord, request: ChangeMembersRequest, call: CallOptions) {
    try {
      await this.proposing.proposeControl({ $case: 'beginChange', value: { record } }, call);
      return undefined;
    } catch (thrown) {
      // The same request may have arrived twice at once.
      if (sameChange(this.records.find(record.id)?.request, request)) return undefined;
      if (!(thrown instanceof RaftctlError && ['E_CHANGE_RUNNING', 'E_CONFLICT'].includes(thrown.code))) throw thrown;
      const other = this.equivalentChange(request);
      if (other !== undefined) return other;
      const { running } = this.records;
      throw running === undefined ? thrown : runningError(running);
    }
  }

  private equivalentChange(request: ChangeMembersRequest): ChangeRecord | undefined {
    const found = this.records.list(1).find((newest) => answersRequest(newest, request, this.context.applied));
    if (found !== undefined) requireJoinable(found, request);
    return found;
  }

  /** Follows another caller's change. After a success, records the request, so a retry cannot undo a later change. */
  private async *join(other: ChangeRecord, id: string, request: ChangeMembersRequest, call: CallOptions): ChangeStream {
    yield* this.events.resume(other, call);
    const ended = this.records.find(other.id);
    if (ended?.result !== ChangeResult.DONE || this.records.find(id) !== undefined || call.signal?.aborted) return;
    const { to, configIndex, updatedMs, members } = ended;
    const plan = ChangePlan.fromPartial({ from: to, to, configIndex, members });
    const record = newChange(id, this.marked(request), { plan, unchanged: true }, updatedMs);
    await this.proposing.proposeControl({ $case: 'beginChange', value: { record } }, call).catch((thrown) => {
      // The caller already has its answer.
      if (!(thrown instanceof RaftctlError)) throw thrown;
    });
  }
}
