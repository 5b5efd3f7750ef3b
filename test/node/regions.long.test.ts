import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { ChangePhase, PromoteWhen } from '../../src/gen/raftctl/v1/member.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { reversal } from '../../src/operations/members/joint/reversal.js';
import { get, put } from './calls.js';
import { begin, change, ended, lead, peers, sets, shape } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { bootstrap, cluster, inZones, leaderAfter, leads, node, prefer, update } from './zones.js';

afterEach(() => cluster.close());

/** The test's tick is short for the distance between the remaining voters. */
const demoteLeader = { voters: sets(2, 3), learners: sets(1), acceptRisks: ['election-timeout'] };

describe('the window of a follower', () => {
  /** Returns how many of 20 writes of 200 kB node 1 sends to node 3, which acknowledges none meanwhile. */
  async function writesInFlight(sendBufferBytes: number | undefined): Promise<number | undefined> {
    cluster.sendBufferBytes = sendBufferBytes;
    await leaderAfter(2);
    cluster.network.lose(MessageType.APPEND, 3);
    await Promise.all(Array.from({ length: 20 }, () => put(cluster.at(1), 'key', 'x'.repeat(200_000))));
    const { progress } = node(1).status();
    cluster.network.heal();
    await cluster.untilCaughtUp(cluster.at(1), 3);
    return progress.find(({ id }) => id === 3)?.inflight;
  }

  it('follows the limit of the send buffer if the follower is distant', async () => {
    await inZones('bbc');
    expect(await writesInFlight(1_000_000)).toBe(5);
    expect(await writesInFlight(2_000_000)).toBe(10);
    expect(await writesInFlight(undefined)).toBe(20);
  });

  it('stays the same while a new connection has no measured round trip', async () => {
    await inZones('bbc');
    expect(await writesInFlight(1_000_000)).toBe(5);
    cluster.network.rttMs = () => undefined;
    expect(await writesInFlight(1_000_000)).toBe(5);
  });

  it('ignores the send buffer once the route is short', async () => {
    await inZones('bbc');
    expect(await writesInFlight(1_000_000)).toBe(5);
    cluster.network.rttMs = () => 10;
    expect(await writesInFlight(1_000_000)).toBe(20);
  });
});

describe('a voter that cannot be dialled', () => {
  it.each([1, 3])('by node %i gets the leadership only after the repair', async (from) => {
    await inZones('abc');
    cluster.network.blockDialling(from, 2);
    await expect(node(1).transferLeader(2, undefined)).rejects.toMatchObject({
      facts: [`from node ${from}: no answer`],
    });
    await prefer('b');
    expect(await leaderAfter(13)).toBe(1);
    cluster.network.heal();
    await leads(2);
  });

  it('is passed over by a leader that drains', async () => {
    await inZones('abc');
    cluster.network.blockDialling(3, 2);
    await node(1).drain();
    expect(await leaderAfter(1)).toBe(3);
  });

  it('by a leader that becomes a learner is not its successor', async () => {
    await inZones('abc');
    await update({ id: 2, priority: 9 });
    cluster.network.blockDialling(1, 2);
    await begin(cluster.at(1), demoteLeader);
    await cluster.until(() => !node(1).isLeader() || undefined);
    expect(await leaderAfter(1)).toBe(3);
  });

  it('is passed over for a voter that all can dial, even if the leader cannot be dialled either', async () => {
    await inZones('aabbc');
    for (const to of [1, 2]) cluster.network.blockDialling(5, to);
    expect([3, 4]).toContain((await node(1).transferLeader(0, undefined)).to);
  });

  it('is refused as the leader after a change', async () => {
    await inZones('abc');
    cluster.network.blockDialling(3, 2);
    const refused = change(cluster.at(1), { ...demoteLeader, leaderAfter: 2 });
    await expect(refused).rejects.toMatchObject({
      facts: [expect.stringContaining('node 3 cannot connect to n2')],
    });
  });

  it.each([
    [1, 3],
    [3, 1],
  ])('does not matter if node %i dials node %i, and node 1 leaves the cluster', async (from, to) => {
    await inZones('abcc');
    await update({ id: 3, priority: 9 });
    cluster.network.blockDialling(from, to);
    const [first] = await change(cluster.at(1), { voters: sets(2, 3, 4), dryRun: true });
    expect(first?.plan?.latency?.leaderAfter).toBe(3);
    await begin(cluster.at(1), { voters: sets(2, 3, 4) });
    await leads(3);
  });

  it('is not chosen by a change while the dials to it are still running', async () => {
    await inZones('abc');
    await update({ id: 2, priority: 9 });
    cluster.network.untested.add(2);
    await begin(cluster.at(1), demoteLeader);
    expect(await leaderAfter(3)).toBe(1);
    cluster.network.blockDialling(3, 2);
    await leads(3);
  });

  it('may lead if the same node cannot dial the present leader either', async () => {
    await inZones('abc');
    for (const to of [1, 2]) cluster.network.blockDialling(3, to);
    expect(await node(1).transferLeader(2, undefined)).toMatchObject({ to: 2 });
  });
});

