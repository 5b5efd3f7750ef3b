import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import SnapshotSave from '../../commands/snapshot/save.js';
import SnapshotVerify from '../../commands/snapshot/verify.js';
import type { Download, SnapshotOrigin } from '../../src/clusters/snapshots.js';
import { listBackups } from '../../src/operations/backup/backup-folder.js';
import { clusterLabel, backupName as nameOf, parseBackupName } from '../../src/operations/backup/backup-name.js';
import { expiredBackups, type Retention } from '../../src/operations/backup/retention.js';
import { addBackup, prepareBackupFolder, removeExpired } from '../../src/operations/backup/rotation.js';
import { entriesOf, tarOf } from '../clusters/hashicorp/archive-bytes.js';
import { snapshotFile } from '../storage/snapshot-bytes.js';
import { documentOf, runCommand } from './run-command.js';

const HOUR_MS = 3_600_000;
const sound = Buffer.from(snapshotFile({ index: 1 }, []));
const prod = { product: 'raftctl', id: 'aa' };
const keepOne = { last: 1, daily: 0, weekly: 0 };

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'raftctl-backups-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(folder, { recursive: true, force: true });
});

/** A short name, which has no series. */
const backupName = (cluster: string, timeMs: number, isCompressed: boolean) =>
  nameOf({ cluster, timeMs }, isCompressed);
const names = () => fs.readdirSync(folder).sort();

/** A download whose end waits for `go`. */
function downloadOf(content: Buffer, go?: Promise<void>): Download {
  async function* chunks() {
    yield content.subarray(0, -1);
    await go;
    yield content.subarray(-1);
  }
  return { chunks: chunks(), bytes: content.length, cancel() {} };
}

/** One run that keeps one backup. */
async function save(cluster: SnapshotOrigin, timeMs: number, download = downloadOf(sound), gzip = false) {
  await prepareBackupFolder(folder);
  const added = await addBackup(
    folder,
    { ...cluster, timeMs, isStale: false, before: await listBackups(folder) },
    download,
    { gzip },
  );
  const { warnings, ...rotation } = await removeExpired(folder, added, keepOne);
  return { path: added.path, name: basename(added.path), warning: added.warning ?? warnings[0], ...rotation };
}

function place(name: string, content: Buffer = sound): string {
  fs.writeFileSync(join(folder, name), content);
  return name;
}

describe('retention', () => {
  /** Four backups a day, up to Wednesday, 13 January 2027, 06:00. */
  const backups = Array.from({ length: 100 }, (_, age) => ({ timeMs: Date.UTC(2027, 0, 13, 6) - age * 6 * HOUR_MS }));
  const kept = (retention: Partial<Retention>, all = backups) => {
    const expired = expiredBackups(all, { last: 0, daily: 0, weekly: 0, ...retention });
    return all.filter((one) => !expired.includes(one)).map(({ timeMs }) => new Date(timeMs).toISOString().slice(5, 13));
  };

  test.each([
    [{}, ['01-13T06']],
    [{ last: 3 }, ['01-13T06', '01-13T00', '01-12T18']],
    [{ daily: 3 }, ['01-13T06', '01-12T18', '01-11T18']],
    [{ weekly: 3 }, ['01-13T06', '01-10T18', '01-03T18']],
    [{ last: 2, daily: 2, weekly: 2 }, ['01-13T06', '01-13T00', '01-12T18', '01-10T18']],
  ])('%j keeps %j', (retention, expected) => expect(kept(retention)).toEqual(expected));

  test('days without a backup do not count, so a jump of the clock expires one day', () => {
    expect(kept({ daily: 3 }, [{ timeMs: Date.UTC(2099, 5, 1) }, ...backups])).toEqual([
      '06-01T00',
      '01-13T06',
      '01-12T18',
    ]);
  });

  test('removing after each backup keeps the same ones as removing at the end', () => {
    const retention = { last: 3, daily: 5, weekly: 3 };
    let left: typeof backups = [];
    for (const backup of backups.toReversed()) {
      const expired = expiredBackups([backup, ...left], retention);
      left = [backup, ...left].filter((one) => !expired.includes(one));
    }
    expect(kept({ last: 100 }, left)).toEqual(kept(retention));
  });
});

