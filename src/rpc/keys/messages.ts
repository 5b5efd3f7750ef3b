/** Converts between plain data and etcd's messages. */

import { isUtf8 } from 'node:buffer';
import { Subcode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { KV_TXN_OPS_MAX } from '../../base/kv-limits.js';
import {
  type Compare,
  type KeyValue,
  PutRequest,
  RangeRequest,
  type RequestOp,
  type ResponseOp,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
  type TxnRequest,
  type TxnResponse,
} from '../../gen/etcdserverpb/etcd.js';
import type {
  KvComparison,
  KvKeys,
  KvOperation,
  KvOperationResult,
  KvPair,
  KvTxn,
  KvTxnResult,
  ReadConsistency,
} from './types.js';

/** As a key this is the first one. As the end of a range it means "no end". */
const zeroByte = Uint8Array.of(0);

export function toRange(keys: KvKeys): { key: Uint8Array; rangeEnd: Uint8Array } {
  if ('key' in keys) return { key: Buffer.from(keys.key), rangeEnd: Buffer.from(keys.end ?? '') };
  const prefix = Buffer.from(keys.prefix);
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  const rangeEnd = prefix.subarray(0, last + 1).map((byte, at) => (at === last ? byte + 1 : byte));
  return { key: prefix.length === 0 ? zeroByte : prefix, rangeEnd: last < 0 ? zeroByte : rangeEnd };
}

/** A range, and how to read it. */
export interface RangeFields extends Pick<RangeRequest, 'key' | 'rangeEnd'> {
  readonly revision?: number | undefined;
  readonly consistency?: ReadConsistency | undefined;
  readonly keysOnly?: boolean | undefined;
}

export function toRangeRequest(fields: RangeFields, limit: number): RangeRequest {
  const { key, rangeEnd, revision = 0, consistency, keysOnly = false } = fields;
  const serializable = consistency === 'local';
  return RangeRequest.create({
    key,
    rangeEnd,
    revision: String(revision),
    limit: String(limit),
    serializable,
    keysOnly,
  });
}

export function toPair({ key, value, modRevision }: KeyValue): KvPair {
  return {
    key: Buffer.from(key).toString(),
    ...(isUtf8(key) ? {} : { rawKey: key }),
    ...(isUtf8(value) ? { value: Buffer.from(value).toString() } : { value: '', rawValue: value }),
    version: modRevision,
  };
}

export function toTxnRequest({ compare = [], success = [], failure = [] }: KvTxn): TxnRequest {
  return { compare: compare.map(toCompare), success: success.map(toRequestOp), failure: failure.map(toRequestOp) };
}

const resultOf = { '=': Result.EQUAL, '!=': Result.NOT_EQUAL, '<': Result.LESS, '>': Result.GREATER };

function toCompare(given: KvComparison): Compare {
  const on = (target: Target, targetUnion: Compare['targetUnion']): Compare => ({
    ...toRange(given),
    result: resultOf[given.operator ?? '='],
    target,
    targetUnion,
  });
  if ('version' in given) return on(Target.MOD, { $case: 'modRevision', value: String(given.version) });
  if ('value' in given) return on(Target.VALUE, { $case: 'value', value: Buffer.from(given.value) });
  if ('lease' in given) return on(Target.LEASE, { $case: 'lease', value: given.lease });
  if ('writeCount' in given) return on(Target.VERSION, { $case: 'version', value: String(given.writeCount) });
  return on(Target.CREATE, { $case: 'createRevision', value: String(given.createRevision) });
}

function toRequestOp(given: KvOperation): RequestOp {
  const range = toRange(given);
  if (given.op === 'delete') return { request: { $case: 'requestDeleteRange', value: { ...range, prevKv: false } } };
  if (given.op === 'put') {
    const value = PutRequest.create({ key: range.key, value: Buffer.from(given.value), lease: given.lease ?? '0' });
    return { request: { $case: 'requestPut', value } };
  }
  const { limit = 0, revision = 0 } = given;
  const value = RangeRequest.create({ ...range, limit: String(limit), revision: String(revision) });
  return { request: { $case: 'requestRange', value } };
}

export function toTxnResult({ succeeded, header, responses }: TxnResponse, duplicate: boolean): KvTxnResult {
  return { succeeded, revision: header?.revision ?? 0, results: responses.map(toOperationResult), duplicate };
}

function toOperationResult({ response }: ResponseOp): KvOperationResult {
  switch (response?.$case) {
    case 'responseRange':
      return { op: 'get', pairs: response.value.kvs.map(toPair), more: response.value.more };
    case 'responseDeleteRange':
      return { op: 'delete', deleted: response.value.deleted };
    case 'responsePut':
      return { op: 'put' };
    default:
      throw new RaftctlError('E_INTERNAL', 'the response does not fit the transaction', { changed: 'unknown' });
  }
}

/** Whether a transaction has a write in either branch. It does not throw for an invalid one. */
export function hasWrites(txn: KvTxn | undefined): boolean {
  return [txn?.success ?? [], txn?.failure ?? []].flat().some((operation) => operation?.op !== 'get');
}

/** The store refuses in etcd's words, which do not say what to do. */
export function rethrowInOwnWords(thrown: unknown, revision: string): never {
  if (!(thrown instanceof RaftctlError)) throw thrown;
  const words: Record<string, readonly [message: string, hint: string]> = {
    [Subcode.futureRevision]: [`${revision} does not exist yet`, 'for the current revision: raftctl kv list --json'],
    [Subcode.compacted]: [
      `${revision} has been compacted`,
      'read a later revision; old ones end with a compaction, a restore, or the --history of the nodes',
    ],
    [Subcode.duplicateKey]: ['the transaction puts a key twice, or puts and deletes it', 'change each key once'],
    [Subcode.tooManyOperations]: [
      `a part of the transaction has more than ${KV_TXN_OPS_MAX} items`,
      'split it into several transactions',
    ],
  };
  const [message, hint] = words[thrown.subcode ?? ''] ?? [];
  throw message === undefined ? thrown : new RaftctlError(thrown.code, message, { ...thrown, hint });
}
