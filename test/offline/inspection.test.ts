import { readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { applyWholeLog } from '../../src/node/loop/applier.js';
import { encodeCommands } from '../../src/node/loop/proposals.js';
import {
  offlineCheck,
  offlineCompact,
  offlineCopy,
  offlineEntries,
  offlineHash,
  offlineInfo,
} from '../../src/offline/index.js';
import { DirectoryLock } from '../../src/storage/directory/lock.js';
import { openStore } from '../../src/storage/index.js';
import { remove, txnCommand } from '../kv/machine/kv-requests.js';
import { put, stoppedNode, temporaryFolder } from './offline-fixture.js';

/** A stopped node with applied keys and a snapshot file. */
async function nodeWith(keys: number): Promise<string> {
  const dataDir = await stoppedNode(1, { terms: Array(keys).fill(1), commit: keys + 1, term: 1 });
  const store = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
  await applyWholeLog(store, new KvMachine(), silentLogger);
  await store.snapshots.create();
  await store.close();
  return dataDir;
}

/** Flips a bit in every copy of these bytes in the database. */
async function flip(dataDir: string, mark: string): Promise<void> {
  const path = join(dataDir, 'data.mdb');
  const bytes = await readFile(path);
  for (let at = bytes.indexOf(mark); at !== -1; at = bytes.indexOf(mark, at + 1)) bytes[at] = (bytes[at] ?? 0) ^ 1;
  await writeFile(path, bytes);
}

const all = { from: undefined, to: undefined, last: undefined };
const confirm = { backupDir: undefined, now: new Date(0), permit: async () => {} };

describe('inspecting a data directory', () => {
  test('shows its owner and content', async () => {
    const dataDir = await nodeWith(3);
    expect(await offlineInfo(dataDir)).toMatchObject({
      ...{ nodeId: 1, clusterName: 'prod', incarnation: 1 },
      ...{ log: { first: 2, last: 4 }, applied: { index: 4 }, hardState: { commit: 4 } },
      confState: { voters: [1, 2, 3, 4, 5] },
    });
    const { entries } = await offlineEntries(dataDir, { ...all, last: 2 });
    expect(entries.map(({ summary }) => summary)).toEqual([
      'put "key-3" = "3 of 1" (client "writer" #2)',
      'put "key-4" = "4 of 1" (client "writer" #3)',
    ]);
    expect((await offlineEntries(dataDir, { ...all, from: 2, to: 3 })).entries.map(({ entry }) => entry.index)).toEqual(
      [2, 3],
    );
  });

  test('is refused while the node runs, with the command that asks it instead', async () => {
    const dataDir = await nodeWith(1);
    const store = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    const to = join(temporaryFolder(), 'copy');
    const instead: [() => Promise<unknown>, string][] = [
      [() => offlineInfo(dataDir), 'ask the node: raftctl node show 1'],
      [() => offlineEntries(dataDir, all), 'ask the node: raftctl log list --node 1'],
      [() => offlineHash(dataDir), 'ask the cluster: raftctl cluster verify'],
      [() => offlineCopy(dataDir, to, false), 'save a snapshot: raftctl snapshot save FILE'],
      [
        () => offlineCheck(dataDir),
        'stop node 1, or check a copy of its disk; to compare running nodes: raftctl cluster verify',
      ],
      [() => offlineCompact({ ...confirm, dataDir }), 'stop node 1 first'],
    ];
    for (const [look, hint] of instead) {
      await expect(look()).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED', exitCode: 10, hint });
    }
    await store.close();
    expect((await offlineInfo(dataDir)).nodeId).toBe(1);
  });

  test('is refused for an unrelated folder, a missing database, and a network file system', async () => {
    const folder = temporaryFolder();
    for (const look of [offlineInfo, offlineCheck, offlineHash]) {
      await expect(look(folder)).rejects.toMatchObject({ code: 'E_USAGE', exitCode: 2 });
      await expect(look(join(folder, 'nowhere'))).rejects.toMatchObject({ code: 'E_USAGE' });
    }
    expect(await readdir(folder)).toEqual([]);
    const dataDir = await nodeWith(1);
    await expect(DirectoryLock.acquire(dataDir, async () => 0x6969)).rejects.toThrow('is on NFS');
    await truncate(join(dataDir, 'data.mdb'), 0);
    await expect(offlineInfo(dataDir)).rejects.toMatchObject({ code: 'E_CORRUPT', exitCode: 14 });
  });

  test('accepts a path with spaces, newlines and emoji', async () => {
    const dataDir = await nodeWith(2);
    const odd = join(temporaryFolder(), 'a b\n😀.d');
    await offlineCopy(dataDir, odd, true);
    expect((await offlineInfo(odd)).log).toEqual({ first: 2, last: 3 });
  });
});

describe('checking a data directory', () => {
  test('finds nothing in a sound one', async () => {
    expect(await offlineCheck(await nodeWith(3))).toMatchObject({ entries: 3, snapshotFiles: 1, damagedCount: 0 });
  });

  test('names all that is damaged: entries, records of the state, snapshot files, settings', async () => {
    const dataDir = await nodeWith(5);
    await flip(dataDir, '3 of 1');
    const [name = ''] = await readdir(join(dataDir, 'snapshots'));
    await truncate(join(dataDir, 'snapshots', name), 100);
    await writeFile(join(dataDir, 'settings.json'), '[');
    const { damaged, entries } = await offlineCheck(dataDir);
    expect(entries).toBe(5);
    expect(damaged).toEqual([
      expect.stringContaining('settings.json is damaged'),
      'entry 3 of the log is damaged: its checksum does not match',
      expect.stringMatching(/^the record 01[0-9a-f]+ of the state is damaged$/),
      expect.stringContaining(name),
    ]);
  });
});

describe('hashing', () => {
  test('gives the same hash at the same applied index, whatever the logs hold', async () => {
    const [one, two] = [await nodeWith(4), await nodeWith(4)];
    const store = await openStore({ dataDir: two, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    await store.write({ entries: [put(6, 1)] });
    await store.compact(5);
    await store.close();
    const [first, second] = [await offlineHash(one), await offlineHash(two)];
    expect(first.state).toEqual(second.state);
    expect(first.state).toMatchObject({ index: 5, hash: expect.stringMatching(/^[0-9a-f]{64}$/) });
    expect((await offlineHash(await nodeWith(3))).state?.hash).not.toBe(first.state?.hash);
  });

  test('is not hashed in the middle of an entry, which a later run finishes', async () => {
    const keys = Array.from({ length: 1500 }, (_, at) => put(at + 2, 1));
    const payload = KvCommand.encode({ op: txnCommand({ success: [remove('key', '\0')] }) }).finish();
    const deletion = { ...put(keys.length + 2, 1), data: encodeCommands([{ kind: CommandKind.MACHINE, payload }]) };
    const finish = async (dataDir: string, isInterrupted = false) => {
      const store = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
      if (isInterrupted) vi.spyOn(store, 'settled').mockResolvedValueOnce().mockRejectedValueOnce(new Error('killed'));
      await applyWholeLog(store, new KvMachine(), silentLogger).finally(() => store.close());
      return (await offlineHash(dataDir)).state;
    };
    const newNode = () => stoppedNode(1, { terms: [], more: [...keys, deletion], commit: 1, term: 1 });
    const dataDir = await newNode();
    await expect(finish(dataDir, true)).rejects.toThrow('killed');
    await expect(offlineHash(dataDir)).rejects.toThrow(`in the middle of entry ${deletion.index}`);
    expect((await offlineInfo(dataDir)).hardState.commit).toBe(deletion.index);
    expect(await finish(dataDir)).toEqual(await finish(await newNode()));
  });
});

describe('copying', () => {
  test('makes a complete copy or none, and overwrites nothing', async () => {
    const dataDir = await nodeWith(3);
    const to = join(temporaryFolder(), 'copy');
    await offlineCopy(dataDir, to, false);
    expect((await offlineHash(to)).state).toEqual((await offlineHash(dataDir)).state);
    expect((await stat(join(to, 'data.mdb'))).mode & 0o777).toBe(0o600);
    await expect(offlineCopy(dataDir, to, false)).rejects.toMatchObject({ code: 'E_CONFLICT', exitCode: 10 });
    await flip(dataDir, '3 of 1');
    const other = join(temporaryFolder(), 'other');
    await expect(offlineCopy(dataDir, other, false)).rejects.toMatchObject({ code: 'E_CORRUPT', exitCode: 14 });
    await expect(stat(other)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});

test.each([
  ['offline copy', async (dataDir: string) => (await offlineCopy(dataDir, join(temporaryFolder(), 'copy'), true)).to],
  ['offline compact', async (dataDir: string) => (await offlineCompact({ ...confirm, dataDir })).backup],
])('no node starts on the copy of %s, wherever it is moved, until its mark is removed', async (_, makeCopy) => {
  const start = async (dataDir: string) =>
    (await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger })).close();
  const original = await nodeWith(3);
  const moved = join(temporaryFolder(), 'moved');
  await rename(await makeCopy(original), moved);
  await start(original);
  const mark = join(moved, 'copy.json');
  await expect(start(moved)).rejects.toMatchObject({ code: 'E_REFUSED', hint: expect.stringContaining(`rm ${mark}`) });
  expect(await offlineCheck(moved)).toMatchObject({ damaged: [] });
  await rm(mark);
  await start(moved);
});

describe('compacting', () => {
  test('gives free pages back, keeps every record, and leaves a copy', async () => {
    const dataDir = await nodeWith(3000);
    const grown = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    await grown.compact(3001);
    await grown.close();
    const before = await offlineHash(dataDir);
    const { bytesBefore, bytesAfter, backup } = await offlineCompact({ ...confirm, dataDir });
    expect(bytesAfter).toBeLessThan(bytesBefore);
    expect((await offlineHash(dataDir)).state).toEqual(before.state);
    expect(await offlineCheck(dataDir)).toMatchObject({ damaged: [] });
    expect((await offlineHash(backup)).state).toEqual(before.state);
    const store = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
    expect(store.applied.index).toBe(3001);
    await store.close();
    await rm(backup, { recursive: true });
  });

  test('changes nothing without confirmation, or if the database is damaged', async () => {
    const dataDir = await nodeWith(3);
    const refuse = () => Promise.reject(new Error('not confirmed'));
    await expect(offlineCompact({ ...confirm, dataDir, permit: refuse })).rejects.toThrow('not confirmed');
    await flip(dataDir, '3 of 1');
    const bytes = await readFile(join(dataDir, 'data.mdb'));
    await expect(offlineCompact({ ...confirm, dataDir })).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(await readFile(join(dataDir, 'data.mdb'))).toEqual(bytes);
    expect(await readdir(dataDir)).not.toContain('compact.partial');
  });
});
