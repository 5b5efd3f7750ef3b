import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { createClient } from '../../src/client/index.js';
import { afterThisTest } from '../clean-up.js';
import type { ClusterStatus } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { checkHistory } from '../linearizability/check-history.js';
import { Workload } from '../linearizability/workload.js';
import { Clients } from '../torture/clients.js';
import { waitUntil } from '../wait-until.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';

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

test('the batched calls of one client are each applied once and linearizable, while two leaders are killed', async () => {
  const endpoints = [1, 2, 3].map((id) => cluster.address(id));
  const client = createClient({ endpoints, timeoutMs: 60_000 });
  const clients = new Clients(endpoints, 'kv');
  afterThisTest(() => {
    client.close();
    clients.close();
  });
  const revision = async () => (await client.kv.list({ limit: 1 })).revision;
  const before = await revision();
  const workload = new Workload(seededRandom(1), { keyPrefix: 'shared/', keysAtOnce: 64, thinkMs: [0, 2] });
  const ask = clients.open({ timeoutMs: 60_000 });
  const stop = new AbortController();
  const running = Promise.all(Array.from({ length: 200 }, () => workload.client(ask, stop.signal)));
  const progress = (goal = workload.counts.ok + 1000) => waitUntil(() => workload.counts.ok >= goal);
  for (let kills = 0; kills < 2; kills++) {
    await progress();
    const { id } = await client.leader();
    await cluster.kill(id);
    await progress();
    await cluster.startNode(id);
  }
  stop.abort();
  await running;

  expect(workload.counts.info).toBe(0);
  expect(checkHistory(workload.history)).toBeUndefined();
  const writes = workload.history.flatMap((step) =>
    step.type === 'ok' && (step.f === 'write' || step.swapped) ? [step.index] : [],
  );
  expect((await revision()) - before).toBe(writes.length);
  expect(new Set(writes).size).toBeLessThan(writes.length / 2);
});
