import { isInstance } from '../../base/peer-facts.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';
import type { RecordInstance, SetMember } from '../../gen/raftctl/v1/control.js';
import { EventType } from '../../gen/raftctl/v1/history.js';
import { Member, type MembershipContext, Tombstone } from '../../gen/raftctl/v1/member.js';
import { configuredIds } from '../../raft/conf-change.js';
import type { StateRecord, StateTxn, StateView } from '../ports.js';
import { appendEvent } from './history-records.js';
import {
  type ControlOutcome,
  type ControlPosition,
  concatBytes,
  KeyspacePrefix,
  prefixed,
  readU64,
  scopedTxn,
  scopedView,
  u64Bytes,
} from './keyspace.js';

/** Added index of the members that a cluster was bootstrapped with. */
export const BOOTSTRAP_ADDED_INDEX = 1;

/** A change of the configuration, as it is applied. */
export interface AppliedChange {
  /** Log index of its entry. */
  readonly index: number;
  readonly before: ConfState;
  readonly after: ConfState;
  /** What the leader that proposed it had to say. */
  readonly context: Pick<MembershipContext, 'members' | 'atMs'>;
}

/**
 * Keeps the members table in step with the configuration: writes down the members that an applied change names, and removes those that
 * are in none of the configuration's sets any more; who ever voted leaves a tombstone. While a member stays it keeps the index at which it
 * was first added, its data directory, and that it has voted. Who was a voter before, and is added again, is one that has voted.
 *
 * @param txn the node's whole keyspace
 */
export function applyMembership(txn: StateTxn, { index, before, after, context }: AppliedChange): void {
  const table = scopedTxn(txn, KeyspacePrefix.members);
  const configured = configuredIds(after);
  const voting = new Set([before, after].flatMap(({ voters, votersOutgoing }) => [...voters, ...votersOutgoing]));
  const known = new Map(readMembers(txn).map((member) => [member.id, member]));
  const removedMs = momentOfChange(txn, context.atMs);
  for (const member of known.values()) {
    if (configured.has(member.id)) continue;
    table.delete(u64Bytes(member.id));
    const hasVoted = member.hasVoted || voting.has(member.id);
    if (hasVoted) addTombstone(txn, { ...member, hasVoted }, index, removedMs);
  }
  for (const id of configured) {
    const was = known.get(id);
    const told = context.members.find((member) => member.id === id);
    if (was === undefined && told === undefined) continue;
    const hadLeft = was === undefined && takeTombstone(txn, id) !== undefined;
    putMember(txn, rowOf(was, told, index, voting.has(id) || hadLeft));
  }
}

/** The row of a member that is known, or told of, or both. */
function rowOf(was: Member | undefined, told: Member | undefined, index: number, hasVoted: boolean): Member {
  const { id, name, address, zone = was?.zone, priority = was?.priority } = told ?? was ?? Member.create();
  return {
    ...{ id, name, address, zone, priority },
    addedIndex: was?.addedIndex ?? index,
    instance: was === undefined ? told?.instance : was.instance,
    hasVoted: hasVoted || was?.hasVoted || undefined,
  };
}

/**
 * Writes down whose data directory a member has, unless that is known.
 * @param txn the node's whole keyspace
 */
export function applyInstance(txn: StateTxn, { id, instance }: RecordInstance): ControlOutcome {
  const member = readMembers(txn).find((one) => one.id === id);
  if (member === undefined) return { code: 'E_NOT_FOUND', message: `node ${id} is not a member` };
  if (!isInstance(instance)) return { code: 'E_USAGE', message: 'the id of a data directory has 32 hex digits' };
  if (member.instance === undefined) putMember(txn, { ...member, instance });
  return undefined;
}

/** Writes the row of a member. @param txn the node's whole keyspace */
export function putMember(txn: StateTxn, member: Member): void {
  scopedTxn(txn, KeyspacePrefix.members).put(u64Bytes(member.id), encodeMember(member));
}

/** The members of the applied configuration, ascending by id. */
export function readMembers(view: StateView): Member[] {
  const records = scopedView(view, KeyspacePrefix.members).range({ start: new Uint8Array() });
  return Array.from(records, ({ value }) => Member.decode(value));
}

/**
 * What a bootstrapped keyspace holds of its first members.
 * @param voters ids of those that vote
 */
export function memberRecords(members: readonly Member[], voters: readonly number[]): StateRecord[] {
  return members
    .toSorted((left, right) => left.id - right.id)
    .map((member) => ({
      key: prefixed(KeyspacePrefix.members, u64Bytes(member.id)),
      value: encodeMember({
        ...member,
        addedIndex: BOOTSTRAP_ADDED_INDEX,
        hasVoted: voters.includes(member.id) || undefined,
      }),
    }));
}

function encodeMember(member: Member): Uint8Array {
  return Member.encode(member).finish();
}

/**
 * Applies a command that `MemberUpdates` has written. One that no longer fits changes nothing.
 * @param txn the node's whole keyspace
 */
