import { orError, RaftctlError } from '../../base/errors.js';
import { MAX_LAG_DEFAULT } from '../../base/limits.js';
import { memberWord } from '../../base/member-id.js';
import { MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Transfer } from '../model.js';
import type { EtcdConnection } from './connection.js';
import { findDataProblems } from './divergence.js';
import { toStatus, wireId } from './status.js';
import { newestVoter, type SurveyedMember } from './survey.js';

/**
 * Moves the leadership, by default to the most up-to-date voter.
 * @param maxLag how many committed entries the new leader may have left to apply
 */
export async function transferLeader(
  connection: EtcdConnection,
  target?: string,
  maxLag = MAX_LAG_DEFAULT,
): Promise<Transfer> {
  // This waits for an election that is in progress.
  const { commit, term } = toStatus(await connection.call('leader', MaintenanceService.status, {}));
  const { members, leader } = await connection.survey();
  if (leader === undefined) {
    throw new RaftctlError('E_NO_LEADER', 'there is no leader', { retryable: true, hint: 'raftctl doctor' });
  }
  const from = leader.id;
  if (target === from) return { from, to: from, term, elapsedMs: 0, unchanged: true };
  const others = members.filter(({ id }) => id !== from);
  const problems = await findDataProblems(connection, members);
  const following = others.filter(({ status }) => status?.leader === from);
  const successor =
    target === undefined
      ? (newestVoter(following.filter(({ id }) => !problems.has(id))) ?? newestVoter(following))
      : others.find(({ id }) => id === target);
  if (successor === undefined) {
    throw target === undefined
      ? new RaftctlError('E_REFUSED', 'no other voter answers and follows the leader', { hint: 'raftctl status' })
      : new RaftctlError('E_NOT_FOUND', `there is no member ${target}`, { hint: 'raftctl member list' });
  }
  const [to, name] = [successor.id, memberWord(successor.id, members)];
  checkSuccessor(successor, name, commit, maxLag);
  if (problems.has(to)) {
    const message = `${problems.get(to)}, and a leader sends its data to other members`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl doctor' });
  }

  const startMs = performance.now();
  const result = await orError(connection.change('leader', MaintenanceService.moveLeader, { targetID: wireId(to) }));
  const elapsedMs = Math.round(performance.now() - startMs);
  if (result instanceof RaftctlError && result.changed === 'no') throw result;
  // A call that timed out may have worked.
  const own = await orError(connection.call(to, MaintenanceService.status, {}).then(toStatus));
  if (own instanceof RaftctlError || own.leader !== to) {
    const facts = [result, own].flatMap((answer) => (answer instanceof RaftctlError ? answer.message : []));
    const hint = 'raftctl leader show';
    throw new RaftctlError('E_TRANSFER_TIMEOUT', `${name} has not taken over`, { facts, hint, changed: 'unknown' });
  }
  return { from, to, term: own.term, elapsedMs, unchanged: false };
}

/** etcd itself would try a dead voter, and drop all writes for an election timeout. */
function checkSuccessor({ isLearner, status, error }: SurveyedMember, name: string, commit: number, maxLag: number) {
  if (isLearner) {
    const hint = `raftctl member promote ${name}`;
    throw new RaftctlError('E_TARGET_LEARNER', `${name} is a learner: only a voter can lead`, { hint });
  }
  const hint = 'raftctl status';
  if (status === undefined) {
    throw new RaftctlError('E_REFUSED', `${name} does not answer`, { facts: error ? [error.message] : [], hint });
  }
  if (status.leader === undefined)
    throw new RaftctlError('E_REFUSED', `${name} has no contact with the leader`, { hint });
  const lag = commit - status.applied;
  if (lag > maxLag) throw new RaftctlError('E_TARGET_LAG', `${name} lags by ${lag}; the limit is ${maxLag}`, { hint });
}
