import assert from 'node:assert/strict';
import type { Client } from '../../src/client/library/index.js';
import { type Api, longTtlSeconds } from './api.js';
import type { MixedCluster } from './mixed-cluster.js';

/** Makes one call, and counts it under `kind` if it is acknowledged. */
export type Attempt = <Result>(
  kind: string,
  call: () => Promise<Result>,
) => Promise<{ result: Result } | 'fail' | 'info'>;

/** The fate of a lease after its keys are written. */
const fates = ['kept', 'revoked', 'expired'] as const;
const shortTtlSeconds = 2;

/** Two keys that one transaction writes with one lease. */
interface Pair {
  readonly keys: readonly string[];
  readonly lease: string;
  readonly fate: (typeof fates)[number];
  /** The state at the end. `either` follows a call with an unknown outcome. */
  expected: 'present' | 'absent' | 'either';
}

const prefix = 'leased/';

/** Writes transactions and leases, which the model of a register does not have, and checks their result. */
export class LeasedKeys {
  readonly #pairs: Pair[] = [];
  #begun = 0;

  /** Writes one pair with a new lease. The fates take turns with `round`. */
  async write(api: Api, attempt: Attempt, round: number): Promise<void> {
    const fate = fates[round % fates.length] ?? 'kept';
    const name = `${prefix}${fate}/${++this.#begun}`;
    const granted = await attempt('grant', () => api.grant(fate === 'expired' ? shortTtlSeconds : longTtlSeconds));
    if (typeof granted === 'string') return;
    const pair: Pair = { keys: [`${name}/a`, `${name}/b`], lease: granted.result, fate, expected: 'absent' };
    this.#pairs.push(pair);
    const written = await attempt('txn', () => api.putAll(pair.keys, pair.lease, pair.lease));
    if (written === 'fail' || fate === 'expired') return;
    pair.expected = written === 'info' ? 'either' : 'present';
    if (fate === 'kept') return;
    const revoked = await attempt('revoke', () => api.revoke(pair.lease));
    if (revoked !== 'fail') pair.expected = revoked === 'info' ? 'either' : 'absent';
  }

  /** Checks each pair, and then that the keys still belong to their leases. Returns the number of pairs. */
  async check(cluster: MixedCluster): Promise<number> {
    const { client } = cluster;
    const expiring = () => client.kv.count({ prefix: `${prefix}expired/` });
    await cluster.until('without the keys of expired leases', expiring, (count) => count === 0);
    const values = await readAll(client);
    for (const { keys, lease, fate, expected } of this.#pairs) {
      const found = keys.map((key) => values.get(key));
      const isPresent = expected === 'either' ? found[0] !== undefined : expected === 'present';
      const wanted = keys.map(() => (isPresent ? lease : undefined));
      assert.deepEqual(found, wanted, `the keys ${keys} should have [${wanted}], but have [${found}]`);
      // The grant was acknowledged, so the lease must exist even if its keys were not written.
      if (fate === 'kept' && !isPresent) await client.leases.renew(lease);
    }
    for (const lease of new Set(values.values())) await client.leases.revoke(lease);
    const left = [...(await readAll(client)).keys()];
    assert(left.length === 0, `these keys have outlived their leases: ${left.join(' ')}`);
    return this.#pairs.length;
  }
}

async function readAll({ kv }: Client): Promise<Map<string, string>> {
  const values = new Map<string, string>();
  for (let after = ''; ;) {
    const { pairs, more } = await kv.list({ prefix, after });
    for (const { key, value } of pairs) values.set(key, value);
    if (!more) return values;
    after = pairs.at(-1)?.key ?? after;
  }
}
