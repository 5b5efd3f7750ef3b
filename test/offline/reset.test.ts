import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { finishedReset, type ResetFacts, resetNode } from '../../src/offline/index.js';
import { openStore } from '../../src/storage/index.js';
import { stoppedNode, temporaryFolder } from './offline-fixture.js';

const now = new Date('2026-01-01T00:00:00.000Z');
const permit = async () => {};
const start = (dataDir: string, nodeId: number) =>
  openStore({ dataDir, nodeId, stateMachine: 'kv', logger: silentLogger });
/** Names in a data directory without that of its lock, which changes with each process that takes it. */
const contentOf = async (dataDir: string) => (await readdir(dataDir)).filter((name) => !name.startsWith('LOCK'));

test('a reset directory accepts any node id but its old one', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const asked: ResetFacts[] = [];
  const { backup } = await resetNode({ dataDir, now, permit: async (facts) => void asked.push(facts) });
  expect(asked).toMatchObject([
    { nodeId: 3, clusterName: 'prod', membership: 'voter', isBegun: false, isHalfEmpty: false, isFenced: false },
  ]);
  expect(await contentOf(dataDir)).toEqual(['retired-ids.json']);
  expect(await readdir(backup ?? '')).toEqual(expect.arrayContaining(['data.mdb', 'identity.json']));
  await expect(start(dataDir, 3)).rejects.toMatchObject({ code: 'E_IDENTITY', exitCode: 14 });
  const store = await start(dataDir, 6);
  expect(store.identity).toMatchObject({ nodeId: 6, clusterId: '' });
  await store.close();
});

test('a finished reset is recognized, also after another node has taken the directory', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const finished = () => Promise.all([undefined, 3, 6].map((id) => finishedReset(dataDir, id)));
  expect(await finished()).toEqual([undefined, undefined, undefined]);
  await resetNode({ dataDir, now, permit });
  expect(await finished()).toEqual([3, 3, undefined]);
  await (await start(dataDir, 6)).close();
  expect(await finished()).toEqual([undefined, 3, undefined]);
});

test('a damaged node comes back with a new id by following the hint', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const database = join(dataDir, 'data.mdb');
  const file = await readFile(database);
  await writeFile(database, file.fill(0, 2 * 4096));
  await expect(start(dataDir, 3)).rejects.toMatchObject({
    code: 'E_CORRUPT',
    hint: expect.stringMatching(
      /raftctl member remove ID, raftctl node reset .* --id NEW and raftctl member add ADDRESS/,
    ),
  });
  // The command treats `unknown` as a member, unless the cluster says otherwise.
  expect(await resetNode({ dataDir, now, permit })).toMatchObject({ nodeId: 3, membership: 'unknown' });
  await expect(start(dataDir, 3)).rejects.toMatchObject({ code: 'E_IDENTITY' });
  const store = await start(dataDir, 6);
  expect([store.lastIndex(), store.initialState().hardState]).toEqual([0, { term: 0, vote: 0, commit: 0 }]);
  await store.close();
});

test('nothing is removed without permission, and the backup can be skipped', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const before = await contentOf(dataDir);
  const refuse = () => Promise.reject(new Error('it is a member still'));
  await expect(resetNode({ dataDir, now, permit: refuse })).rejects.toThrow('a member still');
  expect(await contentOf(dataDir)).toEqual(before);
  expect(await resetNode({ dataDir, now, permit, backupDir: null })).toMatchObject({ backup: null });
  expect(await readdir(dirname(dataDir))).toEqual(['node-3']);
});

test('a backup inside the data directory and other foreign files stay, and are not copied', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const backupDir = join(dataDir, 'backups');
  await mkdir(backupDir);
  await writeFile(join(dataDir, 'nightly.partial'), 'precious');
  const amongOwn = resetNode({ dataDir, now, permit, backupDir: join(dataDir, 'snapshots') });
  await expect(amongOwn).rejects.toMatchObject({ code: 'E_USAGE' });
  const { backup } = await resetNode({ dataDir, now, permit, backupDir });
  expect((await contentOf(dataDir)).sort()).toEqual(['backups', 'nightly.partial', 'retired-ids.json']);
  const copied = await readdir(backup ?? '');
  expect([copied.includes('data.mdb'), copied.includes('backups')]).toEqual([true, false]);
});

test('a running node and an unrelated folder are refused', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const store = await start(dataDir, 3);
  await expect(resetNode({ dataDir, now, permit })).rejects.toMatchObject({ exitCode: 10 });
  await store.close();
  await expect(resetNode({ dataDir: temporaryFolder(), now, permit })).rejects.toMatchObject({ exitCode: 2 });
});

test('if the backup cannot be written, nothing is removed and the hint names --backup-dir', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  const before = await contentOf(dataDir);
  const reset = resetNode({ dataDir, now, permit, backupDir: '/dev/null/backups' });
  await expect(reset).rejects.toMatchObject({ code: 'E_DISK', hint: expect.stringContaining('--backup-dir') });
  expect(await contentOf(dataDir)).toEqual(before);
});
