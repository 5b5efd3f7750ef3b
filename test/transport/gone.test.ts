import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { cluster, Nodes } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

const hourMs = 3_600_000;

/** Node 1 follows node 2. It would back off for an hour, and takes their stream for a steady one. */
async function connected() {
  let aheadMs = 0;
  const config = { backOffMinMs: hourMs, backOffMaxMs: hourMs };
  const identity = { follows: (id: number) => id === 2 };
  const [one, two] = [nodes.make(1, { config, identity, clock: () => performance.now() + aheadMs }), nodes.make(2)];
  await cluster(one, two);
  await one.until(() => one.link(2).declinesLeadership !== undefined);
  aheadMs = hourMs;
  return { one, two };
}

/** A node whose only peer is a plain TCP server. */
async function dialling(onSocket: (socket: Socket) => void) {
  const server = createServer((socket) => onSocket(socket.on('error', () => {})));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const one = await nodes.make(1, { config: { helloTimeoutMs: 500 } }).start();
  const address = `127.0.0.1:${(server.address() as { port: number }).port}`;
  one.transport.setPeers([one.member, { ...one.member, id: 2, address }]);
  return one;
}

test('a leader whose stream has ended is dialled without a backoff, and is gone if it refuses', async () => {
  const { one, two } = await connected();
  await two.stop();
  await one.until(() => one.gone.length > 0);
  expect(one.gone).toEqual([2]);
});

test('a peer is not gone if only its stream has ended', async () => {
  const { one, two } = await connected();
  two.transport.reconnect('a test');
  await two.until(() => two.link(1).declinesLeadership !== undefined);
  await one.until(() => one.link(2).declinesLeadership !== undefined);
  expect([one.gone, two.gone]).toEqual([[], []]);
});

test('a peer that has restarted is gone, although no dial has failed', async () => {
  const [one, two] = [await nodes.make(1).start(), await nodes.make(2).start()];
  // Node 1 has no address to dial.
  two.transport.setPeers([one.member, two.member]);
  await one.until(() => one.transport.links()[0]?.declinesLeadership !== undefined);
  await two.restart();
  expect(one.gone).toEqual([]);
  two.transport.setPeers([one.member, two.member]);
  await one.until(() => one.gone.length > 0);
  expect(one.gone).toEqual([2]);
});

test('a peer is gone if its proxy closes each connection', async () => {
  const one = await dialling((socket) => socket.destroy());
  await one.until(() => one.gone.length > 0);
  expect(one.gone[0]).toBe(2);
});

test('a silent peer is not gone', async () => {
  const one = await dialling((socket) => socket.resume());
  await one.until(() => one.link(2).error === 'no answer');
  expect(one.gone).toEqual([]);
});
