import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';

let cluster: ProcessCluster;
const alive = [1, 2];

beforeEach(async () => {
  cluster = await ProcessCluster.prepare({ ids: [1, 2, 3, 4] });
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
  await cluster.bootstrap([1, 2, 3]);
  await cluster.kill(3);
  await cluster.succeed(['kv', 'put', 'a', '1', '--timeout', '30s'], alive);
});
afterEach(() => cluster.close());

test.each([
  ['at its address', 3, { zone: 'paris', priority: 7 }],
  ['at another address', 4, { zone: null, priority: null }],
])('replacing a dead node %s continues after a failure and after a timeout', async (_, place, inherited) => {
  await cluster.succeed(['member', 'update', '3', '--zone', 'paris', '--priority', '7'], alive);
  const address = cluster.address(place);
  const replace = (...flags: string[]) =>
    cluster.run<{ id: string }>(['member', 'replace', '3', '--with', address, '--yes', ...flags], alive);

  const failed = await replace('--stall', '200ms');
  expect([failed.exitCode, failed.json.errors[0]?.code]).toEqual([1, 'E_CHANGE_FAILED']);

  const pending = await replace('--wait-timeout', '200ms');
  expect([pending.exitCode, pending.json.errors[0]?.code]).toEqual([8, 'E_PENDING']);
  const again = await replace('--wait-timeout', '200ms');
  expect([again.exitCode, again.json.data?.id]).toEqual([8, pending.json.data?.id]);
  const unstable = await cluster.run(['wait', 'config=stable', '--timeout', '0'], alive);
  const hint = `raftctl member change status -e ${cluster.endpoints(alive)}`;
  expect(unstable.json.errors).toMatchObject([{ code: 'E_PENDING', hint }]);

  await cluster.startNode(4, [], { address });
  expect((await replace()).exitCode).toBe(0);
  expect((await replace()).exitCode).toBe(0);
  const { config } = await cluster.succeed<ClusterStatus>(['status'], alive);
  expect(config).toMatchObject({ voters: [1, 2, 4], learners: [] });
  expect(await cluster.succeed(['member', 'show', '4'], alive)).toMatchObject(inherited);
});
