import { expect, test } from 'vitest';
import { type ReadCall, SlicedReads } from '../../src/control/sliced-reads.js';
import type { Sliced } from '../../src/state-machine/index.js';

const MIB = 1024 * 1024;

/** Reads that grow by 2 MiB in each slice, each on the connection with its name. */
function readers() {
  const reads = new SlicedReads(() => {});
  const seen = { mebibytes: 0, peak: 0, finished: [] as string[] };
  function* grow(name: string, mebibytes: number, onSlice?: (held: number) => void): Sliced<object> {
    for (let held = 2; held <= mebibytes; held += 2) {
      seen.mebibytes += 2;
      seen.peak = Math.max(seen.peak, seen.mebibytes);
      onSlice?.(held);
      yield held * MIB;
    }
    seen.mebibytes -= mebibytes;
    seen.finished.push(name);
    return {};
  }
  const read = async (name: string, mebibytes: number, onSlice?: (held: number) => void, call?: ReadCall) =>
    reads.run(grow(name, mebibytes, onSlice), { caller: { from: name }, ...call });
  return { read, seen };
}

test('fifteen reads of 100 MiB all finish, and never hold the memory of two', async () => {
  const { read, seen } = readers();
  await Promise.all(Array.from({ length: 15 }, (_, name) => read(String(name), 100)));
  expect(seen.peak).toBeLessThan(200);
});

test('a small read does not wait for one that exceeds the limit', async () => {
  const { read, seen } = readers();
  await read('large', 100, (held) => held === 70 && read('small', 2));
  expect(seen.finished).toEqual(['small', 'large']);
});

test.each([40, 80])('a caller that gets no more turns after %i MiB blocks no other read', async (stuckAt) => {
  const { read, seen } = readers();
  let isStuck = false;
  const permits = { ask: () => (isStuck ? new Promise<void>(() => {}) : undefined), found: () => {} };
  await new Promise((resolve) => {
    const onSlice = (held: number) => {
      isStuck = held >= stuckAt;
      if (held === stuckAt) resolve(read('other', 100));
    };
    void read('stuck', 100, onSlice, { permits });
  });
  expect(seen.finished).toContain('other');
});

test('an aborted read frees its memory, so that later reads run side by side again', async () => {
  const { read, seen } = readers();
  const caller = new AbortController();
  const aborted = read('aborted', 100, (held) => held === 80 && caller.abort(), { signal: caller.signal });
  await expect(aborted).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT' });
  await Promise.all([read('longer', 30), read('shorter', 10)]);
  expect(seen.finished).toEqual(['shorter', 'longer']);
});
