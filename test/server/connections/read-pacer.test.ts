import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ReadPacer } from '../../../src/server/connections/read-pacer.js';

const limits = { turnMs: 10, waitMaxMs: 1000, waitCalmMs: 200 };
/** Cost of one message on the test clock. */
const costMs = 4;
/** Messages start at 0, 4, 8 and 12 ms. The fourth ends the turn. */
const messagesPerTurn = 4;

let clockMs = 0;
let pacer: ReadPacer;
let server: Server;
let open: Socket[];
/** The senders of the messages read, in order, with a bar for each turn of the event loop. */
let seen: string[];
let isWatching = false;

beforeEach(async () => {
  clockMs = 0;
  seen = [];
  open = [];
  pacer = new ReadPacer(() => clockMs, limits);
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(async () => {
  isWatching = false;
  for (const socket of open) socket.destroy();
  server.close();
  await once(server, 'close');
});

/** A caller, whose other end is paced, and costs time for whatever it is sent. */
async function caller(name: string): Promise<{ readonly far: Socket; readonly from: string }> {
  const { port } = server.address() as { port: number };
  const far = connect(port, '127.0.0.1');
  const [near] = (await once(server, 'connection')) as [Socket];
  open.push(far, near);
  pacer.add(near);
  const from = `${near.remoteAddress}:${near.remotePort}`;
  near.on('data', () => {
    seen.push(name);
    pacer.spend(from);
    clockMs += costMs;
  });
  return { far, from };
}

async function callersNamed(name: string, count: number) {
  const callers = [];
  for (let at = 0; at < count; at++) callers.push(await caller(`${name}${at}`));
  return callers;
}

/** Marks each turn of the event loop from now on. */
function watchTurns(): void {
  isWatching = true;
  const mark = () => {
    if (!isWatching) return;
    seen.push('|');
    setImmediate(mark);
  };
  setImmediate(mark);
}

async function until(reached: () => boolean): Promise<void> {
  while (!reached()) await nextTurn();
}

const turns = () => seen.join(' ').split('|');
const readIn = (turn: string) => turn.split(' ').filter((name) => name !== '').length;
const total = () => turns().reduce((sum, turn) => sum + readIn(turn), 0);

test('a turn reads only as many callers as fit its time, and all are read in the end', async () => {
  const callers = await callersNamed('caller', 40);
  watchTurns();
  for (const { far } of callers) far.write('x');
  await until(() => total() === callers.length);
  expect(Math.max(...turns().map(readIn))).toBeLessThanOrEqual(messagesPerTurn);
  expect(new Set(seen).size).toBe(callers.length + 1);
});

test('a caller that never stops writing does not starve the others', async () => {
  const greedy = await caller('greedy');
  const modest = await callersNamed('modest', 10);
  const pour = () => {
    if (isWatching) greedy.far.write(Buffer.alloc(1024 * 1024), pour);
  };
  watchTurns();
  pour();
  await until(() => seen.filter((name) => name === 'greedy').length > messagesPerTurn);
  for (const { far } of modest) far.write('x');
  await until(() => new Set(seen.filter((name) => name.startsWith('modest'))).size === modest.length);
});

test('a peer is read in every turn, held callers or not', async () => {
  const callers = await callersNamed('caller', 30);
  const peer = await caller('peer');
  pacer.exempt(peer.from);
  for (const { far } of callers) far.write('x');
  await until(() => total() > 0);
  // The callers are held now, and there are turns to come until all are read.
  peer.far.write('x');
  await until(() => seen.includes('peer'));
  expect(seen.length).toBeLessThan(callers.length);
  await until(() => total() === callers.length + 1);
});

test('a paused connection is resumed at once if it belongs to a peer', async () => {
  const callers = await callersNamed('caller', 30);
  for (const { far } of callers) far.write('x');
  await until(() => total() > 0);
  for (const { from } of callers) pacer.exempt(from);
  await until(() => total() === callers.length);
});

test('new connections wait for a turn with time, in the order in which they came', async () => {
  const taken: number[] = [];
  const take = (number: number) => () => {
    taken.push(number);
    clockMs += costMs;
  };
  pacer.spend();
  clockMs += limits.turnMs;
  pacer.spend();
  for (let number = 1; number <= 5; number++) pacer.schedule(take(number));
  expect(taken).toEqual([]);
  await nextTurn();
  expect(taken).toEqual([1, 2, 3]);
  await until(() => taken.length === 5);
  expect(taken).toEqual([1, 2, 3, 4, 5]);
  await nextTurn();
  pacer.schedule(take(6));
  expect(taken).toHaveLength(6);
});

test('requests beyond the time of a turn are deferred, and their connections alternate', async () => {
  const request = (name: string) =>
    pacer.runOrDefer(() => {
      seen.push(name);
      clockMs += 40;
    }, name);
  pacer.spend();
  for (const name of 'aaaaab') request(name);
  expect(seen.join('')).toBe('aa');
  await expect.poll(() => seen.join('')).toBe('aaabaa');
});

test('an upload of many cheap slices does not wait for the other connections after each slice', async () => {
  const work = (name: string, tasks: number, taskMs: number) =>
    pacer.defer(() => {
      seen.push(name);
      clockMs += taskMs;
      if (tasks > 1) work(name, tasks - 1, taskMs);
    }, name);
  work('u', 8, 0.25);
  work('a', 2, 1);
  await expect.poll(() => seen.join('')).toBe('uuuuauuuua');
});

test('deferred tasks that never end do not starve the callers', async () => {
  const { far } = await caller('a');
  const task = () => {
    clockMs += costMs;
    if (!seen.includes('a')) pacer.defer(task);
  };
  pacer.defer(task);
  expect(clockMs).toBe(0);
  far.write('x');
  await expect.poll(() => seen).toContain('a');
});

test('callers are refused from when they wait too long until they wait a short time only', async () => {
  const callers = await callersNamed('caller', 20);
  for (const { far } of callers) far.write('x');
  await until(() => total() > 0 && !pacer.isRefusing);
  clockMs += limits.waitMaxMs + 1;
  await nextTurn();
  expect(pacer.isRefusing).toBe(true);
  await until(() => total() === callers.length);
  await until(() => !pacer.isRefusing);
});

test('idle connections do not count as waiting', async () => {
  await callersNamed('idle', 50);
  const busy = await caller('busy');
  for (let message = 1; message <= 20; message++) {
    busy.far.write('x');
    await until(() => total() === message);
    clockMs += limits.waitMaxMs;
  }
  await until(() => !pacer.isRefusing);
  expect(total()).toBe(20);
});
