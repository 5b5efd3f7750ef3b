import type { Kv } from '../../src/client/library/index.js';
import type { KeyedCall } from '../linearizability/workload.js';
import { type Api, callMs, longTtlSeconds } from './api.js';
import type { Build } from './builds.js';

/** The errors of an outage. A node that dies as it accepts a connection looks like one that wants TLS. */
const outageCodes = /^E_(NO_LEADER|NO_QUORUM|NOT_LEADER|OUTCOME_UNKNOWN|CONN_\w+|TLS_REQUIRED|OVERLOADED)$/;

/** The client library of one build. All callers share one client, which batches their concurrent calls. */
export function libraryApi(name: string, { library }: Build, endpoints: readonly string[]): Api {
  const client = library.createClient({ endpoints, timeoutMs: callMs });
  return {
    name,
    call: (call) => callKv(client.kv, call),
    grant: async (ttlSeconds) => (await client.leases.grant(ttlSeconds)).id,
    async putAll(keys, value, lease) {
      await client.kv.txn({ success: keys.map((key) => ({ op: 'put', key, value, lease })) });
    },
    revoke: (lease) => client.leases.revoke(lease),
    outcomeOf(thrown) {
      if (!(thrown instanceof library.RaftctlError)) throw thrown;
      // A short lease may expire before its keys are written.
      if (thrown.code !== 'E_NOT_FOUND' && !outageCodes.test(thrown.code)) throw thrown;
      return thrown.changed === 'no' ? 'fail' : 'info';
    },
    close: () => client.close(),
  };
}

async function callKv(kv: Kv, call: KeyedCall): ReturnType<Api['call']> {
  const options = { withPrevious: true };
  switch (call.f) {
    case 'read': {
      const pair = await kv.get(call.key);
      return { value: pair?.value ?? null, version: pair?.version ?? 0 };
    }
    case 'write': {
      const { previous, version } = await kv.put(call.key, call.value, options);
      return { prev: previous?.value ?? null, version };
    }
    case 'cas': {
      const condition = call.from === null ? ({ absent: true } as const) : { value: call.from };
      // A key with a TTL gets a lease of its own, which the next write ends.
      const { previous, swapped, version } = await kv.cas(call.key, condition, call.to, {
        ...options,
        ttlSeconds: longTtlSeconds,
      });
      return { prev: previous?.value ?? null, swapped, version };
    }
    case 'delete': {
      const { previous } = await kv.delete(call.key, options);
      return { prev: previous?.value ?? null, version: 0 };
    }
  }
}
