import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { ReadTurns, type RefusalOfRead } from '../../src/control/server/read-turns.js';

/** Starts several reads at once, each with a result of the given size. */
function startReads(count: number, bytes: number, refusal: RefusalOfRead = () => undefined) {
  const turns = new ReadTurns(refusal, () => 0);
  const looked: number[] = [];
  const read = async (number: number) => {
    const permit = turns.ask('caller');
    if (permit !== undefined) await permit;
    looked.push(number);
    turns.found(bytes);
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

test('reads that take long have a few milliseconds in each turn, and callers take turns', async () => {
  const clock = { ms: 0 };
  const turns = new ReadTurns(
    () => undefined,
    () => clock.ms,
  );
  const looked: string[] = [];
  const read = async (caller: string) => {
    const turn = turns.ask(caller);
    if (turn !== undefined) await turn;
    looked.push(caller);
    clock.ms += 4;
    turns.found(0);
  };
  const reads = [...Array(6).fill('busy'), 'quiet'].map(read);
  await nextTurn();
  expect(looked.length).toBeLessThan(6);
  await Promise.all(reads);
  expect(looked.indexOf('quiet')).toBeLessThan(5);
  expect(looked).toHaveLength(7);
});
