import { afterEach, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { PeerProgresses } from '../../src/node/health/peer-progress.js';
import { defaultNodeConfig } from '../../src/node/options.js';
import { withLogs } from '../raft/network.js';
import { put } from './calls.js';
import { change, lead, sets } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const isStalledForLong = ({ stalledMs = 0 }) => stalledMs > 40 * defaultNodeConfig.electionTicks * tickMs;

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

test('a spare follower that is one batch behind counts as caught up', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  let nowMs = 0;
  const { store } = cluster.at(1);
  const options = { id: 1, clock: () => nowMs, config: defaultNodeConfig, store };
  const progresses = new PeerProgresses(options, new Map());
  const network = withLogs([[], [], []]);
  const tick = () => {
    nowMs += 100;
    progresses.observe(network.node(1).raft);
    return progresses.describe(network.node(1).status().progress).find(({ id }) => id === 3)?.caughtUpAgoMs;
  };
  network.campaign(1);
  tick();
  network.isolate(3);
  network.propose(1, 'held');
  expect([tick(), tick()]).toEqual([0, 100]);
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

test('a leader whose entries reach no quorum resigns, and leads again only on request', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const { node } = await lead(cluster, 1);
  cluster.network.lose(MessageType.APPEND, 2, 3);
  await expect(put(cluster.at(1), 'lost')).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN' });
  await cluster.until(() => node.status().leader > 1 || undefined);
  cluster.network.heal();
  const successor = await cluster.leader();
  await put(successor, 'kept');
  await cluster.untilCaughtUp(successor, 1);
  await expect(successor.node.transferLeader(1, undefined)).rejects.toMatchObject({ code: 'E_TARGET_DECLINES' });

  await node.setElections(false);
  await put(await lead(cluster, 1), 'repaired');
});

test('such a leader stays if the others cannot elect one of themselves, so that reads continue', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const leader = await lead(cluster, 1);
  cluster.network.cut(2, 3);
  cluster.network.lose(MessageType.APPEND, 2, 3);
  const written = put(leader, 'late');
  await Promise.race([written, cluster.until(() => leader.node.status().progress.find(isStalledForLong))]);
  cluster.network.heal();
  await written;
});

test('a leader stays if its followers were unfit during a long stall, and recover', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const leader = await lead(cluster, 1);
  const followers = [2, 3].map((id) => cluster.at(id).node);
  // To the leader, a drained follower looks like one with a full disk.
  for (const node of followers) await node.drain();
  cluster.network.lose(MessageType.APPEND, 2, 3);
  const written = put(leader, 'late');
  await cluster.until(() => leader.node.status().progress.find(isStalledForLong));
  for (const node of followers) await node.undrain();
  await cluster.turns(1, 20);
  cluster.network.heal();
  await written;
});
