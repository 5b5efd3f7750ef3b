import { BOOTSTRAP_INDEX, isInstance } from '../../base/peer-facts.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import type { RecordInstance, SetMember } from '../../gen/raftctl/v1/control.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import { Member, type MembershipContext, Tombstone } from '../../gen/raftctl/v1/member.js';
import { configuredIds } from '../../raft/conf-change.js';
import type { AppliedMark, StateRecord, StateTxn, StateView } from '../ports.js';
import { appendEvent } from './history-records.js';
import {
  type ControlOutcome,
  concatBytes,
  KeyspacePrefix,
  prefixed,
  readU64,
  scopedTxn,
  scopedView,
  u64Bytes,
} from './keyspace.js';

/** A configuration entry that is being applied. */
interface AppliedChange {
  readonly index: number;
  readonly before: ConfState;
  readonly after: ConfState;
  readonly context: Pick<MembershipContext, 'members' | 'atMs'>;
}

/**
 * Updates the member table for a new configuration. A removed member that ever voted leaves a tombstone. A remaining
 * member keeps its added index, data directory and `hasVoted`. A former voter that returns counts as having voted.
 */
export function applyMembership(txn: StateTxn, { index, before, after, context }: AppliedChange): void {
  const table = scopedTxn(txn, KeyspacePrefix.members);
  const configured = configuredIds(after);
  const voting = new Set([before, after].flatMap(({ voters, votersOutgoing }) => [...voters, ...votersOutgoing]));
  const known = new Map(readMembers(txn).map((member) => [member.id, member]));
  const removedMs = timeOfChange(txn, context.atMs);
  for (const member of known.values()) {
    if (configured.has(member.id)) continue;
    table.delete(u64Bytes(member.id));
    const hasVoted = member.hasVoted || voting.has(member.id);
    if (hasVoted) addTombstone(txn, { ...member, hasVoted }, index, removedMs);
  }
  for (const id of configured) {
    const old = known.get(id);
    const given = context.members.find((member) => member.id === id);
    if (old === undefined && given === undefined) continue;
    const hadLeft = old === undefined && takeTombstone(txn, id) !== undefined;
    putMember(txn, rowOf(old, given, index, voting.has(id) || hadLeft));
  }
}

/** Merges a member's existing row with the one that the entry carries. */
function rowOf(old: Member | undefined, given: Member | undefined, index: number, hasVoted: boolean): Member {
  const { id, name, address, zone = old?.zone, priority = old?.priority } = given ?? old ?? Member.create();
  return {
    ...{ id, name, address, zone, priority },
    addedIndex: old?.addedIndex ?? index,
    instance: old === undefined ? given?.instance : old.instance,
    hasVoted: hasVoted || old?.hasVoted || undefined,
  };
}

/** Records a member's data directory, unless one is already recorded. */
export function applyInstance(txn: StateTxn, { id, instance }: RecordInstance): ControlOutcome {
  const member = readMembers(txn).find((one) => one.id === id);
  if (member === undefined) return { code: 'E_NOT_FOUND', message: `node ${id} is not a member` };
  if (!isInstance(instance)) return { code: 'E_USAGE', message: 'the id of a data directory has 32 hex digits' };
  if (member.instance === undefined) putMember(txn, { ...member, instance });
  return undefined;
}

/** Writes the row of a member. */
export function putMember(txn: StateTxn, member: Member): void {
  scopedTxn(txn, KeyspacePrefix.members).put(u64Bytes(member.id), Member.encode(member).finish());
}

/** The members of the applied configuration, ascending by id. */
export function readMembers(view: StateView): Member[] {
  const records = scopedView(view, KeyspacePrefix.members).range({ start: new Uint8Array() });
  return Array.from(records, ({ value }) => Member.decode(value));
}

/** The member records of a newly bootstrapped cluster. */
export function memberRecords(members: readonly Member[], voters: readonly number[]): StateRecord[] {
  return members
    .toSorted((left, right) => left.id - right.id)
    .map((member) => ({
      key: prefixed(KeyspacePrefix.members, u64Bytes(member.id)),
      value: Member.encode({
        ...member,
        addedIndex: BOOTSTRAP_INDEX,
        hasVoted: voters.includes(member.id) || undefined,
      }).finish(),
    }));
}

/** Updates a member's address, name, zone or priority, and adds that to the history. */
export function applySetMember(txn: StateTxn, { index, term }: AppliedMark, command: SetMember): ControlOutcome {
  const { member, by, reason, atMs, takesAddress } = command;
  const updated = updatedMember(readMembers(txn), member ?? Member.create(), takesAddress);
  if ('code' in updated) return updated;
  if (updated.text === '') return undefined;
  putMember(txn, updated.member);
  const event = { type: EventType.MEMBER, cause: 'updated', node: updated.member.id, text: updated.text };
  appendEvent(txn, index, { ...event, atMs, term, by, reason });
  return undefined;
}

