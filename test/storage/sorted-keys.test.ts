import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SortedKeys } from '../../src/storage/state/overlay.js';

const aKey = fc.nat({ max: 3000 }).map((number) => String(number).padStart(4, '0'));

describe('sorted keys', () => {
  it('find the same neighbours as a sorted array, for initial and added keys', async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(aKey, { minLength: 200, maxLength: 1500 }),
        fc.nat({ max: 1500 }),
        aKey,
        (all, first, probe) => {
          const keys = new SortedKeys(all.slice(0, first));
          for (const key of all.slice(first)) keys.add(key);
          const sorted = all.toSorted();
          expect(keys.atOrAfter(probe)).toBe(sorted.find((key) => key >= probe));
          expect(keys.before(probe)).toBe(sorted.findLast((key) => key < probe));
          expect(keys.before(undefined)).toBe(sorted.at(-1));
        },
      ),
    );
  });

  it.each([0, 2500])('keep every key once and in order across several blocks, with %d initial keys', (first) => {
    const numbers = Array.from({ length: 5000 }, (_, position) => (position * 2_654_435_761) % 2 ** 32);
    const expected = numbers.map((number) => String(number).padStart(10, '0'));
    const keys = new SortedKeys(expected.slice(0, first));
    for (const key of expected.slice(first)) keys.add(key);
    const walked: string[] = [];
    for (let key = keys.atOrAfter(''); key !== undefined; key = keys.atOrAfter(`${key}\0`)) walked.push(key);
    expect(walked).toEqual(expected.toSorted());
  });
});
