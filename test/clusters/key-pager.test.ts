import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { KeyPager } from '../../src/clusters/keys/key-pager.js';
import type { ReadRange } from '../../src/clusters/keys/keys.js';

const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** A store with values of these sizes, which refuses a response of more than 16 MiB. */
function storeOf(sizes: readonly number[], limits: number[] = []): ReadRange {
  const bytes = new Uint8Array(Math.max(...sizes));
  const pairs = sizes.map((size, at) => ({
    ...{ key: Buffer.from(String(at).padStart(6, '0')), value: bytes.subarray(0, size) },
    ...{ createRevision: 2, modRevision: 2, version: 1, lease: '0' },
  }));
  return async ({ key, rangeEnd }, limit) => {
    limits.push(limit);
    const rest = pairs.filter(
      (pair) => pair.key.compare(key) >= 0 && (rangeEnd[0] === 0 || pair.key.compare(rangeEnd) < 0),
    );
    const kvs = rest.slice(0, limit);
    if (kvs.reduce((sum, { value }) => sum + value.length, 0) > 2 ** 24) throw new RaftctlError('E_TOO_LARGE', 'large');
    return { kvs, count: rest.length, more: rest.length > limit };
  };
}

test('pages grow for small values, shrink for large ones, and have each key once', async () => {
  const sizes = [...Array(5000).fill(10), ...Array(40).fill(1_500_000), ...Array(9).fill(5_000_000), 10];
  const limits: number[] = [];
  const pages = await Array.fromAsync(new KeyPager(storeOf(sizes, limits)).pages(all));
  expect(pages.flatMap(({ kvs }) => kvs.map(({ value }) => value.length))).toEqual(sizes);
  expect([limits.slice(0, 4), limits.at(-1)]).toEqual([[8, 64, 512, 2000], 1]);
});

test('a large range is read in parts, so that the server does not count all later keys for each page', async () => {
  const pages = await Array.fromAsync(new KeyPager(storeOf(Array(100_000).fill(0))).pages(all));
  const numbers = pages.flatMap(({ kvs }) => kvs.map(({ key }) => Number(Buffer.from(key).toString())));
  expect([numbers.length, numbers.every((number, at) => number === at)]).toEqual([100_000, true]);
  expect(pages.findIndex(({ more }) => !more)).toBe(pages.length - 1);
  expect(pages.reduce((sum, { count }) => sum + count, 0)).toBeLessThan(1_200_000);
});

test('one value that is too large ends the read', async () => {
  await expect(new KeyPager(storeOf([20_000_000])).page(all)).rejects.toMatchObject({ code: 'E_TOO_LARGE' });
});
