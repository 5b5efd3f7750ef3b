import { EventEmitter } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { type Reader, ReadTurns, type RefusalOfRead } from '../../../src/server/calls/read-turns.js';

function callOf(identity: string, from = identity, signal = new AbortController().signal) {
  const stream = Object.assign(new EventEmitter(), { cancelled: false });
  return {
    caller: { identity, from, via: 'token' },
    rank: 'client',
    hasOneResponse: true,
    signal,
    stream,
  } satisfies Reader;
}

/** Starts several reads at once, each with a result of the given size. */
function startReads(count: number, bytes: number, refusal: RefusalOfRead = () => undefined) {
  const turns = new ReadTurns(refusal, () => 0);
  const looked: number[] = [];
  const read = async (number: number) => {
    const call = callOf('caller');
    const permit = turns.ask(call);
    if (permit !== undefined) await permit;
    looked.push(number);
    turns.found(call, bytes);
    call.stream.emit('cancelled');
  };
  const reads = Array.from({ length: count }, (_, number) => read(number));
  return { looked, all: Promise.allSettled(reads) };
}

test('small reads all run at once', () => {
  expect(startReads(500, 300).looked).toHaveLength(500);
});

test('large reads run a few in each turn', async () => {
  const { looked, all } = startReads(20, 100_000);
  expect(looked).toHaveLength(3);
  await nextTurn();
  await nextTurn();
  expect(looked.length).toBeLessThanOrEqual(9);
  await all;
  expect(looked).toEqual(Array.from({ length: 20 }, (_, number) => number));
});

test('if memory is full, reads are refused without blocking others', async () => {
  const full = new RaftctlError('E_OVERLOADED', 'full', { retryable: true });
  let asked = 0;
  const { looked, all } = startReads(20, 1_000_000, () => (asked++ % 2 === 1 ? full : undefined));
  const outcomes = await all;
  expect(looked).toHaveLength(10);
  expect(outcomes.filter((outcome) => outcome.status === 'rejected' && outcome.reason === full)).toHaveLength(10);
});

test('a small response waits for a turn, but not for memory or for unsent responses', async () => {
  const turns = new ReadTurns(
    () => new RaftctlError('E_OVERLOADED', 'full'),
    () => 0,
  );
  const call = callOf('caller');
  expect(turns.askSmall(call)).toBeUndefined();
  turns.found(call, 50_000_000);
  const large = turns.ask(call)?.then(() => 'large');
  expect(await Promise.race([large, turns.askSmall(call)?.then(() => 'small')])).toBe('small');
});

test('reads that take long have a few milliseconds in each turn, and callers take turns', async () => {
  const clock = { ms: 0 };
  const turns = new ReadTurns(
    () => undefined,
    () => clock.ms,
  );
  const looked: string[] = [];
  const read = async (caller: string) => {
    const turn = turns.ask(callOf(caller));
    if (turn !== undefined) await turn;
    looked.push(caller);
    clock.ms += 4;
    turns.found(callOf(caller), 0);
  };
  const reads = [...Array(6).fill('busy'), 'quiet'].map(read);
  await nextTurn();
  expect(looked.length).toBeLessThan(6);
  await Promise.all(reads);
  expect(looked.indexOf('quiet')).toBeLessThan(5);
  expect(looked).toHaveLength(7);
});

/** Reads of 1 MiB with one token. Their responses stay unsent until the test ends their calls. */
function unsentReads() {
  const turns = new ReadTurns(
    () => undefined,
    () => 0,
  );
  const answered: ReturnType<typeof callOf>[] = [];
  const read = async (from: string, signal?: AbortSignal) => {
    const call = callOf('app', from, signal);
    const turn = turns.ask(call);
    if (turn !== undefined) await turn;
    answered.push(call);
    turns.found(call, 1024 * 1024);
  };
  return { answered, read };
}

test('a connection with unsent responses waits for them to leave, and others pass it', async () => {
  const { answered, read } = unsentReads();
  const slow = Array.from({ length: 8 }, () => read('slow'));
  await read('other');
  expect(answered.map(({ caller }) => caller.from)).toEqual(['slow', 'slow', 'slow', 'slow', 'other']);

  answered[0]?.stream.emit('cancelled');
  await slow[4];
  await read('other');
  expect(answered.slice(5).map(({ caller }) => caller.from)).toEqual(['slow', 'other']);

  for (const { stream } of answered) stream.emit('cancelled');
  await Promise.all(slow);
});

test('a read stops waiting for its connection when it is aborted', async () => {
  const { answered, read } = unsentReads();
  for (let count = 0; count < 4; count++) await read('slow');
  const deadline = new AbortController();
  const held = read('slow', deadline.signal);
  await read('other');
  expect(answered).toHaveLength(5);
  deadline.abort();
  await held;
});

test('many slow connections get one response each', async () => {
  const { answered, read } = unsentReads();
  for (let count = 0; count < 120; count++) void read(`slow ${count % 40}`);
  await read('other');
  expect(answered).toHaveLength(41);
});
