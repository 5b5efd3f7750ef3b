import { unverifiedName } from '../../base/permissions.js';
import { LeaderPreference } from '../../gen/raftctl/v1/control.js';
import { AuditRecord, EventType, type HistoryEvent } from '../../gen/raftctl/v1/history.js';
import { ChangeRecord, ChangeResult, Member } from '../../gen/raftctl/v1/member.js';
import { describeTransition } from '../../planning/members/index.js';
import type { AppliedMark, StateRecord, StateTxn } from '../ports.js';
import { applyChangeStep, isRunning, newestChange } from './change-records.js';
import { appendEvent, decodeHistoryRecord } from './history-records.js';
import { KeyspacePrefix, readU64 } from './keyspace.js';
import {
  applyMembership,
  decodeTombstoneRecord,
  forgetInstance,
  putMember,
  readMembers,
  readTombstones,
} from './member-records.js';
import { setJumpPending } from './pending-jump.js';
import { readRevision, skipRevisions } from './revision.js';
import { decodeSessionRecord } from './session-records.js';

type NamedNode = Pick<Member, 'id' | 'name' | 'address' | 'zone'>;
/** The event of a recovery or a restore, and the revision that follows the last one. */
type Step = Pick<HistoryEvent, 'atMs' | 'text' | 'by' | 'reason'> & {
  readonly laterRevision: (last: number) => number;
};
type Recovery = Step & { readonly survivors: readonly NamedNode[] };
type Restore = Step & { readonly members: readonly NamedNode[] };
type Forced = Restore & { readonly cause: 'recovered' | 'restored' };

/** Updates the cluster's records after a recovery. A survivor that the log had removed is added again. */
export function recoverRecords(txn: StateTxn, before: AppliedMark, after: AppliedMark, recovery: Recovery): void {
  const known = new Set(readMembers(txn).map(({ id }) => id));
  const members = recovery.survivors.filter(({ id, address }) => !known.has(id) && address !== '');
  forceConfiguration(txn, before, after, { ...recovery, members, cause: 'recovered' });
}

/** Updates the cluster's records after a restore. */
export function restoreRecords(txn: StateTxn, before: AppliedMark, after: AppliedMark, restore: Restore): void {
  forceConfiguration(txn, before, after, { ...restore, cause: 'restored' });
}

/** Removes lost members, fails a running change and writes the history. Sessions stay, so retries are recognized. */
function forceConfiguration(txn: StateTxn, before: AppliedMark, after: AppliedMark, forced: Forced): void {
  const { atMs, text, by, reason, cause } = forced;
  const { index, term, confState } = after;
  const revision = readRevision(txn);
  skipRevisions(txn, forced.laterRevision(revision) - revision);
  setJumpPending(txn, true);
  const members = forced.members.map(({ id, name, address, zone }) => Member.create({ id, name, address, zone }));
  applyMembership(txn, { index, before: before.confState, after: confState, context: { members, atMs } });
  // Each data directory gets a new instance, which is not known yet.
  for (const member of readMembers(txn)) putMember(txn, { ...member, instance: undefined });
  // Removed voters can no longer return, because their data directories belong to the old incarnation.
  for (const { member } of readTombstones(txn)) if (member !== undefined) forgetInstance(txn, member.id);
  const change = newestChange(txn);
  if (change !== undefined && isRunning(change)) {
    const errorCode = cause === 'recovered' ? 'E_NO_QUORUM' : 'E_ABORTED';
    const value = { id: change.id, result: ChangeResult.FAILED, errorCode, text: `the cluster was ${cause}`, atMs };
    applyChangeStep(txn, after, { $case: 'endChange', value });
  }
  const note = { atMs, text, by: unverifiedName(by), reason, term };
  appendEvent(txn, index, { ...note, type: EventType.RECOVERY, cause, confState });
  const command = cause === 'recovered' ? 'recover apply' : 'snapshot restore apply';
  // A recovery can also drop the outgoing voters of a joint configuration.
  const { voters, votersOutgoing } = before.confState;
  const all = [...new Set([...voters, ...votersOutgoing])];
  const target = describeTransition({ ...before.confState, voters: all }, confState);
  const audit = AuditRecord.create({ from: 'offline', target, result: 'ok' });
  appendEvent(txn, index, { ...note, type: EventType.AUDIT, cause: command, audit });
}

/** A record of the keyspace, decoded for display. `type` tells the kinds apart. */
export type StoredRecord = NonNullable<ReturnType<typeof decodeKnown>> | ({ readonly type: 'unknown' } & StateRecord);

/** Decodes any record of the keyspace. Never throws: an unreadable record has the type `unknown`. */
export function decodeStoredRecord({ key, value }: StateRecord): StoredRecord {
  try {
    return decodeKnown(key[0], { key: key.subarray(1), value }) ?? { type: 'unknown', key, value };
  } catch {
    return { type: 'unknown', key, value };
  }
}

function decodeKnown(prefix: number | undefined, record: StateRecord) {
  switch (prefix) {
    case KeyspacePrefix.machine:
      return { type: 'machine', ...record } as const;
    case KeyspacePrefix.sessions:
      return decodeSessionRecord(record);
    case KeyspacePrefix.members:
      return { type: 'member', member: Member.decode(record.value) } as const;
    case KeyspacePrefix.changes:
      return { type: 'change', change: ChangeRecord.decode(record.value) } as const;
    case KeyspacePrefix.tombstones:
      return decodeTombstoneRecord(record);
    case KeyspacePrefix.history:
      return decodeHistoryRecord(record);
    case KeyspacePrefix.revision:
      return { type: 'revision', revision: readU64(record.value, 0) } as const;
    case KeyspacePrefix.leaderPreference:
      return { type: 'leader-preference', ...LeaderPreference.decode(record.value) } as const;
    case KeyspacePrefix.pendingJump:
      return { type: 'pending-jump' } as const;
    default:
      return undefined;
  }
}
