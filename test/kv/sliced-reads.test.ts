import { expect, test } from 'vitest';
import type { Sliced } from '../../src/kv/machine/index.js';
import { type ReadCall, SlicedReads } from '../../src/kv/sliced-reads.js';

const MIB = 1024 * 1024;

/** Reads that grow by 2 MiB in each slice, each on the connection with its name. */
function readers() {
  const reads = new SlicedReads(() => {});
  const finished: string[] = [];
  const starts: string[] = [];
  /** Growth in MiB over time. Attempts that were discarded are not marked as kept. */
  const steps: { attempt: { isKept: boolean }; growth: number }[] = [];
  function* grow(name: string, mebibytes: number, onSlice?: (held: number) => void): Sliced<object> {
    const attempt = { isKept: false };
    starts.push(name);
    for (let held = 2; held <= mebibytes; held += 2) {
      steps.push({ attempt, growth: 2 });
      onSlice?.(held);
      yield held * MIB;
    }
    attempt.isKept = true;
    steps.push({ attempt, growth: -mebibytes });
    finished.push(name);
    return {};
  }
  const peak = () => {
    let held = 0;
    return Math.max(...steps.filter(({ attempt }) => attempt.isKept).map(({ growth }) => (held += growth)));
  };
  const read = async (name: string, mebibytes: number, onSlice?: (held: number) => void, call?: ReadCall) =>
    reads.run(() => grow(name, mebibytes, onSlice), { caller: { from: name }, ...call });
  return { read, seen: { finished, starts, peak } };
}

test.each([
  [15, 100, 15],
  [80, 10, 80],
  [120, 4, 1],
  [120, 10, 30],
])('%i reads of %i MiB on %i connections all finish within the limit', async (count, mebibytes, connections) => {
  const { read, seen } = readers();
  await Promise.all(Array.from({ length: count }, (_, at) => read(String(at % connections), mebibytes)));
  expect(seen.peak()).toBeLessThanOrEqual(34 + mebibytes);
  expect(seen.starts.length).toBeLessThanOrEqual(3 * count);
});

test('a read of 10 MiB does not wait for one that exceeds the limit, and neither starts again', async () => {
  const { read, seen } = readers();
  await read('large', 100, (held) => held === 70 && read('small', 10));
  expect(seen).toMatchObject({ starts: ['large', 'small'], finished: ['small', 'large'] });
});

test.each([30, 80])('a caller that gets no more turns after %i MiB blocks no other read', async (stuckAt) => {
  const { read, seen } = readers();
  let isStuck = false;
  const permits = {
    ask: () => (isStuck ? new Promise<void>(() => {}) : undefined),
    found: () => {},
    untilRoom: () => undefined,
  };
  await new Promise((resolve) => {
    const onSlice = (held: number) => {
      isStuck = held >= stuckAt;
      if (held === stuckAt) resolve(read('other', 100));
    };
    void read('stuck', 100, onSlice, { permits });
  });
  expect(seen.finished).toContain('other');
});

test.each([30, 80])('a read that is aborted after %i MiB leaves its memory to later reads', async (abortAt) => {
  const { read, seen } = readers();
  const caller = new AbortController();
  const aborted = read('aborted', 100, (held) => held === abortAt && caller.abort(), { signal: caller.signal });
  await expect(aborted).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT' });
  await Promise.all([read('longer', 100), read('shorter', 30)]);
  expect(seen.finished.toSorted()).toEqual(['longer', 'shorter']);
});
