import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { type KvPair, PlainClient } from './plain-client.js';

describe('a gRPC client built only from proto/', () => {
  let cluster: InProcessCluster;
  let leader: PlainClient;
  let follower: PlainClient;
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    const status = await cluster.succeed<ClusterStatus>(['status']);
    leader = new PlainClient(cluster.address(status.leader?.id ?? 0));
    follower = new PlainClient(cluster.address(status.leader?.id === 1 ? 2 : 1));
  });
  afterAll(async () => {
    leader.close();
    follower.close();
    await cluster.close();
  });

  test('gets SERVING from the health service', async () => {
    const health = await follower.call<{ status: string }>('grpc.health.v1.Health', 'Check', { service: '' });
    expect(health.status).toBe('SERVING');
  });

  test('writes and reads the hash table', async () => {
    const kv = 'raftctl.v1.KvService';
    const put = await leader.call<{ version: number; index: number }>(kv, 'Put', { key: 'a', value: '{"b": [1, 2]}' });
    expect(put.version).toBe(2);
    const got = await leader.call<{ pair: KvPair; index: number }>(kv, 'Get', { key: 'a' });
    expect(JSON.parse(got.pair.value)).toEqual({ b: [1, 2] });
    expect(got.index).toBeGreaterThanOrEqual(put.index);
  });

  test('reads an acknowledged write linearizably from a follower', async () => {
    const kv = 'raftctl.v1.KvService';
    for (let count = 1; count <= 20; count += 1) {
      const { version } = await leader.call<{ version: number }>(kv, 'Put', { key: 'fresh', value: String(count) });
      const got = await follower.call<{ pair: KvPair }>(kv, 'Get', {
        key: 'fresh',
        consistency: 'CONSISTENCY_LINEARIZABLE',
      });
      expect(got.pair).toMatchObject({ value: String(count), version });
    }
  });

  test('gets an error if it reuses a session sequence, instead of losing the write', async () => {
    const kv = 'raftctl.v1.KvService';
    const session = { clientId: 'host-a', sequence: 1 };
    const first = { key: 'before', value: '1', session };
    expect(await leader.call(kv, 'Put', first)).toMatchObject({ duplicate: false });
    expect(await leader.call(kv, 'Put', first)).toMatchObject({ duplicate: true });
    const reused = {
      code: status.FAILED_PRECONDITION,
      details: expect.stringContaining('sequence 1 of client host-a'),
    };
    await expect(leader.call(kv, 'Put', { key: 'after', value: '1', session })).rejects.toMatchObject(reused);
    await expect(leader.call(kv, 'Delete', { key: 'before', session })).rejects.toMatchObject(reused);
    const raw = { kind: 'COMMAND_KIND_RAW', payload: Buffer.from('x'), session };
    await expect(leader.call('raftctl.v1.ProposalService', 'Propose', raw)).rejects.toMatchObject(reused);
    expect(await leader.call(kv, 'Get', { key: 'before' })).toMatchObject({ pair: { value: '1' } });
  });

  test('proposes bytes', async () => {
    const request = { kind: 'COMMAND_KIND_RAW', payload: Buffer.from('hello') };
    const answer = await leader.call<{ index: number; term: number }>('raftctl.v1.ProposalService', 'Propose', request);
    expect(answer.index).toBeGreaterThan(0);
    expect(answer.term).toBeGreaterThan(0);
  });

  test('gets a machine-readable error if it writes to a follower', async () => {
    const refused = follower.call('raftctl.v1.KvService', 'Put', { key: 'a', value: '1' });
    const error = await refused.then(
      () => undefined,
      (thrown: { metadata: { get(key: string): unknown[] } }) => thrown,
    );
    expect(error?.metadata.get('raftctl-error-bin')).toHaveLength(1);
  });

  test('asks each node for its own view', async () => {
    type View = { status: { leader: number; confState: { voters: number[] } } };
    const views = await Promise.all(
      [leader, follower].map((client) => client.call<View>('raftctl.v1.ClusterService', 'GetStatus', {})),
    );
    const [first, second] = views.map(({ status }) => ({ leader: status.leader, voters: status.confState.voters }));
    expect(first?.voters).toEqual([1, 2, 3]);
    expect(second).toEqual(first);
  });
});
