import { type ChildProcess, fork, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { Server } from 'node:net';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { addressOfHolder, DirectoryLock } from '../../src/storage/directory/lock.js';
import { afterThisTest } from '../clean-up.js';
import { transpiledSources } from './child-process.js';
import { temporaryFolder } from './store-fixture.js';

/** Locks each folder that it is sent and reports the result. An empty message releases the lock. */
const taker = `
import { DirectoryLock } from './src/storage/directory/lock.js';
let lock;
process.on('message', async (dataDir) => {
  if (dataDir !== '') {
    lock = await DirectoryLock.acquire(dataDir).catch((thrown) => thrown);
    process.send(lock.code ?? 'taken');
  } else {
    await lock.release();
    process.send('released');
  }
});`;

function startTaker(): ChildProcess {
  // Rewriting one file would empty it while an earlier child loads it.
  const path = join(transpiledSources(), `taker-${randomUUID()}.js`);
  writeFileSync(path, taker);
  const child = fork(path);
  afterThisTest(() => child.kill('SIGKILL'));
  return child;
}

/** Sends a folder, or '' to release its lock. */
async function tell(child: ChildProcess, dataDir: string): Promise<string> {
  child.send(dataDir);
  const [answer] = await once(child, 'message');
  return answer;
}

/** Takes and releases the lock. That leaves a dead socket, just like a killed process. */
async function leaveDeadSocket(dataDir: string): Promise<void> {
  await (await DirectoryLock.acquire(dataDir)).release();
}

test('of several processes that find a dead socket at the same moment one gets the directory', async () => {
  const dataDir = temporaryFolder();
  const children = Array.from({ length: 5 }, startTaker);
  await leaveDeadSocket(dataDir);
  for (let round = 0; round < 20; round++) {
    const answers = await Promise.all(children.map((child) => tell(child, dataDir)));
    expect(answers.toSorted(), `round ${round}`).toEqual([...Array(4).fill('E_DATA_DIR_LOCKED'), 'taken']);
    await tell(children[answers.indexOf('taken')] as ChildProcess, '');
  }
  expect(readdirSync(dataDir)).toEqual(['LOCK.21']);
});

test('a process tries again if its socket was removed as a leftover before it listened', async () => {
  const dataDir = temporaryFolder();
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementationOnce(() => {
    throw Object.assign(new Error('uv_pipe_chmod ENOENT'), { code: 'ENOENT' });
  });
  afterThisTest(() => listen.mockRestore());
  await leaveDeadSocket(dataDir);
  expect(readdirSync(dataDir)).toEqual(['LOCK.1']);
});

test('a directory that is deleted during the attempt ends it with an error', async () => {
  const dataDir = temporaryFolder();
  const listen = vi.spyOn(Server.prototype, 'listen').mockImplementationOnce(function (this: Server, options) {
    rmSync(dataDir, { recursive: true });
    return this.listen(options);
  });
  afterThisTest(() => listen.mockRestore());
  await expect(DirectoryLock.acquire(dataDir)).rejects.toMatchObject({ code: 'E_USAGE' });
});

test.runIf(process.platform === 'linux')('removing the lock files does not free the directory', async () => {
  const dataDir = temporaryFolder();
  const lock = await DirectoryLock.acquire(dataDir);
  for (const name of readdirSync(dataDir)) rmSync(join(dataDir, name));
  await expect(DirectoryLock.acquire(dataDir)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED' });
  await lock.release();
  await (await DirectoryLock.acquire(dataDir)).release();
});

test('the lock tells other processes the address of its node', async () => {
  const dataDir = temporaryFolder();
  expect(await addressOfHolder(dataDir)).toBeUndefined();
  const lock = await DirectoryLock.acquire(dataDir);
  lock.tellAddress('10.0.0.1:7400');
  expect(await addressOfHolder(dataDir)).toBe('10.0.0.1:7400');
  await lock.release();
});

test('the same within one process', async () => {
  const dataDir = temporaryFolder();
  const attempts = await Promise.allSettled(Array.from({ length: 20 }, () => DirectoryLock.acquire(dataDir)));
  const taken = attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? [attempt.value] : []));
  expect(taken).toHaveLength(1);
  await taken[0]?.release();
});

test('a paused process keeps the lock, and a killed one loses it', async () => {
  const dataDir = temporaryFolder();
  const child = startTaker();
  expect(await tell(child, dataDir)).toBe('taken');
  await expect(DirectoryLock.acquire(dataDir)).rejects.toMatchObject({
    ...{ code: 'E_DATA_DIR_LOCKED', exitCode: 10 },
    message: `${dataDir} is in use by process ${child.pid}`,
  });
  child.kill('SIGSTOP');
  await expect(DirectoryLock.acquire(dataDir)).rejects.toThrow('in use by a process that does not answer');
  child.kill('SIGKILL');
  await once(child, 'exit');
  await (await DirectoryLock.acquire(dataDir)).release();
});

test('a process that the holder has started does not keep the directory', async () => {
  const dataDir = temporaryFolder();
  const lock = await DirectoryLock.acquire(dataDir);
  const child = spawn('sleep', ['60'], { stdio: 'ignore' });
  afterThisTest(() => child.kill('SIGKILL'));
  await once(child, 'spawn');
  await lock.release();
  await (await DirectoryLock.acquire(dataDir)).release();
});

test('a lock does not keep its process alive', async () => {
  const path = join(transpiledSources(), 'short.js');
  const dataDir = temporaryFolder();
  writeFileSync(path, `await (await import('./src/storage/directory/lock.js')).DirectoryLock.acquire('${dataDir}');`);
  const [code] = await once(spawn(process.execPath, [path], { stdio: 'inherit' }), 'exit');
  expect([code, readdirSync(dataDir)]).toEqual([0, ['LOCK.1']]);
});

test('only the leftovers of killed processes and earlier versions are removed', async () => {
  const dataDir = temporaryFolder();
  const files = ['LOCK', 'LOCK.812', 'LOCK.new-0123456789ab', 'LOCKED', 'identity.json'];
  for (const name of files) writeFileSync(join(dataDir, name), '{"pid":1,"startTime":"12"}');
  const lock = await DirectoryLock.acquire(dataDir);
  expect(readdirSync(dataDir).toSorted()).toEqual(['LOCK.813', 'LOCKED', 'identity.json']);
  // Every user that may enter the folder can connect.
  expect(statSync(join(dataDir, 'LOCK.813')).mode & 0o222).toBe(0o222);
  await lock.release();
});

test('a path may be longer than the path of a socket', async () => {
  const dataDir = join(temporaryFolder(), 'a'.repeat(120), 'b'.repeat(120));
  mkdirSync(dataDir, { recursive: true });
  const lock = await DirectoryLock.acquire(dataDir);
  await expect(DirectoryLock.acquire(dataDir)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED' });
  await lock.release();
});

test('a new folder is removed with its lock, unless it has other files', async () => {
  const parent = temporaryFolder();
  for (const name of ['empty', 'full']) {
    const folder = join(parent, name);
    mkdirSync(folder);
    const lock = await DirectoryLock.acquire(folder);
    if (name === 'full') writeFileSync(join(folder, 'file'), '');
    await lock.releaseNew(folder);
  }
  expect(readdirSync(parent, { recursive: true })).toEqual(['full', 'full/file']);
});
