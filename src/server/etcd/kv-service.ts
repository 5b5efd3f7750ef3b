import { status } from '@grpc/grpc-js';
import { isAllowed, permissionOf } from '../../base/permissions.js';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  RangeResponse,
  RangeStreamResponse,
  TxnRequest,
  TxnResponse,
} from '../../gen/etcdserverpb/etcd.js';
import { checkRange, hasBounds } from '../../kv/machine/index.js';
import { isReadOnly } from '../../kv/store.js';
import { type Handlers, stream, unary } from '../calls/handler.js';
import { serverCodecs } from '../raftctl/kv-service.js';
import type { EtcdContext } from './context.js';
import { etcdError } from './errors.js';

const chunkCodecs = serverCodecs(RangeRequest, RangeStreamResponse);

/** The frequent methods use the codecs of src/wire. */
export const kvDefinition: KVService = {
  ...KVService,
  range: { ...KVService.range, ...serverCodecs(RangeRequest, RangeResponse) },
  rangeStream: {
    ...KVService.rangeStream,
    ...chunkCodecs,
    responseSerialize(chunk) {
      const bytes = chunkCodecs.responseSerialize(chunk);
      // The handler keeps its chunk while it waits for the client. Admission counts only buffers, so the pairs must go.
      chunk.rangeResponse?.kvs.splice(0);
      return bytes;
    },
  },
  put: { ...KVService.put, ...serverCodecs(PutRequest, PutResponse) },
  deleteRange: { ...KVService.deleteRange, ...serverCodecs(DeleteRangeRequest, DeleteRangeResponse) },
  txn: { ...KVService.txn, ...serverCodecs(TxnRequest, TxnResponse) },
};

/** etcd's KV service. The store validates the requests. */
export function kvService(context: EtcdContext): Handlers<KVService> {
  const { store } = context;
  return {
    range: unary('reads', async (request, call) => context.withHeader(await store.range(request, call))),
    rangeStream: stream('reads', async (request, call) => {
      checkRange(request);
      const unsupported = unsupportedInStream(request);
      if (unsupported !== undefined) {
        return call.refuse({ code: status.UNIMPLEMENTED, details: `RangeStream does not support ${unsupported}` });
      }
      for await (const chunk of store.rangeChunks(request, call)) {
        await call.send({ rangeResponse: chunk.header === undefined ? chunk : context.withHeader(chunk) });
      }
    }),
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

/** In etcd's words. etcd accepts a target without an order, but then sorts each chunk, and repeats or skips keys. */
function unsupportedInStream(request: RangeRequest): string | undefined {
  const { sortOrder, sortTarget } = request;
  const isInKeyOrder = sortTarget === RangeRequest_SortTarget.KEY && sortOrder !== RangeRequest_SortOrder.DESCEND;
  if (!isInKeyOrder) return 'custom sort orders';
  return hasBounds(request) ? 'revision filters' : undefined;
}
