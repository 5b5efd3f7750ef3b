import { type ErrorCode, errorCodes } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import {
  type ChangeMembersResponse,
  ChangePhase,
  ChangePlan,
  type ChangeRecord,
  ChangeResult,
} from '../../gen/raftctl/v1/member.js';
import type { CallOptions } from '../api.js';
import type { NodeContext } from '../context.js';
import { isRunning } from '../state/change-records.js';
import type { AppliedChanges, AppliedConfState } from './applied-changes.js';
import { planHash } from './planning.js';
import { leadershipLost } from './refusals.js';

/** What an event may say beside its phase. */
export type EventDetails = Partial<Pick<ChangeMembersResponse, 'plan' | 'catchUp' | 'unchanged' | 'quorums'>>;

/** Something that happened to a change, or is happening to it. */
export function changeEvent(
  changeId: string,
  phase: ChangePhase,
  text: string,
  { configIndex, confState }: AppliedConfState,
  details: EventDetails = {},
): ChangeMembersResponse {
  return {
    changeId,
    phase,
    text,
    plan: undefined,
    catchUp: [],
    unchanged: false,
    quorums: [],
    ...details,
    configIndex,
    confState,
  };
}

/** Where a change stands, as an event. */
export function eventOf(record: ChangeRecord, configuration: AppliedConfState): ChangeMembersResponse {
  return changeEvent(record.id, record.phase, record.text, configuration);
}

/** The plan of a change that has begun. What was checked and how safe it was is not remembered. */
export function planOf({ id, fromIndex, from, to, steps, members }: ChangeRecord): ChangePlan {
  const plan = ChangePlan.fromPartial({ configIndex: fromIndex, from, to, steps, members });
  return { ...plan, hash: planHash(plan), changeId: id };
}

/** What a call ends with that watched a change that failed; undefined where it did not fail. */
function failureOf({ id, result, errorCode, text, addedLearners }: ChangeRecord): RaftctlError | undefined {
  if (result !== ChangeResult.FAILED) return undefined;
  const code = Object.hasOwn(errorCodes, errorCode) ? (errorCode as ErrorCode) : 'E_INTERNAL';
  const [learner] = addedLearners;
  const hint =
    learner === undefined
      ? `raftctl member change status ${id}`
      : `put it right and give the same command again, or take it out: raftctl member remove ${learner}`;
  return new RaftctlError(code, text, { changed: 'yes', hint });
}

/** A stream that begins with what is planned shows a change that goes on as planned first. */
export function plannedEvent(record: ChangeRecord, configuration: AppliedConfState): ChangeMembersResponse {
  return changeEvent(record.id, ChangePhase.PLANNED, 'planned', configuration, { plan: planOf(record) });
}

/** One follower of a change, with the events that it has not read. */
interface Watcher {
  readonly id: string;
  readonly events: ChangeMembersResponse[];
}

/** Followers of changes on this node. */
export class ChangeWatchers {
  readonly #watchers = new Set<Watcher>();

  constructor(
    private readonly context: NodeContext,
    private readonly records: Pick<AppliedChanges, 'find'>,
  ) {}

  /** Keeps the events of a change from now on, until `delete`. */
  add(id: string): Watcher {
    const watcher: Watcher = { id, events: [] };
    this.#watchers.add(watcher);
    return watcher;
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  publish(event: ChangeMembersResponse): void {
    for (const watcher of this.#watchers) if (watcher.id === event.changeId) watcher.events.push(event);
  }

  /** Progress goes to followers that have read everything: unread events must not pile up. */
  publishProgress(event: ChangeMembersResponse): void {
    for (const { id, events } of this.#watchers) if (id === event.changeId && events.length === 0) events.push(event);
  }

  /**
   * Tells the events of a change until it has ended.
   * @param isEnough ends the stream where nothing more happens by itself
   * @throws RaftctlError the error that the change ended with; E_OUTCOME_UNKNOWN where this node leads no more
   */
  async *follow(
    watcher: Watcher,
    { signal }: CallOptions,
    isEnough: (record: ChangeRecord) => boolean = () => false,
  ): AsyncIterable<ChangeMembersResponse> {
    const { context } = this;
    const gone = new Error('the watcher has gone');
    while (true) {
      // More may come while one is being read.
      for (let event = watcher.events.shift(); event !== undefined; event = watcher.events.shift()) yield event;
      if (signal?.aborted) return;
      const record = this.records.find(watcher.id);
      if (record === undefined || !isRunning(record)) {
        const failure = record === undefined ? undefined : failureOf(record);
        if (failure !== undefined) throw failure;
        return;
      }
      if (isEnough(record)) return;
      if (!context.isLeader) throw leadershipLost();
      const isNews = () => watcher.events.length > 0 || !context.isLeader || undefined;
      try {
        await context.conditions.until(isNews, { signal, onAbort: () => gone });
      } catch (thrown) {
        if (thrown === gone) return;
        throw thrown;
      }
    }
  }
}
