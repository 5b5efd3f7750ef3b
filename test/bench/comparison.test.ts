import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { expect, test } from 'vitest';
import { isLeaderStatus, putRequest, rangeRequest } from '../../bench/clusters/etcd-messages.js';
import { comparisonTable, type Load, type Run, ratioOf } from '../../bench/compare/comparison.js';
import type { LoadFigures } from '../../bench/compare/measure-load.js';

/** Tests the statistics of the comparison with etcd, and the encoding of etcd's messages. */

const load: Load = { kind: 'write', valueBytes: 256, inFlight: 64 };
const figuresOf = (perSecond: number): LoadFigures => ({
  ...{ perSecond, errors: {}, late: 0, leaderMicros: 100, followersMicros: 50, generatorMicros: 75 },
  latenciesMs: { count: 1, mean: 1, p50: 1, p90: 1, p99: 2, p999: 2, max: 2 },
});
const runs: readonly Run[] = [
  [3000, 1000],
  [4000, 4000],
  [2000, 1000],
].flatMap(([ours = 0, theirs = 0], round) => [
  { contender: 'raftctl', round, load, figures: figuresOf(ours) },
  { contender: 'etcd', round, load, figures: figuresOf(theirs) },
]);

test('ratios are taken per round, so that a drift in speed affects both systems alike', () => {
  expect(ratioOf(runs, ({ perSecond }) => perSecond)).toEqual({
    ...{ median: 2, lowest: 1, highest: 3 },
    error: expect.closeTo(Math.sqrt(Math.PI / 6)),
  });
  const alone = runs.filter(({ contender }) => contender === 'raftctl');
  expect(ratioOf(alone, ({ perSecond }) => perSecond)).toBeUndefined();
});

test('the table is Markdown, with one row per load', () => {
  const [titles = '', rule = '', ...lines] = comparisonTable([load], runs).trimEnd().split('\n');
  expect(lines).toHaveLength(1);
  const cells = (line: string) => line.split('|').map((cell) => cell.trim());
  expect(cells(lines[0] ?? '').slice(1, 8)).toEqual([
    'write',
    '64',
    '256',
    '3,000',
    '1,000',
    '2.00 ±0.72',
    '1.00-3.00',
  ]);
  expect(rule).toMatch(/^\|-+(\|-+:)+\|$/);
  expect(cells(titles)).toHaveLength(cells(rule).length);
});

test('the messages match etcd’s API', () => {
  expect([...putRequest('k', 'v')]).toEqual([10, 1, 107, 18, 1, 118]);
  expect([...rangeRequest('k', false)]).toEqual([10, 1, 107]);
  expect([...rangeRequest('k', true)]).toEqual([10, 1, 107, 56, 1]);
});

test('an etcd member leads if it names itself, even with an id above 2^53', () => {
  const status = (member: string, leader: string) => {
    const header = new BinaryWriter().uint32(8).uint64('7').uint32(16).uint64(member).finish();
    return new BinaryWriter().uint32(10).bytes(header).uint32(18).string('3.4').uint32(32).uint64(leader).finish();
  };
  expect(isLeaderStatus(status('10501334649042878790', '10501334649042878790'))).toBe(true);
  expect(isLeaderStatus(status('10501334649042878790', '10501334649042878791'))).toBe(false);
  expect(isLeaderStatus(new Uint8Array())).toBe(false);
});
