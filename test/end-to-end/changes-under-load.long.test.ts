import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';

/** All tests share one cluster under constant writes. Every acknowledged write must be applied exactly once. */
describe('membership changes under load', () => {
  let cluster: InProcessCluster;
  let load: Load;
  const everyone = [1, 2, 3, 4, 5, 6, 7];
  const peers = (...ids: number[]) => ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);

  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: everyone, voters: [1, 2, 3] });
    load = Load.start(
      everyone.map((id) => cluster.address(id)),
      2,
    );
    await load.acknowledges(50);
  });
  afterAll(() => cluster.close());

  async function change(sets: readonly string[], via: readonly number[] = everyone): Promise<void> {
    const { exitCode, stderr } = await cluster.run(['member', 'change', '--yes', ...sets], via);
    expect({ exitCode, stderr }).toMatchObject({ exitCode: 0 });
    await load.acknowledges(20);
  }

  async function expectSets(voters: readonly number[], learners: readonly number[], via: readonly number[]) {
    const { config } = await cluster.succeed<ClusterStatus>(['status'], via);
    expect(config).toMatchObject({ joint: false, voters, learners });
  }

  test('one voter is removed and two learners are added', async () => {
    await change(['--voters', '1,3', '--learners', '4,5', ...peers(4, 5)]);
    await expectSets([1, 3], [4, 5], [1, 3]);
  });

  test('the learners are promoted and the leader is removed', async () => {
    await cluster.succeed(['leader', 'transfer', '1'], [1, 3]);
    await change(['--voters', '3,4,5', '--learners', 'none'], [1, 3, 4, 5]);
    await expectSets([3, 4, 5], [], [3, 4, 5]);
    const { leader } = await cluster.succeed<ClusterStatus>(['status'], [3, 4, 5]);
    expect([3, 4, 5]).toContain(leader?.id);
  });

  test('three voters become five, seven, and three again', async () => {
    await change(['--voters', '3,4,5,6,7', ...peers(6, 7)], [3, 4, 5]);
    await expectSets([3, 4, 5, 6, 7], [], [3, 4, 5, 6, 7]);
    await change(['--voters', '1,2,3,4,5,6,7', ...peers(1, 2)], [3, 4, 5]);
    await expectSets(everyone, [], everyone);
    await change(['--voters', '5,6,7'], everyone);
    await expectSets([5, 6, 7], [], [5, 6, 7]);
  });

  test('two stopped voters of five are replaced in one change', async () => {
    await change(['--voters', '1,2,5,6,7', ...peers(1, 2)], [5, 6, 7]);
    await cluster.stop(1, 2);
    await load.acknowledges(20);
    await change(['--voters', '3,4,5,6,7', ...peers(3, 4)], [5, 6, 7]);
    await expectSets([3, 4, 5, 6, 7], [], [3, 4, 5, 6, 7]);
  });

  test('nothing that was acknowledged is missing', async () => {
    await load.stop();
    const { leader } = await cluster.succeed<ClusterStatus>(['status'], [5, 6, 7]);
    await cluster.succeed(['wait', 'healthy', '--timeout', '30s'], [5, 6, 7]);
    const pairs = await localPairs(cluster.address(leader?.id ?? 5));
    expect(load.acknowledged.size).toBeGreaterThan(100);
    expect(missingWrites(load.acknowledged.values(), pairs)).toEqual([]);
  });
});
