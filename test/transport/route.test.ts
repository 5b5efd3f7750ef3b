import { expect, test } from 'vitest';
import { Route } from '../../src/transport/route.js';

const windowBytes = 256_000;

/** The round trip of a ping, and the bytes that arrive during it, for a given window. */
type Line = (bytes: number, second: number) => { rttMs: number; bytes: number };

/** Pings once a second, for up to five minutes. Returns when a route was confirmed, and how long the probes ran. */
function observe(line: Line, baseRttMs = 10) {
  const route = new Route();
  route.recordRoundTrip(baseRttMs);
  let rttsMs: number[] = [];
  let probingSeconds = 0;
  for (let second = 1; second <= 300; second++) {
    const { rttMs, bytes } = line(windowBytes * route.gain, second);
    if (route.gain > 1) probingSeconds++;
    rttsMs = [...rttsMs, rttMs].slice(-3);
    if (rttsMs.length < 3) continue;
    const round = {
      startMs: (second - 2) * 1000,
      endMs: second * 1000,
      rttMinMs: Math.min(...rttsMs),
      rttMaxMs: Math.max(...rttsMs),
      bytesPerMs: bytes / rttMs,
    };
    route.recordRound(round, windowBytes);
    if (route.baseRttMs > baseRttMs) return { confirmedAtSecond: second, probingSeconds };
  }
  return { confirmedAtSecond: undefined, probingSeconds };
}

test('a longer route is confirmed by six pings', () => {
  expect(observe((bytes) => ({ rttMs: 250, bytes: bytes / 2 })).confirmedAtSecond).toBe(6);
});

test('a probe is repeated without a pause while TCP limits the rate', () => {
  const adapting: Line = (bytes, second) => ({ rttMs: 250, bytes: second < 8 ? 80_000 : bytes / 2 });
  expect(observe(adapting).confirmedAtSecond).toBe(12);
});

test.each([1, 2, 4, 8])('the queue of %i connections on a full line is not a longer route', (connections) => {
  const queued: Line = (bytes) => ({ rttMs: (200 * (bytes / windowBytes + connections - 1)) / connections, bytes });
  const { confirmedAtSecond, probingSeconds } = observe(queued);
  expect(confirmedAtSecond).toBeUndefined();
  expect(probingSeconds).toBeLessThan(60);
});

test('a queue is not a longer route, even if one ping of each probe is fast', () => {
  const queued: Line = (bytes, second) => ({ rttMs: second % 3 === 0 ? 200 : (200 * bytes) / windowBytes, bytes });
  expect(observe(queued).confirmedAtSecond).toBeUndefined();
});

test('the steady queue of a sender that needs no wider window is not a longer route', () => {
  expect(observe(() => ({ rttMs: 100, bytes: 100_000 })).confirmedAtSecond).toBeUndefined();
});

test.each<[string, Line, number]>([
  ['the known route', (bytes) => ({ rttMs: 260, bytes }), 240],
  ['busy nodes in one data centre', (bytes) => ({ rttMs: 15, bytes }), 1],
  ['a long queue', (bytes) => ({ rttMs: 800, bytes }), 10],
  ['unsteady delays', (bytes, second) => ({ rttMs: 100 + 20 * (second % 7), bytes }), 10],
  ['a light load', () => ({ rttMs: 250, bytes: 1000 }), 10],
])('no probe starts for %s', (_, line, baseRttMs) => {
  expect(observe(line, baseRttMs).probingSeconds).toBe(0);
});
