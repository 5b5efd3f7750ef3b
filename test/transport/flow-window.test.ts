import { once } from 'node:events';
import { connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { FlowWindow, type WindowLimits, windowLimits } from '../../src/transport/index.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';

/** A real connection whose pings are answered by the test. */
async function lineOf(rttMs: number, limits: Partial<WindowLimits> = {}) {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  afterThisTest(() => {
    session.destroy();
    server.close();
  });
  let missingBytes = 0;
  session.request().on('data', (chunk: Buffer) => {
    missingBytes -= chunk.length;
  });
  const [sender] = (await once(server, 'stream')) as [ServerHttp2Stream];
  sender.on('error', () => {}).respond();
  const pings: ((durationMs: number) => void)[] = [];
  vi.spyOn(session, 'ping').mockImplementation((onAnswer: unknown) => {
    if (typeof onAnswer === 'function') pings.push((durationMs) => onAnswer(null, durationMs));
    return true;
  });
  const window = new FlowWindow(session, { ...limits, bytesMin: 100_000, bytesMax: 2_000_000 });
  pings.shift()?.(rttMs);
  let nowMs = 0;
  const send = (kilobytes: number) => {
    missingBytes = kilobytes * 1000;
    sender.write(Buffer.alloc(missingBytes));
    return waitUntil(() => missingBytes === 0 && !session.pendingSettingsAck);
  };

  /** The window that the sender has, to the nearest 100 kB. */
  const windowOfSender = async () => {
    await waitUntil(() => !session.pendingSettingsAck);
    return Math.round((sender.session?.remoteSettings.initialWindowSize ?? 0) / 100_000) * 100;
  };

  /** Sends kilobytes before and during each ping, and returns the last window. */
  const windowAfter = async (kilobytes: number, ...pingsMs: number[]) => {
    for (const pingMs of pingsMs) {
      await send(kilobytes);
      nowMs += 1000;
      window.adjust(nowMs);
      await send(kilobytes);
      pings.shift()?.(pingMs);
    }
    return windowOfSender();
  };

  return {
    windowAfter,
    /** Sends kilobytes before each round trip of the control connection, and returns the window after each. */
    async windowsAfter(kilobytes: number, roundTripsMs: number[], intervalMs = 1000) {
      const windows: number[] = [];
      for (const roundTripMs of roundTripsMs) {
        await send(kilobytes);
        nowMs += intervalMs;
        window.fitToLine(roundTripMs, nowMs);
        windows.push(await windowOfSender());
      }
      return windows;
    },
  };
}

test('the window of a distant sender grows with its rate, up to the limit', async () => {
  const { windowAfter } = await lineOf(250);
  const windows: number[] = [];
  for (const kilobytes of [10, 100, 100, 300, 10, 900]) windows.push(await windowAfter(kilobytes, 250));
  expect(windows).toEqual([100, 400, 400, 1200, 1200, 2000]);
});

test('a near sender keeps the small window, even if it is busy', async () => {
  const { windowAfter } = await lineOf(1);
  expect(await windowAfter(2000, 100)).toBe(100);
});

test('the window of a peer in a near region grows although busy nodes delay its pings', async () => {
  const { windowAfter } = await lineOf(10, windowLimits.peer);
  expect(await windowAfter(200, 40)).toBe(500);
  // This delay shows a queue on the line.
  expect(await windowAfter(900, 80)).toBe(500);
});

test('a short burst of a near peer does not count as its rate', async () => {
  const { windowAfter } = await lineOf(10, windowLimits.peer);
  expect(await windowAfter(50, 10)).toBe(200);
});

test('a busy peer in the same data centre keeps the small window', async () => {
  const { windowAfter } = await lineOf(1, windowLimits.peer);
  expect(await windowAfter(900, 10)).toBe(100);
});

test('the burst after a lost packet does not widen the window', async () => {
  const { windowAfter } = await lineOf(250);
  expect(await windowAfter(900, 700)).toBe(100);
});

test('the window doubles on a lossy line, up to 16 round trips of data', async () => {
  const { windowAfter, windowsAfter } = await lineOf(250);
  await windowAfter(300, 700);
  expect(await windowsAfter(300, [250, 250, 250, 250, 250, 250, 250])).toEqual([100, 100, 200, 400, 800, 1200, 1200]);
});

test('the window does not double on a line without loss', async () => {
  const { windowsAfter } = await lineOf(250);
  expect(await windowsAfter(300, [250, 250, 250, 250])).toEqual([100, 100, 100, 100]);
});

test('a pause of the sender does not widen the window of a slow line', async () => {
  const { windowAfter, windowsAfter } = await lineOf(250);
  await windowAfter(300, 900);
  expect(await windowsAfter(300, [900, 900, 250, 250, 900])).toEqual([100, 100, 100, 100, 100]);
});

test('a long queue in a router narrows the window to a second of data, once for each queue', async () => {
  const { windowAfter, windowsAfter } = await lineOf(250);
  expect(await windowAfter(900, 250)).toBe(2000);
  expect(await windowsAfter(600, [3000, 3000, 3000])).toEqual([2000, 2000, 600]);
  // Other traffic keeps the queue full.
  expect(await windowsAfter(200, [3000, 3000, 3000])).toEqual([600, 600, 600]);
  expect(await windowsAfter(200, [250, 250, 250, 3000, 3000, 3000])).toEqual([600, 600, 600, 600, 600, 200]);
});

test('a short queue or a lost packet does not narrow the window', async () => {
  const { windowAfter, windowsAfter } = await lineOf(250);
  await windowAfter(900, 250);
  expect(await windowsAfter(300, [900, 900, 900, 3000, 3000, 250])).toEqual(Array(6).fill(2000));
  // These pings were sent together, and have waited for the same packet.
  expect(await windowsAfter(1, [3000, 3000, 3000, 3000, 3000], 100)).toEqual(Array(5).fill(2000));
});

/** Lets a probe confirm a round trip of 250 ms, and returns the window after a burst. */
async function confirmDetour({ windowAfter, windowsAfter }: Awaited<ReturnType<typeof lineOf>>) {
  // This ping waits in the sender's TCP buffer, and must not affect the probe.
  await windowAfter(50, 900);
  expect(await windowsAfter(200, [250, 250, 250])).toEqual([100, 100, 200]);
  await windowsAfter(300, [250, 250, 250]);
  return windowAfter(900, 250);
}

test.each([
  { event: 'the round trip falls', roundTripsMs: [220, 180, 150] },
  { event: 'a queue could hide the short route', roundTripsMs: [450, 450, 450] },
])('the window of a peer follows a detour until $event', async ({ roundTripsMs }) => {
  const line = await lineOf(25, windowLimits.peer);
  expect(await confirmDetour(line)).toBe(2000);
  expect(await line.windowsAfter(1, roundTripsMs)).toEqual([2000, 2000, 100]);
  expect(await line.windowAfter(300, 250)).toBe(100);
});

test.each([
  { outcome: 'resumes if its round trip returns', roundTripsMs: [400, 255], window: 2000 },
  { outcome: 'stays ended if the short route is back', roundTripsMs: [400, 90], window: 100 },
  { outcome: 'needs a new probe after a long time', roundTripsMs: [...Array(6).fill(400), 255], window: 100 },
])('after a queue, a detour $outcome', async ({ roundTripsMs, window }) => {
  const line = await lineOf(25, windowLimits.peer);
  await confirmDetour(line);
  await line.windowsAfter(1, [700, 900, 800, ...roundTripsMs]);
  expect(await line.windowAfter(900, 250)).toBe(window);
});

test('the window of a full line returns to its size after a probe', async () => {
  const { windowsAfter } = await lineOf(25, windowLimits.peer);
  expect(await windowsAfter(200, [250, 250, 250, 375, 375, 375])).toEqual([100, 100, 200, 200, 200, 100]);
});

test('a connection without control pings gets no probe, because nothing would end its detour', async () => {
  const { windowAfter } = await lineOf(25, windowLimits.peer);
  for (let ping = 0; ping < 12; ping++) expect(await windowAfter(50, 250)).toBe(100);
});
