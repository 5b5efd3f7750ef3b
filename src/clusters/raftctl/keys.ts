import type { Client } from '../../client/index.js';
import { readRange } from '../../client/store/store-calls.js';
import type { Keys } from '../keys/keys.js';

/** The keys of raftctl's own nodes. The client's session makes each write safe to retry. */
export function ownKeys({ kv, clientId, context }: Client): Keys {
  return {
    requestId: clientId,
    get unanswered() {
      return [...context.unanswered];
    },
    get: (key, options) => kv.get(key, options),
    list: (options) => kv.list(options),
    count: (keys) => kv.count(keys),
    range: (query, limit) => readRange(context, query, limit),
    put: (key, value, ttlSeconds) => kv.put(key, value, { ttlSeconds, withPrevious: true }),
    cas: (key, condition, value, ttlSeconds) => kv.cas(key, condition, value, { ttlSeconds, withPrevious: true }),
    delete: (key) => kv.delete(key, { withPrevious: true }),
    deletePrefix: (prefix) => kv.deletePrefix(prefix),
    txn: (txn) => kv.txn(txn),
    watch: (keys, options) => kv.watch(keys, options),
  };
}
