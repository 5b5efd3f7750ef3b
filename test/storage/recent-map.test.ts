import { expect, test } from 'vitest';
import { RecentMap } from '../../src/storage/state/overlay.js';

test('recent keys are kept up to a size, and old ones are evicted', () => {
  const recent = new RecentMap<number>(100);
  for (let i = 0; i < 1000; i++) {
    recent.set(`key ${i}`, i, 10);
    for (let ago = 0; ago < 10 && ago <= i; ago++) expect(recent.get(`key ${i - ago}`)).toBe(i - ago);
    expect(recent.get(`key ${i - 20}`)).toBeUndefined();
  }
});

test('the newest value of a key counts, however often it was set', () => {
  const recent = new RecentMap<number>(100);
  for (let i = 0; i < 1000; i++) {
    recent.set(`key ${i % 7}`, i, 10);
    expect(recent.get(`key ${i % 7}`)).toBe(i);
  }
  recent.clear();
  for (let i = 0; i < 7; i++) expect(recent.get(`key ${i}`)).toBeUndefined();
});
