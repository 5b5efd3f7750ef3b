import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ClusterStatus } from './documents.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';
import { ProcessCluster } from './process-cluster.js';

let cluster: ProcessCluster;
let load: Load;
beforeAll(async () => {
  cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
  load = Load.start([1, 2, 3].map((id) => cluster.address(id)));
  await load.acknowledges(100);
});
afterAll(() => cluster.close());

test('the leader is killed under load: writes continue, no write is lost, and the node catches up', async () => {
  const { leader } = await cluster.succeed<ClusterStatus>(['status']);
  const killed = leader?.id ?? 0;
  await cluster.kill(killed);
  await load.acknowledges(200);

  await cluster.startNode(killed);
  await load.acknowledges(100);
  await load.stop();
  const survivors = [1, 2, 3].filter((id) => id !== killed);
  await cluster.succeed(['wait', `node=${killed}:caught-up`, '--timeout', '30s'], survivors);
  for (const id of [1, 2, 3]) {
    const missing = await cluster.until(
      `every acknowledged write on node ${id}`,
      async () => missingWrites(load.acknowledged.values(), await localPairs(cluster.address(id))),
      (found) => found.length === 0,
    );
    expect(missing).toEqual([]);
  }
});
