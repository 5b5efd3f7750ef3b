import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { Nodes } from './network.js';

const nodes = new Nodes();
afterEach(() => nodes.stop());

test('a node reports that it cannot dial a peer that has connected to it, until the address works', async () => {
  const [inside, outside] = [await nodes.make(1).start(), await nodes.make(2).start()];
  let isForwarding = false;
  const router = createServer((socket) => {
    socket.on('error', () => {});
    if (!isForwarding) return socket.resetAndDestroy();
    const onward = connect(inside.port, '127.0.0.1').on('error', () => {});
    return socket.pipe(onward).pipe(socket);
  });
  onTestFinished(() => void router.close());
  await once(router.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(router.address() as { port: number }).port}`;
  for (const { transport } of [inside, outside]) transport.setPeers([{ ...inside.member, address }, outside.member]);

  await outside.until(() => outside.link(1).connected && !outside.link(1).dialUntested);
  expect(outside.link(1).dialError).toBeDefined();
  expect(outside.link(1).connected).toBe(true);
  expect(inside.link(2).dialError).toBeUndefined();

  isForwarding = true;
  await outside.until(() => outside.link(1).connected && outside.link(1).dialError === undefined);
});

test('a wrong address in the member list is found out, although the peer advertises the right one', async () => {
  const [one, two] = [await nodes.make(1).start(), await nodes.make(2).start()];
  Object.assign(one.identity, { address: one.member.address });
  const list = (address: string) => {
    for (const { transport } of [one, two]) transport.setPeers([{ ...one.member, address }, two.member]);
    return two.until(() => two.link(1).connected && !two.link(1).dialUntested);
  };
  await list(one.member.address);
  await list('127.0.0.1:1');
  expect(two.link(1)).toMatchObject({ dialError: 'connection refused', saysAddress: one.member.address });
  await list(one.member.address);
  expect(two.link(1).dialError).toBeUndefined();
});

test.each([
  ['another node', 9, {}, 'refused: this is node 9, not node 1'],
  ['another cluster', 1, { clusterId: 'c2' }, 'refused: node 1 belongs to cluster "c2", node 2 to "c1"'],
  ['a copy of the peer', 1, { address: 'copy:7000' }, 'two processes answer as node 1'],
])('an address that leads to %s fails the probe', async (_, id, identity, dialError) => {
  const [one, two] = [await nodes.make(1).start(), await nodes.make(2).start()];
  const other = await nodes.make(id, { identity }).start();
  one.transport.setPeers([one.member, two.member]);
  await one.until(() => one.link(2).connected);

  two.transport.setPeers([{ ...one.member, address: other.member.address }, two.member]);
  await two.until(() => !two.link(1).dialUntested);
  expect(two.link(1)).toMatchObject({ connected: true, dialError });
  expect(other.transport.links()).toEqual([]);
});

test('a probe leaves the streams between the nodes alone', async () => {
  const [one, two] = [await nodes.make(1).start(), await nodes.make(2).start()];
  two.transport.setPeers([one.member, two.member]);
  await two.until(() => two.link(1).connected);

  one.transport.setPeers([one.member, two.member]);
  await one.until(() => !one.link(2).dialUntested);
  expect(one.link(2)).toMatchObject({ connected: true, dialError: undefined });
  expect([...one.unreachable, ...two.unreachable]).toEqual([]);
});

test('a peer that wants to lead again is tested at once, although an earlier dial has succeeded', async () => {
  const one = await nodes.make(1, { identity: { declinesLeadership: true } }).start();
  // Without ping intervals no probe runs, so the doubt stays visible.
  const two = await nodes.make(2, { config: { pingIntervalMs: 3_600_000 } }).start();
  two.transport.setPeers([one.member, two.member]);
  await two.until(() => two.link(1).declinesLeadership === true);
  expect(two.link(1).dialUntested).toBeUndefined();

  Object.assign(one.identity, { declinesLeadership: false });
  one.transport.announceIntent();
  await two.until(() => two.link(1).declinesLeadership === false);
  expect(two.link(1).dialUntested).toBe(true);
});

test('a peer is tested again on request, although requests keep coming', async () => {
  const [one, two] = [await nodes.make(1).start(), await nodes.make(2).start()];
  two.transport.setPeers([one.member, two.member]);
  await two.until(() => two.link(1).connected);

  two.transport.retestDial(1);
  expect(two.link(1).dialUntested).toBe(true);
  const requests = setInterval(() => two.link(1).dialUntested && two.transport.retestDial(1), 1);
  await two.until(() => !two.link(1).dialUntested).finally(() => clearInterval(requests));
});
