import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InProcessCluster } from '../harness/in-process-cluster.js';

describe('a member file on our own nodes', () => {
  let cluster: InProcessCluster;
  let exported: string;
  const path = (name = 'members.yaml') => join(cluster.folder, name);
  // The nodes share this process. On a busy machine they can miss the default dial timeout.
  const member = (...words: string[]) =>
    cluster.run<{ id: string }>(['member', ...words, '--dial-timeout', '10s'], [1, 2]);
  const apply = (...flags: string[]) => member('apply', '-f', path(), ...flags);
  const diff = async () => (await member('diff', '-f', path(), '--detailed-exitcode')).exitCode;
  const listed = async () => (await member('export')).json.data;
  const entry = (id: number, more = '') => `{id: ${id}, address: "${cluster.address(id)}", ${more}}`;
  const edit = (old: string, next: string) => writeFileSync(path(), readFileSync(path(), 'utf8').replace(old, next));
  const byName = (id: number) => cluster.address(id).replace('127.0.0.1', 'localhost');

  beforeAll(async () => {
    cluster = await InProcessCluster.prepare({ ids: [1, 2, 3, 4, 5, 6] });
    await Promise.all([1, 2, 3, 5].map((id) => cluster.startNode(id)));
    await cluster.bootstrap([1, 2, 3]);
    await member('export', path());
    exported = readFileSync(path(), 'utf8');
  });
  afterAll(() => cluster.close());

  test('changes nothing as it was exported, and leaves no record', async () => {
    expect(await apply('--detailed-exitcode')).toMatchObject({ exitCode: 0, json: { data: { unchanged: true } } });
    expect((await member('change', 'list')).stdout).not.toContain('nothing to change');
  });

  test('is one change for all differences, which asks, and which a second run continues', async () => {
    const voters = [entry(1, 'name: n2, zone: a'), entry(2, 'name: n1, priority: 3'), entry(4, 'name: four, zone: c')];
    const head = exported.slice(0, exported.indexOf('voters:'));
    writeFileSync(path(), `${head}voters: [${voters}]\nlearners: [${entry(5, 'priority: 2')}]\n`);
    edit(cluster.address(2), byName(2));
    const before = await listed();
    expect(await apply()).toMatchObject({ exitCode: 11, json: { warnings: [{ code: 'W_REMOVES' }] } });
    expect((await apply('--dry-run', '--detailed-exitcode')).exitCode).toBe(13);
    expect(await listed()).toEqual(before);

    expect((await apply('--yes')).json.errors).toMatchObject([{ code: 'E_REFUSED', facts: ['it would remove n3'] }]);
    const first = await apply('--yes', '--prune', '--no-wait');
    expect(first.exitCode).toBe(8);
    await cluster.startNode(4);
    expect(await apply('--yes', '--prune')).toMatchObject({ exitCode: 0, json: { data: { id: first.json.data?.id } } });
    expect(await listed()).toMatchObject({
      voters: [
        { id: 1, name: 'n2', zone: 'a' },
        { id: 2, name: 'n1', address: byName(2), priority: 3 },
        { id: 4, name: 'four', zone: 'c' },
      ],
      learners: [{ id: 5, name: 'n5', priority: 2 }],
    });
    expect(await diff()).toBe(0);
    const again = await cluster.runText(['member', 'apply', '-f', path()], [1, 2]);
    expect(again).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('nothing to change') });
  });

  test('is refused if it is older than a removal', async () => {
    writeFileSync(path('old.yaml'), exported);
    const { exitCode, stdout } = await member('apply', '-f', path('old.yaml'), '--yes');
    expect([exitCode, stdout]).toEqual([9, expect.stringContaining('node 3 was removed')]);
    expect(await diff()).toBe(0);
  });

  test('does not give a running member an address at which it does not answer', async () => {
    const file = readFileSync(path(), 'utf8');
    const learnerMoved = file.replace(cluster.address(5), cluster.address(6));
    const promoted = `${learnerMoved.replace(']\nlearners: [', ', ')}learners: []\n`;
    for (const text of [file.replace(byName(2), cluster.address(6)), learnerMoved, promoted]) {
      writeFileSync(path('moved.yaml'), text);
      const { exitCode, stdout } = await member('apply', '-f', path('moved.yaml'), '--yes');
      expect([exitCode, stdout]).toEqual([9, expect.stringContaining(`no node answers at ${cluster.address(6)}`)]);
    }
    expect(await diff()).toBe(0);
  });

  test('becomes a saved plan, with its new addresses', async () => {
    edit(byName(2), cluster.address(2));
    edit(cluster.address(5), byName(5));
    edit('zone: a', "zone: ''");
    expect((await member('plan', '-f', path(), '--out', path('plan.json'))).exitCode).toBe(0);
    expect(await diff()).toBe(13);
    expect((await member('apply', path('plan.json'), '--yes')).exitCode).toBe(0);
    expect(await diff()).toBe(0);
    expect(await member('apply', path('plan.json'))).toMatchObject({
      exitCode: 0,
      json: { data: { unchanged: true } },
    });
  });
});
