import { afterEach, describe, expect, it } from 'vitest';
import { Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { defaultNodeConfig } from '../../src/node/options.js';
import { get, put } from './calls.js';
import { begin, change, peers, sets } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { cluster, inZones, leaderAfter, node, prefer, update } from './zones.js';

afterEach(() => cluster.close());

const { electionTicks, heartbeatTicks } = defaultNodeConfig;
/** No election timeout ends sooner after a crash. */
const timeoutTicks = electionTicks - heartbeatTicks;
const beforeTimeout = expect.toSatisfy((ticks: number) => ticks < timeoutTicks);
/** The cluster's clock may tick during a very slow flush. */
const atOnce = expect.toSatisfy((ticks: number) => ticks <= 1);

const termOf = (id: number) => node(id).term();
const followers = () => [...cluster.nodes.keys()].filter((id) => id !== 1);
const tellGone = (ids = followers()) => {
  for (const id of ids) cluster.network.ends.get(id)?.events?.onGone?.(1);
};

/** Node 1 leads, and the promises of the nodes' starts have ended. */
async function settled(zones = 'aaa'): Promise<void> {
  await inZones(zones);
  await leaderAfter(1);
}

/** Cuts node 1 off, as a crash or a rejecting firewall does. Resolves when another node has committed a write. */
async function replaceLeader(report = () => tellGone()) {
  const [startMs, term] = [cluster.clock.nowMs, termOf(1)];
  for (const id of followers()) cluster.network.cut(1, id);
  report();
  const leader = await cluster.until(() => followers().find((id) => node(id).isLeader()));
  const ticks = (cluster.clock.nowMs - startMs) / tickMs;
  await put(cluster.at(leader), 'key', 'new');
  return { leader, ticks, terms: termOf(leader) - term };
}

describe('a leader that is gone', () => {
  it.each(['aaa', 'aaaaa'])('is replaced at once, in one election: voters %s', async (zones) => {
    await settled(zones);
    expect(await replaceLeader()).toEqual({ leader: 2, ticks: atOnce, terms: 1 });
  });

  it.each([
    ['is drained', () => node(2).drain()],
    ['has paused its elections', () => node(2).setElections(true)],
    ['has a lower priority', () => update({ id: 3, priority: 5 })],
  ])('is not replaced by a voter that %s', async (_, prepare) => {
    await settled();
    await prepare();
    await leaderAfter(1);
    expect(await replaceLeader()).toEqual({ leader: 3, ticks: atOnce, terms: 1 });
  });

  it('is replaced by a voter of the preferred zone', async () => {
    await settled('abbba');
    await prefer('a');
    await leaderAfter(1);
    expect(await replaceLeader()).toEqual({ leader: 5, ticks: atOnce, terms: 1 });
  });

  it('is replaced by the second voter at once if the first lacks an entry', async () => {
    await settled();
    cluster.network.lose(MessageType.APPEND, 2);
    await put(cluster.at(1), 'key');
    cluster.network.heal();
    expect(await replaceLeader()).toEqual({ leader: 3, ticks: atOnce, terms: 1 });
  });

  it('is replaced by the second voter if the first does not notice', async () => {
    await settled('aaaaa');
    expect(await replaceLeader(() => tellGone([3, 4, 5]))).toEqual({ leader: 3, ticks: beforeTimeout, terms: 1 });
  });

  it('is replaced by the first voter, although the other notices only after its request', async () => {
    await settled();
    const report = () => {
      tellGone([2]);
      cluster.clock.later(() => tellGone([3]), tickMs);
    };
    expect(await replaceLeader(report)).toEqual({ leader: 2, ticks: beforeTimeout, terms: 1 });
  });

  it('is replaced by an incoming voter of a joint configuration', async () => {
    await settled();
    await cluster.start(4);
    await begin(cluster.at(1), { voters: sets(1, 3, 4), peers: peers(4), explicitLeave: true }, ChangePhase.JOINT);
    await leaderAfter(1);
    expect(await replaceLeader()).toEqual({ leader: 3, ticks: atOnce, terms: 1 });
  });

  it('has its waiting reads answered by the successor', async () => {
    await settled();
    cluster.network.lose(MessageType.READ_INDEX, 1);
    const read = get(cluster.at(3), 'key', Consistency.LINEARIZABLE);
    await cluster.turns(3, 1);
    const startMs = cluster.clock.nowMs;
    await Promise.all([read, replaceLeader()]);
    expect((cluster.clock.nowMs - startMs) / tickMs).toBeLessThan(timeoutTicks);
  });
});

it('a follower that wrongly takes its leader for gone does not depose it, and follows it again', async () => {
  await settled();
  const term = termOf(1);
  tellGone([2]);
  expect(await leaderAfter(3)).toBe(1);
  expect([termOf(2), node(2).leader()?.id]).toEqual([term, 1]);
});

describe('a lease', () => {
  const leaseRead = (caller?: AbortController) => get(cluster.at(1), 'key', Consistency.LEASE, caller);

  /** Whether node 1 answers a lease read without its peers. */
  async function hasLease(): Promise<boolean> {
    for (const id of followers()) cluster.network.silence(id, 1);
    const caller = new AbortController();
    const read = leaseRead(caller).then(
      () => true,
      () => false,
    );
    await cluster.turns(1, 1);
    caller.abort();
    return read;
  }

  it('begins with a lease read', async () => {
    await settled();
    await leaseRead();
    expect(await hasLease()).toBe(true);
  });

  it('does not begin with a linearizable read', async () => {
    await settled();
    await get(cluster.at(1), 'key', Consistency.LINEARIZABLE);
    expect(await hasLease()).toBe(false);
  });

  it('ends with a change of the configuration', async () => {
    await settled('aaaa');
    await leaseRead();
    await change(cluster.at(1), { voters: sets(1, 2, 3), learners: sets(4) });
    expect(await hasLease()).toBe(false);
  });

  it('makes the followers wait for the election timeout, so that a firewall causes no stale read', async () => {
    await settled();
    await leaseRead();
    expect((await replaceLeader()).ticks).toBeGreaterThanOrEqual(timeoutTicks);
    await expect(leaseRead()).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
  });

  it('delays nothing one election timeout after its last use', async () => {
    await settled();
    await leaseRead();
    await leaderAfter(1.2);
    expect((await replaceLeader()).ticks).toEqual(atOnce);
  });

  it('may be held by a leader of a release that does not ask', async () => {
    await settled();
    for (const to of followers()) {
      const heartbeat = Message.create({ msgType: MessageType.HEARTBEAT, from: 1, to, term: termOf(1) });
      cluster.network.ends.get(to)?.events?.onMessages([heartbeat]);
    }
    expect((await replaceLeader()).ticks).toBeGreaterThanOrEqual(timeoutTicks);
  });

  it('binds a follower that has since learned of a later term', async () => {
    await settled();
    await leaseRead();
    const fields = { from: 2, to: 3, term: termOf(1) + 1 };
    const { events } = cluster.network.ends.get(3)!;
    events?.onMessages([
      Message.create({ ...fields, msgType: MessageType.REQUEST_PRE_VOTE_RESPONSE, reject: true }),
      Message.create({ ...fields, msgType: MessageType.REQUEST_VOTE, index: 1000, logTerm: termOf(1) }),
    ]);
    await cluster.until(() => termOf(3) === fields.term || undefined);
    expect(node(3).status().hardState?.vote).toBe(0);
  });
});
