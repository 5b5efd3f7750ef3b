import { once } from 'node:events';
import { connect, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { FlowWindow } from '../../src/transport/index.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';

/** A real connection whose pings report these round trips. The last one repeats. */
async function lineOf(...roundTripsMs: number[]) {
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
  vi.spyOn(session, 'ping').mockImplementation((onAnswer: unknown) => {
    if (typeof onAnswer === 'function')
      onAnswer(null, roundTripsMs.length > 1 ? roundTripsMs.shift() : roundTripsMs[0]);
    return true;
  });
  const window = new FlowWindow(session, { bytesMin: 100_000, bytesMax: 2_000_000 });
  let nowMs = 0;
  window.adjust(nowMs);

  /** Sends each number of kilobytes in 250 ms. Returns the windows that the sender then has, to the nearest 100 kB. */
  return async (...kilobytes: number[]) => {
    const windows: number[] = [];
    for (const count of kilobytes) {
      missingBytes = count * 1000;
      sender.write(Buffer.alloc(missingBytes));
      await waitUntil(() => missingBytes === 0 && !session.pendingSettingsAck);
      nowMs += 250;
      window.adjust(nowMs);
      await waitUntil(() => !session.pendingSettingsAck);
      windows.push(Math.round((sender.session?.remoteSettings.initialWindowSize ?? 0) / 100_000) * 100);
    }
    return windows;
  };
}

test('the window of a distant sender grows with its rate, up to the limit', async () => {
  const send = await lineOf(250);
  expect(await send(10, 100, 100, 300, 10, 900)).toEqual([100, 400, 400, 1200, 1200, 2000]);
});

test('a near sender keeps the small window', async () => {
  const send = await lineOf(1);
  expect(await send(2000, 2000)).toEqual([100, 100]);
});

test('one late ping widens the window by only one step', async () => {
  const send = await lineOf(200, 1);
  expect(await send(2000, 2000)).toEqual([400, 400]);
});
