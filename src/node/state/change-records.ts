import { ConfChangeTransition, type ConfChangeV2, type ConfState } from '../../gen/raft/v1/raft.js';
import type { BeginChange } from '../../gen/raftctl/v1/control.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import { ChangePhase, ChangeRecord, ChangeResult, type MembershipContext } from '../../gen/raftctl/v1/member.js';
import { isBeyondAbort, settledSets, waitsForPromotion } from '../../planning/members/index.js';
import { configuredIds } from '../../raft/conf-change.js';
import type { AppliedMark, StateTxn, StateView } from '../ports.js';
import { appendEvent, type NewEvent } from './history-records.js';
import { type Control, type ControlOutcome, KeyspacePrefix, scopedTxn, scopedView, u64Bytes } from './keyspace.js';

// One record per membership change, keyed by the index of the entry that began it. Only the newest can be running. The
// texts built here are replicated state: rewording them would make the state hashes of two versions differ.

/** Ended changes that are kept, and as many requests that changed nothing. Must be the same on all nodes. */
const ENDED_CHANGES_MAX = 128;

/** Records a new change, unless another is running or the configuration has changed since the plan. */
export function beginChange(txn: StateTxn, at: AppliedMark, { record }: BeginChange): ControlOutcome {
  if (record === undefined || record.id === '') return { code: 'E_USAGE', message: 'the change has no id' };
  const known = readChanges(txn);
  if (known.some(({ id }) => id === record.id)) return conflict(`membership change ${record.id} already exists`);
  const running = known.find(isRunning);
  if (running !== undefined) return { code: 'E_CHANGE_RUNNING', message: `membership change ${running.id} is running` };
  if (at.configIndex !== record.fromIndex) {
    return conflict(`the configuration index is now ${at.configIndex}, not ${record.fromIndex}`);
  }
  const begun = { ...record, beginIndex: at.index };
  const alike = known.filter((other) => isUnchanged(other) === isUnchanged(begun));
  for (const { beginIndex } of alike.slice(ENDED_CHANGES_MAX)) {
    scopedTxn(txn, KeyspacePrefix.changes).delete(u64Bytes(beginIndex));
  }
  if (isUnchanged(begun)) {
    write(txn, begun);
  } else {
    write(txn, { ...begun, result: ChangeResult.RUNNING });
    addHistory(txn, at, record, { cause: 'begun', atMs: record.startedMs, text: record.text });
  }
  return undefined;
}

/** Applies a step of the running change. A repeated abort or promotion changes nothing. */
export function applyChangeStep(txn: StateTxn, at: AppliedMark, step: ChangeStepCommand): ControlOutcome {
  const { id, atMs } = step.value;
  const running = runningChange(txn, id);
  if (running === undefined) return conflict(`membership change ${id} is not running`);
  const record = { ...running, updatedMs: atMs };
  switch (step.$case) {
    case 'advanceChange':
      write(txn, { ...record, phase: step.value.phase, text: step.value.text });
      break;
    case 'requestAbort': {
      if (record.abortRequested) break;
      if (isBeyondAbort(record, at.confState)) {
        return conflict(`change ${id} has made its last configuration: it can no longer be aborted`);
      }
      const { by, reason } = step.value;
      const text = `the change is to be taken back${by && ` by ${by}`}${reason && `: ${reason}`}`;
      write(txn, { ...record, phase: ChangePhase.ABORTING, text, abortRequested: true, abortReason: reason });
      addHistory(txn, at, record, { cause: 'abort-requested', atMs, text, by, reason });
      break;
    }
    case 'requestPromotion': {
      if (record.promotionRequested) break;
      if (!waitsForPromotion(record)) return conflict(`change ${id} is not waiting for promotion`);
      const { text, by, reason } = step.value;
      write(txn, { ...record, phase: ChangePhase.CATCHING_UP, text, promotionRequested: true });
      addHistory(txn, at, record, { cause: 'promotion-requested', atMs, text, by, reason });
      break;
    }
    case 'endChange': {
      const { result, errorCode, text } = step.value;
      const { phase, cause } = endingOf(result);
      write(txn, { ...record, phase, result, errorCode, text, endedMs: atMs });
      addHistory(txn, at, record, { cause, atMs, text });
    }
  }
  return undefined;
}

type ChangeStepCommand = Control & { $case: 'advanceChange' | 'requestAbort' | 'requestPromotion' | 'endChange' };

function endingOf(result: ChangeResult): { phase: ChangePhase; cause: string } {
  if (result === ChangeResult.DONE) return { phase: ChangePhase.DONE, cause: 'done' };
  if (result === ChangeResult.ABORTED) return { phase: ChangePhase.ABORTED, cause: 'aborted' };
  return { phase: ChangePhase.FAILED, cause: 'failed' };
}

/** A configuration change that is being applied. */
interface AppliedConfiguration {
  readonly index: number;
  readonly term: number;
  readonly change: ConfChangeV2;
  readonly context: MembershipContext;
  readonly before: ConfState;
  /** Undefined if the change was invalid. */
  readonly after: ConfState | undefined;
}

