import { expect, test } from 'vitest';
import { RouteProbe } from '../../src/transport/route-probe.js';

const windowBytes = 256_000;

/** The round trip of a ping, and the bytes that arrive during it, for a given window. */
type Line = (bytes: number, count: number) => { rttMs: number; bytes: number };

/** Sends pings for up to five minutes. Returns the confirmed round trip, and the share of the time spent on probes. */
function observe(line: Line, baseRttMs = 10) {
  const probe = new RouteProbe();
  let [sentAtMs, probingMs] = [0, 0];
  let confirmedMs: number | undefined;
  for (let count = 0; sentAtMs < 300_000 && confirmedMs === undefined; count++) {
    const ping = line(windowBytes * probe.gain, count);
    if (probe.gain > 1) probingMs += ping.rttMs;
    confirmedMs = probe.record({ sentAtMs, ...ping }, baseRttMs, windowBytes);
    sentAtMs += ping.rttMs;
  }
  return { confirmedMs, probingShare: probingMs / sentAtMs };
}

test('a longer route is confirmed, even if pacing delays every second ping', () => {
  const paced: Line = (bytes, count) => ({ rttMs: count % 2 === 0 ? 250 : 430, bytes: bytes / 2 });
  expect(observe(paced).confirmedMs).toBe(250);
});

test('a longer route is confirmed, even if a few pings are early', () => {
  expect(observe((bytes, count) => ({ rttMs: count % 5 === 0 ? 320 : 345, bytes: bytes / 2 })).confirmedMs).toBe(345);
});

test.each([1, 2, 4, 8])('the queue of %i connections on a full line is not a longer route', (connections) => {
  const queued: Line = (bytes) => ({ rttMs: (200 * (bytes / windowBytes + connections - 1)) / connections, bytes });
  const { confirmedMs, probingShare } = observe(queued);
  expect(confirmedMs).toBeUndefined();
  expect(probingShare).toBeLessThan(0.25);
});

test('the steady queue of a sender that needs no wider window is not a longer route', () => {
  expect(observe(() => ({ rttMs: 100, bytes: 100_000 })).confirmedMs).toBeUndefined();
});

test.each<[string, Line, number]>([
  ['the known route', (bytes) => ({ rttMs: 260, bytes }), 240],
  ['busy nodes in one data centre', (bytes) => ({ rttMs: 15, bytes }), 1],
  ['a long queue', (bytes) => ({ rttMs: 800, bytes }), 10],
  ['unsteady delays', (bytes, count) => ({ rttMs: 100 + 20 * (count % 7), bytes }), 10],
  ['a light load', () => ({ rttMs: 250, bytes: 1000 }), 10],
])('no probe starts for %s', (_, line, baseRttMs) => {
  expect(observe(line, baseRttMs)).toEqual({ confirmedMs: undefined, probingShare: 0 });
});
