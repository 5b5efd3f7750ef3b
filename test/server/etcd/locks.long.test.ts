import { on } from 'node:events';
import { ChannelCredentials, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { KVService, LeaseService, MaintenanceService, RangeRequest } from '../../../src/gen/etcdserverpb/etcd.js';
import { ElectionClient, ElectionService } from '../../../src/gen/v3electionpb/election.js';
import { LockService } from '../../../src/gen/v3lockpb/lock.js';
import { afterThisTest } from '../../clean-up.js';
import { ProcessCluster } from '../../harness/process-cluster.js';
import { bytes, text } from '../../kv/machine/kv-requests.js';
import { waitUntil } from '../../wait-until.js';
import { unary } from '../control-server.js';

test('locks and elections keep their holders, their queues and their observers through a kill of the leader', async () => {
  const ids = [1, 2, 3];
  const cluster = await ProcessCluster.start({ ids, voters: ids });
  afterThisTest(() => cluster.close());
  const dial = (id: number) => {
    const client = new ElectionClient(cluster.address(id), ChannelCredentials.createInsecure());
    afterThisTest(() => client.close());
    return client;
  };
  const any = dial(1);
  const leader = await waitUntil(async () => Number((await unary(any, MaintenanceService.status, {})).leader));
  const [doomed, survivor] = [dial(leader), dial((leader % 3) + 1)];
  for (const ID of ['1', '2', '3']) await unary(survivor, LeaseService.leaseGrant, { ID, TTL: '600' });
  const everything = RangeRequest.create({ key: bytes('\0'), rangeEnd: bytes('\0'), countOnly: true });
  const untilKeys = (count: number) =>
    waitUntil(async () => (await unary(survivor, KVService.range, everything)).count === count);
  const holders: string[] = [];
  const lock = async (client: ElectionClient, lease: string) => {
    const { key } = await unary(client, LockService.lock, { name: bytes('lock'), lease }, Infinity);
    holders.push(text(key));
    return key;
  };
  const campaign = (client: ElectionClient, lease: string) =>
    unary(client, ElectionService.campaign, { name: bytes('vote'), lease, value: bytes(`from ${lease}`) }, Infinity);

  const held = await lock(doomed, '1');
  const won = await campaign(doomed, '1');
  const observer = survivor.observe({ name: bytes('vote') });
  afterThisTest(() => observer.on('error', () => {}).cancel());
  const responses = on(observer, 'data');
  const observed = async () => text((await responses.next()).value?.[0].kv.value);
  expect(await observed()).toBe('from 1');
  const broken = lock(doomed, '2').catch(({ code }) => code);
  await untilKeys(3);
  const [third, successor] = [lock(survivor, '3'), campaign(survivor, '2')];
  await untilKeys(5);

  await cluster.kill(leader);
  expect(await broken).toBe(status.UNAVAILABLE);
  const second = lock(survivor, '2');
  await unary(survivor, ElectionService.proclaim, { leader: won.leader, value: bytes('still 1') });
  expect([await observed(), holders]).toEqual(['still 1', ['lock/1']]);

  await unary(survivor, LockService.unlock, { key: held });
  await unary(survivor, LockService.unlock, { key: await second });
  await third;
  expect(holders).toEqual(['lock/1', 'lock/2', 'lock/3']);
  await unary(survivor, LeaseService.leaseRevoke, { ID: '1' });
  expect([(await successor).leader?.lease, await observed()]).toEqual(['2', 'from 2']);
});
