import { ChannelCredentials } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  KVClient,
  KVService,
  MaintenanceService,
  PutRequest,
  RangeRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { afterThisTest } from '../../clean-up.js';
import { ProcessCluster } from '../../harness/process-cluster.js';
import { unary } from '../../server/control-server.js';
import { waitUntil } from '../../wait-until.js';

test("etcd's clients get no error if the leader is killed, and each of their writes is applied once", async () => {
  const ids = [1, 2, 3];
  const cluster = await ProcessCluster.start({ ids, voters: ids });
  afterThisTest(() => cluster.close());
  const dial = (id: number) => {
    const client = new KVClient(cluster.address(id), ChannelCredentials.createInsecure());
    afterThisTest(() => client.close());
    return client;
  };
  const first = dial(1);
  const leader = await waitUntil(async () => Number((await unary(first, MaintenanceService.status, {})).leader));
  const revisions: number[] = [];
  let killed: Promise<void> | undefined;

  async function write(client: KVClient, key: Buffer): Promise<void> {
    for (let version = 1; version <= 30; version++) {
      const { header, prevKv } = await unary(client, KVService.put, PutRequest.create({ key, prevKv: true }));
      expect(prevKv?.version ?? 0).toBe(version - 1);
      if (revisions.push(header?.revision ?? 0) === 200) killed = cluster.kill(leader);
      const { kvs } = await unary(client, KVService.range, RangeRequest.create({ key, serializable: version % 3 > 0 }));
      expect(kvs).toMatchObject([{ version, modRevision: header?.revision }]);
    }
  }

  const followers = ids.filter((id) => id !== leader).map(dial);
  await Promise.all(
    followers.flatMap((client, at) => Array.from({ length: 8 }, (_, writer) => write(client, Buffer.of(at, writer)))),
  );
  await killed;
  expect(revisions.sort((a, b) => a - b)).toEqual(Array.from({ length: 480 }, (_, at) => at + 2));
});