describe('a voter with a link that keeps breaking', () => {
  it('gets the leadership back only after the repair', async () => {
    await inZones('abc');
    cluster.network.flap(2, 3);
    await expect(node(1).transferLeader(2, undefined)).rejects.toMatchObject({
      facts: ['from node 3: the link keeps breaking; this clears after 30.0s without a break'],
    });
    await prefer('b');
    expect(await leaderAfter(13)).toBe(1);
    cluster.network.heal();
    await leads(2);
  });

  it('may take over from a leader whose links all keep breaking', async () => {
    await inZones('abc');
    for (const to of [2, 3]) cluster.network.flap(1, to);
    expect(await node(1).transferLeader(2, undefined)).toMatchObject({ to: 2 });
  });

  it('may be removed, but the other voter may not', async () => {
    await inZones('abc');
    cluster.network.flap(3, 1);
    await expect(change(cluster.at(1), { voters: sets(1, 3) })).rejects.toMatchObject({
      facts: expect.arrayContaining([expect.stringContaining('their links keep breaking')]),
    });
    await change(cluster.at(1), { voters: sets(1, 2) });
  });

  it('is passed over by a leader that drains', async () => {
    await inZones('abc');
    await update({ id: 2, priority: 9 });
    cluster.network.flap(1, 2);
    await node(1).drain();
    expect(await leaderAfter(1)).toBe(3);
  });
});

describe('a voter that is cut off from a learner', () => {
  beforeEach(async () => {
    await inZones('abcc');
    await change(cluster.at(1), { voters: sets(1, 2, 3), learners: sets(4) });
    cluster.network.cut(2, 4);
    await leaderAfter(1);
  });

  it('gets the leadership only after the repair', async () => {
    await expect(node(1).transferLeader(2, undefined)).rejects.toMatchObject({ facts: ['from node 4: no connection'] });
    await prefer('b');
    expect(await leaderAfter(13)).toBe(1);
    cluster.network.heal();
    await leads(2);
  });

  it('is passed over by a leader that drains', async () => {
    await node(1).drain();
    expect(await leaderAfter(1)).toBe(3);
  });

  it('may lead if the learner is down anyway', async () => {
    await cluster.crash(4);
    expect(await node(1).transferLeader(2, undefined)).toMatchObject({ to: 2 });
  });
});

