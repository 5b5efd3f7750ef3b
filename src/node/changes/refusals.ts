import { RaftctlError } from '../../base/errors.js';
import { ChangePhase, type ChangeRecord, ChangeResult } from '../../gen/raftctl/v1/member.js';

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
