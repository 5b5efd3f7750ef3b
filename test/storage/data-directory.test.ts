import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { refuseFileSystem, warnOfFileSystem } from '../../src/storage/directory/file-system.js';
import { prepareFolder } from '../../src/storage/directory/folder.js';
import { openStore } from '../../src/storage/open-store.js';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'raftctl-data-directory-'));
});
afterEach(() => rmSync(root, { recursive: true }));

function folder(mode: number, ...files: string[]): string {
  const path = join(root, 'data');
  mkdirSync(path);
  for (const file of files) writeFileSync(join(path, file), '');
  chmodSync(path, mode);
  return path;
}

const modeOf = (path: string) => statSync(path).mode & 0o777;

test('a folder is made for its owner alone', async () => {
  const path = join(root, 'a/b');
  await prepareFolder(path);
  expect(modeOf(path)).toBe(0o700);
});

test.each([
  ['others can read', 0o755, ['data.mdb']],
  ['is empty and writable by others', 0o777, []],
])('a folder that %s is closed to them', async (_, mode, files) => {
  const path = folder(mode, ...files);
  await prepareFolder(path);
  expect(modeOf(path)).toBe(0o700);
});

test('a start removes what a killed compaction or restore has left', async () => {
  const dataDir = folder(0o700);
  for (const name of ['compact.partial/more', 'restore.partial']) mkdirSync(join(dataDir, name), { recursive: true });
  await (await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger })).close();
  expect(readdirSync(dataDir).filter((name) => name.endsWith('.partial'))).toEqual([]);
});

/** A process of this user, in no group but these. */
const userIn = (...groups: number[]) => ({ getuid: () => process.getuid?.() ?? 0, getgroups: () => groups });

test.each([0o770, 0o707, 0o720, 0o702])(
  'a folder of mode %o with something in it is refused as it is',
  async (mode) => {
    const path = folder(mode, 'data.mdb');
    await expect(prepareFolder(path, userIn())).rejects.toMatchObject({
      code: 'E_USAGE',
      message: `other users can write to the data directory ${path}`,
      hint: `chmod 700 ${path}, if all files in it are yours`,
    });
    expect(modeOf(path)).toBe(mode);
  },
);

describe('a volume that Kubernetes has opened to a group of the pod', () => {
  /** The volume belongs to root, and this process is another user. */
  const podIn = (...groups: number[]) => ({ getuid: () => (process.getuid?.() ?? 0) + 1, getgroups: () => groups });

  test.each([[[]], [['data.mdb']]])('is taken as it is, with %j in it', async (files) => {
    const path = folder(0o2775, ...files);
    await prepareFolder(path, podIn(1, statSync(path).gid));
    expect(modeOf(path)).toBe(0o775);
  });

  test('is refused if all users can write to it, with a hint that this user can follow', async () => {
    const path = folder(0o2777);
    const { gid } = statSync(path);
    await expect(prepareFolder(path, podIn(gid))).rejects.toMatchObject({
      code: 'E_USAGE',
      hint: `name a new folder in it, which this user will own: --data-dir ${path}/node`,
    });
    await prepareFolder(join(path, 'node'), podIn(gid));
  });
});

describe('bad input: the file system of a node that starts', () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => warnings.push(message) };
  const on = (type: number) => warnOfFileSystem(root, logger, async () => type);

  test('is refused over a network, and warned of in memory', async () => {
    await expect(refuseFileSystem(root, false, async () => 0x6969)).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: expect.stringContaining('is on NFS'),
    });
    await expect(refuseFileSystem(root, false, async () => 0x01021997)).rejects.toThrow('is on 9p');
    await on(0xef53);
    expect(warnings).toEqual([]);
    await on(0x01021994);
    expect(warnings).toEqual(['the data directory is on tmpfs, in memory: it is lost when this machine restarts']);
  });

  test.each([
    ['GFS2', 0x01161970, 'refused'],
    ['OCFS2', 0x7461636f, 'refused'],
    ['FUSE', 0x65735546, 'opened'],
  ])('on %s (%i) a new directory is %s, and an existing one opens with a warning', async (name, type, outcome) => {
    const options = { dataDir: join(root, 'node'), nodeId: 1, stateMachine: 'kv', logger };
    const open = async (found: number) => (await openStore({ ...options, fileSystem: async () => found })).close();
    if (outcome === 'refused') await expect(open(type)).rejects.toMatchObject({ code: 'E_REFUSED' });
    await open(outcome === 'refused' ? 0xef53 : type);
    warnings.length = 0;
    await open(type);
    expect(warnings).toEqual([expect.stringContaining(`is on ${name}, where the lock does not hold`)]);
  });

  test('is checked before anything is opened', async () => {
    const options = { dataDir: join(root, 'node'), nodeId: 1, stateMachine: 'kv', logger: silentLogger };
    await expect(openStore({ ...options, fileSystem: async () => 0xfe534d42 })).rejects.toThrow('is on SMB');
    expect(readdirSync(options.dataDir)).toEqual([]);
  });
});

test('bad input: a folder that cannot be made is refused, and not tried for ever', async () => {
  for (const path of ['/proc/1/data', '/proc/nowhere/data', '/dev/null/data']) {
    await expect(prepareFolder(path)).rejects.toMatchObject({ code: 'E_USAGE' });
  }
});
