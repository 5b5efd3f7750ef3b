import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus, Progress } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';

describe('the joint phase of a change', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3, 4, 5], voters: [1, 2, 3] });
  });
  afterAll(() => cluster.close());

  const peers = (...ids: number[]) => ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);
  const leadBy = (id: number, via: readonly number[]) => cluster.succeed(['leader', 'transfer', String(id)], via);

  test('lasts until `change leave` with --explicit-leave, and shows in status and progress', async () => {
    const change = ['member', 'change', '--yes', '--voters', '1,2,4', ...peers(4), '--explicit-leave'];
    await cluster.succeed(change);
    const joint = { joint: true, voters: [1, 2, 4], votersOutgoing: [1, 2, 3], autoLeave: false };
    expect((await cluster.succeed<ClusterStatus>(['status'])).config).toMatchObject(joint);
    const progress = await cluster.succeed<Progress>(['progress']);
    expect(progress.config).toMatchObject(joint);
    expect(progress.peers.map(({ id }) => id)).toEqual(expect.arrayContaining([2, 3, 4]));

    const file = join(cluster.folder, 'members.yaml');
    await cluster.succeed(['member', 'export', file]);
    const { json } = await cluster.run(['member', 'diff', '-f', file]);
    expect(json).toMatchObject({ data: { same: true }, warnings: [{ code: 'W_JOINT' }] });

    const second = await cluster.run(['member', 'change', '--yes', '--voters', '1,2,3']);
    expect([second.exitCode, second.json.errors[0]?.code]).toEqual([10, 'E_CHANGE_RUNNING']);
    expect((await cluster.run(['kv', 'put', 'in-the-middle', '1'])).exitCode).toBe(0);

    await cluster.succeed(['member', 'change', 'leave']);
    const stable = { joint: false, voters: [1, 2, 4], votersOutgoing: [] };
    expect((await cluster.succeed<ClusterStatus>(['status'])).config).toMatchObject(stable);
    const nothingToLeave = await cluster.run(['member', 'change', 'leave']);
    expect([nothingToLeave.exitCode, nothingToLeave.json.errors[0]?.code]).toEqual([9, 'E_NOT_JOINT']);
  });

  test('lasts while one majority is missing, and then ends automatically', async () => {
    await leadBy(1, [1, 2, 4]);
    // Voters 1 and 2 are a majority of the old set, so the change begins; the new set {1, 4} needs the frozen node 4.
    cluster.node(4).freeze();
    const change = ['member', 'change', '--yes', '--voters', '1,4', '--learners', '5', ...peers(5)];
    await cluster.until(
      'refused, because node 4 is missing',
      () => cluster.run([...change, '--dry-run'], [1, 2]),
      ({ exitCode }) => exitCode === 9,
    );
    const done = cluster.run([...change, '--accept-risk', 'incoming-quorum-live'], [1, 2]);
    // A leader that cannot reach both majorities steps down. Status still shows the configuration.
    const { json } = await cluster.until(
      'joint and without a leader',
      () => cluster.run<ClusterStatus>(['status'], [1, 2]),
      ({ json: { data } }) => data?.config.joint === true && data.leader === null,
    );
    expect(json.data?.config).toMatchObject({ voters: [1, 4], votersOutgoing: [1, 2, 4], autoLeave: true });

    cluster.node(4).thaw();
    // The command follows the change to the next leader.
    const { exitCode, stdout, stderr } = await done;
    expect(exitCode, stdout + stderr).toBe(0);
    await cluster.succeed(['wait', 'config=stable', '--timeout', '30s'], [1, 4]);
    const after = await cluster.succeed<ClusterStatus>(['status'], [1, 4]);
    expect(after.config).toMatchObject({ joint: false, voters: [1, 4], learners: [5] });
  });

  test('is left through the next leader if the change removes the current one', async () => {
    const members = [1, 4, 5];
    await leadBy(1, members);
    await cluster.succeed(['member', 'change', '--yes', '--voters', '4,5', '--explicit-leave'], members);
    await cluster.succeed(['member', 'change', 'leave'], members);
    await cluster.succeed(['wait', 'config=stable', '--timeout', '30s'], [4, 5]);
    const after = await cluster.succeed<ClusterStatus>(['status'], [4, 5]);
    expect(after.config).toMatchObject({ joint: false, voters: [4, 5], learners: [] });
    expect([4, 5]).toContain(after.leader?.id);
  });
});
