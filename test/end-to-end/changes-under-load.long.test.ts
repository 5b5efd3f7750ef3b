import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';

/**
 * An election timeout of 4 s, because shorter silences do not count against a link. Otherwise three pauses of a busy
 * machine mark the links as flapping for 30 s, and the leader refuses changes that depend on them.
 */
const config = { tickMs: 20, electionTicks: 200, heartbeatTicks: 5 };

/** All tests share one cluster under constant writes. Every acknowledged write must be applied exactly once. */
describe('membership changes under load', () => {
  let cluster: InProcessCluster;
  let load: Load;
  const everyone = [1, 2, 3, 4, 5, 6, 7];
  const peers = (...ids: number[]) => ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);

  beforeAll(async () => {
    // A pause of this process can outlast the default of 2 s, and then no node seems to answer.
    vi.stubEnv('RAFTCTL_DIAL_TIMEOUT', '30s');
    cluster = await InProcessCluster.prepare({ ids: everyone });
    const nodes = await Promise.all(everyone.map((id) => cluster.startNode(id, { config })));
    await cluster.bootstrapOverGrpc(nodes.slice(0, 3));
    load = Load.start(
      everyone.map((id) => cluster.address(id)),
      2,
    );
    await load.acknowledges(50);
  });
  afterAll(() => cluster.close().finally(vi.unstubAllEnvs));

  async function change(sets: readonly string[], via: readonly number[] = everyone): Promise<void> {
    const { exitCode, stderr } = await cluster.run(['member', 'change', '--yes', ...sets], via);
    expect({ exitCode, stderr }).toMatchObject({ exitCode: 0 });
    await load.acknowledges(20);
  }

  async function expectSets(voters: readonly number[], learners: readonly number[], via: readonly number[]) {
    const status = await cluster.succeed<ClusterStatus>(['status'], via);
    expect(status.config).toMatchObject({ joint: false, voters, learners });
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
    expect(load.acknowledged.size).toBeGreaterThan(100);
    const voters = [3, 4, 5, 6, 7];
    const { index } = await cluster.succeed<{ index: number }>(['propose', '--noop'], voters);
    await cluster.succeed(['wait', `index>=${index}@all`, '--timeout', '30s'], voters);
    for (const id of voters) {
      const pairs = await localPairs(cluster.address(id));
      expect(missingWrites(load.acknowledged.values(), pairs), `node ${id}`).toEqual([]);
    }
  });
});
