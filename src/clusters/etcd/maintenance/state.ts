import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError, usageError } from '../../../base/errors.js';
import { StateHashPhase } from '../../../gen/raftctl/v1/cluster.js';
import {
  AlarmRequest,
  AlarmType,
  KVService,
  MaintenanceService,
  RangeRequest,
} from '../../../gen/wide/etcdserverpb/etcd.js';
import type { EtcdConnection, Receiver } from '../connection.js';
import { isEndedByElection, orError } from '../errors.js';
import { hexId, type Status, toStatus } from '../status.js';

const pollMs = 200;

/** A linearizable read. It proves that a voter has a quorum, and has applied every acknowledged write. */
export async function readBarrier(connection: EtcdConnection, to: Receiver) {
  const request = RangeRequest.create({ key: Buffer.of(0), countOnly: true });
  const read = () => orError(connection.call(to, KVService.range, request));
  const first = await read();
  const response = isEndedByElection(first) ? await read() : first;
  if (response instanceof RaftctlError) throw response.with({ changed: 'no' });
  return { id: hexId(response.header?.memberId), revision: response.header?.revision ?? 0n };
}

/** The active alarms. This needs a quorum. @throws RaftctlError E_CORRUPT with `hint` if a member's data may be wrong */
export async function alarmsUnlessCorrupt(connection: EtcdConnection, hint: string) {
  const { alarms } = await connection.call('voter', MaintenanceService.alarm, AlarmRequest.create());
  if (alarms.every(({ alarm }) => alarm !== AlarmType.CORRUPT)) return alarms;
  throw new RaftctlError('E_CORRUPT', 'the cluster has the alarm CORRUPT: the data of a member may be wrong', { hint });
}

/**
 * Chooses the revision at which members are compared: the highest, because the leader itself may have lost writes.
 * No key is read, because a CORRUPT alarm may stop all reads.
 */
export async function beginStateHash(connection: EtcdConnection, at: number, bytesPerSecond: number) {
  if (at !== 0 || bytesPerSecond !== 0) {
    throw usageError('etcd is compared at its current revision, at full speed', 'leave out --at and --rate');
  }
  return { index: await highest(connection, ({ revision }) => Number(revision)), unit: 'revision' };
}

/** The highest value that any member reports. */
async function highest(connection: EtcdConnection, of: (status: Status) => number | undefined) {
  const { members } = await connection.survey();
  return Math.max(0, ...members.map(({ status }) => (status && of(status)) ?? 0));
}

/** A member's hash of all keys up to a revision. Waits for a lagging member until `performance.now()` is the deadline. */
export async function awaitStateHash(connection: EtcdConnection, id: string, revision: number, deadlineMs: number) {
  let commit: number | undefined;
  const hashAt = (at: number) => {
    const timeoutMs = Math.max(deadlineMs - performance.now(), connection.options.timeoutMs);
    return connection.call(id, MaintenanceService.hashKv, { revision: String(at) }, timeoutMs);
  };
  const { DONE, MISSED, WAITING } = StateHashPhase;
  for (; ; await sleep(pollMs)) {
    const own = toStatus(await connection.call(id, MaintenanceService.status, {}));
    if (own.isLearner) return { phase: MISSED, hash: '', reason: 'etcd does not hash a learner' };
    // Revision 0 makes etcd hash its current data. For the revision of a compaction, it would return a stored hash,
    // which hides later damage.
    const current = own.revision === BigInt(revision) ? await hashAt(0) : undefined;
    const answer = current?.header?.revision === BigInt(revision) ? current : await orError(hashAt(revision));
    if (!(answer instanceof RaftctlError)) {
      return { phase: DONE, hash: String(answer.hash), compactedTo: Number(answer.compactRevision) };
    }
    if (isCompacted(answer)) return { phase: MISSED, hash: '', reason: 'was compacted; try again' };
    if (!answer.message.includes('future revision')) throw answer;
    commit ??= await highest(connection, ({ commit }) => commit);
    // The member has applied the entries that made the revision, so it lacks writes. The text serves as its hash.
    if (own.applied >= commit) return { phase: DONE, hash: 'ends before this revision' };
    if (performance.now() >= deadlineMs) return { phase: WAITING, hash: '', appliedIndex: Number(own.revision) };
  }
}

/** Whether etcd refused a revision as too old. */
export function isCompacted({ message }: RaftctlError): boolean {
  return message.includes('has been compacted');
}