test('a name gives back its series and time, and no changed name gives the same', () => {
  for (const id of ['a', randomUUID(), '../x', 'F'.repeat(99)]) {
    const lineage = {
      position: 7,
      lastWrite: '0b17e3',
      content: '77d2c4',
      oldestWrite: '4e07aa',
      ids: ['93c1d0', '0a55fe'],
      members: ['1c9f00', 'a41b27'],
    };
    const digest = '9f86d081884c7d65';
    const place = { run: 12, family: '5f2a9c', generation: 1, lineage };
    const parts = { cluster: clusterLabel('vault', id), timeMs: Date.UTC(2027, 1, 28, 23, 59, 59, 999), place, digest };
    const name = nameOf(parts, false);
    expect([parseBackupName(name), parseBackupName(`${name}.gz`)]).toEqual([parts, parts]);
    for (let at = 0; at <= name.length; at++) {
      for (const other of '039az-. \n') {
        const changed = name.slice(0, at) + other + name.slice(at + 1);
        const parsed = parseBackupName(changed);
        if (parsed !== undefined) expect(nameOf(parsed, false)).toBe(changed);
      }
    }
  }
});

describe('a run', () => {
  test('removes only earlier backups of its own cluster', async () => {
    const own = (timeMs: number) => backupName('raftctl-aa', timeMs, false);
    const others = [
      backupName('raftctl-aab', 1, false),
      backupName('etcd-aa', 1, true),
      `keep-${own(1)}`,
      `${own(2)}.bak`,
    ];
    for (const name of others) place(name);
    fs.symlinkSync(`${own(2)}.bak`, join(folder, own(3)));
    fs.mkdirSync(join(folder, own(4)));
    const expired = [place(own(5)), place(`${own(6)}.gz`)];
    const { name, removed, warning, error } = await save(prod, 10);
    expect([removed, warning, error]).toEqual([expired.map((one) => join(folder, one)), undefined, undefined]);
    expect(names()).toEqual([...others, own(3), own(4), name].sort());
  });

  test('keeps a file with a short name that it cannot read, or that is of a twin', async () => {
    const twin = Buffer.from(snapshotFile({ index: 1, incarnation: 7 }, []));
    place(backupName('raftctl-aa', 3, false));
    const kept = [
      place(backupName('raftctl-aa', 1, false), Buffer.from('damaged')),
      place(backupName('raftctl-aa', 2, false), twin),
    ];
    const { name, warning } = await save(prod, 10);
    expect([warning?.code, names()]).toEqual(['W_OTHER_BACKUP', [...kept, name]]);
  });

  test('keeps all files with short names if one has newer data, also after it has caught up', async () => {
    const withIndex = (index: number) => Buffer.from(snapshotFile({ index }, []));
    const kept = [9, 1].map((index, at) => place(backupName('raftctl-aa', at, false), withIndex(index)));
    expect((await save(prod, 10, downloadOf(withIndex(2)))).warning?.code).toBe('W_NEW_SERIES');
    const { name } = await save(prod, 11, downloadOf(withIndex(20)));
    expect(names()).toEqual([...kept, name]);
  });

  test('creates a private folder and a private file, compressed on request', async () => {
    const inner = join(folder, 'a/b');
    await prepareBackupFolder(inner);
    const backup = await addBackup(inner, { ...prod, timeMs: 0, isStale: false, before: [] }, downloadOf(sound), {
      gzip: true,
    });
    expect(basename(backup.path)).toMatch(/^raftctl-aa-19700101T000000\.000Z-n1-\S+\.snap\.gz$/);
    expect([inner, backup.path].map((path) => fs.statSync(path).mode & 0o777)).toEqual([0o700, 0o600]);
    expect(gunzipSync(fs.readFileSync(backup.path))).toEqual(sound);
  });

  test.each([false, true])('that fails removes nothing and leaves nothing, with gzip: %s', async (gzip) => {
    const { name } = await save(prod, 1);
    const damaged = Buffer.from(sound.with(20, 0xff));
    await expect(save(prod, 2, downloadOf(damaged), gzip)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    await expect(save(prod, 2, { ...downloadOf(sound), bytes: 9999 }, gzip)).rejects.toThrow('9999 were announced');
    const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
    vi.spyOn(await handlePrototype(), 'appendFile').mockRejectedValueOnce(full);
    await expect(save(prod, 2, downloadOf(sound), gzip)).rejects.toMatchObject({ code: 'E_DISK' });
    expect(names()).toEqual([name]);
  });

  test('removes nothing if the name of its file is not flushed', async () => {
    const first = await save(prod, 1);
    const failure = Object.assign(new Error('EIO'), { code: 'EIO', syscall: 'fsync' });
    vi.spyOn(await handlePrototype(), 'sync')
      .mockResolvedValueOnce()
      .mockRejectedValueOnce(failure);
    const second = await save(prod, 2);
    expect([second.error?.code, names()]).toEqual(['E_PARTIAL', [first.name, second.name]]);
  });

  test('that ends after a later one removes neither file', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const slow = save(prod, 1, downloadOf(sound, promise));
    const fast = await save(prod, 2);
    resolve();
    const { name, warning } = await slow;
    expect([warning, names()]).toEqual([undefined, [name, fast.name]]);
  });

  test('keeps a backup with a future date, and its own, and warns', async () => {
    const future = place(backupName('raftctl-aa', Date.now() + 24 * HOUR_MS, false));
    await save(prod, 1);
    const { name, warning } = await save(prod, 2);
    expect([warning?.message, names()]).toEqual([expect.stringContaining(future), [name, future]]);
  });

  test('first removes the old leftovers of killed runs', async () => {
    const partial = (name: string) => place(`${name}.0123456789ab.partial`);
    const running = partial(backupName('raftctl-aa', 2, false));
    const [killed, foreign] = [partial(backupName('raftctl-aa', 1, true)), partial('prod.snap')];
    for (const name of [killed, foreign]) fs.utimesSync(join(folder, name), 0, 0);
    await prepareBackupFolder(folder);
    expect(names()).toEqual([foreign, running]);
  });

  test('follows a cluster without an id through changes of its members, and compresses no archive again', async () => {
    async function saveWith(timeMs: number, ...ids: string[]) {
      const Servers = ids.map((ID, at) => ({ Suffrage: 0, ID, Address: `10.0.0.${at}:8300` }));
      const archive = gzipSync(await tarOf(entriesOf('state', { Configuration: { Servers } })));
      const saved = await save({ product: 'consul', id: undefined }, timeMs, downloadOf(archive), true);
      expect(fs.readFileSync(saved.path)).toEqual(archive);
      return saved;
    }
    await saveWith(1, 'a', 'b');
    const other = await saveWith(2, 'x', 'y');
    await saveWith(3, 'b', 'c');
    const last = await saveWith(5, 'c', 'd');
    expect([last.warning, names()]).toEqual([undefined, [other.name, last.name].sort()]);
  });

  async function handlePrototype(): Promise<FileHandle> {
    await using handle = await open(folder, 'r');
    return Object.getPrototypeOf(handle);
  }
});

