import { RaftctlError } from '../../base/errors.js';
import { KV_TXN_OPS_MAX } from '../../base/kv-limits.js';
import { KVService, RangeRequest, TxnRequest, TxnResponse } from '../../gen/etcdserverpb/etcd.js';
import { KvServiceService } from '../../gen/raftctl/v1/kv.js';
import { hasWrites, proposeOnce, type ReadConsistency } from '../kv-client.js';
import { callLeader, callNearest, unary } from '../routing/calls.js';
import type { ClientContext } from '../routing/context.js';
import { LeaseClient } from './lease-client.js';
import { toPair, toRange, toTxnRequest, toTxnResult } from './messages.js';
import type { KvEvent, KvKeys, KvPair, KvTxn, KvTxnResult } from './types.js';
import { type KeyWatchOptions, watchKeys } from './watch.js';

/** The calls to the key-value store that use etcd's messages: history, transactions, watches and leases. */
export class StoreClient {
  readonly leases: LeaseClient;

  constructor(private readonly context: ClientContext) {
    this.leases = new LeaseClient(context);
  }

  /** Reads a key as it was. @throws RaftctlError E_NO_REVISION for a compacted or future revision */
  async getAt(key: string, revision: number, consistency?: ReadConsistency): Promise<KvPair | undefined> {
    const serializable = consistency === 'local';
    const request = RangeRequest.create({ ...toRange({ key }), revision: String(revision), serializable });
    const read = (serializable ? callNearest : callLeader)(this.context, unary(KVService.range, request));
    const { kvs } = await read.catch((thrown) => rethrowInOwnWords(thrown, `revision ${revision}`));
    return kvs.map(toPair)[0];
  }

  async count(keys: KvKeys): Promise<number> {
    const request = RangeRequest.create({ ...toRange(keys), countOnly: true });
    return (await callLeader(this.context, unary(KVService.range, request))).count;
  }

  txn(txn: KvTxn): Promise<KvTxnResult> {
    return this.#txn(txn).catch((thrown) => rethrowInOwnWords(thrown, 'a revision that the transaction reads'));
  }

  /** A transaction without writes does not enter the log, so it must not use the session. */
  async #txn(txn: KvTxn): Promise<KvTxnResult> {
    const request = toTxnRequest(txn);
    if (!hasWrites(txn)) {
      return toTxnResult(await callLeader(this.context, unary(KVService.txn, request)), false);
    }
    const fields = { request: TxnRequest.encode(request).finish() };
    const { response, duplicate } = await proposeOnce(this.context, KvServiceService.transact, fields);
    return toTxnResult(TxnResponse.decode(response), duplicate);
  }

  async deletePrefix(prefix: string) {
    const { results, revision, duplicate } = await this.txn({ success: [{ op: 'delete', prefix }] });
    return { deleted: results[0]?.op === 'delete' ? results[0].deleted : 0, revision, duplicate };
  }

  watch(keys: KvKeys, options: KeyWatchOptions, signal: AbortSignal): AsyncGenerator<KvEvent> {
    return watchKeys(this.context, keys, options, signal);
  }
}

/** The store refuses in etcd's words, which do not say what to do. */
function rethrowInOwnWords(thrown: unknown, revision: string): never {
  if (!(thrown instanceof RaftctlError)) throw thrown;
  const words: Record<string, readonly [message: string, hint: string]> = {
    'mvcc: required revision is a future revision': [
      `${revision} does not exist yet`,
      'for the current revision: raftctl kv list --json',
    ],
    'mvcc: required revision has been compacted': [
      `${revision} has been compacted`,
      'read a later revision; old ones end with a compaction, a restore, or the --history of the nodes',
    ],
    'duplicate key given in txn request': [
      'the transaction puts a key twice, or puts and deletes it',
      'change each key once',
    ],
    'too many operations in txn request': [
      `a part of the transaction has more than ${KV_TXN_OPS_MAX} items`,
      'split it into several transactions',
    ],
  };
  const [message, hint] = words[thrown.message] ?? [];
  throw message === undefined ? thrown : new RaftctlError(thrown.code, message, { ...thrown, hint });
}
