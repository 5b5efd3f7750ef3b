import { afterEach, expect, it, vi } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { defaultNodeConfig } from '../../src/node/options.js';
import { put } from './calls.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

/** Writes until the follower has taken two more snapshots. The compaction after the first is complete by then. */
async function writeUntilCompaction(leader: TestNode, { store }: TestNode): Promise<void> {
  const create = vi.spyOn(store.snapshots, 'create');
  while (create.mock.calls.length < 2) await put(leader, 'key', 'value');
  create.mockRestore();
}

/** Three voters, of which one stays connected but gets no more entries. */
async function withLaggingVoter() {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3], { snapshotEntries: 10, keepEntries: 0 });
  const leader = await cluster.leader();
  const after = (id: number) => ({ ...cluster.at((id % 3) + 1), id: (id % 3) + 1 });
  const follower = after(leader.id);
  const lagging = after(follower.id);
  await cluster.untilCaughtUp(leader, lagging.id);
  cluster.network.lose(MessageType.APPEND, lagging.id);
  return { leader, follower, lagging };
}

it('keeps entries for a lagging voter on a follower, so that writes need no snapshot after a failover', async () => {
  const { leader, follower, lagging } = await withLaggingVoter();
  const receive = vi.spyOn(lagging.store.snapshots, 'receive');
  await writeUntilCompaction(leader, follower);
  await cluster.crash(leader.id);
  cluster.network.heal();
  await put(await cluster.leader(), 'key', 'after the failover');
  expect(receive).not.toHaveBeenCalled();
});

it('keeps no entries on a follower for a voter that is down, but keeps the rest once it is back', async () => {
  const { leader, follower, lagging } = await withLaggingVoter();
  cluster.network.cut(follower.id, lagging.id);
  await writeUntilCompaction(leader, follower);
  expect(follower.store.firstIndex()).toBeGreaterThan(lagging.store.lastIndex() + 1);

  // The voter may be receiving a snapshot, and then needs the entries after it.
  cluster.network.heal();
  cluster.network.lose(MessageType.APPEND, lagging.id);
  await writeUntilCompaction(leader, follower);
  const firstIndex = follower.store.firstIndex();
  await writeUntilCompaction(leader, follower);
  expect(follower.store.firstIndex()).toBe(firstIndex);
});

it.each([
  { disk: 'its own disk could become low', node: 'follower', freeBytes: 2 * defaultNodeConfig.spaceReserveBytes - 1 },
  { disk: 'the disk of the lagging voter is full', node: 'lagging', freeBytes: 1000 },
] as const)('keeps no entries on a follower if $disk', async ({ node, freeBytes }) => {
  const voters = await withLaggingVoter();
  cluster.freeBytes.set(voters[node].id, freeBytes);
  await cluster.until(() => (voters[node].node.status().space?.freeBytes ?? Number.NaN) <= freeBytes || undefined);
  await writeUntilCompaction(voters.leader, voters.follower);
  expect(voters.follower.store.firstIndex()).toBeGreaterThan(voters.lagging.store.lastIndex() + 1);
});