/** Adds a configuration to the history and to the record of its change. */
export function recordConfiguration(txn: StateTxn, applied: AppliedConfiguration): void {
  const { index, context, after } = applied;
  const record = runningChange(txn, context.changeId);
  if (after === undefined) {
    if (record !== undefined) write(txn, { ...record, configIndex: index });
    return;
  }
  const { cause, phase, text } = describe(applied, after);
  appendEvent(txn, index, {
    atMs: context.atMs,
    type: EventType.CONFIG,
    term: applied.term,
    cause,
    text,
    changeId: context.changeId,
    confState: after,
    by: record?.request?.by ?? '',
    reason: context.reason,
  });
  if (record === undefined) return;
  const added = newLearners(applied.before, after).filter((id) => !record.addedLearners.includes(id));
  write(txn, {
    ...record,
    phase: phase ?? record.phase,
    text,
    configIndex: index,
    addedLearners: [...record.addedLearners, ...added],
    updatedMs: context.atMs,
  });
}

/** All recorded changes, newest first. */
export function readChanges(view: StateView): ChangeRecord[] {
  const records = scopedView(view, KeyspacePrefix.changes).range({ start: new Uint8Array(), reverse: true });
  return Array.from(records, ({ value }) => ChangeRecord.decode(value));
}

/** The newest change, which is the only one that can be running. */
export function newestChange(view: StateView): ChangeRecord | undefined {
  const [newest] = scopedView(view, KeyspacePrefix.changes).range({ start: new Uint8Array(), reverse: true, limit: 1 });
  return newest === undefined ? undefined : ChangeRecord.decode(newest.value);
}

/** Whether a change has not ended. */
export function isRunning({ result }: Pick<ChangeRecord, 'result'>): boolean {
  return result === ChangeResult.RUNNING;
}

/** The configuration that a successful change has made. Later changes may have replaced it. */
export function configurationAfter({ result, configIndex, to }: ChangeRecord) {
  return result === ChangeResult.DONE && configIndex > 0 && to ? { configIndex, confState: to } : undefined;
}

/** Whether the request had nothing to change, and is recorded only to recognize retries. */
export function isUnchanged({ result, configIndex, steps }: ChangeRecord): boolean {
  return result === ChangeResult.DONE && configIndex === 0 && steps.length === 0;
}

function runningChange(txn: StateTxn, id: string): ChangeRecord | undefined {
  const newest = newestChange(txn);
  return newest !== undefined && newest.id === id && isRunning(newest) ? newest : undefined;
}

function conflict(message: string): ControlOutcome {
  return { code: 'E_CONFLICT', message };
}

function write(txn: StateTxn, record: ChangeRecord): void {
  scopedTxn(txn, KeyspacePrefix.changes).put(u64Bytes(record.beginIndex), ChangeRecord.encode(record).finish());
}

function addHistory(txn: StateTxn, at: AppliedMark, record: ChangeRecord, event: Omit<NewEvent, 'type'>): void {
  const { by = '', reason = '' } = record.request ?? {};
  appendEvent(txn, at.index, { type: EventType.CHANGE, term: at.term, changeId: record.id, by, reason, ...event });
}

/** The history's cause and text for a configuration, and the phase that it begins, if any. */
function describe({ change, before }: AppliedConfiguration, after: ConfState) {
  const [wasJoint, isJoint] = [before, after].map(({ votersOutgoing }) => votersOutgoing.length > 0);
  if (isJoint && !wasJoint) {
    const halves = `${list(after.votersOutgoing)} and ${list(after.voters)}`;
    const text = `joint: commits and elections need a majority of ${halves}`;
    return { cause: 'entered-joint', text, phase: ChangePhase.JOINT };
  }
  if (wasJoint && !isJoint) {
    const isBack = change.transition === ConfChangeTransition.ROLLBACK;
    if (isBack) return { cause: 'rolled-back', text: `rolled back: the voters are ${list(after.voters)} again` };
    const text = `the joint configuration is left: the voters are ${list(after.voters)}`;
    return { cause: 'left-joint', text, phase: ChangePhase.VERIFYING };
  }
  const added = newLearners(before, after);
  if (added.length > 0) return { cause: 'changed', text: `learner ${added.join(', ')} is added` };
  const gone = [...configuredIds(before)].filter((id) => !configuredIds(after).has(id));
  if (gone.length > 0) return { cause: 'changed', text: `node ${gone.join(', ')} is removed` };
  const { voters, learners } = settledSets(after);
  return { cause: 'changed', text: `the voters are ${list(voters)}, the learners ${list(learners)}` };
}

/** Learners that were not members before. */
function newLearners(before: ConfState, after: ConfState): number[] {
  const known = configuredIds(before);
  return [...after.learners, ...after.learnersNext].filter((id) => !known.has(id));
}

function list(ids: readonly number[]): string {
  return `{${ids.join(',')}}`;
}
