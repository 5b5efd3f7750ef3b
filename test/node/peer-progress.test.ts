import { afterEach, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { put } from './calls.js';
import { change, lead, sets } from './changes/changes.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

test('a new leader reports no match index for a member until it responds', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const before = await cluster.leader();
  await cluster.crash(before.id);
  const leader = await cluster.leader();
  const [other = 0] = [1, 2, 3].filter((id) => id !== before.id && id !== leader.id);
  await cluster.untilCaughtUp(leader, other);
  expect(leader.node.status().progress.find(({ id }) => id === before.id)?.match).toBeUndefined();
  await cluster.start(before.id);
  await cluster.untilCaughtUp(leader, before.id);
});

test('a voter that gets heartbeats but no entries is stalled, and a change does not count on it', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const leader = await lead(cluster, 1);
  const stalled = () => leader.node.status().progress.flatMap(({ id, stalledMs }) => (stalledMs ? id : []));
  cluster.network.lose(MessageType.APPEND, 3);
  await put(leader, 'a');
  expect(await cluster.until(() => stalled()[0])).toBe(3);
  await expect(change(leader, { voters: sets(1, 3) })).rejects.toMatchObject({ changed: 'no' });

  cluster.network.heal();
  await cluster.untilCaughtUp(leader, 3);
  await cluster.until(() => stalled().length === 0 || undefined);
});
