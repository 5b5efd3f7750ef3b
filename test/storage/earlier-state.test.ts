import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Environment, openEnvironment } from '../../src/storage/database/environment.js';
import { sealRecord } from '../../src/storage/database/sealed-record.js';
import type { Write } from '../../src/storage/database/table.js';
import { EarlierState } from '../../src/storage/snapshots/create.js';
import { afterThisTest } from '../clean-up.js';
import { temporaryFolder } from './store-fixture.js';

function openedEnvironment(): Environment {
  const environment = openEnvironment(temporaryFolder());
  afterThisTest(() => environment.close());
  return environment;
}

/** @param value undefined removes the key */
function change({ states }: Environment, key: string, value: string | undefined): Write {
  const bytes = Buffer.from(key);
  return {
    table: states[0],
    key: bytes,
    value: value === undefined ? undefined : sealRecord(bytes, Buffer.from(value)),
  };
}

const earlier = ({ states, passingStates }: Environment, bytesMax?: number) =>
  new EarlierState(states[0], passingStates[0], bytesMax);

/** Reads on, as far as `count` records. @returns them, and whether there are more */
function read(state: EarlierState, count: number): { records: [string, string][]; isDone: boolean } {
  const records: [string, string][] = [];
  for (const { key, value } of state.rest()) {
    if (records.length === count) return { records, isDone: false };
    records.push([Buffer.from(key).toString(), Buffer.from(value).toString()]);
  }
  return { records, isDone: true };
}

const keys = fc.constantFrom(...'abcdefghijkl');
const changes = fc.array(fc.tuple(keys, fc.option(fc.string({ maxLength: 3 }), { nil: undefined })), { maxLength: 8 });

test('is as it was, whatever is changed before, at and behind the place that was read to', async () => {
  const environment = openedEnvironment();
  const model = new Map<string, string>();
  const write = (transaction: readonly (readonly [string, string | undefined])[]) => {
    for (const [key, value] of transaction) {
      if (value === undefined) model.delete(key);
      else model.set(key, value);
    }
    return environment.write(transaction.map(([key, value]) => change(environment, key, value)));
  };
  const steps = fc.array(fc.tuple(fc.nat({ max: 5 }), changes), { maxLength: 6 });
  await fc.assert(
    fc.asyncProperty(changes, steps, async (before, meanwhile) => {
      await write(before);
      const expected = [...model].toSorted(([left], [right]) => (left < right ? -1 : 1));
      const state = earlier(environment);
      const seen: [string, string][] = [];
      for (const [count, transaction] of meanwhile) {
        seen.push(...read(state, count).records);
        await write(transaction);
      }
      const { records, isDone } = read(state, Number.POSITIVE_INFINITY);
      state.close();
      expect([...seen, ...records]).toEqual(expected);
      expect(isDone).toBe(true);
    }),
  );
});

test('holds a transaction up where it would have to keep too much, until enough was read', async () => {
  const environment = openedEnvironment();
  const all = ['a', 'b', 'c', 'd'];
  await environment.write(all.map((key) => change(environment, key, 'value of 20 letters.')));
  const state = earlier(environment, 50);
  let isWritten = false;
  const writing = environment.write(all.map((key) => change(environment, key, 'new'))).then(() => {
    isWritten = true;
  });
  const next = environment.between(() => environment.states[0].get(Buffer.from('d')));
  const seen: [string, string][] = [];
  while (!isWritten) {
    seen.push(...read(state, 1).records);
    await new Promise(setImmediate);
  }
  await writing;
  expect(seen.length).toBeGreaterThan(1);
  expect([...seen, ...read(state, 4).records]).toEqual(all.map((key) => [key, 'value of 20 letters.']));
  // Who came meanwhile sees the whole transaction.
  expect(Buffer.from((await next) ?? []).toString()).toContain('new');
});

test('lets a transaction that waits for it go on when nobody reads it any more', async () => {
  const environment = openedEnvironment();
  const all = ['a', 'b', 'c'];
  await environment.write(all.map((key) => change(environment, key, 'old')));
  const state = earlier(environment, 10);
  const writing = environment.write(all.map((key) => change(environment, key, undefined)));
  await new Promise(setImmediate);
  state.close();
  await writing;
  expect(read(earlier(environment), 1)).toEqual({ records: [], isDone: true });
});
