import { expect, test } from 'vitest';
import { whyNotReady } from '../../src/base/readiness.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { type NodeStatus, SpaceStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { okToStop, saying, steady } from '../cli/views.js';

const now = new Date('2026-09-15T10:22:31Z');
const { AMPLE, LOW, FULL } = SpaceLevel;

test.each([
  ['stop if most disks are full', [AMPLE, FULL, FULL], true],
  ['stop if only a learner has ample space', [LOW, LOW, LOW, AMPLE], true],
  ['continue with one ample and one low disk', [AMPLE, LOW, FULL], false],
  ['continue if a follower can take over', [FULL, AMPLE, LOW], false],
])('writes %s', (_, levels, haveStopped) => {
  const view = levels.reduce(
    (view, level, at) => saying(view, at + 1, { space: SpaceStatus.create({ level }) }),
    steady(),
  );
  expect(assessNodes(view, { now }).causes[0]?.what.startsWith('writes have stopped')).toBe(haveStopped);
});

test.each<[string, Partial<NodeStatus>]>([
  ['has a full disk', { space: { level: SpaceLevel.FULL, reserveBytes: 2, appendReserveBytes: 1 } }],
  ['has a hung disk', { diskStalledMs: 9000 }],
  ['receives a snapshot', { receivesSnapshot: true }],
])('a voter that %s does not count for the tolerance', (_, fields) => {
  const view = saying(steady(), 3, fields);
  expect(assessNodes(view, { now })).toMatchObject({ health: 'degraded', data: { quorum: { tolerates: 0 } } });
  expect([okToStop(view, [2]).ok, okToStop(view, [3]).ok]).toEqual([false, true]);
});

test('a follower with a full disk is ready until it falls behind, and then names the disk', () => {
  const status = { ...steady().nodes[1]!.status!, space: SpaceStatus.create({ level: FULL }) };
  expect(whyNotReady(status)).toEqual([]);
  expect(whyNotReady({ ...status, catchingUp: true })).toEqual([expect.stringContaining('its disk is full')]);
});

test('a follower is not ready while it is far behind the others, or receives a snapshot', () => {
  const status = steady().nodes[1]!.status!;
  expect(whyNotReady(status)).toEqual([]);
  expect(whyNotReady({ ...status, clusterCommit: 1_000_000 })).toEqual([expect.stringContaining('of 1000000')]);
  expect(whyNotReady({ ...status, receivesSnapshot: true })).toEqual(['it is receiving a snapshot']);
});
