import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { KvValue } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.start({ ids: [1], voters: [1] });
});
afterAll(() => cluster.close());

test.each(['SIGTERM', 'SIGINT'] as const)(
  'a node stops on %s with exit 0, and restarts with its data',
  async (signal) => {
    const { version } = await cluster.succeed<KvValue>(['kv', 'put', signal, 'kept']);
    expect(await cluster.node(1).stop(signal)).toEqual({ exitCode: 0, signal: null });
    await cluster.startNode(1);
    await cluster.succeed(['wait', 'leader', '--timeout', '30s']);
    expect(await cluster.succeed<KvValue>(['kv', 'get', signal])).toMatchObject({ value: 'kept', version });
  },
);

test('a node prints one line on stdout, once it serves', () => {
  expect(cluster.node(1).stdout).toBe(`node 1 listening on ${cluster.address(1)}\n`);
});

test('a leader whose peers hang still closes its store before it exits', async () => {
  const three = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
  onTestFinished(() => three.close());
  await three.succeed(['wait', 'healthy', '--timeout', '30s']);
  await three.succeed(['leader', 'transfer', '1']);
  for (const id of [2, 3]) three.node(id).freeze();
  expect(await three.node(1).stop()).toEqual({ exitCode: 0, signal: null });
  await expect.poll(() => three.node(1).stderr).toContain('stopped node=1');
});
