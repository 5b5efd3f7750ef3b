import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { closedLoop, type LoadReport, openLoop } from '../../../src/operations/load/index.js';

/** A server that answers after a time, on a clock that the test moves. */
const after = (ms: number) => () => new Promise<void>((resolve) => setTimeout(resolve, ms));

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

async function reportOf(run: Promise<LoadReport>): Promise<LoadReport> {
  await vi.runAllTimersAsync();
  return run;
}

test('a closed loop keeps one request in flight per caller', async () => {
  let [inFlight, most] = [0, 0];
  const call = async () => {
    most = Math.max(most, ++inFlight);
    await after(10)();
    inFlight--;
  };
  const report = await reportOf(closedLoop(call, { inFlight: 4, warmUpMs: 100, measureMs: 1000 }));
  expect(most).toBe(4);
  expect(report).toMatchObject({ answered: 400, perSecond: 400, measuredMs: 1000, errors: {}, late: 0 });
  expect(report.latencies.summary()).toMatchObject({ count: 404, max: 10 });
});

test('a closed loop shows a stall that lasts beyond its end', async () => {
  const startedMs = performance.now();
  const call = () => after(performance.now() - startedMs < 500 ? 10 : 3000)();
  const report = await reportOf(closedLoop(call, { inFlight: 1, warmUpMs: 0, measureMs: 1000 }));
  expect(report.latencies.summary().max).toBeCloseTo(3000, -2);
});

test('an open loop counts the time that requests waited for a stalled server', async () => {
  // One request per millisecond. The server stalls from 1.0 to 1.5 s, and otherwise answers immediately.
  const startedMs = performance.now();
  const call = () => {
    const atMs = performance.now() - startedMs;
    return after(atMs >= 1000 && atMs < 1500 ? 1500 - atMs : 0)();
  };
  const times = { warmUpMs: 0, measureMs: 2000 };
  const open = await reportOf(openLoop(call, { ...times, perSecond: 1000, inFlightMax: 10 }));
  expect(open.answered).toBe(2000);
  expect(open.late).toBeGreaterThan(450);
  // A quarter of the requests were due during the stall, and waited 250 ms on average.
  expect(open.latencies.percentile(0.875)).toBeGreaterThan(240);
  expect(open.latencies.summary().max).toBeCloseTo(500, -1);
});

test('requests that never started are counted with their waiting time', async () => {
  const times = { warmUpMs: 0, measureMs: 1000 };
  const report = await reportOf(openLoop(after(100), { ...times, perSecond: 100, inFlightMax: 1 }));
  // The tenth is answered when the time is over.
  expect(report.answered).toBe(9);
  expect(report.latencies.summary().count).toBe(100);
  expect(report.late).toBe(99);
});

test('the rate of a slow server counts its answers, even if they were due long before', async () => {
  const times = { warmUpMs: 1000, measureMs: 1000 };
  const report = await reportOf(openLoop(after(100), { ...times, perSecond: 100, inFlightMax: 1 }));
  expect(report.perSecond).toBe(10);
  expect(report.latencies.summary().count).toBe(100);
});

test('a server that dies during a run is reported, although its last requests fail after the end', async () => {
  let calls = 0;
  const call = async () => {
    if (++calls <= 5) return after(100)();
    await after(10_000)();
    throw new RaftctlError('E_CONN_TIMEOUT', 'no answer');
  };
  const report = await reportOf(closedLoop(call, { inFlight: 1, warmUpMs: 0, measureMs: 1000 }));
  expect(report).toMatchObject({ answered: 5, measuredMs: 1000, errors: { E_CONN_TIMEOUT: 1 } });
});

test('an open loop reports requests that hang since the warm-up and then fail', async () => {
  const call = () => after(10_000)().then(() => Promise.reject(new RaftctlError('E_CONN_TIMEOUT', 'no answer')));
  const report = await reportOf(openLoop(call, { warmUpMs: 1000, measureMs: 1000, perSecond: 100, inFlightMax: 4 }));
  expect(report.errors).toEqual({ E_CONN_TIMEOUT: 4 });
});

test('errors are counted by kind, and a failed caller backs off', async () => {
  const kinds = [new RaftctlError('E_OVERLOADED', 'full'), new TypeError('no'), 'odd'];
  let calls = 0;
  const call = () => Promise.reject(kinds[calls++ % kinds.length]);
  const report = await reportOf(closedLoop(call, { inFlight: 1, warmUpMs: 0, measureMs: 300 }));
  expect(report.errors).toEqual({ E_OVERLOADED: 10, TypeError: 10, odd: 10 });
  expect(report).toMatchObject({ answered: 0, perSecond: 0 });
});

test('an aborted run reports the time so far', async () => {
  const ending = new AbortController();
  setTimeout(() => ending.abort(), 505);
  const times = { warmUpMs: 0, measureMs: 60_000, signal: ending.signal };
  const report = await reportOf(closedLoop(after(10), { inFlight: 1, ...times }));
  expect(report).toMatchObject({ measuredMs: 505, answered: 50 });
});
