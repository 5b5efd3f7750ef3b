import { RaftctlError } from '../../base/errors.js';
import { ConfChangeTransition, ConfChangeV2 } from '../../gen/raft/v1/raft.js';
import {
  type AbortChangeRequest,
  type AbortChangeResponse,
  ChangePhase,
  ChangeRecord,
  ChangeResult,
  MembershipContext,
  type PromoteChangeRequest,
  type PromoteChangeResponse,
} from '../../gen/raftctl/v1/member.js';
import { isBeyondAbort, settledSets, waitsForPromotion } from '../../planning/members/index.js';
import { EMPTY } from '../../raft/messages.js';
import type { CallOptions, Configuration } from '../api.js';
import type { Proposing } from '../calls/proposing.js';
import type { NodeContext } from '../context.js';
import { dropReason } from '../loop/core.js';
import { configurationAfter, isRunning } from '../state/change-records.js';
import type { AppliedChanges } from './applied-changes.js';
import type { ChangeExecutor } from './executor.js';
import { leadershipLost, notWaiting, runningError, staysJoint, tooLate, waitLimits } from './refusals.js';
import { changeStatusOf, electionObstacle } from './situation.js';

/**
 * An operator's requests to a running change: abort, promote, or leave the joint configuration. Each call records the
 * request, and the executor acts on it. An empty id means the running change.
 */
export class OperatorSteps {
  constructor(
    private readonly context: NodeContext,
    private readonly proposing: Proposing,
    private readonly records: AppliedChanges,
    private readonly executor: ChangeExecutor,
  ) {}

  /**
   * Without a leader, this node only notes the abort, and proposes it if it becomes the next leader.
   * @throws RaftctlError E_NOT_FOUND, E_CONFLICT if it is too late, E_REFUSED if no old voter could lead, and as
   * `Proposing.propose`
   */
  async abort(request: AbortChangeRequest, call: CallOptions = {}): Promise<AbortChangeResponse> {
    const { context, records } = this;
    const { raft } = context.core;
    if (!context.isLeader && raft.leaderId !== 0) throw context.notLeaderError();
    const canPropose = context.isLeader && context.quorum.isReachable;
    // The change itself may be transferring the leadership, which blocks proposals for a moment.
    if (canPropose) await context.untilLeaderReady(waitLimits(call), () => raft.leadTransferee === 0);
    const unmanaged = canPropose && request.id === '' && this.unmanagedJoint();
    if (unmanaged) return { change: await this.rollBack(unmanaged, call), notedOnly: false };
    const record = records.require(request.id);
    if (!isRunning(record)) throw tooLate(record);
    const value = { ...request, id: record.id, atMs: context.clusterTimeMs() };
    if (!canPropose) {
      if (isBeyondAbort(record, context.applied.confState)) throw tooLate(record);
      if (!record.abortRequested) this.executor.notedAbort = value;
      const { change = record, abortObstacle } = changeStatusOf(context, record, records.stillMs);
      const text = `node ${context.options.id} will try to abort it if it becomes the leader: ${abortObstacle}`;
      return { change: { ...change, text }, notedOnly: true };
    }
    if (!record.abortRequested) {
      this.requireElectable(context.applied.confState.votersOutgoing);
      await this.proposing.proposeControl({ $case: 'requestAbort', value }, call).catch((thrown) => {
        const isLate = thrown instanceof RaftctlError && thrown.code === 'E_CONFLICT';
        throw isLate ? tooLate(records.find(record.id) ?? record) : thrown;
      });
    }
    return { change: records.find(record.id), notedOnly: false };
  }

  /** Idempotent. @throws RaftctlError E_NOT_FOUND, E_CONFLICT if the change is not waiting for promotion */
  async promote({ id, reason, by }: PromoteChangeRequest, call: CallOptions = {}): Promise<PromoteChangeResponse> {
    await this.context.untilLeaderReady(waitLimits(call));
    const record = this.records.require(id);
    if (record.promotionRequested) return { change: record };
    if (!waitsForPromotion(record)) throw notWaiting(record);
    const text = `to be promoted${by && ` by ${by}`}${reason && `: ${reason}`}`;
    const value = { id: record.id, text, reason, by, atMs: this.context.clusterTimeMs() };
    await this.proposing.proposeControl({ $case: 'requestPromotion', value }, call);
    return { change: this.records.find(record.id) };
  }

