import { KV_KEY_BYTES_MAX, KV_TXN_OPS_MAX } from '../../base/kv-limits.js';
import {
  type PutRequest,
  type RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RequestOp,
  type TxnRequest,
} from '../../gen/etcdserverpb/etcd.js';
import { KvRefusal } from '../../gen/raftctl/v1/kv.js';
import { inRange, type KeyRange } from './history.js';
import { NO_BYTES, NO_LEASE } from './records.js';
import { KvError } from './refusals.js';

/** Limit for all levels together, because nesting multiplies the limit of a list. */
export const TOTAL_OPS_MAX = 10_000;

/** The checks of a range that need no state. @throws KvError */
export function checkRange({ key, sortOrder, sortTarget }: RangeRequest): void {
  requireKey(key);
  if (sortOrder in RangeRequest_SortOrder && sortTarget in RangeRequest_SortTarget) return;
  throw new KvError(KvRefusal.INVALID_SORT);
}

/** The checks of a transaction that need no state, in etcd's order. @throws KvError */
export function checkTxn(txn: TxnRequest): void {
  const total = checkLists(txn, KV_TXN_OPS_MAX);
  if (total > TOTAL_OPS_MAX) throw new KvError(KvRefusal.TOO_MANY_OPS);
  if (total === 1) return;
  distinctWrites(txn.success);
  distinctWrites(txn.failure);
}

/** Whether any branch has an operation of this kind. */
export function hasOperation({ success, failure }: TxnRequest, kind: 'requestPut' | 'requestDeleteRange'): boolean {
  const has = ({ request }: RequestOp) =>
    request?.$case === kind || (request?.$case === 'requestTxn' && hasOperation(request.value, kind));
  return success.some(has) || failure.some(has);
}

/** Returns the number of comparisons and operations on all levels. */
function checkLists({ compare, success, failure }: TxnRequest, opsMax: number): number {
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > opsMax) throw new KvError(KvRefusal.TOO_MANY_OPS);
  for (const { key } of compare) requireKey(key);
  let total = compare.length + success.length + failure.length;
  for (const { request } of [...success, ...failure]) {
    // etcd answers an empty operation with this error.
    if (request === undefined) throw new KvError(KvRefusal.KEY_NOT_FOUND);
    if (request.$case === 'requestTxn') total += checkLists(request.value, opsMax - longest);
    else if (request.$case === 'requestRange') checkRange(request.value);
    else if (request.$case === 'requestPut') checkPut(request.value);
    else requireKey(request.value.key);
  }
  return total;
}

function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  requireKey(key);
  if (key.length > KV_KEY_BYTES_MAX) throw new KvError(KvRefusal.KEY_TOO_LONG);
  if (ignoreValue && value.length > 0) throw new KvError(KvRefusal.VALUE_PROVIDED);
  if (ignoreLease && lease !== NO_LEASE) throw new KvError(KvRefusal.LEASE_PROVIDED);
}

function requireKey(key: Uint8Array): void {
  if (key.length === 0) throw new KvError(KvRefusal.EMPTY_KEY);
}

type Write = KeyRange & { readonly isPut: boolean };

/** The writes that a list may make. Throws if one operation puts a key that another one puts or deletes. */
function distinctWrites(operations: readonly RequestOp[]): Write[] {
  const writes: { write: Write; owner: number }[] = [];
  for (const [owner, operation] of operations.entries()) {
    for (const write of writesOf(operation)) writes.push({ write, owner });
  }
  writes.sort(({ write: a }, { write: b }) => Buffer.compare(a.key, b.key) || Number(a.isPut) - Number(b.isPut));
  // For each operation, its writes that began earlier and may reach the current key.
  const open = new Map<number, Write[]>();
  for (const { write, owner } of writes) {
    for (const [other, earlier] of write.isPut ? open : []) {
      if (other === owner) continue;
      if (earlier.some((range) => inRange(range, write.key))) throw new KvError(KvRefusal.DUPLICATE_KEY);
      open.delete(other);
    }
    const own = open.get(owner);
    if (own === undefined) open.set(owner, [write]);
    else own.push(write);
  }
  return writes.map(({ write }) => write);
}

function writesOf({ request }: RequestOp): Write[] {
  switch (request?.$case) {
    case 'requestPut':
      return [{ key: request.value.key, rangeEnd: NO_BYTES, isPut: true }];
    case 'requestDeleteRange':
      return [{ ...request.value, isPut: false }];
    case 'requestTxn':
      return [...distinctWrites(request.value.success), ...distinctWrites(request.value.failure)];
    default:
      return [];
  }
}
