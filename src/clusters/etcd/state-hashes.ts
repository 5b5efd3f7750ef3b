import { setTimeout as sleep } from 'node:timers/promises';
import { orError, RaftctlError, usageError } from '../../base/errors.js';
import { MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Hashing, StateHash, StateHashes } from '../upkeep.js';
import type { EtcdConnection } from './connection.js';
import { isCompacted } from './errors.js';
import { type Status, toStatus } from './status.js';

const pollMs = 200;
/** For `hashesOf`: the time for a member to catch up, and to read its whole database. */
const [catchUpMs, hashMs] = [2000, 5 * 60_000];

/**
 * Members hash their keys up to the highest revision of any member, because the leader itself may have lost writes.
 * No key is read, because a CORRUPT alarm may stop all reads.
 */
export function stateHashesOf(connection: EtcdConnection): StateHashes {
  return {
    async begin(at, bytesPerSecond) {
      if (at !== 0 || bytesPerSecond !== 0) {
        throw usageError('etcd is compared at its current revision, at full speed', 'leave out --at and --rate');
      }
      const highest = await highestStatus(connection);
      return {
        point: highest.revision,
        unit: 'revision',
        hashOf: (id, deadlineMs) => awaitHash(connection, String(id), highest, deadlineMs),
      };
    },
  };
}

/** The hashes of these members at one revision, or the reason why a member has none. */
export async function hashesOf(connection: EtcdConnection, ids: readonly string[]) {
  const highest = await highestStatus(connection);
  const hashOf = async (id: string): Promise<[string, StateHash | string]> => {
    const answer = await orError(awaitHash(connection, id, highest, performance.now() + catchUpMs, hashMs));
    return [id, answer instanceof RaftctlError ? answer.message : 'skipped' in answer ? answer.skipped : answer];
  };
  return new Map(await Promise.all(ids.map(hashOf)));
}

async function highestStatus(connection: EtcdConnection): Promise<Status> {
  const statuses = (await connection.survey()).members.flatMap(({ status }) => status ?? []);
  return statuses.reduce((a, b) => (b.revision > a.revision ? b : a));
}

/** @param wanted the status with the revision. Its commit index covers all entries that made that revision. */
async function awaitHash(
  connection: EtcdConnection,
  id: string,
  { revision, commit }: Status,
  deadlineMs: number,
  hashMsMin = connection.options.timeoutMs,
): ReturnType<Hashing['hashOf']> {
  const hashAt = (at: bigint) => {
    const timeoutMs = Math.max(deadlineMs - performance.now(), hashMsMin);
    return connection.call(id, MaintenanceService.hashKv, { revision: String(at) }, timeoutMs);
  };
  for (; ; await sleep(pollMs)) {
    const own = toStatus(await connection.call(id, MaintenanceService.status, {}));
    if (own.isLearner) return { skipped: 'etcd does not hash a learner' };
    // Revision 0 makes etcd hash its current data. For the revision of a compaction, it would return a stored hash,
    // which hides later damage.
    const current = own.revision === revision ? await hashAt(0n) : undefined;
    const answer = current?.header?.revision === revision ? current : await orError(hashAt(revision));
    if (!(answer instanceof RaftctlError)) return { hash: String(answer.hash), compactedTo: answer.compactRevision };
    if (isCompacted(answer)) return { skipped: 'was compacted; try again' };
    if (!answer.message.includes('future revision')) throw answer;
    if (own.applied >= commit) return { hash: 'ends before this revision', lacksWrites: true };
    if (performance.now() >= deadlineMs)
      return { skipped: `has applied up to ${own.revision}, not to ${revision} yet` };
  }
}
