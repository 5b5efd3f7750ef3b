import { isAllowed, permissionOf } from '../../base/permissions.js';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '../../gen/etcdserverpb/etcd.js';
import { isReadOnly } from '../../kv/store.js';
import { type Handlers, unary } from '../calls/handler.js';
import { serverCodecs } from '../raftctl/kv-service.js';
import type { EtcdContext } from './context.js';
import { etcdError } from './errors.js';
import { encodeRange } from './range-codec.js';

/** The frequent methods use the codecs of src/wire. */
export const kvDefinition: KVService = {
  ...KVService,
  range: { ...KVService.range, ...serverCodecs(RangeRequest, RangeResponse), responseSerialize: encodeRange },
  put: { ...KVService.put, ...serverCodecs(PutRequest, PutResponse) },
  deleteRange: { ...KVService.deleteRange, ...serverCodecs(DeleteRangeRequest, DeleteRangeResponse) },
  txn: { ...KVService.txn, ...serverCodecs(TxnRequest, TxnResponse) },
};

/** etcd's KV service. The store validates the requests. */
export function kvService(context: EtcdContext): Handlers<KVService> {
  const { store } = context;
  return {
    range: unary('reads', async (request, call) => context.withHeader(await store.range(request, call))),
    put: unary('changes', async (request, call) => context.withHeader(await store.put(request, call))),
    deleteRange: unary('changes', async (request, call) => context.withHeader(await store.deleteRange(request, call))),
    txn: unary('changes', async (request, call) => {
      const mayWrite = isAllowed(call.caller.role, permissionOf(KVService.put.path));
      if (!mayWrite && !isReadOnly(request)) throw etcdError('E_PERMISSION', 'permission denied');
      return context.withHeader(await store.txn(request, call));
    }),
    // `physical` is ignored. Old revisions are unreadable at once, and the leader frees their space in the background.
    compact: unary('changes', async ({ revision }, call) => {
      const bounded = Math.max(-1, Math.min(Number(revision), Number.MAX_SAFE_INTEGER));
      return { header: context.header(await store.compact(bounded, call)) };
    }),
  };
}
