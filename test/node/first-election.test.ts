import { afterEach, expect, it } from 'vitest';
import { put } from './calls.js';
import { MemoryCluster } from './memory-cluster.js';

/** No election timeout passes in these tests. */
const patient = { electionTicks: 1_000_000 };

let cluster: MemoryCluster;
afterEach(() => cluster.close());

it('elects the lowest voter of a new cluster without a timeout', async () => {
  cluster = await MemoryCluster.bootstrapped([4, 2, 3], patient);
  const leader = await cluster.leader();
  expect([leader.id, leader.node.leader()?.term]).toEqual([2, 2]);
});

it('lets the only voter lead at once after each start', async () => {
  cluster = await MemoryCluster.bootstrapped([1], patient);
  for (const term of [2, 3, 4]) {
    const leader = await cluster.leader();
    await put(leader, 'key');
    expect(leader.node.leader()?.term).toBe(term);
    await cluster.crash(1);
    await cluster.start(1);
  }
});