  /**
   * Idempotent with an id.
   * @throws RaftctlError E_NOT_FOUND, E_NOT_JOINT; E_CHANGE_RUNNING if it leaves by itself; E_REFUSED if no node could lead
   */
  async leaveJoint(id: string, call: CallOptions = {}): Promise<Configuration> {
    const { context } = this;
    await context.untilLeaderReady(waitLimits(call));
    const record = id === '' ? this.records.running : this.records.require(id);
    const hasLeft = record?.phase === ChangePhase.VERIFYING || record?.phase === ChangePhase.DONE;
    if (id !== '' && hasLeft && record.request?.explicitLeave)
      return configurationAfter(record) ?? this.configuration();
    if (id === '' && this.unmanagedJoint()) return this.leaveUnmanaged(ConfChangeTransition.AUTO, call);
    if (record === undefined || !isRunning(record) || !context.isJoint) {
      const message = 'the configuration is not joint: there is nothing to leave';
      throw new RaftctlError('E_NOT_JOINT', message, { hint: 'raftctl status' });
    }
    if (staysJoint(record)) {
      this.requireElectable(context.applied.confState.voters);
      const text = 'leaving the joint configuration';
      const value = { id: record.id, phase: ChangePhase.LEAVING_JOINT, text, atMs: context.clusterTimeMs() };
      await this.proposing.proposeControl({ $case: 'advanceChange', value }, call);
    } else if (record.phase !== ChangePhase.LEAVING_JOINT) throw runningError(record);
    return this.untilLeft(call);
  }

  /**
   * A joint configuration that an embedding program entered without a change record, presented as a change. It blocks
   * all other changes until an operator leaves it or rolls it back.
   */
  unmanagedJoint(): ChangeRecord | undefined {
    const { confState, configIndex } = this.context.applied;
    if (this.records.running !== undefined || !this.context.isJoint || confState.autoLeave) return undefined;
    const to = settledSets(confState);
    return ChangeRecord.fromPartial({
      from: { voters: confState.votersOutgoing, learners: confState.learners },
      to: { voters: [...to.voters], learners: [...to.learners] },
      phase: ChangePhase.JOINT,
      result: ChangeResult.RUNNING,
      configIndex,
      startedMs: this.context.clusterTimeMs(),
      text: 'the configuration is joint, but no change is running: leave it or abort it',
    });
  }

  private async rollBack(unmanaged: ChangeRecord, call: CallOptions): Promise<ChangeRecord> {
    const { confState, configIndex } = await this.leaveUnmanaged(ConfChangeTransition.ROLLBACK, call);
    const text = `rolled back: the voters are {${confState.voters.join(',')}} again`;
    const endedMs = this.context.clusterTimeMs();
    return { ...unmanaged, phase: ChangePhase.ABORTED, result: ChangeResult.ABORTED, endedMs, text, configIndex };
  }

  private leaveUnmanaged(transition: ConfChangeTransition, call: CallOptions): Promise<Configuration> {
    const { core, wake } = this.context;
    const context = MembershipContext.encode(
      MembershipContext.fromPartial({ atMs: this.context.clusterTimeMs() }),
    ).finish();
    const change = ConfChangeV2.fromPartial({ transition, context });
    const refusal = core.confChangeRefusal(change) ?? dropReason(() => core.proposeConfChange(EMPTY, change));
    if (refusal !== undefined) {
      const message = `the joint configuration cannot be left just now: ${refusal}`;
      throw new RaftctlError('E_CONFLICT', message, { retryable: true });
    }
    wake();
    return this.untilLeft(call);
  }

  /** The request to leave or abort cannot be withdrawn, so it is refused while these voters could not take over. */
  private requireElectable(voters: readonly number[]): void {
    const obstacle = electionObstacle(this.context, voters);
    if (obstacle === undefined) return;
    throw new RaftctlError('E_REFUSED', `writes would stop: ${obstacle.text}`, { hint: obstacle.remedy });
  }

  private untilLeft(call: CallOptions): Promise<Configuration> {
    return this.context.conditions.until(() => {
      if (!this.context.isJoint) return this.configuration();
      if (!this.context.isLeader) throw leadershipLost();
      return undefined;
    }, waitLimits(call));
  }

  private configuration(): Configuration {
    const { configIndex, confState } = this.context.applied;
    return { configIndex, confState };
  }
}
