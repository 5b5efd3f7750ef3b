import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus, KvValue } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

describe('a node without a quorum', () => {
  let cluster: InProcessCluster;
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    await cluster.succeed(['kv', 'put', 'before', 'kept']);
    await cluster.succeed(['leader', 'transfer', '1']);
    await cluster.stop(2, 3);
    await cluster.until(
      'without a leader',
      () => cluster.run<ClusterStatus>(['status']),
      ({ json }) => json.data !== null && json.data.leader === null,
    );
  });
  afterAll(() => cluster.close());

  // Concurrent, because each command waits for a leader.
  test.concurrent.each([
    ['a write', ['kv', 'put', 'key', '1']],
    ['a proposal', ['propose', 'data']],
    ['a linearizable read', ['kv', 'get', 'before']],
    ['a change of the members', ['member', 'change', '--voters', '1']],
    ['a transfer of the leadership', ['leader', 'transfer', '2']],
    ['a progress query', ['progress']],
  ])('refuses %s with exit 6, names the missing nodes, and does not hang', async (_, args) => {
    // On a busy machine, node 1 can miss the default dial timeout.
    const line = [...args, '--timeout', '5s', '--dial-timeout', '5s'];
    const refused = await cluster.run(line);
    expect(refused.exitCode).toBe(6);
    const [error] = refused.json.errors;
    expect(['E_NO_QUORUM', 'E_NO_LEADER']).toContain(error?.code);
    expect(error?.changed).toBe('no');
    const told = [error?.message, ...(error?.facts ?? [])].join('\n');
    for (const id of [2, 3]) expect(told).toContain(cluster.address(id));
    expect((await cluster.runText(line)).exitCode).toBe(6);
  });

  test('still answers a local read', async () => {
    const read = await cluster.succeed<KvValue>(['kv', 'get', 'before', '--node', '1', '--consistency', 'local']);
    expect(read).toMatchObject({ value: 'kept', found: true });
  });

  test('lists every member in status, and marks the missing ones as unreachable', async () => {
    const { json } = await cluster.run<ClusterStatus>(['status']);
    expect(json.data?.nodes.map(({ id, reachable }) => [id, reachable])).toEqual([
      [1, true],
      [2, false],
      [3, false],
    ]);
    const text = await cluster.runText(['status']);
    for (const id of [2, 3]) expect(text.stdout).toContain(cluster.address(id));
  });

  test('works again when one of the others is back', async () => {
    await cluster.startNode(2);
    await cluster.succeed(['wait', 'leader', '--timeout', '30s']);
    await cluster.succeed(['kv', 'put', 'after', '1']);
    expect(await cluster.succeed<KvValue>(['kv', 'get', 'before'])).toMatchObject({ value: 'kept' });
  });
});
