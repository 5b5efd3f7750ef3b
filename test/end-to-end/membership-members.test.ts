import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus, MemberList } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

describe('commands for single members', () => {
  let cluster: InProcessCluster;
  // Node 9 never starts. Node 5 moves to its address.
  beforeAll(async () => {
    cluster = await InProcessCluster.prepare({ ids: [1, 2, 3, 4, 5, 9] });
    await Promise.all([1, 2, 3, 4, 5].map((id) => cluster.startNode(id)));
    await cluster.bootstrap([1, 2, 3]);
  });
  afterAll(() => cluster.close());

  const via = [1, 2, 3];
  const config = async () => (await cluster.succeed<ClusterStatus>(['status'], via)).config;
  const members = async () => (await cluster.succeed<MemberList>(['member', 'list'], via)).members;

  test('member add says that a learner has no data, also if there is nothing to change', async () => {
    const add = ['member', 'add', `9=${cluster.address(9)}`, '--yes'];
    expect((await cluster.runText(add, via)).stdout).toContain(
      'n9 has no data yet; to wait: raftctl wait node=9:caught-up',
    );
    expect(await cluster.succeed(add, via)).toMatchObject({ unchanged: true, emptyLearners: [9] });
    expect(await cluster.succeed(['member', 'remove', '9', '--yes'], via)).toMatchObject({ emptyLearners: [] });
  });

  test('member add --voter adds a learner, and promotes it when it has caught up', async () => {
    await cluster.succeed(['kv', 'put', 'before', '1'], via);
    const text = await cluster.runText(['member', 'add', '--yes', cluster.address(4), '--voter', '--zone', 'b'], via);
    expect(text).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('{1,2,3} -> {1,2,3,4}') });
    expect(text.stderr).toMatch(/adding-learners[\s\S]*catching-up/);
    expect((await config()).voters).toEqual([1, 2, 3, 4]);
    expect((await cluster.succeed<MemberList>(['member', 'list'], via)).members).toContainEqual(
      expect.objectContaining({ id: 4, address: cluster.address(4), zone: 'b' }),
    );
  });

  test('member demote turns a voter into a learner, and member promote reverses that', async () => {
    await cluster.succeed(['member', 'demote', '--yes', '4'], via);
    expect(await config()).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    await cluster.succeed(['wait', 'node=4:caught-up', '--timeout', '30s'], via);
    await cluster.succeed(['member', 'promote', '--yes', '4'], via);
    expect(await config()).toMatchObject({ voters: [1, 2, 3, 4], learners: [] });
  });

  test('member replace swaps a stopped node for a new one', async () => {
    await cluster.stop(4);
    await cluster.succeed(['member', 'replace', '--yes', '4', '--with', cluster.address(5)], via);
    expect(await config()).toMatchObject({ voters: [1, 2, 3, 5], learners: [] });
    const gone = await cluster.run<{ removed: boolean }>(['member', 'show', '4'], via);
    expect(gone.data.removed).toBe(true);
  });

  test('member update lets a node move to another address', async () => {
    await cluster.stop(5);
    await cluster.startNode(5, { listen: cluster.address(9) });
    await cluster.succeed(['member', 'update', '5', '--address', cluster.address(9), '--name', 'five'], via);
    expect(await members()).toContainEqual(
      expect.objectContaining({ id: 5, name: 'five', address: cluster.address(9) }),
    );
    await cluster.succeed(['kv', 'put', 'moved', '1'], via);
    await cluster.succeed(['wait', 'node=5:caught-up', '--timeout', '30s'], via);
  });

  test('the exit code of member diff says whether the cluster matches a file', async () => {
    const file = join(cluster.folder, 'members.yaml');
    const diff = () => cluster.run<{ commands: string[] }>(['member', 'diff', '-f', file, '--detailed-exitcode'], via);
    await cluster.succeed(['member', 'export', file], via);
    expect((await diff()).exitCode).toBe(0);
    writeFileSync(file, readFileSync(file, 'utf8').replace('name: five', 'name: fifth'));
    const differs = await diff();
    expect(differs.exitCode).toBe(13);
    expect(differs.json.data?.commands).toEqual([
      expect.stringMatching(/^raftctl member update 5 --name fifth -e 127/),
    ]);
    await cluster.succeed(differs.json.data?.commands[0]?.split(' ').slice(1, -2) ?? [], via);
    expect((await diff()).exitCode).toBe(0);
  });

  test('member remove --dry-run answers by its exit code', async () => {
    expect((await cluster.run(['member', 'remove', '--dry-run', '5'], via)).exitCode).toBe(0);
    expect(
      await cluster.runText(['member', 'remove', '--dry-run', '3', '5', '--require-tolerance', '1', '-q'], via),
    ).toMatchObject({ exitCode: 5 });
  });
});
