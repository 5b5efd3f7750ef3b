import { EventEmitter, once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { defaultHttpLimits, HttpConnections } from '../../../src/server/connections/http-connections.js';
import { listenOn } from '../../../src/server/connections/listener.js';
import { untilClosed } from '../etcd/json-client.js';

const never = 3_600_000;
const get = (path: string) => `GET ${path} HTTP/1.1\r\n\r\n`;

/** Only the given timeouts apply. The path `/` is answered at once, and each request is an event named by its path. */
async function start(limits: Partial<typeof defaultHttpLimits>) {
  const requests = new EventEmitter();
  const connections = new HttpConnections(
    ({ url = '' }, response) => requests.emit(url, url === '/' ? response.end() : response),
    { defer: (run) => setImmediate(run) },
    { ...defaultHttpLimits, firstRequestMs: never, idleMs: never, bodyMs: never, ...limits },
  );
  const server = createServer((socket) => connections.add(socket));
  onTestFinished(() => void server.close());
  return { connections, requests, address: `127.0.0.1:${await listenOn(server, '127.0.0.1:0')}` };
}

test.each([
  ['never ends its headers', { firstRequestMs: 20 }, 'GET / HTTP/1.1\r\nA: b'],
  ['never ends its second headers', { idleMs: 20 }, `${get('/')}GET /`],
  ['never ends its body', { bodyMs: 20 }, 'POST / HTTP/1.1\r\nContent-Length: 9\r\n\r\n1'],
  ['has large headers', {}, `GET / HTTP/1.1\r\nA: ${'b'.repeat(9000)}\r\n\r\n`],
  ['pipelines after an open call', {}, get('/open') + get('/')],
  ['pipelines many requests', {}, get('/').repeat(100)],
])('a connection is closed if it %s', async (_, limits, sent) => {
  const received = await untilClosed((await start(limits)).address, sent);
  expect(received.split('200 OK').length - 1).toBeLessThanOrEqual(2);
});

test('the input of a connection is parsed in slices, which wait for their turns', async () => {
  const { address, requests } = await start({});
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const sizes: number[] = [];
  const received = new Promise((resolve) =>
    requests.on('/open', ({ req }) => req.on('data', (chunk: Buffer) => sizes.push(chunk.length)).on('end', resolve)),
  );
  socket.write(`POST /open HTTP/1.1\r\nContent-Length: 50000\r\n\r\n${'a'.repeat(50_000)}`);
  await received;
  expect(sizes.reduce((sum, size) => sum + size)).toBe(50_000);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(4096);
});

test('a connection is closed if it sends tiny chunks', async () => {
  const { address, requests } = await start({ bodyBytesMax: 2048 });
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  socket.write('POST /open HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n');
  const [{ req: request }] = await once(requests, '/open');
  let chunks = 0;
  // One at a time, because Node 26 joins the chunks of a packet.
  for (; !request.socket.destroyed; chunks++) {
    socket.write('1\r\na\r\n');
    await once(request, 'data');
  }
  expect(chunks).toBe(5);
});

test('an open call outlasts the timeouts, and is still answered at shutdown', async () => {
  const { address, connections, requests } = await start({ idleMs: 20, bodyMs: 20 });
  const received = untilClosed(address, get('/open'));
  const [response] = await once(requests, '/open');
  await untilClosed(address, get('/'));
  connections.drain();
  response.end('late');
  expect(await received).toMatch(/connection: close.*late$/s);
});
