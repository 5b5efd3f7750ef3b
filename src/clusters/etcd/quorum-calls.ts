/** Calls that need a quorum, and come before a backup or maintenance. */
import { orError, RaftctlError } from '../../base/errors.js';
import {
  AlarmRequest,
  AlarmType,
  KVService,
  MaintenanceService,
  RangeRequest,
} from '../../gen/wide/etcdserverpb/etcd.js';
import type { EtcdConnection, Receiver } from './connection.js';
import { isEndedByElection } from './errors.js';
import { hexId } from './status.js';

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