/**
 * Returns the updated member and a description of the difference (empty if none), or a refusal.
 * @param takesAddress allows the address of another member
 */
export function updatedMember(
  members: readonly Member[],
  change: Member,
  takesAddress = false,
): { member: Member; text: string } | NonNullable<ControlOutcome> {
  const old = members.find(({ id }) => id === change.id);
  if (old === undefined) return { code: 'E_NOT_FOUND', message: `node ${change.id} is not a member` };
  const member: Member = {
    ...old,
    address: change.address || old.address,
    name: change.name || old.name,
    zone: change.zone === '' ? undefined : (change.zone ?? old.zone),
    priority: change.priority ?? old.priority,
  };
  for (const field of ['address', 'name'] as const) {
    const owner = members.find((other) => other.id !== old.id && other[field] === member[field]);
    const isFree = owner === undefined || (field === 'address' && takesAddress);
    if (isFree || member[field] === old[field]) continue;
    return { code: 'E_CONFLICT', message: `node ${owner.id} has the ${field} ${member[field]}` };
  }
  const fields = ['address', 'name', 'zone', 'priority'] as const;
  const changed = fields.filter((field) => member[field] !== old[field]);
  const text = changed.map((field) => `${field} ${old[field] ?? 'none'} -> ${member[field] ?? 'none'}`).join(', ');
  return { member, text };
}

/** Tombstones kept; the oldest is dropped first. Must be the same on all nodes. */
export const TOMBSTONES_MAX = 4096;

/**
 * Layout of the keyspace of the tombstones:
 *
 * ```
 *  0        time of the last configuration change that carried one, in milliseconds since the Unix epoch
 *  1 id     tombstone
 * ```
 */
const Table = { moment: 0, tombstone: 1 } as const;
const MOMENT_KEY = Uint8Array.of(Table.moment);
const FIRST_TOMBSTONE = Uint8Array.of(Table.tombstone);

/** The time of a change. The automatic leave of a joint configuration carries 0, and reuses the previous time. */
function timeOfChange(txn: StateTxn, atMs: number): number {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  if (atMs > 0) table.put(MOMENT_KEY, u64Bytes(atMs));
  const bytes = table.get(MOMENT_KEY);
  return bytes === undefined ? 0 : readU64(bytes, 0);
}

/** Records a removed voter. */
export function addTombstone(txn: StateTxn, member: Member, removedIndex: number, removedMs: number): void {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  table.put(tombstoneKey(member.id), Tombstone.encode({ member, removedIndex, removedMs }).finish());
  for (const oldest of readTombstones(txn).slice(TOMBSTONES_MAX)) table.delete(tombstoneKey(oldest.member?.id ?? 0));
}

/** Removes and returns the tombstone of a node that is a member again. */
export function takeTombstone(txn: StateTxn, id: number): Tombstone | undefined {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  const bytes = table.get(tombstoneKey(id));
  if (bytes === undefined) return undefined;
  table.delete(tombstoneKey(id));
  return Tombstone.decode(bytes);
}

/** Clears `instance` in a tombstone, so that the voter cannot return. */
export function forgetInstance(txn: StateTxn, id: number): void {
  const { member, removedIndex = 0, removedMs = 0 } = takeTombstone(txn, id) ?? {};
  if (member !== undefined) addTombstone(txn, { ...member, instance: undefined }, removedIndex, removedMs);
}

/** Removed voters, most recent first. */
export function readTombstones(view: StateView): Tombstone[] {
  const records = scopedView(view, KeyspacePrefix.tombstones).range({ start: FIRST_TOMBSTONE });
  return Array.from(records, ({ value }) => Tombstone.decode(value)).sort(
    (left, right) => right.removedIndex - left.removedIndex,
  );
}

/** Decodes a tombstone record for display. Undefined for an unknown key; throws if the record is malformed. */
export function decodeTombstoneRecord({ key, value }: StateRecord) {
  if (key[0] === Table.moment) return { type: 'tombstone-moment', atMs: readU64(value, 0) } as const;
  return key[0] === Table.tombstone ? ({ type: 'tombstone', tombstone: Tombstone.decode(value) } as const) : undefined;
}

const tombstoneKey = (id: number) => concatBytes(FIRST_TOMBSTONE, u64Bytes(id));
