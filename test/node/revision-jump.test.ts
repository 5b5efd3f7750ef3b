import { expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { readRevisions } from '../../src/kv/machine/index.js';
import { setJumpPending } from '../../src/node/state/pending-jump.js';
import { afterThisTest } from '../clean-up.js';
import { get, put } from './calls.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

/** The followers have the record that a restore leaves. Their leader knows nothing of it. */
async function withPendingJump() {
  const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  afterThisTest(() => cluster.close());
  const leader = await cluster.leader();
  const { index } = await put(leader, 'a');
  const followers = [1, 2, 3].filter((id) => id !== leader.id).map((id) => cluster.at(id));
  for (const { node, store } of followers) {
    await node.untilApplied(index);
    setJumpPending(store.beginApply(), true);
  }
  return { cluster, leader, followers };
}

const revisionOf = ({ node }: TestNode) => readRevisions(node.machineView()).revision;

test.each(['LINEARIZABLE', 'LEASE', 'LOCAL'] as const)(
  'a new leader makes the jump without a write, and a %s read waits for it',
  async (consistency) => {
    const { cluster, leader, followers } = await withPendingJump();
    const before = revisionOf(leader);
    // The leader's first entry then commits a round trip before the jump.
    cluster.network.delay(MessageType.APPEND, 2 * tickMs, 1, 2, 3);
    await cluster.crash(leader.id);
    await cluster.until(
      () => followers.every(({ node }) => ![0, leader.id].includes(node.status().leader)) || undefined,
    );
    const read = async (node: TestNode) => {
      expect(await get(node, 'a', Consistency[consistency])).toBe('1');
      return revisionOf(node);
    };
    const [first, second] = await Promise.all(followers.map(read));
    expect(first).toBeGreaterThan(before);
    await put(await cluster.leader(), 'b');
    expect([second, readRevisions(followers[0]!.node.machineView()).compacted]).toEqual([first, first]);
  },
);

test('a local read needs no leader', async () => {
  const { cluster, leader, followers } = await withPendingJump();
  for (const id of [leader.id, followers[1]!.node.id]) await cluster.crash(id);
  expect(await get(followers[0]!, 'a', Consistency.LOCAL)).toBe('1');
});

test('a read does not wait for good if the leader makes no jump', async () => {
  const { leader, followers } = await withPendingJump();
  expect(await get(followers[0]!, 'a', Consistency.LINEARIZABLE)).toBe('1');
  expect(revisionOf(followers[0]!)).toBe(revisionOf(leader));
});
