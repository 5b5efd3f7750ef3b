import { RaftctlError } from '../../../base/errors.js';
import { MAX_LAG_DEFAULT } from '../../../base/limits.js';
import { majority } from '../../../base/majority.js';
import { wireId } from '../../../base/wide-ids.js';
import { MaintenanceService } from '../../../gen/etcdserverpb/etcd.js';
import type { TransferLeaderResponse } from '../../../gen/raftctl/v1/leader.js';
import type { EtcdConnection } from '../connection.js';
import { orError } from '../errors.js';
import type { SurveyedMember } from '../survey.js';
import { corruptIds } from '../view.js';

/**
 * Moves the leadership, by default to the most up-to-date voter.
 * @param maxLag how many committed entries the new leader may have left to apply
 */
export async function transferLeader(
  connection: EtcdConnection,
  target?: number,
  maxLag = MAX_LAG_DEFAULT,
): Promise<TransferLeaderResponse> {
  // This waits for an election that is in progress.
  const { raftIndex, raftTerm } = await connection.call('leader', MaintenanceService.status, {});
  const { members, leader } = await connection.survey();
  const from = leader?.id ?? 0;
  if (target === from) return { from, to: from, term: raftTerm, elapsedMs: 0, unchanged: true };
  const others = members.filter(({ id }) => id !== from);
  const corrupt = [...corruptIds(members), ...(await unnamedCorruptIds(connection, members))];
  const following = others.filter(({ id, status }) => status?.leader === wireId(from) && !corrupt.includes(id));
  const successor = target === undefined ? newestVoter(following) : others.find(({ id }) => id === target);
  if (successor === undefined) {
    throw target === undefined
      ? new RaftctlError('E_REFUSED', 'no other voter answers and follows the leader', { hint: 'raftctl status' })
      : new RaftctlError('E_NOT_FOUND', `there is no member ${target}`, { hint: 'raftctl member list' });
  }
  checkSuccessor(successor, raftIndex, maxLag);
  if (corrupt.includes(successor.id)) {
    const message = `the data of ${successor.name} is corrupt, and a leader sends its data to other members`;
    throw new RaftctlError('E_REFUSED', message, { hint: 'raftctl doctor' });
  }

  const { id: to, name } = successor;
  const startMs = performance.now();
  const result = await orError(connection.change('leader', MaintenanceService.moveLeader, { targetID: wireId(to) }));
  const elapsedMs = Math.round(performance.now() - startMs);
  if (result instanceof RaftctlError && result.changed === 'no') throw result;
  // A call that timed out may have worked.
  const own = await orError(connection.call(to, MaintenanceService.status, {}));
  if (own instanceof RaftctlError || own.leader !== wireId(to)) {
    const facts = [result, own].flatMap((answer) => (answer instanceof RaftctlError ? answer.message : []));
    const hint = 'raftctl leader show';
    throw new RaftctlError('E_TRANSFER_TIMEOUT', `${name} has not taken over`, { facts, hint, changed: 'unknown' });
  }
  return { from, to, term: own.raftTerm, elapsedMs, unchanged: false };
}

/**
 * If an alarm CORRUPT names no member, returns the voters whose hash differs from that of a majority. The alarm stops
 * all writes, so sound members have the same revision.
 */
export async function unnamedCorruptIds(connection: EtcdConnection, members: readonly SurveyedMember[]) {
  if (!corruptIds(members).includes(0)) return [];
  const voters = members.filter(({ isLearner }) => !isLearner);
  const hashOf = async ({ id, status }: SurveyedMember) => {
    const answer = status && (await orError(connection.call(id, MaintenanceService.hashKv, { revision: '0' })));
    return answer === undefined || answer instanceof RaftctlError ? [] : [{ id, hash: answer.hash }];
  };
  const hashes = (await Promise.all(voters.map(hashOf))).flat();
  const usual = hashes.find(
    ({ hash }) => hashes.filter((other) => other.hash === hash).length >= majority(voters.length),
  );
  return hashes.filter(({ hash }) => usual !== undefined && hash !== usual.hash).map(({ id }) => id);
}

/** The voter that has applied most, of those that answer. */
export function newestVoter(members: readonly SurveyedMember[]): SurveyedMember | undefined {
  const applied = ({ status }: SurveyedMember) => status?.raftAppliedIndex ?? 0;
  return members.filter(({ status, isLearner }) => status && !isLearner).sort((a, b) => applied(b) - applied(a))[0];
}

/** etcd itself would try a dead voter, and drop all writes for an election timeout. */
function checkSuccessor({ id, name, isLearner, status, error }: SurveyedMember, commit: number, maxLag: number): void {
  if (isLearner) {
    const hint = `raftctl member promote ${name || id}`;
    throw new RaftctlError('E_TARGET_LEARNER', `${name || id} is a learner: only a voter can lead`, { hint });
  }
  const hint = 'raftctl status';
  if (status === undefined) {
    throw new RaftctlError('E_REFUSED', `${name || id} does not answer`, { facts: error ? [error.message] : [], hint });
  }
  if (status.leader === '0') throw new RaftctlError('E_REFUSED', `${name} has no contact with the leader`, { hint });
  const lag = commit - status.raftAppliedIndex;
  if (lag > maxLag) throw new RaftctlError('E_TARGET_LAG', `${name} lags by ${lag}; the limit is ${maxLag}`, { hint });
}
