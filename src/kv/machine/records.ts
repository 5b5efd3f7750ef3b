import { assert } from '../../base/assert.js';
import { KvLease, type KvPosition, KvRevisions, type KvVersion } from '../../gen/raftctl/v1/store.js';
import type { StateRange, StateTxn, StateView } from '../../node/ports.js';
import { encode } from '../../wire/index.js';
import {
  type Change,
  decodeChange,
  decodeRevisions,
  decodeVersion,
  encodeChange,
  encodeRevisions,
} from './record-codec.js';

export { type Change, decodeChange, decodeVersion };

/**
 * The first byte of each record of the store. A value is stored once, in its change. A put adds one change, and replaces
 * one record of `live`. The changes of a key link backwards, up to the one that created it.
 */
export const Table = {
  /** One `KvRevisions`. */
  revisions: 0,
  /** Key → its current `KvVersion`. */
  live: 1,
  /** Key → the `KvPosition` of its last deletion. Only reads of the past look here. */
  deleted: 2,
  /** Key and position → the `KvVersion` that ended there. These are the entry points into the links of a key. */
  ended: 3,
  /** Lease id → `KvLease`. */
  leases: 4,
  /** Serial number of a lease → its id, as text. */
  grants: 5,
  /** Lease id and key → nothing. */
  leased: 6,
  /** Position → `KvChange`. */
  changes: 7,
  /** One `KvMarks`. */
  marks: 8,
  /** The `KvRevisions` at the last restore or recovery. Its `leaseChanges` tells the leases from before that. */
  restored: 9,
} as const;

/** The lease id of a key without a lease. */
export const NO_LEASE = '0';
export const NO_BYTES = Buffer.alloc(0);
const POSITION_BYTES = 12;
const REVISIONS_KEY = Buffer.of(Table.revisions);

/** The key of a record. */
export function recordKey(table: number, first: Uint8Array, second: Uint8Array = NO_BYTES): Buffer {
  const bytes = Buffer.allocUnsafe(1 + first.length + second.length);
  bytes[0] = table;
  bytes.set(first, 1);
  if (second.length > 0) bytes.set(second, 1 + first.length);
  return bytes;
}

/** The records of a table, from the record key `start` on. */
export function restOfTable(start: Buffer): StateRange {
  return { start, end: Buffer.of(start.readUInt8() + 1) };
}

export function changeKey(at: KvPosition): Buffer {
  const bytes = Buffer.allocUnsafe(1 + POSITION_BYTES);
  bytes[0] = Table.changes;
  return endWith(bytes, at);
}

/** Numbers in keys are big-endian doubles: those hold every safe integer, and sort as bytes if not negative. */
function endWith(bytes: Buffer, { revision, sub }: KvPosition): Buffer {
  bytes.writeUInt32BE(sub, bytes.writeDoubleBE(revision, bytes.length - POSITION_BYTES));
  return bytes;
}

/** The length comes first, so that the records of a key stay together whatever bytes other keys have. */
export function endedKey(key: Uint8Array, at: KvPosition): Buffer {
  const bytes = Buffer.allocUnsafe(3 + key.length + POSITION_BYTES);
  bytes[0] = Table.ended;
  bytes.set(key, bytes.writeUInt16BE(key.length, 1));
  return endWith(bytes, at);
}

export function grantKey(serial: number): Buffer {
  const bytes = Buffer.alloc(9, Table.grants);
  bytes.writeDoubleBE(serial, 1);
  return bytes;
}

/** @param id a signed 64-bit integer in decimal */
export function leaseKey(table: number, id: string, key?: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigInt64BE(BigInt(id));
  return recordKey(table, bytes, key);
}

/** The counters of the store. An empty store is at revision 1. */
export function readRevisions(view: StateView): KvRevisions {
  const bytes = view.get(REVISIONS_KEY);
  return bytes === undefined ? KvRevisions.create({ revision: 1 }) : decodeRevisions(bytes);
}

export function writeRevisions(txn: StateTxn, revisions: KvRevisions): void {
  txn.put(REVISIONS_KEY, encodeRevisions(revisions));
}

/** The current version of a key; undefined if the key does not exist. */
export function readVersion(view: StateView, key: Uint8Array): KvVersion | undefined {
  const bytes = view.get(recordKey(Table.live, key));
  return bytes && decodeVersion(bytes);
}

/** Stores a change, and makes it the key's current one. Version 0 is a deletion. */
export function writeVersion(txn: StateTxn, key: Uint8Array, value: Uint8Array, at: KvVersion, prev?: KvPosition) {
  const { change, version } = encodeChange({ key, value, at, prev });
  txn.put(changeKey(at), change);
  if (at.version === 0) txn.delete(recordKey(Table.live, key));
  else txn.put(recordKey(Table.live, key), version);
}

/** The change must not be swept yet. */
export function readChange(view: StateView, at: KvPosition): Change {
  const bytes = view.get(changeKey(at));
  assert(bytes !== undefined, 'the history has every change that a record links to');
  return decodeChange(bytes);
}

/** Undefined if the lease does not exist. */
export function readLease(view: StateView, id: string): KvLease | undefined {
  const bytes = view.get(leaseKey(Table.leases, id));
  return bytes && KvLease.decode(bytes);
}

export function writeLease(txn: StateTxn, lease: KvLease): void {
  txn.put(leaseKey(Table.leases, lease.id), encode(KvLease, lease));
}

/** The leases in the order of their grants, from the one after `afterSerial` on. */
export function* readLeases(view: StateView, afterSerial = 0): Generator<KvLease> {
  for (const { value } of view.range(restOfTable(grantKey(afterSerial + 1)))) {
    const lease = readLease(view, Buffer.from(value).toString());
    assert(lease !== undefined, 'a grant has its lease');
    yield lease;
  }
}

/** The keys of a lease, in order, beginning with the key `from`. */
export function* leaseKeys(view: StateView, id: string, from: Uint8Array = NO_BYTES): Generator<Uint8Array> {
  const start = leaseKey(Table.leased, id);
  for (const { key } of view.range(restOfTable(Buffer.concat([start, from])))) {
    if (!start.equals(key.subarray(0, start.length))) return;
    yield key.subarray(start.length);
  }
}

const RESTORED_KEY = Buffer.of(Table.restored);

/** Marks the leases up to this serial number as older than a restore. */
export function markRestoredLeases(txn: StateTxn, leaseChanges: number): void {
  txn.put(RESTORED_KEY, encode(KvRevisions, KvRevisions.create({ leaseChanges })));
}

/** Whether a lease is from before a restore. Its owner may believe in a lock that the restore has lost. */
export function isRestoredLease(view: StateView, id: string): boolean {
  const bytes = view.get(RESTORED_KEY);
  return bytes !== undefined && (readLease(view, id)?.serial ?? Infinity) <= KvRevisions.decode(bytes).leaseChanges;
}
