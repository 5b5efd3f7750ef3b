/** Batching never changes the result of a call. */

import { expect, test } from 'vitest';
import { type Random, seededRandom } from '../../src/base/random.js';
import { type Client, createClient } from '../../src/client/index.js';
import { oneOf } from '../base/choice.js';
import { afterThisTest } from '../clean-up.js';
import { seed } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

type Call = (kv: Client['kv'], key: string) => Promise<unknown>;

/** One buffer serves all calls, and is overwritten as soon as each has begun. */
const shared = Buffer.alloc(70_000);

function drawCall(random: Random): Call {
  const length = oneOf(random, [0, 1, 1, 1000, 1025, 5000, 5000, 20_000, shared.length]);
  const byte = oneOf(random, [0x61, 0x62, 0xff]);
  const options = { withPrevious: random() < 0.7 };
  const withValue = (call: (value: Buffer) => Promise<unknown>) => {
    const result = call(shared.subarray(0, length).fill(byte));
    shared.fill(0, 0, length);
    return result;
  };
  const condition = oneOf(random, [{ absent: true }, { value: 'a' }, { value: '' }, { version: 1 }] as const);
  return oneOf<Call>(random, [
    (kv, key) => withValue((value) => kv.put(key, value, options)),
    (kv, key) => withValue((value) => kv.put(key, value, options)),
    (kv, key) => withValue((value) => kv.cas(key, condition, value, options)),
    (kv, key) => kv.delete(key, options),
    (kv, key) => kv.get(key),
    (kv, key) => kv.put(key.repeat(400), 'too long a key'),
  ]);
}

/** The result without the numbers that depend on the order of all calls. */
async function outcomeOf(call: Promise<unknown>): Promise<string | undefined> {
  const positions = ['key', 'index', 'term', 'modifiedIndex', 'revision'];
  const result = await call.catch(({ code }) => code);
  return JSON.stringify(result, (name, value) => {
    if (value?.type === 'Buffer' || value instanceof Uint8Array)
      return Buffer.from(value.data ?? value).toString('hex');
    return positions.includes(name) ? undefined : name === 'version' ? value > 0 : value;
  });
}

test('any calls give the same results alone and together', async () => {
  const cluster = await InProcessCluster.start({ ids: [1], voters: [1] });
  afterThisTest(() => cluster.close());
  const client = createClient({ endpoints: [cluster.address(1)], timeoutMs: 60_000 });
  afterThisTest(() => client.close());
  await client.kv.put('first', 'so that no other key has the version 1');
  const random = seededRandom(seed);
  for (let round = 0; round < 5; round++) {
    // Concurrent calls have no order, so each has a key of its own.
    const calls = Array.from({ length: 150 }, () => drawCall(random));
    const alone: (string | undefined)[] = [];
    for (const [at, call] of calls.entries()) alone.push(await outcomeOf(call(client.kv, `a/${at}`)));
    const together = await Promise.all(calls.map((call, at) => outcomeOf(call(client.kv, `b/${at}`))));
    expect(
      together.findIndex((outcome, at) => outcome !== alone[at]),
      `round ${round}`,
    ).toBe(-1);
    if (round > 0) expect(together.filter((outcome) => /"previous":.{5000}/.test(outcome ?? ''))).not.toEqual([]);
    expect(together.join()).not.toMatch(/\\u0000|valueOmitted/);
  }
});
