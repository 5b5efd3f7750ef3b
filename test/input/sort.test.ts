import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { type ItemCodec, lastOfEachKey, type RunLimits } from '../../src/snapshots/sort.js';
import { canListOpenFiles, openFiles } from '../storage/open-files.js';
import { temporaryFolder } from '../storage/store-fixture.js';

afterEach(() => void vi.unstubAllEnvs());

interface Item {
  readonly key: Buffer;
  readonly value: Buffer;
}

const codec: ItemCodec<Item, Item> = {
  bytesOf: ({ value }) => 4 + value.length,
  write: ({ value }, into, at) => value.copy(into, into.writeUInt32LE(value.length, at)),
  read: (key, from, at) => ({ key, value: from.subarray(at + 4, at + 4 + from.readUInt32LE(at)) }),
};

function sort(batches: readonly Item[][], limits?: RunLimits) {
  async function* input() {
    yield* batches;
  }
  return lastOfEachKey(input(), codec, limits);
}

const texts = (items: readonly Item[]) =>
  items.map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);

function sortedInMemory(items: readonly Item[]): Item[] {
  const last = new Map(items.map((item) => [item.key.toString('hex'), item]));
  return [...last.values()].sort((a, b) => a.key.compare(b.key));
}

test('gives the last item of each key in the order of bytes, whatever the size of a run', async () => {
  const key = fc.array(fc.constantFrom(0, 0x2f, 0x7f, 0x80, 0xff), { maxLength: 3 }).map((bytes) => Buffer.from(bytes));
  const value = fc.tuple(fc.constantFrom(0, 1, 9, 9, 9, 9, 20_000, 40_000), fc.nat(255));
  const item = fc.record({ key, value: value.map(([bytes, fill]) => Buffer.alloc(bytes, fill)) });
  const limits = fc.record({ keys: fc.integer({ min: 1, max: 30 }), bytes: fc.constantFrom(1, 100, 1_000_000) });
  const property = fc.asyncProperty(fc.array(fc.array(item)), limits, async (batches, limit) => {
    const sorted = await Array.fromAsync(sort(batches, limit));
    expect(texts(sorted.flat())).toEqual(texts(sortedInMemory(batches.flat())));
  });
  await fc.assert(property, { numRuns: 100 });
});

/** About 10 MB, which is more than stays in memory. */
const many = () =>
  Array.from({ length: 10_000 }, (_, at) => ({
    key: Buffer.from(`key/${(at * 7919) % 9001}`),
    value: Buffer.alloc(1000, `${at} `),
  }));

test.skipIf(!canListOpenFiles)('many items go through a file without a name, which an early end closes', async () => {
  const folder = temporaryFolder();
  vi.stubEnv('TMPDIR', folder);
  const spilled = () => openFiles().filter((path) => path.startsWith(folder));
  const items = many();
  const sorted = await Array.fromAsync(sort([items], { keys: 700, bytes: 1_000_000 }));
  expect(texts(sorted.flat())).toEqual(texts(sortedInMemory(items)));
  for await (const _ of sort([items])) {
    expect([spilled().length, readdirSync(folder)]).toEqual([1, []]);
    break;
  }
  expect(spilled()).toEqual([]);
});

test('only many items need a temporary folder', async () => {
  vi.stubEnv('TMPDIR', join(temporaryFolder(), 'missing'));
  expect((await Array.fromAsync(sort([many().slice(0, 100)]))).flat()).toHaveLength(100);
  await expect(Array.fromAsync(sort([many()]))).rejects.toMatchObject({
    code: 'E_DISK',
    hint: expect.stringContaining('TMPDIR'),
  });
});
