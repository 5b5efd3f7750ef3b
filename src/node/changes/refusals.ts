import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { ChangePhase, type ChangeRecord, ChangeResult } from '../../gen/raftctl/v1/member.js';
import { forbidsTransfer, waitsForPromotion } from '../../planning/members/index.js';
import type { CallOptions } from '../api.js';
import type { WaitLimits } from '../loop/conditions.js';
import { isRunning } from '../state/change-records.js';

/** Whether a change stays joint until an operator leaves the configuration. */
export function staysJoint({ request, phase }: ChangeRecord): boolean {
  return request?.explicitLeave === true && phase === ChangePhase.JOINT;
}

/** Whether a change is waiting for an operator or a trigger. */
export function isPaused(record: ChangeRecord): boolean {
  return staysJoint(record) || waitsForPromotion(record);
}

/**
 * The refusal of a request while a change is running.
 * @param absent the unreachable nodes that the change waits for
 * @param jointCode the code if the change stays joint
 */
export function runningError(
  running: ChangeRecord,
  absent: readonly string[] = [],
  jointCode: ErrorCode = 'E_CHANGE_RUNNING',
): RaftctlError {
  const { id } = running;
  if (staysJoint(running)) {
    const hint = `raftctl member change leave ${id}, or undo it: raftctl member change abort ${id}`;
    return new RaftctlError(jointCode, `the configuration is joint: change ${id} waits to be left`, { hint });
  }
  const message = `membership change ${id} is running`;
  if (waitsForPromotion(running)) {
    const hint = `raftctl member change status ${id}, or undo it: raftctl member change abort ${id}`;
    return new RaftctlError('E_CHANGE_RUNNING', `${message}: ${running.text}`, { hint });
  }
  const undo = running.phase === ChangePhase.CATCHING_UP ? `, or undo it: raftctl member change abort ${id}` : '';
  if (running.phase === ChangePhase.CATCHING_UP && absent.length > 0) {
    return new RaftctlError('E_CHANGE_RUNNING', message, {
      facts: absent.map((node) => `it waits for ${node}, which does not answer`),
      hint: `start ${absent.length === 1 ? 'that node' : 'those nodes'}, or undo the change: raftctl member change abort ${id}`,
    });
  }
  return new RaftctlError('E_CHANGE_RUNNING', message, { hint: `raftctl member change watch ${id}${undo}` });
}

/** Refuses a leadership transfer if a change forbids it. */
export function requireNoActiveChange(running: ChangeRecord | undefined, absent: readonly string[]): void {
  if (running !== undefined && forbidsTransfer(running)) throw runningError(running, absent, 'E_JOINT');
}

/** The error for an abort that comes too late. */
export function tooLate({ id, result, phase, text }: ChangeRecord): RaftctlError {
  const state = result === ChangeResult.RUNNING ? ChangePhase[phase] : ChangeResult[result];
  const verb = result === ChangeResult.FAILED ? 'has' : 'is';
  const message = `change ${id} can no longer be aborted: it ${verb} ${state.toLowerCase()}`;
  if (result === ChangeResult.ABORTED) return new RaftctlError('E_CONFLICT', message);
  // A failed change may have left nothing to undo, or a recovery may have replaced its members.
  if (result === ChangeResult.FAILED) {
    return new RaftctlError('E_CONFLICT', message, { facts: [text], hint: `raftctl member change status ${id}` });
  }
  return new RaftctlError('E_CONFLICT', message, { hint: `raftctl member change revert ${id}` });
}

/** The error for promoting a change that is not waiting for it. */
export function notWaiting(record: ChangeRecord): RaftctlError {
  const { id, phase, abortRequested } = record;
  const state = ChangePhase[phase].toLowerCase().replaceAll('_', '-');
  return new RaftctlError('E_CONFLICT', `change ${id} is not waiting for promotion: it is ${state}`, {
    hint: isRunning(record) && !abortRequested ? `raftctl member change watch ${id}` : 'raftctl member change list',
  });
}

/** The error for a call whose node lost the leadership. */
export function leadershipLost(): RaftctlError {
  return outcomeUnknown('the leadership was lost');
}

/** Ends a wait with E_OUTCOME_UNKNOWN if the call is cancelled. */
export function waitLimits({ signal }: CallOptions): WaitLimits {
  return { signal, onAbort: () => outcomeUnknown('the caller did not wait for the end') };
}

function outcomeUnknown(why: string): RaftctlError {
  return new RaftctlError('E_OUTCOME_UNKNOWN', `${why}: the change may or may not continue`, {
    changed: 'unknown',
    retryable: true,
    hint: 'raftctl member change status',
  });
}
