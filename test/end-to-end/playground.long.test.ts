import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { freePorts } from '../harness/ports.js';
import { raftctl } from '../harness/raftctl.js';

const folder = temporaryFolder();
const dir = join(folder.path, 'playground');
let port: number;
beforeAll(async () => {
  const [first = 0] = await freePorts(3);
  port = first - 1;
});
afterAll(() => folder.remove());

const playground = (...flags: string[]) =>
  raftctl(['playground', '--dir', dir, '--port', String(port), ...flags], folder.path);

test('the playground runs its tour without a terminal, exits 0, keeps its data and stops its nodes', async () => {
  const tour = await playground();
  expect([tour.exitCode, tour.stderr]).toEqual([0, expect.stringContaining(dir)]);
  for (const shown of ['cluster bootstrap', 'hello, raft', 'leader', 'MATCH', 'voter'])
    expect(tour.stdout, `the tour shows ${shown}`).toContain(shown);
  expect(readdirSync(dir)).toEqual(expect.arrayContaining(['n1', 'n2', 'n3']));
  for (const id of [1, 2, 3]) {
    const asked = await raftctl(['status', '--endpoints', `127.0.0.1:${port + id}`], folder.path);
    expect(asked.exitCode).toBe(3);
  }
});

test('the playground refuses a folder that it did not create', async () => {
  const photos = join(folder.path, 'photos');
  mkdirSync(join(photos, 'n1'), { recursive: true });
  const refused = await raftctl(['playground', '--dir', photos, '--port', String(port), '--reset'], folder.path);
  expect([refused.exitCode, refused.stderr]).toEqual([9, expect.stringContaining('no playground made it')]);
  expect(readdirSync(photos)).toEqual(['n1']);
});

test('the playground reuses the data of the last run, unless --reset is given', async () => {
  const versionOf = async (...flags: string[]) =>
    /hello, raft[\s\S]*?version (\d+)/.exec((await playground(...flags)).stdout)?.[1];
  // A tour writes two keys.
  expect(await versionOf()).toBe('4');
  expect(await versionOf('--reset')).toBe('2');
});

test('the playground refuses another number of nodes before it starts any', async () => {
  const refused = await playground('--nodes', '5');
  expect([refused.exitCode, refused.stderr]).toEqual([9, expect.stringContaining('--nodes 3')]);
  expect(readdirSync(dir)).not.toContain('n5');
});
