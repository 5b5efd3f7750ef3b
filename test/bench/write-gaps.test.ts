import { expect, test } from 'vitest';
import { stretchOf } from '../../bench/figures/write-gaps.js';

const acknowledgements = [
  { askedMs: 0, atMs: 10 },
  { askedMs: 10, atMs: 20 },
  { askedMs: 20, atMs: 520 },
  { askedMs: 15, atMs: 530 },
  { askedMs: 520, atMs: 560 },
];

test('a gap starts at the last acknowledgement of any writer', () => {
  const stretch = stretchOf(acknowledgements, 25);
  expect(stretch).toEqual({ longestGapMs: 500, slowestWriteMs: 515, acknowledged: 3, perSecond: (3 * 1000) / 535 });
  expect(stretchOf(acknowledgements, 525)).toMatchObject({ longestGapMs: 30, slowestWriteMs: 515, acknowledged: 2 });
});

test('without an earlier acknowledgement, a gap starts with the measured period', () => {
  expect(stretchOf(acknowledgements, 0)).toMatchObject({ longestGapMs: 500, acknowledged: 5 });
  expect(stretchOf([], 0)).toEqual({ longestGapMs: 0, slowestWriteMs: 0, acknowledged: 0, perSecond: 0 });
});
