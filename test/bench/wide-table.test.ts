import { expect, test } from 'vitest';
import { type RowResult, ratiosOf, report, type Side } from '../../bench/wide/table.js';

const side = (...figures: number[]): Side => ({ samples: figures.map((figure) => ({ figure, failedCalls: 0 })) });
const rate: RowResult = {
  name: 'put',
  unit: '/s',
  inMean: true,
  ours: side(3000, 4000, 2000),
  theirs: side(1000, 4000, 1000),
};
const time: RowResult = { name: 'count', unit: 'ms', inMean: true, ours: side(80), theirs: side(10) };
const cellsOf = (text: string, name: string) =>
  text
    .split('\n')
    .find((line) => line.startsWith(`| ${name} `))
    ?.split('|')
    .slice(2, -1)
    .map((cell) => cell.trim());

test('ratios are taken per round, so that a drift in speed affects both systems alike', () => {
  expect(ratiosOf(rate)).toEqual([3, 1, 2]);
  expect(cellsOf(report([rate], 'etcd'), 'put')).toEqual(['3,000', '1,000', '/s', '2.00', '1.00-3.00']);
});

test('a longer time is a ratio below 1, and the summary covers only the rows of the mean', () => {
  const command = { ...time, name: 'command', inMean: false, ours: side(1000) };
  expect(report([rate, time, command], 'etcd')).toContain('without commands: 0.50\nThe worst of them: 0.13 (count)\n');
});

test('a row without a counterpart has no ratio', () => {
  const text = report([{ ...time, inMean: false, theirs: undefined }], 'etcd');
  expect(cellsOf(text, 'count')).toEqual(['80.0', '-', 'ms', '-', '-']);
});

test('a failed row keeps its line and its reason, and there is no mean', () => {
  const text = report([rate, { ...time, ours: { ...side(80), failure: 'refused' } }], 'etcd');
  expect(cellsOf(text, 'count')).toEqual(['FAILED', '10.0', 'ms', '-', '-']);
  expect(text).toContain('No geometric mean: 1 of the 2 rows');
  expect(text).toContain('count: raftctl: refused\n');
});

test('failed calls are reported', () => {
  const theirs = { samples: [{ figure: 10, failedCalls: 7 }] };
  expect(report([{ ...time, theirs }], 'etcd')).toContain('count: etcd: 7 calls failed');
});
