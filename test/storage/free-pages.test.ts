import { expect, onTestFinished, test } from 'vitest';
import { openEnvironment } from '../../src/storage/database/environment.js';
import { temporaryFolder } from './store-fixture.js';

const MiB = 1024 ** 2;

/** A real database, whose records have numbers as keys. */
function database() {
  const environment = openEnvironment(temporaryFolder());
  onTestFinished(() => environment.close());
  const write = (numbers: number[], bytes?: number) => {
    const value = bytes === undefined ? undefined : Buffer.alloc(bytes);
    return environment.write(numbers.map((at) => ({ table: environment.log, key: Buffer.from(`${at}`), value })));
  };
  /** LMDB reuses pages only after some more transactions. */
  const age = async () => {
    for (let round = 0; round < 4; round++) await write([-1], 1);
  };
  return { environment, write, age, reusableMiB: () => Math.round(environment.freePages.reusableBytes / MiB) };
}

const range = (from: number, to: number, step = 1) =>
  Array.from({ length: (to - from) / step }, (_, at) => from + at * step);

test('the pages of deleted records are reusable, and writes fill them', async () => {
  const { environment, write, age, reusableMiB } = database();
  await write(range(0, 20), MiB);
  expect(reusableMiB()).toBe(0);
  await write(range(0, 20));
  await age();
  expect(reusableMiB()).toBe(20);
  const { dbBytes } = environment.stats;
  await write(range(20, 30), MiB);
  expect([reusableMiB(), environment.stats.dbBytes]).toEqual([10, dbBytes]);
});

test('pages that are freed during a hold count only after it, and those from before count once', async () => {
  const { environment, write, age, reusableMiB } = database();
  await write(range(0, 20), MiB);
  await write(range(0, 8));
  await age();
  const held = environment.hold();
  await write(range(8, 20));
  expect([reusableMiB(), Math.round(environment.freePages.pinnedBytes / MiB)]).toEqual([8, 12]);
  for (let round = 0; round < 3; round++) await write([0], MiB);
  expect(reusableMiB()).toBe(5);
  held.release();
  expect(reusableMiB()).toBe(19);
});

test('pages that are too scattered for the values stop counting, until the records between them go', async () => {
  const { write, age, reusableMiB } = database();
  await write(range(0, 400), 100_000);
  await write(range(0, 400, 2));
  await age();
  expect(reusableMiB()).toBe(20);
  for (const at of range(400, 409)) await write([at], MiB);
  expect(reusableMiB()).toBe(0);
  await write(range(0, 409));
  await age();
  expect(reusableMiB()).toBe(48);
});
