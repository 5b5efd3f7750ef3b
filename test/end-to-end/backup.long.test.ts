import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster } from '../harness/process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

interface Verified {
  readonly index: number;
  readonly nodes: readonly { readonly id: number; readonly ok: boolean | null }[];
}

interface Written {
  readonly version: number;
  readonly index: number;
}

describe('backup and restore', () => {
  let cluster: ProcessCluster;
  let file: string;
  /** The last write that the restore undoes. */
  let lost: Written;
  const ids = [1, 2, 3];
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids, voters: ids });
    file = join(cluster.folder, 'good.snap');
    for (const key of ['a', 'b', 'c']) await cluster.succeed(['kv', 'put', key, 'good']);
  });
  afterAll(() => cluster.close());

  /** Runs a command that works on files only. */
  const offline = <Data>(...args: readonly string[]) => raftctl<Data>([...args, '--json'], cluster.folder);

  test('all nodes have the same state, and a node that is down is not compared', async () => {
    const { nodes } = await cluster.succeed<Verified>(['cluster', 'verify']);
    expect(nodes.map(({ id, ok }) => [id, ok])).toEqual(ids.map((id) => [id, true]));
    await cluster.kill(3);
    const partial = await cluster.run<Verified>(['cluster', 'verify', '--wait-timeout', '1s']);
    expect([partial.exitCode, partial.json.errors[0]?.code]).toEqual([12, 'E_PARTIAL']);
    await cluster.startNode(3);
    await cluster.succeed(['wait', 'node=3:caught-up', '--timeout', '30s']);
  });

  test('offline commands read a data directory only after its node has stopped', async () => {
    const directory = ['--data-dir', cluster.dataDir(1)];
    expect((await offline('offline', 'info', ...directory)).json.errors[0]).toMatchObject({
      ...{ code: 'E_DATA_DIR_LOCKED', hint: `ask the node: raftctl node show 1 -e ${cluster.address(1)}` },
    });
    await cluster.succeed(['node', 'show', '1']);
    await cluster.kill(1);
    const info = await offline<{ nodeId: number }>('offline', 'info', ...directory);
    expect(info.data).toMatchObject({ nodeId: 1, members: [{ id: 1 }, { id: 2 }, { id: 3 }] });
    const check = await offline<{ damagedCount: number }>('offline', 'fsck', ...directory);
    expect([check.exitCode, check.data.damagedCount]).toEqual([0, 0]);
    await cluster.startNode(1);
    await cluster.succeed(['wait', 'node=1:caught-up', '--timeout', '30s']);
  });

  test('the cluster is restored from a snapshot, and a node with the old data is fenced', async () => {
    await cluster.succeed(['snapshot', 'save', file]);
    lost = await cluster.succeed(['kv', 'put', 'a', 'spoiled']);
    await cluster.succeed(['kv', 'delete', 'b']);
    const later = join(cluster.folder, 'later.snap');
    await cluster.succeed(['snapshot', 'save', later]);
    const diff = await offline<{ differences: unknown[] }>('snapshot', 'diff', file, later, '--detailed-exitcode');
    expect(diff.exitCode).toBe(13);
    expect(diff.json.data?.differences).toEqual(
      expect.arrayContaining([expect.objectContaining({ name: 'b', change: 'removed' })]),
    );

    await cluster.kill(...ids);
    const makePlan = ['snapshot', 'restore', 'plan', file, '--same-cluster'];
    const { clusterId } = (await offline<{ clusterId: string }>(...makePlan, '--dry-run')).data;
    const plan = [...makePlan, '--out', 'restore.json'];
    expect((await offline(...plan)).exitCode).toBe(11);
    expect((await offline(...plan, '--confirm', clusterId)).exitCode).toBe(0);
    const apply = (id: number) =>
      offline<{ already: boolean; backup: string }>(
        ...['snapshot', 'restore', 'apply', 'restore.json', '--snapshot', file],
        ...['--data-dir', cluster.dataDir(id), '--confirm', clusterId],
      );
    for (const id of [1, 2]) expect((await apply(id)).data).toMatchObject({ already: false });
    expect((await apply(1)).data).toMatchObject({ already: true });

    await Promise.all(ids.map((id) => cluster.startNode(id)));
    await cluster.until(
      'fenced off',
      () => readFile(join(cluster.dataDir(3), 'identity.json'), 'utf8'),
      (identity) => identity.includes('supersededBy'),
    );
    await cluster.kill(3);
    const info = await offline<{ supersededBy: number | null }>('offline', 'info', '--data-dir', cluster.dataDir(3));
    expect(info.data.supersededBy).toBeGreaterThan(1);

    expect((await apply(3)).data).toMatchObject({ already: false });
    await cluster.startNode(3);
    await cluster.succeed(['wait', 'node=3:caught-up', '--timeout', '30s']);
    for (const key of ['a', 'b']) expect(await cluster.succeed(['kv', 'get', key])).toMatchObject({ value: 'good' });
    const { nodes } = await cluster.succeed<Verified>(['cluster', 'verify']);
    expect(nodes.map(({ ok }) => ok)).toEqual([true, true, true]);
  }, 120_000);

  test('versions and indexes from before the restore are not reused', async () => {
    const stale = await cluster.run(['kv', 'cas', 'a', 'stale', '--expect-version', `${lost.version}`]);
    expect([stale.exitCode, stale.json.errors[0]?.code]).toEqual([10, 'E_CONFLICT']);
    const next = await cluster.succeed<Written>(['kv', 'put', 'a', 'next']);
    expect(next.version - lost.version).toBeGreaterThan(900_000_000);
    expect(next.index - lost.index).toBeGreaterThan(900_000_000);
    // Sequence numbers of events and audit records are indexes.
    const since = ['--since', `${lost.index}`];
    const { events } = await cluster.succeed<{ events: { cause: string }[] }>(['history', ...since]);
    expect(events.map(({ cause }) => cause)).toContain('restored');
    const { records } = await cluster.succeed<{ records: { verb: string }[] }>(['audit', 'list', ...since]);
    expect(records.map(({ verb }) => verb)).toContain('snapshot restore apply');
  });
});
