import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ConnectionTable, fitToFiles } from '../../../src/server/connections/connection-table.js';
import type { Rank } from '../../../src/server/index.js';

const limits = { connectionsMax: 4, reservedMax: 1, connectionsPerAddressMax: 2, idleMs: 20, extraMax: 2, extraMs: 50 };

let server: Server;
let open: Socket[];
beforeEach(async () => {
  open = [];
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(async () => {
  vi.useRealTimers();
  for (const socket of open) socket.destroy();
  server.close();
  await once(server, 'close');
});

/** Both ends of a connection. */
async function connection(): Promise<{ near: Socket; far: Socket }> {
  const { port } = server.address() as { port: number };
  const far = connect(port, '127.0.0.1');
  far.on('error', () => {});
  const [near] = (await once(server, 'connection')) as [Socket];
  near.resume();
  open.push(near, far);
  return { near, far };
}

/** A table on a clock that its test moves, together with its timers. */
function newTable() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval', 'performance'] });
  const refused: string[] = [];
  const table = new ConnectionTable(
    limits,
    () => performance.now(),
    (from, reason) => refused.push(`${from} ${reason}`),
  );
  /** Adds an unauthenticated connection. */
  const enterStranger = async (address = '127.0.0.1') => {
    const { near, far } = await connection();
    Object.defineProperty(near, 'remoteAddress', { value: address });
    table.add(near);
    const name = `${address}:${near.remotePort}`;
    return { near, far, name, refusal: (rank: Rank = 'stranger') => table.refusalOf(name, rank) };
  };
  /** Adds an authenticated connection. */
  const enter = async (address?: string) => {
    const entered = await enterStranger(address);
    table.markAuthenticated(entered.name);
    return entered;
  };
  const enterMany = async (count: number, address?: string) => {
    const entered = [];
    while (entered.length < count) entered.push(await enter(address));
    return entered;
  };
  return { table, enter, enterStranger, enterMany, refused };
}

test('if all slots are taken, a new connection evicts the one that has been idle longest', async () => {
  const { table, enter } = newTable();
  const taken: Awaited<ReturnType<typeof enter>>[] = [];
  while (taken.length < limits.connectionsMax) {
    taken.push(await enter());
    vi.advanceTimersByTime(1);
  }
  const [first, second, ...later] = taken;
  first?.far.write('x');
  if (first !== undefined) await once(first.near, 'data');
  vi.advanceTimersByTime(limits.idleMs);
  expect((await enter()).refusal()).toBeUndefined();
  expect(second?.near.destroyed).toBe(true);
  expect([first, ...later].map((other) => other?.near.destroyed)).toEqual([false, false, false]);
  expect(table.sockets()).toHaveLength(limits.connectionsMax);
});

test('a connection without a slot gets the reason, and is closed soon', async () => {
  const { enter, enterMany, refused } = newTable();
  const taken = await enterMany(limits.connectionsMax);
  const extra = await enter();
  expect(extra.refusal()).toBe('this node is at its limit of 4 connections');
  expect(taken.map(({ refusal }) => refusal())).toEqual([undefined, undefined, undefined, undefined]);
  vi.advanceTimersByTime(limits.extraMs);
  expect(extra.near.destroyed).toBe(true);
  expect(refused).toEqual([`${extra.name} this node is at its limit of 4 connections`]);
});

test('a closed connection frees its slot', async () => {
  const { enter, enterMany } = newTable();
  const [first] = await enterMany(limits.connectionsMax);
  first?.near.destroy();
  if (first !== undefined) await once(first.near, 'close');
  expect((await enter()).refusal()).toBeUndefined();
});

test('one address has no more than its share; this machine may have all', async () => {
  const { enter, enterMany } = newTable();
  const refusals = (await enterMany(3, '192.0.2.1')).map(({ refusal }) => refusal());
  const reason = '192.0.2.1 has 2 connections to this node, the limit for one address';
  expect(refusals).toEqual([undefined, undefined, reason]);
  expect((await enter('192.0.2.2')).refusal()).toBeUndefined();
  expect((await enter()).refusal()).toBeUndefined();
});

test('a member keeps its connections, however many others come from its machine', async () => {
  const { table, enter, enterMany } = newTable();
  await enterMany(limits.connectionsMax, '192.0.2.1');
  const member = await enter('192.0.2.1');
  expect(member.refusal()).toBeDefined();
  table.markMember(member.name);
  expect(member.refusal()).toBeUndefined();
  await enterMany(limits.extraMax + 1, '192.0.2.1');
  vi.advanceTimersByTime(limits.extraMs);
  expect(member.near.destroyed).toBe(false);
});

test('the oldest connection without a slot is closed, so that a member can connect', async () => {
  const { enter, enterMany } = newTable();
  await enterMany(2, '192.0.2.1');
  const [oldest] = await enterMany(limits.extraMax, '192.0.2.1');
  const newest = await enter('192.0.2.1');
  expect(oldest?.near.destroyed).toBe(true);
  expect(newest.near.destroyed).toBe(false);
});

test('unauthenticated connections are evicted first, the oldest of the busiest address', async () => {
  const { table, enter, enterStranger } = newTable();
  const named = await enter();
  const elsewhere = await enterStranger('192.0.2.1');
  const crowd = [await enterStranger(), await enterStranger()];
  const next = await enter();
  vi.advanceTimersByTime(limits.extraMs);
  expect([named, elsewhere, ...crowd, next].map(({ near }) => near.destroyed)).toEqual([
    false,
    false,
    true,
    false,
    false,
  ]);
  // A call authenticates a connection too.
  expect(crowd[1]?.refusal('client')).toBeUndefined();
  await enter();
  vi.advanceTimersByTime(limits.extraMs);
  expect([elsewhere, crowd[1]].map((other) => other?.near.destroyed)).toEqual([true, false]);
  expect(table.sockets()).toHaveLength(limits.connectionsMax);
});

test('a member that got the last slot finishes its handshake during a flood', async () => {
  const { table, enterStranger, enterMany } = newTable();
  await enterMany(limits.connectionsMax - 1);
  const member = await enterStranger('192.0.2.1');
  for (let count = 0; count < 10; count++) await enterStranger('192.0.2.66');
  expect(table.sockets()).toHaveLength(limits.connectionsMax + limits.extraMax);
  table.markMember(member.name);
  vi.advanceTimersByTime(limits.extraMs);
  expect(member.near.destroyed).toBe(false);
});

test('an idle client loses its slot to a login, but not to a member or a silent connection', async () => {
  const { table, enterStranger, enterMany } = newTable();
  const idle = await enterMany(limits.connectionsMax);
  const closed = () => idle.filter(({ near }) => near.destroyed).length;
  vi.advanceTimersByTime(limits.idleMs);
  table.markMember((await enterStranger()).name);
  const silent = await enterStranger();
  expect(closed()).toBe(0);
  expect(silent.refusal('stranger')).toBeUndefined();
  expect(closed()).toBe(1);
});

test('a /64 network of IPv6 counts as one address', async () => {
  const { enter } = newTable();
  await enter('2001:db8::2');
  await enter('2001:db8::3');
  const reason = '2001:db8:0:0::/64 has 2 connections to this node, the limit for one address';
  expect((await enter('2001:db8::4')).refusal()).toBe(reason);
  expect((await enter('2001:db8:0:1::4')).refusal()).toBeUndefined();
});

test('if all slots are taken, an admin gets a reserved one', async () => {
  const { enter, enterMany } = newTable();
  await enterMany(limits.connectionsMax);
  const [first, second] = [await enter(), await enter()];
  expect(first.refusal('client')).toBeDefined();
  expect(first.refusal('admin')).toBeUndefined();
  expect(second.refusal('admin')).toBeDefined();
  vi.advanceTimersByTime(limits.extraMs);
  expect([first, second].map(({ near }) => near.destroyed)).toEqual([false, true]);
});

test('a client that began like an admin gives up the reserved slot, and cannot take it back', async () => {
  const { enter, enterMany } = newTable();
  await enterMany(limits.connectionsMax);
  const client = await enter();
  expect([client.refusal('admin'), client.refusal('client')]).toEqual([undefined, undefined]);
  const admin = await enter();
  expect([admin.refusal('admin'), admin.refusal('client')]).toEqual([undefined, undefined]);
  expect(client.refusal('admin')).toContain('an admin needed the slot');
});

test('a refused connection is served as soon as a slot is free', async () => {
  const { enter, enterMany } = newTable();
  const [leaving] = await enterMany(limits.connectionsMax);
  const waiting = await enter();
  expect(waiting.refusal('client')).toBeDefined();
  await once(leaving!.near.destroy(), 'close');
  expect(waiting.refusal('client')).toBeUndefined();
});

test('a low limit of open files lowers the limits of connections, and a high one changes nothing', () => {
  const wanted = { ...limits, connectionsMax: 1000, reservedMax: 36, extraMax: 500 };
  expect(fitToFiles(wanted, 1024)).toMatchObject({ connectionsMax: 500, reservedMax: 18, extraMax: 250 });
  expect(fitToFiles(wanted, Infinity)).toEqual(wanted);
});
