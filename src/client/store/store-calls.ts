/** The calls to the key-value store that use etcd's messages: past revisions, counts and transactions. */

import { KVService, RangeRequest, type RangeResponse, TxnRequest, TxnResponse } from '../../gen/etcdserverpb/etcd.js';
import { KvServiceService } from '../../gen/raftctl/v1/kv.js';
import {
  hasWrites,
  type RangeFields,
  rethrowInOwnWords,
  toPair,
  toRange,
  toRangeRequest,
  toTxnRequest,
  toTxnResult,
} from '../../rpc/keys/messages.js';
import type { KvKeys, KvPair, KvTxn, KvTxnResult, ReadConsistency } from '../../rpc/keys/types.js';
import { proposeOnce, readWith } from '../machine-calls.js';
import { callLeader, unary } from '../routing/calls.js';
import type { ClientContext } from '../routing/context.js';

/** Reads a key as it was. @throws RaftctlError E_NO_REVISION for a compacted or future revision */
export async function getAt(
  context: ClientContext,
  key: string,
  revision: number,
  consistency?: ReadConsistency,
): Promise<KvPair | undefined> {
  const { kvs } = await readRange(context, { ...toRange({ key }), revision, consistency }, 0);
  return kvs.map(toPair)[0];
}

/** @param limit 0 for none @throws RaftctlError as `getAt` */
export function readRange(context: ClientContext, fields: RangeFields, limit: number): Promise<RangeResponse> {
  const read = readWith(context, fields.consistency ?? 'quorum', unary(KVService.range, toRangeRequest(fields, limit)));
  return read.catch((thrown) => rethrowInOwnWords(thrown, `revision ${fields.revision}`));
}

export async function countKeys(context: ClientContext, keys: KvKeys): Promise<number> {
  const request = RangeRequest.create({ ...toRange(keys), countOnly: true });
  return (await callLeader(context, unary(KVService.range, request))).count;
}

export function transact(context: ClientContext, txn: KvTxn): Promise<KvTxnResult> {
  return send(context, txn).catch((thrown) => rethrowInOwnWords(thrown, 'a revision that the transaction reads'));
}

/** A transaction without writes does not enter the log, so it must not use the session. */
async function send(context: ClientContext, txn: KvTxn): Promise<KvTxnResult> {
  const request = toTxnRequest(txn);
  if (!hasWrites(txn)) {
    return toTxnResult(await callLeader(context, unary(KVService.txn, request)), false);
  }
  const fields = { request: TxnRequest.encode(request).finish() };
  const { response, duplicate } = await proposeOnce(context, KvServiceService.transact, fields);
  return toTxnResult(TxnResponse.decode(response), duplicate);
}

export async function deletePrefix(context: ClientContext, prefix: string) {
  const { results, revision, duplicate } = await transact(context, { success: [{ op: 'delete', prefix }] });
  return { deleted: results[0]?.op === 'delete' ? results[0].deleted : 0, revision, duplicate };
}
