/** A member's own status. Ids are hexadecimal here, as etcdctl prints them, and decimal on the wire. */
import type { StatusResponse } from '../../gen/wide/etcdserverpb/etcd.js';

export type Status = Readonly<ReturnType<typeof toStatus>>;

export const hexId = (decimal = '0') => BigInt(decimal).toString(16);
export const wireId = (hex: string) => BigInt(`0x${hex}`).toString();

/** @param isDenied the member has denied its status, so only the ids are known */
export function toStatus(response: StatusResponse, isDenied = false) {
  const { header, leader, version, isLearner, downgradeInfo } = response;
  return {
    id: hexId(header?.memberId),
    clusterId: hexId(header?.clusterId),
    leader: leader === '0' ? undefined : hexId(leader),
    term: Number(response.raftTerm),
    commit: Number(response.raftIndex),
    applied: Number(response.raftAppliedIndex),
    /** A restore can raise it to any value. */
    revision: header?.revision ?? 0n,
    version,
    isDenied,
    isLearner,
    dbBytes: Number(response.dbSize),
    dbInUseBytes: Number(response.dbSizeInUse),
    /** Undefined before etcd 3.6. A negative value disables the quota. */
    quotaBytes: Number(response.dbSizeQuota) || undefined,
    /** The target of `etcdctl downgrade enable`. */
    downgradesTo: downgradeInfo?.enabled ? downgradeInfo.targetVersion : undefined,
    /** The alarms of all members. Unlike the call `Alarm`, this needs no quorum. `member` is `0` if etcd names none. */
    alarms: response.errors.flatMap((text) => {
      const type = /alarm:\s*(\w+)/.exec(text)?.[1];
      return type === undefined ? [] : { type, member: hexId(/memberID:\s*(\d{1,20})/.exec(text)?.[1]) };
    }),
  };
}
