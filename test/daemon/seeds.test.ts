import { expect, test } from 'vitest';
import { createClient } from '../../src/client/library/index.js';
import { ClusterServiceClient, ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { afterThisTest } from '../clean-up.js';
import { unary } from '../control/control-server.js';
import { MemoryCluster } from '../node/memory-cluster.js';
import { RunningDaemons } from './running-daemons.js';

const clusterId = 'c'.repeat(32);

test('a node that asks to join a running cluster neither suggests nor accepts a bootstrap', async () => {
  const daemons = new RunningDaemons();
  afterThisTest(() => daemons.close());
  const seed = await daemons.start(1, { bootstrap: true });
  await daemons.writeOnLeader([seed], 'first');
  const joining = await daemons.start(2, { join: [seed.address] });
  await daemons.until(joining, ({ awaitsAddition }) => awaitsAddition === true);

  const client = createClient({ endpoints: [joining.address] });
  afterThisTest(() => client.close());
  await expect(client.kv.get('first')).rejects.toMatchObject({ hint: expect.stringContaining('raftctl member add') });

  const members = [{ ...MemoryCluster.member(2), address: joining.address }];
  const request = { spec: { clusterId, name: '', members, voters: [2], learners: [] }, nodeId: 2 };
  const service = daemons.clientOf(ClusterServiceClient, joining);
  const refusal = 'node 2 has asked to join a running cluster';
  await expect(unary(service, ClusterServiceService.prepareBootstrap, request)).rejects.toThrow(refusal);
  await expect(unary(service, ClusterServiceService.bootstrap, request)).rejects.toThrow(refusal);
});

test('an interrupted bootstrap can be completed after the late voter has found the others', async () => {
  const cluster = new MemoryCluster();
  afterThisTest(() => cluster.close());
  const [early, late] = [await cluster.start(1), await cluster.start(2)];
  const spec = { clusterId, name: '', members: [1, 2].map(MemoryCluster.member), voters: [1, 2], learners: [] };
  await early.node.bootstrap(spec, 1);
  late.node.hearMembers(early.node.listMembers());

  await late.node.bootstrap(spec, 2);
  expect((await cluster.leader()).node.status().confState?.voters).toEqual([1, 2]);
});
