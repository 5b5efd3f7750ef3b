import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import Doctor from '../../commands/doctor.js';
import Status from '../../commands/status.js';
import { SpaceStatus, StorageStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

const GiB = 1024 ** 3;

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];

beforeEach(async () => {
  nodes = await startTrio();
  at = ['-e', nodes[0].address];
});

afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

test('status names the nodes whose disks are full, since when, and what they have stopped doing', async () => {
  expect((await runCommand(Status, 'status', at)).stdout).not.toContain('the disk');
  const sinceMs = Date.UTC(2026, 0, 2, 3, 4, 5);
  nodes[1].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.FULL, sinceMs });
  const text = await runCommand(Status, 'status', at);
  expect(text.exitCode).toBe(0);
  expect(text.stdout).toMatch(/! the disk of n2 .* acknowledges no more entries/);
  expect(documentOf(await runCommand(Status, 'status', [...at, '--json']))).toMatchObject({
    warnings: expect.arrayContaining([expect.objectContaining({ code: 'W_NO_SPACE', nodes: [2] })]),
    data: { nodes: [{}, { space: 'full', spaceSince: '2026-01-02T03:04:05.000Z' }, {}] },
  });
});

test.each([
  ['a large reserve', 10 * GiB, 15 * GiB],
  ['a small reserve', 0.01 * GiB, 0.1 * GiB],
])('a disk that nears %s gets a warning, but no alarm that the node has not raised', async (_, reserve, free) => {
  const { status } = nodes[1];
  status.space = SpaceStatus.fromPartial({ level: SpaceLevel.AMPLE, reserveBytes: Math.round(reserve) });
  status.storage = StorageStatus.fromPartial({ dataDir: '/data', diskFreeBytes: Math.round(free) });
  const { stdout } = await runCommand(Doctor, 'doctor', at);
  expect(stdout).toMatch(/warning +the disk of n2 has/);
});

test('doctor says what uses a short disk, and names a history that was chosen', async () => {
  const MiB = 1024 ** 2;
  const use = { stateBytes: 90 * MiB, historyBytes: 80 * MiB, historyMs: 7_200_000, reusableBytes: 4 * MiB };
  nodes[0].status.stateMachine = 'kv';
  nodes[0].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.LOW, ...use });
  nodes[0].status.storage = StorageStatus.fromPartial({
    dbBytes: 100 * MiB,
    dbUsedBytes: 95 * MiB,
    diskFreeBytes: MiB,
  });
  const { stdout } = await runCommand(Doctor, 'doctor', at);
  expect(stdout).toMatch(/the database takes 100 MiB: state 90 MiB, log .*, free pages 5.0 MiB/);
  expect(stdout).toContain('10 MiB of live keys and 80 MiB of old revisions');
  expect(stdout).toContain('--history keeps old revisions for 2h');
  expect(stdout).toContain('raftctl kv usage');
});

test('free pages count for the warning about a disk', async () => {
  nodes[1].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.AMPLE, reusableBytes: GiB });
  nodes[1].status.storage = StorageStatus.fromPartial({ diskFreeBytes: GiB / 4 });
  expect((await runCommand(Doctor, 'doctor', at)).stdout).not.toContain('the disk');
});

test('doctor says that writes have stopped if both followers are nearly full', async () => {
  for (const { status } of nodes.slice(1)) {
    status.space = SpaceStatus.fromPartial({ level: SpaceLevel.LOW, nearlyFull: true });
  }
  expect((await runCommand(Doctor, 'doctor', at)).stdout).toContain('writes have stopped');
});

test('doctor says how little data must remain for a full follower to follow a deletion', async () => {
  nodes[0].status.stateMachine = 'kv';
  nodes[0].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.AMPLE, stateBytes: GiB });
  nodes[1].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.FULL, snapshotBytesMax: GiB / 64 });
  expect((await runCommand(Doctor, 'doctor', at)).stdout).toContain('delete keys until less than 16 MiB remain');
});

test.each([
  ['says how much to delete', GiB / 64, ['delete at least 12 MiB of keys']],
  ['advises no deletion if the store is too small', 2 * GiB, null],
  ['advises no deletion if the journal lacks space', undefined, null],
])('on a low disk, doctor %s', async (_, excessBytes, advice) => {
  nodes[0].status.stateMachine = 'kv';
  const use = { stateBytes: GiB, historyBytes: GiB / 256, excessBytes };
  nodes[0].status.space = SpaceStatus.fromPartial({ level: SpaceLevel.LOW, ...use });
  const { stdout } = await runCommand(Doctor, 'doctor', at);
  expect(stdout.match(/delete.* keys/g)).toEqual(advice);
});
