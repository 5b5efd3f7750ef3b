import { RaftctlError } from '../../base/errors.js';
import { ChangePhase, type ChangeRecord, ChangeResult } from '../../gen/raftctl/v1/member.js';
import { waitsForPromotion } from '../../membership/index.js';

/** Whether a change stays joint until somebody leaves it. */
export function staysJoint({ request, phase }: ChangeRecord): boolean {
  return request?.explicitLeave === true && phase === ChangePhase.JOINT;
}

/** What a call ends with whose node leads no more. */
export function leadershipLost(): RaftctlError {
  return outcomeUnknown('the leadership was lost');
}

/** The change may or may not go on. @param why what came between */
export function outcomeUnknown(why: string): RaftctlError {
  return new RaftctlError('E_OUTCOME_UNKNOWN', `${why}: the change may or may not go on`, {
    changed: 'unknown',
    retryable: true,
    hint: 'raftctl member change status',
  });
}

/** @param id empty: the one that runs */
export function notFound(id: string): RaftctlError {
  const message = id === '' ? 'no change of the members is running' : `there is no change ${id} of the members`;
  return new RaftctlError('E_NOT_FOUND', message, { hint: 'raftctl member change list' });
}

/** An abort that comes when there is nothing to take back any more. */
export function tooLate({ id, result, phase }: ChangeRecord): RaftctlError {
  const state = result === ChangeResult.RUNNING ? ChangePhase[phase] : ChangeResult[result];
  const message = `change ${id} cannot be taken back any more: it is ${state.toLowerCase()}`;
  // Of one that was aborted nothing is left to revert.
  const more = result === ChangeResult.ABORTED ? {} : { hint: `raftctl member change revert ${id}` };
  return new RaftctlError('E_CONFLICT', message, more);
}

/** Whether a change has come as far as it goes by itself for now: who follows it need not wait for more. */
export function rests(record: ChangeRecord): boolean {
  return staysJoint(record) || waitsForPromotion(record);
}

/**
 * @param whileLeft what it ends with where the change stays joint until somebody leaves it
 * @throws RaftctlError E_CHANGE_RUNNING, or `whileLeft`
 */
export function refuseWhileRunning(running: ChangeRecord, whileLeft: 'E_CHANGE_RUNNING' | 'E_JOINT'): never {
  const { id } = running;
  if (staysJoint(running)) {
    throw new RaftctlError(whileLeft, `the configuration is joint: change ${id} waits to be left`, {
      hint: `raftctl member change leave ${id}, or back: raftctl member change abort ${id}`,
    });
  }
  if (waitsForPromotion(running)) {
    throw new RaftctlError('E_CHANGE_RUNNING', `change ${id} of the members is running: ${running.text}`, {
      hint: `raftctl member change status ${id}, or back: raftctl member change abort ${id}`,
    });
  }
  throw new RaftctlError('E_CHANGE_RUNNING', `change ${id} of the members is running`, {
    hint: `raftctl member change watch ${id}`,
  });
}