describe('the successor', () => {
  it('is nearest to a majority of the new voters, as the plan says', async () => {
    await inZones('abcc');
    const [first] = await change(cluster.at(1), { voters: sets(2, 3, 4), dryRun: true });
    expect([3, 4]).toContain(first?.plan?.latency?.leaderAfter);
    expect(first?.plan?.latency?.writes).toEqual([
      { zone: '', beforeMs: 80, afterMs: 0 },
      { zone: 'a', beforeMs: 80, afterMs: 80 },
      { zone: 'b', beforeMs: 90, afterMs: 240 },
      { zone: 'c', beforeMs: 160, afterMs: 0 },
    ]);
    await begin(cluster.at(1), { voters: sets(2, 3, 4) });
    expect([3, 4]).toContain(await leaderAfter(5));
  });

  it('is chosen only after the links of a new voter are measured; until then the plan names no time', async () => {
    await inZones('abc');
    await cluster.start(4);
    const known = cluster.network.rttMs!;
    cluster.network.rttMs = (from, to) => (from === 4 || to === 4 ? undefined : known(from, to));
    const wanted = { voters: sets(2, 3, 4), peers: peers(4) };
    const [first] = await change(cluster.at(1), { ...wanted, dryRun: true });
    expect(first?.plan?.latency?.writes[0]).toEqual({ zone: '', beforeMs: 10, afterMs: undefined });
    await begin(cluster.at(1), wanted, ChangePhase.HANDING_OVER);
    expect(await leaderAfter(3)).toBe(1);
    // Node 4 turns out to be beside node 3.
    cluster.network.rttMs = (from, to) => known(Math.min(from, 3), Math.min(to, 3));
    expect([3, 4]).toContain(await leaderAfter(5));
  });

  it('is chosen by zone before priority, and by priority before distance', async () => {
    await inZones('abbac');
    await update({ id: 5, priority: 1 });
    await prefer('a');
    expect(await node(1).drain()).toMatchObject({ leader: 4 });
    for (const id of [2, 3, 5]) await cluster.untilCaughtUp(cluster.at(4), id);
    expect(await node(4).transferLeader(0, undefined)).toMatchObject({ to: 5 });
  });
});

describe('a voter that is too far from a majority to win an election', () => {
  beforeEach(async () => {
    await inZones('aaaa');
    await update({ id: 4, priority: 9 });
    await update({ id: 2, priority: 1 }); // Otherwise the lag would decide between nodes 2 and 3.
    cluster.network.rttMs = (from, to) => ([from, to].includes(4) ? 20 * tickMs : 1);
  });

  it('is passed over by the plan, as it is by the change', async () => {
    const [first] = await change(cluster.at(1), { voters: sets(2, 3, 4), dryRun: true });
    expect(first?.plan?.latency?.leaderAfter).toBe(2);
    await begin(cluster.at(1), { voters: sets(2, 3, 4) });
    expect(await leaderAfter(5)).toBe(2);
  });

  it('does not lead if that risk is accepted, and the change says so', async () => {
    const id = await begin(cluster.at(1), { voters: sets(2, 3, 4), leaderAfter: 4, acceptRisks: ['leader-removed'] });
    expect((await ended(cluster, id)).text).toBe('done: node 2 leads instead of node 4');
  });

  it('fails no check if there is nothing to change, because the leader then stays', async () => {
    const [first] = await change(cluster.at(1), { voters: sets(1, 2, 3, 4), leaderAfter: 4, dryRun: true });
    const check = first?.plan?.checks.find(({ id }) => id === 'leader-removed');
    expect(check?.message).toBe('the leader, n1, stays a voter');
  });

  it('is refused as the leader after a change, until it restarts with a longer election timeout', async () => {
    const wanted = { voters: sets(2, 3, 4), leaderAfter: 4 };
    const facts = [expect.stringContaining('n4, the successor, might not win an election')];
    await expect(change(cluster.at(1), wanted)).rejects.toMatchObject({ facts });
    cluster.configs.set(4, { electionTicks: 30 });
    await cluster.crash(4);
    await cluster.start(4);
    await leaderAfter(1);
    await begin(cluster.at(1), wanted);
    await leads(4);
  });
});

it('a voter that a simple change would leave too far from a majority does not take over', async () => {
  await inZones('aabbc');
  await update({ id: 5, priority: 9 });
  await update({ id: 2, priority: 1 });
  cluster.network.rttMs = (from, to) => (Math.max(from, to) === 5 && Math.min(from, to) > 2 ? 20 * tickMs : 1);
  const wanted = { voters: sets(2, 3, 4, 5), learners: sets(1) };
  const [first] = await change(cluster.at(1), { ...wanted, dryRun: true });
  expect(first?.plan?.latency?.leaderAfter).toBe(2);
  await begin(cluster.at(1), wanted);
  expect(await leaderAfter(5)).toBe(2);
});

it('a leader with a longer timeout keeps its followers, and holds no lease beyond their timeout', async () => {
  await bootstrap([1, 2, 3]);
  await cluster.crash(1);
  cluster.configs.set(1, { electionTicks: 200, heartbeatTicks: 40 });
  await cluster.start(1);
  const slow = await lead(cluster, 1);
  expect(await leaderAfter(10)).toBe(1);
  await put(slow, 'key', '1');
  await get(slow, 'key', Consistency.LINEARIZABLE);
  for (const id of [2, 3]) cluster.network.cut(1, id);
  await put(cluster.at(await cluster.until(() => [2, 3].find((id) => node(id).isLeader()))), 'key', '2');
  await expect(get(slow, 'key', Consistency.LEASE)).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
});

