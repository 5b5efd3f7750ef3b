import { describe, expect, it } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { KvQuery } from '../../src/gen/raftctl/v1/kv.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { PendingReads } from '../../src/node/calls/reading.js';
import { defaultNodeConfig } from '../../src/node/options.js';
import { afterThisTest } from '../clean-up.js';
import { put } from './calls.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster } from './memory-cluster.js';

const query = KvQuery.encode({ op: { $case: 'get', value: { key: 'a' } } }).finish();

/** Restarts a follower whose links are cut, and reads from it. */
async function readBeforeConnecting() {
  const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  afterThisTest(() => cluster.close());
  const id = ((await cluster.leader()).id % 3) + 1;
  await cluster.crash(id);
  for (const other of cluster.nodes.keys()) cluster.network.cut(id, other);
  const { node } = await cluster.start(id);
  return { cluster, id, read: node.query(query, Consistency.LINEARIZABLE) };
}

/** A core that records the requested rounds. */
function recordingCore() {
  const contexts: Uint8Array[] = [];
  return { contexts, readIndex: (context: Uint8Array) => contexts.push(context) };
}

describe('a backup, which has no deadline,', () => {
  async function three() {
    const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    afterThisTest(() => cluster.close());
    const leader = await cluster.leader();
    const followers = [1, 2, 3].filter((id) => id !== leader.id);
    for (const id of followers) await cluster.untilCaughtUp(leader, id);
    return { cluster, leader, followers };
  }

  it('fails if the quorum is lost while it waits', async () => {
    const { cluster, leader, followers } = await three();
    const saving = leader.node.saveSnapshot(false);
    for (const id of followers) cluster.network.cut(leader.id, id);
    await expect(saving).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
  });

  it('fails if the leader never confirms it', async () => {
    const { cluster, leader, followers } = await three();
    cluster.network.lose(MessageType.READ_INDEX, leader.id);
    await expect(cluster.at(followers[0]!).node.saveSnapshot(false)).rejects.toMatchObject({ code: 'E_NO_LEADER' });
  });

  it('waits for a slow follower, and has the writes that the follower lacked', async () => {
    const { cluster, leader, followers } = await three();
    cluster.network.delay(MessageType.APPEND, 15 * defaultNodeConfig.electionTicks * tickMs, followers[0]!);
    const { index } = await put(leader, 'a');
    const saved = await cluster.at(followers[0]!).node.saveSnapshot(false);
    expect(saved.info.index).toBeGreaterThanOrEqual(index);
  });

  it('outlasts a short cut', async () => {
    const { cluster, leader, followers } = await three();
    const saving = cluster.at(followers[0]!).node.saveSnapshot(false);
    for (const id of [leader.id, followers[1]!]) cluster.network.cut(followers[0]!, id);
    const healed = cluster.turns(leader.id, 3 * defaultNodeConfig.electionTicks).then(() => cluster.network.heal());
    await expect(saving).resolves.toHaveProperty('info');
    await healed;
  });

  it.each([
    ['outlasts a short cut', 3, { info: expect.anything() }],
    ['fails in a long cut', 12, { code: 'E_NO_QUORUM' }],
  ])('%s that its node has already noticed', async (_, elections, outcome) => {
    const { cluster, leader, followers } = await three();
    const { node } = cluster.at(followers[0]!);
    for (const id of [leader.id, followers[1]!]) cluster.network.cut(node.id, id);
    await cluster.until(() => node.status().leader === 0 || undefined);
    const saving = node.saveSnapshot(false).catch((thrown) => thrown);
    await cluster.turns(leader.id, elections * defaultNodeConfig.electionTicks);
    cluster.network.heal();
    expect(await saving).toMatchObject(outcome);
  });
});

describe('linearizable reads', () => {
  it('that arrive in one turn share one round', () => {
    const reads = new PendingReads();
    const core = recordingCore();
    const both = [reads.join(), reads.join()];
    reads.begin(core, 0, 0);
    expect(core.contexts).toHaveLength(1);
    reads.confirm(core.contexts[0] as Uint8Array, 42);
    expect(both).toEqual([{ index: 42 }, { index: 42 }]);
  });

  it('that arrive later get their own round, because an older one could be stale', () => {
    const reads = new PendingReads();
    const core = recordingCore();
    const first = reads.join();
    reads.begin(core, 0, 0);
    const second = reads.join();
    reads.begin(core, 0, 0);
    expect(core.contexts).toHaveLength(2);
    reads.confirm(core.contexts[0] as Uint8Array, 42);
    expect([first.index, second.index]).toEqual([42, undefined]);
  });

  it('go to a new leader at once', async () => {
    const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    afterThisTest(() => cluster.close());
    const leader = await cluster.leader();
    const [reader = 0, successor = 0] = [1, 2, 3].filter((id) => id !== leader.id);
    await cluster.untilCaughtUp(leader, successor);
    cluster.network.lose(MessageType.READ_INDEX, leader.id);
    const startMs = cluster.clock.nowMs;
    const read = cluster.at(reader).node.query(query, Consistency.LINEARIZABLE);
    await Promise.all([read, leader.node.transferLeader(successor, undefined)]);
    expect((cluster.clock.nowMs - startMs) / tickMs).toBeLessThan(defaultNodeConfig.electionTicks - 2);
  });

  it('wait while a node that has just started connects to its peers', async () => {
    const { cluster, id, read } = await readBeforeConnecting();
    const healed = cluster.turns(id, 3).then(() => cluster.network.heal());
    await expect(read).resolves.toHaveProperty('result');
    await healed;
  });

  it('fail if that node finds no quorum, and then fail at once', async () => {
    const { cluster, id, read } = await readBeforeConnecting();
    await expect(read).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
    const { nowMs } = cluster.clock;
    const second = cluster.at(id).node.query(query, Consistency.LINEARIZABLE);
    await expect(second).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
    expect(cluster.clock.nowMs).toBe(nowMs);
  });

  it('are repeated after each election timeout, and accept an answer that takes longer', () => {
    const reads = new PendingReads();
    const core = recordingCore();
    const read = reads.join();
    reads.begin(core, 50, 0);
    const requests = [9, 10, 19, 20].map((tick) => {
      reads.repeat(core, tick, 10);
      return core.contexts.length;
    });
    expect(requests).toEqual([1, 2, 2, 3]);

    expect(reads.confirm(core.contexts[0] as Uint8Array, 1), 'a lease counts from the first request').toBe(50);
    expect(reads.confirm(core.contexts[1] as Uint8Array, 2), 'the answer to a repetition').toBeUndefined();
    expect(read.index).toBe(1);
  });

  it('ignore a late answer of the old leader', () => {
    const reads = new PendingReads();
    const core = recordingCore();
    const read = reads.join();
    reads.begin(core, 0, 0);
    reads.restart(core, 1000, 10);
    expect(core.contexts).toHaveLength(2);

    expect(reads.confirm(core.contexts[0] as Uint8Array, 1), 'the late answer of the lost round').toBeUndefined();
    expect(reads.confirm(core.contexts[1] as Uint8Array, 2), 'when the round was begun').toBe(1000);
    expect(read.index).toBe(2);
  });

  it('start no round if there are none', () => {
    const reads = new PendingReads();
    const core = recordingCore();
    reads.begin(core, 0, 0);
    expect(core.contexts).toHaveLength(0);
  });
});
