import { expect, it } from 'vitest';
import { SnapshotPace } from '../../src/transport/snapshot-sender.js';

it('limits the total snapshot rate, and compensates for late chunks', () => {
  let nowMs = 5000;
  const pace = new SnapshotPace(1000, () => nowMs);
  const send = (bytes: number) => {
    const delayMs = pace.delayFor(bytes);
    nowMs += delayMs;
    return delayMs;
  };

  // After an idle time, the burst is 100 ms of data plus one chunk.
  expect([send(100), send(50), send(50), send(50)]).toEqual([0, 0, 50, 50]);

  // The event loop was busy for 70 ms, so the overdue chunks follow without a pause.
  nowMs += 70;
  expect([send(50), send(50), send(50)]).toEqual([0, 30, 50]);

  nowMs += 60_000;
  expect([send(100), send(50), send(50)]).toEqual([0, 0, 50]);
});