export function applySetMember(
  txn: StateTxn,
  at: ControlPosition,
  { member, by, reason, atMs, takesAddress }: SetMember,
): ControlOutcome {
  const judged = judge(readMembers(txn), member ?? Member.create(), takesAddress);
  if ('code' in judged) return judged;
  if (judged.text === '') return undefined;
  putMember(txn, judged.member);
  const { index, term } = at;
  appendEvent(txn, index, {
    ...{ type: EventType.MEMBER, cause: 'updated', node: judged.member.id, text: judged.text },
    ...{ atMs, term, by, reason },
  });
  return undefined;
}

/**
 * The member as it is to be, with what changes of it in words (empty: nothing); or why that cannot be.
 * @param takesAddress whether it may have the address of another member
 */
export function judge(
  members: readonly Member[],
  change: Member,
  takesAddress = false,
): { member: Member; text: string } | NonNullable<ControlOutcome> {
  const was = members.find(({ id }) => id === change.id);
  if (was === undefined) return { code: 'E_NOT_FOUND', message: `node ${change.id} is not a member` };
  const member: Member = {
    ...was,
    address: change.address || was.address,
    name: change.name || was.name,
    zone: change.zone === '' ? undefined : (change.zone ?? was.zone),
    priority: change.priority ?? was.priority,
  };
  for (const field of ['address', 'name'] as const) {
    const owner = members.find((other) => other.id !== was.id && other[field] === member[field]);
    const isFree = owner === undefined || (field === 'address' && takesAddress);
    if (isFree || member[field] === was[field]) continue;
    return { code: 'E_CONFLICT', message: `node ${owner.id} has the ${field} ${member[field]}` };
  }
  const fields = ['address', 'name', 'zone', 'priority'] as const;
  const changed = fields.filter((field) => member[field] !== was[field]);
  const text = changed.map((field) => `${field} ${was[field] ?? 'none'} -> ${member[field] ?? 'none'}`).join(', ');
  return { member, text };
}

/** Tombstones kept; the oldest goes first. The same on all nodes, since it decides what the keyspace holds. */
export const TOMBSTONES_MAX = 4096;

/**
 * Layout of the keyspace of the tombstones:
 *
 * ```
 *  0        when the last change of the members was proposed that said so, in milliseconds since 1970
 *  1 id     tombstone
 * ```
 */
const Table = { moment: 0, tombstone: 1 } as const;
const MOMENT_KEY = Uint8Array.of(Table.moment);
const FIRST_TOMBSTONE = Uint8Array.of(Table.tombstone);

/**
 * When a change of the members was proposed. The empty one by which a leader leaves a joint configuration does not say: then it is the
 * moment of the change that entered it.
 *
 * @param txn the node's whole keyspace
 * @param atMs what the change says; 0: nothing
 */
export function momentOfChange(txn: StateTxn, atMs: number): number {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  if (atMs > 0) table.put(MOMENT_KEY, u64Bytes(atMs));
  const bytes = table.get(MOMENT_KEY);
  return bytes === undefined ? 0 : readU64(bytes, 0);
}

/**
 * Remembers a voter that left, while the change that removed it is applied.
 * @param txn the node's whole keyspace
 */
export function addTombstone(txn: StateTxn, member: Member, removedIndex: number, removedMs: number): void {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  table.put(tombstoneKey(member.id), Tombstone.encode({ member, removedIndex, removedMs }).finish());
  for (const oldest of readTombstones(txn).slice(TOMBSTONES_MAX)) table.delete(tombstoneKey(oldest.member?.id ?? 0));
}

/**
 * Forgets that `id` left: it is a member again.
 * @param txn the node's whole keyspace
 * @returns its tombstone; undefined where it has none
 */
export function takeTombstone(txn: StateTxn, id: number): Tombstone | undefined {
  const table = scopedTxn(txn, KeyspacePrefix.tombstones);
  const bytes = table.get(tombstoneKey(id));
  if (bytes === undefined) return undefined;
  table.delete(tombstoneKey(id));
  return Tombstone.decode(bytes);
}

/**
 * Voters that left, those that left last first.
 * @param view a node's whole keyspace
 */
export function readTombstones(view: StateView): Tombstone[] {
  const records = scopedView(view, KeyspacePrefix.tombstones).range({ start: FIRST_TOMBSTONE });
  return Array.from(records, ({ value }) => Tombstone.decode(value)).sort(
    (left, right) => right.removedIndex - left.removedIndex,
  );
}

/** What stands under one key of the tombstones' keyspace. */
export type StoredTombstone =
  | { readonly type: 'tombstone-moment'; readonly atMs: number }
  | { readonly type: 'tombstone'; readonly tombstone: Tombstone };

/** Takes a record of the tombstones' keyspace apart; undefined where it is none of these. @throws Error where it makes no sense */
export function decodeTombstoneRecord({ key, value }: StateRecord): StoredTombstone | undefined {
  if (key[0] === Table.moment) return { type: 'tombstone-moment', atMs: readU64(value, 0) };
  return key[0] === Table.tombstone ? { type: 'tombstone', tombstone: Tombstone.decode(value) } : undefined;
}

const tombstoneKey = (id: number) => concatBytes(FIRST_TOMBSTONE, u64Bytes(id));