describe('a burst of writes', () => {
  /** The number of entries that 16 writes at once take. */
  async function entriesOfBurst(zones: string): Promise<number> {
    await inZones(zones);
    await leaderAfter(1);
    const results = await Promise.all(Array.from({ length: 16 }, (_, at) => put(cluster.at(1), `k${at}`)));
    return new Set(results.map(({ index }) => index)).size;
  }

  it('is one entry if a quorum is near', async () => expect(await entriesOfBurst('abc')).toBe(1));
  it('is split if the quorum is distant', async () => expect(await entriesOfBurst('cab')).toBeGreaterThan(4));
});

it('a new leader does not count on the frozen old one, although their link is still open', async () => {
  await inZones('abc');
  await node(3).setElections(true);
  for (const id of [2, 3]) cluster.network.silence(1, id);
  cluster.network.lastSeenMs.set(1, 1500);
  await leads(2);
  const [first] = await change(cluster.at(2), { voters: sets(1, 2), dryRun: true });
  expect(first?.plan?.safety.at(-1)?.sets).toMatchObject([{ live: 1, needed: 2 }]);
});

it('a change of zones names each one, warns if one zone gets a majority, and cannot be reverted', async () => {
  await inZones('abc');
  const [first] = await change(cluster.at(1), { peers: peers(2, 3).map((peer) => ({ ...peer, zone: 'a' })) });
  expect(first?.plan?.steps[0]?.text).toContain('set the zone of n2 to a; set the zone of n3 to a');
  expect(first?.plan?.checks.find(({ id }) => id === 'zone-spof')?.message).toContain('it becomes a single point');

  const [record] = node(1).listChanges(1);
  expect(() => reversal(record!, { ...node(1).listMembers(), clusterId: '' }, [])).toThrow('only updated members');
});

describe('a new voter whose first ping is slow', () => {
  /** Adds node 2 as a voter. Its round trip becomes known after it has caught up. */
  async function addVoter(rttMs: number | undefined): Promise<string> {
    await bootstrap([1]);
    await cluster.start(2);
    cluster.network.firstRttMs.set(2, 600);
    const id = await begin(await cluster.leader(), { voters: sets(1, 2), peers: peers(2) });
    await leaderAfter(5);
    expect(shape(cluster.at(1))).toBe('1//2/');
    cluster.network.rttMs = () => rttMs;
    return (await ended(cluster, id)).text;
  }

  it('stays a learner if it is too far for an election, until that risk is accepted', async () => {
    expect(await addVoter(600)).toMatch(/^no learner was promoted: .* 600ms between n1 and n2.* --tick/);
    expect(shape(cluster.at(1))).toBe('1//2/');
    await change(cluster.at(1), { voters: sets(1, 2), acceptRisks: ['election-timeout'] });
    expect(shape(cluster.at(1))).toBe('12///');
  });

  it.each([1, undefined])('is promoted if its round trip is then %s', async (rttMs) => {
    await addVoter(rttMs);
    expect(shape(cluster.at(1))).toBe('12///');
  });
});

it('a spare that is too far to stand in for a voter fails before it is needed', async () => {
  await inZones('aaa');
  cluster.network.rttMs = (from, to) => ([from, to].includes(4) ? 600 : 1);
  const promotion = { when: PromoteWhen.VOTER_DOWN, voterDownMs: 1000 };
  const wanted = { voters: sets(1, 2, 3, 4), peers: peers(4), promotion };
  const id = await begin(cluster.at(1), wanted, ChangePhase.CATCHING_UP);
  await cluster.start(4);
  expect((await ended(cluster, id)).text).toContain('elections could keep failing');
  await expect(change(cluster.at(1), wanted)).rejects.toThrow('1 check failed: election-timeout');
  await begin(cluster.at(1), { ...wanted, acceptRisks: ['election-timeout'] }, ChangePhase.READY);
});
