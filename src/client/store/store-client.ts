import { RaftctlError } from '../../base/errors.js';
import { KVService, RangeRequest, TxnRequest, TxnResponse } from '../../gen/etcdserverpb/etcd.js';
import { KvServiceService } from '../../gen/raftctl/v1/kv.js';
import { proposeOnce, type ReadConsistency } from '../kv-client.js';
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

  /** Reads a key as it was. @throws RaftctlError E_NOT_FOUND for a compacted or future revision */
  async getAt(key: string, revision: number, consistency?: ReadConsistency): Promise<KvPair | undefined> {
    const serializable = consistency === 'local';
    const request = RangeRequest.create({ ...toRange({ key }), revision: String(revision), serializable });
    try {
      const { kvs } = await (serializable ? callNearest : callLeader)(this.context, unary(KVService.range, request));
      return kvs.map(toPair)[0];
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || !thrown.message.startsWith('mvcc: required revision')) throw thrown;
      if (thrown.message.includes('future'))
        throw new RaftctlError(thrown.code, `there is no revision ${revision} yet`);
      const hint = 'read a later revision; old ones end with a compaction, a restore, or the --history of the nodes';
      throw new RaftctlError(thrown.code, `revision ${revision} has been compacted`, { hint });
    }
  }

  async count(keys: KvKeys): Promise<number> {
    const request = RangeRequest.create({ ...toRange(keys), countOnly: true });
    return (await callLeader(this.context, unary(KVService.range, request))).count;
  }

  /** A transaction without writes does not enter the log, so it must not use the session. */
  async txn(txn: KvTxn): Promise<KvTxnResult> {
    const request = toTxnRequest(txn);
    if ([txn.success ?? [], txn.failure ?? []].flat().every(({ op }) => op === 'get')) {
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
