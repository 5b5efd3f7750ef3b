import { once } from 'node:events';
import { connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { FlowWindow } from '../../src/transport/index.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';

/** A real connection whose pings are answered by the test. */
async function lineOf(rttMs: number) {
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
  const window = new FlowWindow(session, { bytesMin: 100_000, bytesMax: 2_000_000 });
  pings.shift()?.(rttMs);
  let nowMs = 0;
  const send = (kilobytes: number) => {
    missingBytes = kilobytes * 1000;
    sender.write(Buffer.alloc(missingBytes));
    return waitUntil(() => missingBytes === 0 && !session.pendingSettingsAck);
  };

  /** Sends kilobytes before and during a ping. Returns the window that the sender then has, to the nearest 100 kB. */
  return async (kilobytes: number, pingMs: number) => {
    await send(kilobytes);
    nowMs += 1000;
    window.adjust(nowMs);
    await send(kilobytes);
    pings.shift()?.(pingMs);
    await waitUntil(() => !session.pendingSettingsAck);
    return Math.round((sender.session?.remoteSettings.initialWindowSize ?? 0) / 100_000) * 100;
  };
}

test('the window of a distant sender grows with its rate, up to the limit', async () => {
  const windowAfter = await lineOf(250);
  const windows: number[] = [];
  for (const kilobytes of [10, 100, 100, 300, 10, 900]) windows.push(await windowAfter(kilobytes, 250));
  expect(windows).toEqual([100, 400, 400, 1200, 1200, 2000]);
});

test('a near sender keeps the small window, even if it is busy', async () => {
  const windowAfter = await lineOf(1);
  expect(await windowAfter(2000, 100)).toBe(100);
});

test('the burst after a lost packet does not widen the window', async () => {
  const windowAfter = await lineOf(250);
  expect(await windowAfter(900, 700)).toBe(100);
});
