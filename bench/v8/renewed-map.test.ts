import { getHeapSpaceStatistics } from 'node:v8';
import { describe, expect, test } from 'vitest';
import { RenewedMap } from '../../src/base/renewed-map.js';
import { collectGarbage } from '../../test/collect-garbage.js';

const kibibyte = 1024;
/** Enough to fill the young generation (at most 32 MiB) several times. */
const passing = 150_000;

/** The methods that both maps share. */
interface Table {
  set(key: number, value: unknown): unknown;
  delete(key: number): boolean;
}

/** The size of the old generation, which holds objects that survived two minor collections. */
const oldBytes = () =>
  getHeapSpaceStatistics().find((space) => space.space_name === 'old_space')?.space_used_size ?? Number.NaN;

/** The peak growth of the old generation while values of 1 KiB pass through an old map, in bytes. */
function grownBy(map: Table): number {
  map.set(0, undefined);
  collectGarbage();
  const before = oldBytes();
  let most = before;
  for (let call = 1; call <= passing; call++) {
    map.set(call, new Array(kibibyte / 8).fill(call));
    map.delete(call - 1);
    if (call % 1000 === 0) most = Math.max(most, oldBytes());
  }
  return most - before;
}

describe('a short-lived value', () => {
  test('in a RenewedMap is collected young', () => {
    expect(grownBy(new RenewedMap())).toBeLessThan(4 * kibibyte ** 2);
  });

  // If this test fails, V8 has fixed the problem and `RenewedMap` can be removed.
  test('in a Map is retained by old tables and promoted', () => {
    expect(grownBy(new Map())).toBeGreaterThan(8 * kibibyte ** 2);
  });
});
