import { AuditRecord, EventType } from '../../gen/raftctl/v1/history.js';
import { ChangeRecord, ChangeResult, Member } from '../../gen/raftctl/v1/member.js';
import type { AppliedMark, StateRecord, StateTxn } from '../ports.js';
import { endChange, isRunning, newestChange } from './change-records.js';
import { appendEvent, decodeHistoryRecord, type StoredHistory } from './history-records.js';
import { KeyspacePrefix } from './keyspace.js';
import {
  applyMembership,
  decodeTombstoneRecord,
  putMember,
  readMembers,
  type StoredTombstone,
} from './member-records.js';
import { decodeRevision, type StoredRevision, skipRevisions } from './revision.js';
import { decodeSessionRecord, type StoredSession } from './session-records.js';

/** What is to be remembered of a recovery without a quorum. */
export interface Recovery {
  /** Milliseconds since 1970-01-01 UTC. */
  readonly atMs: number;
  readonly text: string;
  readonly by: string;
  readonly reason: string;
  /** Who goes on: a member that the log's last change takes out and that goes on all the same is written down anew from here. */
  readonly survivors: readonly { readonly id: number; readonly name: string; readonly address: string }[];
}

/**
 * Brings the cluster's own records to a configuration that was forced on it: members that are gone leave, with tombstones where they ever
 * voted, a change that was running has failed, and the history says what happened. The revision of the store rises by as much as the index. Client
 * sessions stay: a retry is still known.
 *
 * @param txn the node's whole keyspace
 * @param before where apply stood
 * @param after where the log begins anew
 */
export function recoverRecords(txn: StateTxn, before: AppliedMark, after: AppliedMark, recovery: Recovery): void {
  const known = new Set(readMembers(txn).map(({ id }) => id));
  const members = recovery.survivors
    .filter(({ id, address }) => !known.has(id) && address !== '')
    .map(({ id, name, address }) => Member.create({ id, name, address }));
  forceConfiguration(txn, before, after, { ...recovery, members, cause: 'recovered' });
}

/** What is to be remembered of a restore. */
export interface Restore extends Omit<Recovery, 'survivors'> {
  /** All members, as they are from here on: a member may be somewhere else now, and has another data directory in any case. */
  readonly members: Recovery['survivors'];
}

/**
 * Brings the cluster's own records to the configuration of a restore, as `recoverRecords` does. Which data directories its members have is
 * yet to be found out.
 * @param txn all but the state machine's records and the sessions, which stay as they are
 */
export function restoreRecords(txn: StateTxn, before: AppliedMark, after: AppliedMark, restore: Restore): void {
  const members = restore.members.map(({ id, name, address }) => Member.create({ id, name, address }));
  forceConfiguration(txn, before, after, { ...restore, members, cause: 'restored' });
  for (const member of readMembers(txn)) putMember(txn, { ...member, instance: undefined });
}

/** What is written down of a configuration that was forced on a cluster. */
interface ForcedConfiguration extends Omit<Recovery, 'survivors'> {
  readonly members: Member[];
  readonly cause: 'recovered' | 'restored';
}

function forceConfiguration(txn: StateTxn, before: AppliedMark, after: AppliedMark, forced: ForcedConfiguration): void {
  const { atMs, text, by, reason, members, cause } = forced;
  // The lost cluster may have counted on: the store skips as many numbers as the log does.
  skipRevisions(txn, after.index - before.index);
  applyMembership(txn, {
    index: after.index,
    before: before.confState,
    after: after.confState,
    context: { members, atMs },
  });
  const change = newestChange(txn);
  if (change !== undefined && isRunning(change)) {
    const result = ChangeResult.FAILED;
    const errorCode = cause === 'recovered' ? 'E_NO_QUORUM' : 'E_ABORTED';
    endChange(txn, after, { id: change.id, result, errorCode, text: `the cluster was ${cause}`, atMs });
  }
  appendEvent(txn, after.index, {
    ...{ atMs, text, by, reason },
    type: EventType.RECOVERY,
    term: after.term,
    cause,
    confState: after.confState,
  });
  appendEvent(txn, after.index, {
    ...{ atMs, text, by, reason },
    type: EventType.AUDIT,
    term: after.term,
    cause: cause === 'recovered' ? 'recover apply' : 'snapshot restore apply',
    audit: AuditRecord.create({ from: 'offline', target: 'the whole cluster', result: 'ok' }),
  });
}

/** A record of the node's whole keyspace, taken apart for people to read. */
export type StoredRecord =
  /** The state machine's own, under its own key: only the machine knows what it says. */
  | { readonly type: 'machine'; readonly key: Uint8Array; readonly value: Uint8Array }
  | StoredSession
  | { readonly type: 'member'; readonly member: Member }
  | { readonly type: 'change'; readonly change: ChangeRecord }
  | StoredTombstone
  | StoredHistory
  | StoredRevision
  /** What this version does not know, or what makes no sense to it. */
  | { readonly type: 'unknown'; readonly key: Uint8Array; readonly value: Uint8Array };

/** Takes a record of a node's keyspace apart. Never throws: what cannot be read is `unknown`. */
export function decodeStoredRecord({ key, value }: StateRecord): StoredRecord {
  try {
    return decode(key[0], { key: key.subarray(1), value }) ?? { type: 'unknown', key, value };
  } catch {
    return { type: 'unknown', key, value };
  }
}

function decode(prefix: number | undefined, record: StateRecord): StoredRecord | undefined {
  switch (prefix) {
    case KeyspacePrefix.machine:
      return { type: 'machine', ...record };
    case KeyspacePrefix.sessions:
      return decodeSessionRecord(record);
    case KeyspacePrefix.members:
      return { type: 'member', member: Member.decode(record.value) };
    case KeyspacePrefix.changes:
      return { type: 'change', change: ChangeRecord.decode(record.value) };
    case KeyspacePrefix.tombstones:
      return decodeTombstoneRecord(record);
    case KeyspacePrefix.history:
      return decodeHistoryRecord(record);
    case KeyspacePrefix.revision:
      return decodeRevision(record);
    default:
      return undefined;
  }
}