test.each([
  [[]],
  [['a.snap', '--dir', 'd']],
  [['a.snap', '--keep', '1']],
  [['--dir', 'd', '--overwrite']],
  [['-', '--gzip']],
  [['a.snap.age']],
  [['A.AGE', '--gzip']],
  [['--dir', '']],
])('snapshot save %j is refused', async (argv) =>
  expect((await runCommand(SnapshotSave, 'snapshot:save', argv)).exitCode).toBe(2),
);

describe('the check of a folder', () => {
  const aged = (series: string, hours: number, content?: Buffer) =>
    place(backupName(series, Date.now() - hours * HOUR_MS, false), content);
  const check = async (path = folder, maxAge = '26h') =>
    documentOf(await runCommand(SnapshotVerify, 'snapshot:verify', [path, '--max-age', maxAge, '--json']));
  const failure = (exitCode: number, words: string) => ({
    exitCode,
    errors: [{ message: expect.stringContaining(words) }],
  });

  test('reads only the newest backup of each cluster', async () => {
    aged('etcd-1', 50, Buffer.alloc(0));
    const files = [aged('etcd-1', 1), aged('etcd-2', 25)].map((name) => ({ path: join(folder, name) }));
    expect(await check()).toMatchObject({ exitCode: 0, data: { files } });
  });

  test("fails if one cluster's backup is too old, whatever else is there", async () => {
    aged('etcd-1', 1);
    aged('etcd-2', 27);
    aged('etcd-2', -1);
    place('prod.snap');
    expect(await check()).toMatchObject(failure(5, `etcd-2 in ${folder} is 1d3h old`));
    expect(await check(folder, '5w')).toMatchObject({ exitCode: 0 });
  });

  test('fails without a backup, with only future ones, and with a damaged one', async () => {
    expect(await check()).toMatchObject(failure(5, 'there is no backup'));
    expect(await check(join(folder, 'missing'))).toMatchObject(failure(5, 'there is no backup'));
    aged('etcd-1', -1);
    expect(await check()).toMatchObject(failure(5, 'dated in the future'));
    aged('etcd-1', 1, sound.subarray(0, -1));
    expect(await check()).toMatchObject(failure(14, 'cut short'));
  });

  test('refuses an age for a file, and an age without a unit', async () => {
    expect(await check(join(folder, place('prod.snap')))).toMatchObject(failure(2, 'is not a folder'));
    expect(await check(folder, '26')).toMatchObject(failure(2, 'is not a duration'));
  });
});
