import { chownSync, linkSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DirectoryLock } from '../../src/storage/directory/lock.js';
import { temporaryFolder } from './store-fixture.js';

const isRoot = process.platform === 'linux' && process.geteuid?.() === 0;
/** A user that need not exist. */
const service = 4711;

test.skipIf(!isRoot)('files that root creates in the data directory of a service go to the service', async () => {
  const dataDir = temporaryFolder();
  chownSync(dataDir, service, service);
  const lock = await DirectoryLock.acquire(dataDir);
  mkdirSync(join(dataDir, 'snapshots'));
  writeFileSync(join(dataDir, 'data.mdb'), '');
  writeFileSync(join(dataDir, 'snapshots', '7-1.snap'), '');
  await lock.release();
  for (const name of ['data.mdb', 'snapshots', 'snapshots/7-1.snap']) {
    expect(statSync(join(dataDir, name)), name).toMatchObject({ uid: service, gid: service });
  }
});

test.skipIf(!isRoot)('root keeps its other files, even if links in the directory point to them', async () => {
  const [dataDir, others] = [temporaryFolder(), temporaryFolder()];
  chownSync(dataDir, service, service);
  for (const name of ['linked', 'named-twice']) writeFileSync(join(others, name), '');
  symlinkSync(join(others, 'linked'), join(dataDir, 'link'));
  symlinkSync(others, join(dataDir, 'snapshots'));
  linkSync(join(others, 'named-twice'), join(dataDir, 'named-twice'));
  await (await DirectoryLock.acquire(dataDir)).release();
  for (const name of ['linked', 'named-twice', '.']) expect(statSync(join(others, name)).uid, name).toBe(0);
});
