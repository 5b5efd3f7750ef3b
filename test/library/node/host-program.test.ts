import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startNode } from '../../../src/library/node/index.js';
import { afterThisTest } from '../../clean-up.js';
import { checkout } from '../../harness/environment.js';
import { temporaryFolder } from '../../storage/store-fixture.js';

const options = () => ({ id: 1, dataDir: join(temporaryFolder(), 'a/b'), listen: '127.0.0.1:0', bootstrap: true });

test('a node runs in a worker thread, and lets the thread end', async () => {
  const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    import(workerData.entry).then(async ({ startNode }) => {
      const node = await startNode(workerData.options);
      await node.propose({ op: 'put', key: 'colour', value: 'green' });
      parentPort.postMessage((await node.query({ op: 'get', key: 'colour' })).pairs[0].value);
      await node.stop();
    });`;
  const entry = pathToFileURL(join(checkout, 'dist/src/library/node/index.js')).href;
  const workerData = { entry, options: { ...options(), metrics: '127.0.0.1:0' } };
  const worker = new Worker(program, { eval: true, workerData });
  expect(await Promise.all([once(worker, 'message'), once(worker, 'exit')])).toEqual([['green'], [0]]);
});

test('a node keeps its files private without changing the umask', async () => {
  const before = process.umask(0);
  const umask = vi.spyOn(process, 'umask');
  onTestFinished(() => {
    umask.mockRestore();
    process.umask(before);
  });
  const settings = options();
  const node = await startNode({ ...settings, config: { snapshotEntries: 1 } });
  // It must stop before its folder is removed. `onTestFinished` runs after that.
  afterThisTest(() => node.stop());
  await node.propose({ op: 'put', key: 'colour', value: 'green' });
  const folder = join(settings.dataDir, '..');
  const names = () => ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })];
  await expect.poll(names).toContainEqual(expect.stringMatching(/\.snap$/));
  const open = names().filter((name) => (statSync(join(folder, name), { throwIfNoEntry: false })?.mode ?? 0) & 0o077);
  // The lock is a socket, which only users who can enter the folder reach.
  expect(open).toEqual(['b/LOCK.1']);
  expect(umask).not.toHaveBeenCalled();
});

test('a restart with metrics leaves no more timers in the program', async () => {
  const settings = { ...options(), metrics: '127.0.0.1:0' };
  await (await startNode(settings)).stop();
  const [started, cleared] = [vi.spyOn(globalThis, 'setInterval'), vi.spyOn(globalThis, 'clearInterval')];
  onTestFinished(() => void vi.restoreAllMocks());
  await (await startNode(settings)).stop();
  const running = started.mock.results.filter(({ value }) => !cleared.mock.calls.flat().includes(value));
  expect(running).toHaveLength(0);
});
