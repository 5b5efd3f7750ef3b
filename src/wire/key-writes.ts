import type * as kv from '../gen/raftctl/v1/kv.js';
import type { ProposeResponse } from '../gen/raftctl/v1/proposal.js';

type Applied = Omit<ProposeResponse, 'result'>;

/** How a write of `KvService` maps to the store's command. The node uses it for a call, and the client for a stream. */
export interface KeyWrite<Request, Response> {
  toCommand(request: Request): kv.KvCommand;
  toResponse(applied: Applied, result: kv.KvResult): Response;
}

export const putKey: KeyWrite<kv.PutRequest, kv.PutResponse> = {
  toCommand: ({ key, value, rawValue, omitPrev, ttlSeconds }) => ({
    op: { $case: 'put', value: { key, value, rawValue, omitPrev, ttlSeconds } },
  }),
  toResponse: ({ index, term, duplicate }, { version, prev }) => ({ index, term, version, prev, duplicate }),
};

export const deleteKey: KeyWrite<kv.DeleteRequest, kv.DeleteResponse> = {
  toCommand: ({ key }) => ({ op: { $case: 'delete', value: { key } } }),
  toResponse: ({ index, term, duplicate }, { prev }) => ({ index, term, deleted: prev !== undefined, prev, duplicate }),
};

export const compareAndSetKey: KeyWrite<kv.CompareAndSetRequest, kv.CompareAndSetResponse> = {
  toCommand: ({ key, expect, value, rawValue, ttlSeconds }) => ({
    op: { $case: 'compareAndSet', value: { key, expect, value, rawValue, ttlSeconds } },
  }),
  toResponse: ({ index, term, duplicate }, { applied, version, prev }) => ({
    index,
    term,
    swapped: applied,
    version,
    prev,
    duplicate,
  }),
};
