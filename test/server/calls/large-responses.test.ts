import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Sliced } from '../../../src/kv/machine/index.js';
import { SlicedReads } from '../../../src/kv/sliced-reads.js';
import { LargeResponses } from '../../../src/server/calls/large-responses.js';

const MIB = 1024 * 1024;

/** A node whose callers each have a connection, and take their responses only when the test says so. */
function node() {
  const time = { nowMs: 0 };
  const sent = new Map<string, number>();
  const responses = new LargeResponses(
    (from) => sent.get(from) ?? 0,
    () => time.nowMs,
  );
  const reads = new SlicedReads(() => {});
  const unsent = new Map<string, EventEmitter>();
  function* grow(mebibytes: number): Sliced<object> {
    for (let held = 2; held <= mebibytes; held += 2) yield held * MIB;
    return {};
  }
  const read = async (from: string, mebibytes: number, signal = new AbortController().signal) => {
    const stream = Object.assign(new EventEmitter(), { cancelled: false });
    const call = { caller: { from }, hasOneResponse: true, signal, stream };
    const permits = {
      ask: () => undefined,
      found: (bytes: number) => responses.add(call, bytes),
      untilRoom: (bytes: number) => responses.untilRoom(call, bytes),
    };
    await reads.run(() => grow(mebibytes), { ...call, permits });
    unsent.set(from, stream);
  };
  const take = (from: string) => {
    unsent.get(from)?.emit('cancelled');
    unsent.delete(from);
  };
  return { time, sent, responses, unsent, read, take };
}

/** More turns than any read has slices. */
async function untilAllWait(): Promise<void> {
  for (let turn = 0; turn < 1000; turn++) await nextTurn();
}

test.each([
  [10, 50, 3],
  [6, 126, 2],
  [40, 20, 7],
])('of %i reads of %i MiB, at most %i are unsent at once, and all finish', async (count, mebibytes, unsentMax) => {
  const { unsent, read, take } = node();
  const all = Promise.all(Array.from({ length: count }, (_, at) => read(String(at), mebibytes)));
  for (let left = count; left > 0; left--) {
    await untilAllWait();
    expect(unsent.size).toBe(Math.min(left, unsentMax));
    take([...unsent.keys()][0]!);
  }
  await all;
});

test('while the memory is full, a small read finishes, and a large one can be aborted', async () => {
  const { unsent, read } = node();
  await read('a', 100);
  await read('b', 100);
  const caller = new AbortController();
  const large = read('large', 10, caller.signal);
  await read('small', 2);
  await untilAllWait();
  caller.abort();
  await expect(large).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT' });
  expect([...unsent.keys()]).toEqual(['a', 'b', 'small']);
});

test('a caller that reads nothing must give way only to a waiting read, and a slow one need not', async () => {
  const { time, sent, responses, read, take } = node();
  await read('stalled', 100);
  await read('slow', 100);
  const stalledAfter = (ms: number) => {
    time.nowMs += ms;
    sent.set('slow', time.nowMs * 400);
    return responses.stalled();
  };
  expect(stalledAfter(6000)).toEqual([]);
  const waiting = read('waiting', 10);
  await untilAllWait();
  expect([stalledAfter(3000), stalledAfter(3000)]).toEqual([['stalled'], ['stalled']]);
  take('stalled');
  await waiting;
  expect(stalledAfter(3000)).toEqual([]);
});
