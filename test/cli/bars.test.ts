import { expect, test } from 'vitest';
import { chartRows, shareBar, stackedBar } from '../../src/output/bars.js';

test('a bar is full only when the work is done', () => {
  expect([0, 0.5, 0.99, 1].map((share) => shareBar(share, 4, true))).toEqual(['░░░░', '██░░', '███░', '████']);
  expect(shareBar(0.5, 4, false)).toBe('##..');
});

test('a stacked bar rounds the sum, so that two halves fill it', () => {
  expect(stackedBar(0.5, 0.5, 5, false)).toBe('###++');
  expect(stackedBar(0.2, 0.2, 5, true)).toBe('█░   ');
});

test('a chart tells a missing value from 0, and 0 from a small value', () => {
  expect(chartRows([undefined, 0, 0.01, 60, 100], 100, 2, true)).toEqual(['   ▂█', ' ▁▂██']);
  expect(chartRows([undefined, 0, 0.01, 100], 100, 1, false)).toEqual([' _.#']);
});
