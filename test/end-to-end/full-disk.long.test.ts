import { spawnSync } from 'node:child_process';
import { lstatSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { openEnvironment, WriteBatch } from '../../src/storage/database/environment.js';
import { readOffline } from '../../src/storage/offline/reading.js';
import { openStore } from '../../src/storage/open-store.js';
import { ending, startBinary, temporaryFolder } from '../harness/binary.js';
import { freePorts } from '../harness/ports.js';
import { raftctl } from '../harness/raftctl.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

/** Mounts 48 MiB until the end of the test, or skips it. */
function smallDisk(skip: (note: string) => never): string {
  const disk = mkdtempSync(join(folder.path, 'small-disk-'));
  const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=48m', 'tmpfs', disk], { encoding: 'utf8' });
  if (mounted.status !== 0) skip(`a small disk cannot be mounted here: ${mounted.stderr || mounted.error?.message}`);
  onTestFinished(() => void spawnSync('umount', ['--lazy', disk]));
  return disk;
}

test('a copy on a full disk is refused with a reason, and LMDB does not kill the process', async ({ skip }) => {
  const disk = smallDisk(skip);
  const dataDir = join(disk, 'data');
  await (await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger })).close();
  rmSync(join(dataDir, 'lock.mdb'));
  expect(() => writeFileSync(join(disk, 'filler'), Buffer.alloc(48 * 1024 ** 2))).toThrow('ENOSPC');
  const { exitCode, stderr } = await raftctl(['offline', 'info', '--data-dir', dataDir], folder.path);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining('no space is left on the disk')]);
});

test('a database that fills its disk is compacted with the help of another disk', async ({ skip }) => {
  const dataDir = join(smallDisk(skip), 'data');
  await (await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger })).close();
  const environment = openEnvironment(dataDir);
  const write = (at: number, value?: Buffer) => ({ table: environment.states[0], key: Buffer.of(at), value });
  for (let at = 0; at < 40; at++) {
    const batch = new WriteBatch();
    batch.putSealed(environment.states[0], Buffer.of(at), Buffer.alloc(1024 ** 2, at));
    await environment.write(batch.writes);
  }
  await environment.write(Array.from({ length: 20 }, (_, at) => write(at)));
  await environment.close();
  const digest = () => readOffline(dataDir, (reading) => reading.stateDigest());
  const before = await digest();
  expect(() => writeFileSync(join(dataDir, '../filler'), Buffer.alloc(48 * 1024 ** 2))).toThrow('ENOSPC');

  const compact = ['offline', 'compact', '--data-dir', dataDir, '--confirm', 'n1'];
  const refused = await raftctl(compact, folder.path);
  expect([refused.exitCode, refused.stderr]).toEqual([1, expect.stringContaining('--backup-dir DIR')]);
  const backups = mkdtempSync(join(folder.path, 'backups-'));
  expect((await raftctl([...compact, '--backup-dir', backups], folder.path)).exitCode).toBe(0);
  const file = lstatSync(join(dataDir, 'data.mdb'));
  expect([file.isFile(), file.mode & 0o777, Math.round(file.size / 1024 ** 2)]).toEqual([true, 0o600, 20]);
  expect(await digest()).toBe(before);
  expect(readdirSync(backups)).toHaveLength(1);
});

test('a node whose disk write fails reports it and stops cleanly', async () => {
  const { path } = folder;
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const start = ['node', 'start', '--id', '1', '--data-dir', join(path, 'data'), '--listen', address];
  // No file may grow past 8 MiB.
  const node = startBinary(start, path, '', "trap '' XFSZ; ulimit -f 8192");
  const ended = ending(node);
  let stderr = '';
  node.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  await new Promise((resolve) => node.stdout?.once('data', resolve));
  await raftctl(['cluster', 'bootstrap', '--peer', `1=${address}`, '-e', address], path);
  await raftctl(['wait', 'leader', '-e', address], path);
  const value = JSON.stringify('x'.repeat(700_000));
  for (let place = 0; node.exitCode === null && node.signalCode === null; place++) {
    await raftctl(['kv', 'put', `key${place}`, '-', '-e', address, '--timeout', '2s'], path, value);
  }
  expect(await ended).toEqual({ exitCode: 1, signal: null });
  expect(stderr).toContain('error: a write to the data directory failed');
  expect(stderr).toContain('code: E_DISK (exit 1)');
  expect(stderr).toMatch(/INFO {2}stopped node=1/);
  expect(stderr).not.toContain('Node.js v');
});

test('a node with a full disk refuses writes, loses nothing, and resumes without a restart when space is freed', async ({
  skip,
}) => {
  const disk = smallDisk(skip);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const reserves = ['--space-reserve', '24MiB', '--append-reserve', '8MiB'];
  const start = ['node', 'start', '--id', '1', '--data-dir', join(disk, 'data'), '--listen', address, ...reserves];
  const node = startBinary(start, folder.path);
  const ended = ending(node);
  onTestFinished(async () => {
    node.kill('SIGTERM');
    await ended;
  });
  await new Promise((resolve) => node.stdout?.once('data', resolve));
  const ask = <Data>(args: readonly string[], input?: string) =>
    raftctl<Data>([...args, '-e', address, '--json'], folder.path, input);
  await ask(['cluster', 'bootstrap', '--peer', `1=${address}`]);
  await ask(['wait', 'leader']);
  expect((await ask(['status'])).data).toMatchObject({ nodes: [{ space: 'ample' }] });

  const value = JSON.stringify('x'.repeat(900_000));
  const acknowledged: string[] = [];
  let refusal: Awaited<ReturnType<typeof ask>> | undefined;
  while (refusal === undefined && acknowledged.length < 48) {
    const key = `key${acknowledged.length}`;
    const answer = await ask(['kv', 'put', key, '-', '--timeout', '15s'], value);
    if (answer.exitCode === 0) acknowledged.push(key);
    else refusal = answer;
  }
  expect(refusal).toMatchObject({ exitCode: 1, json: { errors: [{ code: 'E_NO_SPACE', changed: 'no' }] } });
  expect(acknowledged.length).toBeGreaterThan(0);
  const { data } = await ask(['status']);
  expect(data).toMatchObject({ nodes: [{ id: 1, space: 'low' }] });
  const health = await ask(['cluster', 'health']);
  expect(health.exitCode).not.toBe(0);
  expect(health.json.data).toMatchObject({
    checks: expect.arrayContaining([expect.objectContaining({ id: 'storage', status: 'fail', code: 'W_NO_SPACE' })]),
  });

  expect(spawnSync('mount', ['-o', 'remount,size=128m', disk]).status).toBe(0);
  expect((await ask(['kv', 'put', 'after', '-'], '1')).exitCode).toBe(0);
  expect((await ask(['status'])).data).toMatchObject({ nodes: [{ space: 'ample' }] });
  for (const key of acknowledged) expect((await ask(['kv', 'get', key])).exitCode).toBe(0);
  expect(node.exitCode).toBeNull();
}, 180_000);
