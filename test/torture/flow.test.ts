import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { Flow } from './flow.js';
import { Links } from './links.js';

/** The ends of a proxied connection. Bytes written to `near` reach `far` over the link from 1 to 2. */
let near: Socket;
let far: Socket;
let links: Links;
const open: { close(): unknown }[] = [];

beforeEach(async () => {
  links = new Links([1, 2], seededRandom(1));
  const server = createServer().listen(0, '127.0.0.1');
  const proxy = createServer((incoming) => {
    const outgoing = connect(portOf(server), '127.0.0.1');
    for (const socket of [incoming, outgoing]) socket.on('error', () => {});
    new Flow(incoming, outgoing, links.between(1, 2));
    new Flow(outgoing, incoming, links.between(2, 1));
  }).listen(0, '127.0.0.1');
  open.push(server, proxy);
  await Promise.all([once(server, 'listening'), once(proxy, 'listening')]);
  const accepted = once(server, 'connection') as Promise<[Socket]>;
  near = connect(portOf(proxy), '127.0.0.1');
  [far] = await accepted;
  for (const socket of [near, far]) socket.on('error', () => {});
});
afterEach(() => {
  for (const socket of [near, far]) socket.destroy();
  for (const server of open.splice(0)) server.close();
});

function portOf(server: ReturnType<typeof createServer>): number {
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return address.port;
}

async function received(socket: Socket): Promise<string> {
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  return bytes.toString();
}

test('bytes go both ways', async () => {
  near.write('ask');
  expect(await received(far)).toBe('ask');
  far.write('answer');
  expect(await received(near)).toBe('answer');
});

test('a cut holds back bytes in one direction, and delivers them after healing', async () => {
  links.cutFrom([1]);
  let heard = '';
  far.on('data', (bytes) => {
    heard += bytes;
  });
  near.write('held up');
  far.write('goes through');
  expect(await received(near)).toBe('goes through');
  // After a second exchange, any leaked bytes would have arrived.
  far.write('again');
  expect(await received(near)).toBe('again');
  expect(heard).toBe('');
  links.heal();
  await once(far, 'data');
  expect(heard).toBe('held up');
});

test('a cut also holds back the close of the connection', async () => {
  links.cutFrom([1]);
  let isClosed = false;
  far.once('close', () => {
    isClosed = true;
  });
  near.destroy();
  await once(near, 'close');
  await new Promise((resolve) => setImmediate(resolve));
  expect(isClosed).toBe(false);
  links.heal();
  await once(far, 'close');
});

/** Starts a fake clock that jumps to each timer. Returns a function that tells how far it has moved. */
function startClock(): () => number {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] }).setTimerTickMode('nextTimerAsync');
  onTestFinished(() => void vi.useRealTimers());
  const startMs = performance.now();
  return () => performance.now() - startMs;
}

test('a slow link delays bytes and keeps their order', async () => {
  links.between(1, 2).slow({ delayMs: 40, jitterMs: 30, bytesPerSecond: 1e9 });
  const elapsedMs = startClock();
  let heard = '';
  far.on('data', (bytes) => {
    heard += bytes;
  });
  for (let count = 0; count < 5; count++) {
    near.write(String(count));
    await new Promise((resolve) => setImmediate(resolve));
  }
  near.end();
  await once(far, 'end');
  expect(heard).toBe('01234');
  expect(elapsedMs()).toBeGreaterThanOrEqual(40);
});

test('a link limits its bandwidth', async () => {
  links.between(1, 2).slow({ delayMs: 0, jitterMs: 0, bytesPerSecond: 100_000 });
  const elapsedMs = startClock();
  let count = 0;
  far.on('data', (bytes) => {
    count += bytes.length;
  });
  near.end(Buffer.alloc(20_000));
  await once(far, 'end');
  expect(count).toBe(20_000);
  expect(elapsedMs()).toBeGreaterThanOrEqual(200);
});

test('a link applies backpressure and loses nothing', async () => {
  links.cutFrom([1]);
  const bytes = 32 * 1024 * 1024;
  near.end(Buffer.alloc(bytes));
  far.write('there');
  await received(near);
  expect(near.bytesWritten - near.writableLength).toBeLessThan(bytes);
  links.heal();
  let count = 0;
  far.on('data', (piece) => {
    count += piece.length;
  });
  await once(far, 'end');
  expect(count).toBe(bytes);
});
