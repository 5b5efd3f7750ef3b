import { expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { StallWatch } from '../../src/node/health/stalls.js';
import { defaultNodeConfig } from '../../src/node/options.js';

/** The election timeout is one second. */
function watched() {
  let nowMs = 0;
  const watch = new StallWatch({ config: defaultNodeConfig, clock: () => nowMs, logger: silentLogger });
  const wait = (ms: number) => {
    nowMs += ms;
  };
  const flush = (ms: number) => {
    wait(ms);
    watch.onFlushed(ms);
    return watch.isDiskSlow;
  };
  return { watch, wait, flush };
}

test('a disk is slow after a run of slow flushes, until one is fast', () => {
  const { flush } = watched();
  expect([2000, 2000, 2000, 5, 2000].map(flush)).toEqual([false, false, true, false, false]);
});

test('single slow flushes do not make a disk slow, however long they take', () => {
  const { wait, flush } = watched();
  expect(flush(9000)).toBe(false);
  wait(30_000);
  expect(flush(2000)).toBe(false);
});

test('a slow disk without writes gets another chance after a minute', () => {
  const { watch, wait, flush } = watched();
  expect([4000, 4000].map(flush)).toEqual([false, true]);
  wait(60_000);
  expect(watch.isDiskSlow).toBe(false);
});

test('a node is stalled if it applies nothing of what the cluster has committed, however little that is', () => {
  const { watch } = watched();
  const after = (ticks: number, applied: number, commit: number) => {
    for (let tick = 0; tick < ticks; tick++) watch.onTick(0, applied, commit);
    return watch.isApplyStalled;
  };
  expect([after(100, 7, 7), after(49, 7, 8), after(1, 7, 8), after(1, 8, 9)]).toEqual([false, false, true, false]);
});

test('a restarted node catches up until it has what was committed before, and not with every later write', () => {
  const { watch } = watched();
  watch.onTick(0, 16, 0);
  expect(watch.isCatchingUp(16, 900)).toBe(true);
  watch.onTick(0, 16, 900);
  expect([899, 900].map((applied) => watch.isCatchingUp(applied, 950))).toEqual([true, false]);
});

test('a long entry excuses no lag that a node had before it', () => {
  const watch = new StallWatch({ config: defaultNodeConfig, clock: () => 0, logger: silentLogger });
  const isExcused = (index: number, clusterCommit: number) => {
    const mark = { index, term: 1, configIndex: 1, confState: ConfState.create(), progress: new Uint8Array() };
    watch.onSlice(mark, () => clusterCommit);
    return watch.isInLongEntry(mark);
  };
  expect([isExcused(7, 8), isExcused(7, 5000), isExcused(8, 5000)]).toEqual([true, true, false]);
});
