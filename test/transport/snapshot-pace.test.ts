import { expect, it } from 'vitest';
import { SnapshotPace } from '../../src/transport/snapshot-sender.js';

it('holds snapshots to a rate, all of them together, and makes up for chunks that came late', () => {
  let nowMs = 5000;
  const pace = new SnapshotPace(1000, () => nowMs);
  const send = (bytes: number) => {
    const delayMs = pace.delayFor(bytes);
    nowMs += delayMs;
    return delayMs;
  };

  // Who has not sent for long may send a tenth of a second's bytes at once, and a chunk more.
  expect([send(100), send(50), send(50), send(50)]).toEqual([0, 0, 50, 50]);

  // The event loop was busy for 70 ms: what is due by then follows without a pause.
  nowMs += 70;
  expect([send(50), send(50), send(50)]).toEqual([0, 30, 50]);

  nowMs += 60_000;
  expect([send(100), send(50), send(50)]).toEqual([0, 0, 50]);
});
