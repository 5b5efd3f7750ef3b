import { expect, test } from 'vitest';
import { RenewedMap } from '../../src/base/renewed-map.js';

test('behaves like a Map across renewals', () => {
  const map = new RenewedMap<number, string>();
  const expected = new Map<number, string>();
  for (let key = 0; key < 1000; key++) {
    map.set(key, `${key}`);
    expected.set(key, `${key}`);
    if (key % 3 === 0) continue;
    expect(map.delete(key - 1)).toBe(expected.delete(key - 1));
  }
  expect([...map]).toEqual([...expected]);
  expect([...map.values()]).toEqual([...expected.values()]);
  expect([map.size, map.get(999), map.get(998), map.has(999), map.has(998)]).toEqual([
    ...[expected.size, expected.get(999), expected.get(998), expected.has(999), expected.has(998)],
  ]);
  map.clear();
  expect([map.size, ...map]).toEqual([0]);
});

test('allows deletion during iteration', () => {
  const map = new RenewedMap<number, true>();
  for (let key = 0; key < 10; key++) map.set(key, true);
  const seen: number[] = [];
  for (const [key] of map) {
    seen.push(key);
    map.delete(key);
  }
  expect([seen.length, map.size]).toEqual([10, 0]);
});
