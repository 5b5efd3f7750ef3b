import { afterEach, expect, test } from 'vitest';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

test('a new leader reports no match index for a member until it responds', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const before = await cluster.leader();
  await cluster.crash(before.id);
  const leader = await cluster.leader();
  const [other = 0] = [1, 2, 3].filter((id) => id !== before.id && id !== leader.id);
  await cluster.untilCaughtUp(leader, other);
  expect(leader.node.status().progress.find(({ id }) => id === before.id)?.match).toBeUndefined();
  await cluster.start(before.id);
  await cluster.untilCaughtUp(leader, before.id);
});
