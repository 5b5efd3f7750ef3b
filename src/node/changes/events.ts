import { type ErrorCode, errorCodes } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import {
  ChangeMembersResponse,
  ChangePhase,
  type ChangePlan,
  type ChangeRecord,
  ChangeResult,
} from '../../gen/raftctl/v1/member.js';
import type { CallOptions } from '../api.js';
import type { NodeContext } from '../context.js';
import { configurationAfter, isRunning, isUnchanged } from '../state/change-records.js';
import type { AppliedChanges } from './applied-changes.js';
import { planOf } from './planning.js';
import { isPaused, leadershipLost, waitLimits } from './refusals.js';

/** The events of one change, as a caller receives them. */
export type ChangeStream = AsyncIterable<ChangeMembersResponse>;

/** A subscription to one change, with its unread events. */
interface Watcher {
  readonly id: string;
  readonly events: ChangeMembersResponse[];
}

type Stage = Pick<ChangeRecord, 'id' | 'phase' | 'text'>;

/** Streams the events of membership changes to the callers that follow them. */
export class ChangeEvents {
  private readonly watchers = new Set<Watcher>();

  constructor(
    private readonly context: NodeContext,
    private readonly records: AppliedChanges,
  ) {}

  /** Streams the state of a change, then its events until it ends. Throws E_NOT_LEADER, E_NOT_FOUND, as `follow`. */
  async *watch(id: string, call: CallOptions = {}): ChangeStream {
    await this.context.untilLeaderReady(waitLimits(call));
    const record = this.records.require(id);
    const state = this.event(record, { plan: planOf(record), ...configurationAfter(record) });
    yield* this.follow(this.subscribe(record.id, state), call);
  }

  /** Answers the retry of a recorded request. */
  async *answerRetry(record: ChangeRecord, call: CallOptions): ChangeStream {
    if (isUnchanged(record)) yield this.planned(planOf(record), true);
    else yield* this.resume(record, call);
  }

  /** Streams the plan and state of a change that has begun, then its events until it ends or pauses. */
  async *resume(record: ChangeRecord, call: CallOptions): ChangeStream {
    const state = this.event(record, configurationAfter(record));
    yield* this.follow(this.subscribe(record.id, this.planned(planOf(record)), state), call, isPaused);
  }

  /** Queues `events`, and from now on each event of the change. */
  subscribe(id: string, ...events: ChangeMembersResponse[]): Watcher {
    const watcher = { id, events };
    this.watchers.add(watcher);
    return watcher;
  }

  unsubscribe(watcher: Watcher): void {
    this.watchers.delete(watcher);
  }

  /**
   * Streams a watcher's events until the change ends or `isEnough` holds, and then unsubscribes.
   * @throws RaftctlError the error of a failed change; E_OUTCOME_UNKNOWN if this node loses the leadership
   */
  async *follow(watcher: Watcher, { signal }: CallOptions, isEnough?: (record: ChangeRecord) => boolean): ChangeStream {
    const { context } = this;
    try {
      do {
        for (let event = watcher.events.shift(); event !== undefined; event = watcher.events.shift()) yield event;
        const record = this.records.find(watcher.id);
        if (signal?.aborted || record === undefined) return;
        if (record.result === ChangeResult.FAILED) throw failureOf(record);
        if (!isRunning(record) || isEnough?.(record)) return;
        if (!context.isLeader) throw leadershipLost();
        await context.conditions.untilOrAborted(() => watcher.events.length > 0 || !context.isLeader, signal);
      } while (!signal?.aborted);
    } finally {
      this.unsubscribe(watcher);
    }
  }

  onRecord(record: ChangeRecord): void {
    const { id, phase, text } = record;
    this.context.options.logger.info('membership change', { change: id, phase: ChangePhase[phase], text });
    // Streams already begin with a `planned` event.
    if (phase === ChangePhase.PLANNED) return;
    for (const watcher of this.watchers) if (watcher.id === id) watcher.events.push(this.event(record));
  }

  /** Progress goes only to watchers that have read everything, so that unread events do not pile up. */
  publishProgress(stage: Stage, details: Partial<ChangeMembersResponse>): void {
    const event = this.event(stage, details);
    for (const { id, events } of this.watchers) if (id === stage.id && events.length === 0) events.push(event);
  }

  planned(plan: ChangePlan, unchanged = false): ChangeMembersResponse {
    return this.event({ id: plan.changeId, phase: ChangePhase.PLANNED, text: 'planned' }, { plan, unchanged });
  }

  private event({ id, phase, text }: Stage, details?: Partial<ChangeMembersResponse>): ChangeMembersResponse {
    const { configIndex, confState } = this.context.applied;
    const emptyLearners = confState.learners.filter((learner) => this.isEmpty(learner));
    const state = { changeId: id, phase, text, configIndex, confState, emptyLearners };
    return { ...ChangeMembersResponse.create(state), ...details };
  }

  /** The leader records the data directory of a member soon after its first acknowledgement. */
  private isEmpty(id: number): boolean {
    return this.context.memberById(id)?.instance === undefined && this.context.matchOf(id) === 0;
  }
}

function failureOf({ id, errorCode, text, addedLearners }: ChangeRecord): RaftctlError {
  const code = Object.hasOwn(errorCodes, errorCode) ? (errorCode as ErrorCode) : 'E_INTERNAL';
  const hint =
    addedLearners.length === 0
      ? `fix the cause and run the command again; for details: raftctl member change status ${id}`
      : `fix the cause and run the command again, or undo it: raftctl member remove ${addedLearners.join(' ')}`;
  return new RaftctlError(code, text, { changed: 'yes', hint });
}
