import { afterEach, describe, expect, it } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { BootstrapSpec, ProgressState } from '../../src/gen/raftctl/v1/cluster.js';
import { ChangeMembersRequest, UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { get, put } from './calls.js';
import { tickMs } from './cluster-clock.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

type Leader = TestNode & { id: number };

async function three(): Promise<{ leader: Leader; others: [number, number] }> {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const leader = await cluster.leader();
  await cluster.until(() => [1, 2, 3].every((id) => cluster.at(id).node.status().leader === leader.id) || undefined);
  const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader.id);
  for (const id of [one, other]) await cluster.untilCaughtUp(leader, id);
  return { leader, others: [one, other] };
}

/** Begins a membership change and reads its events until it succeeds or fails. */
async function begin({ node }: TestNode, request: Partial<ChangeMembersRequest>): Promise<void> {
  try {
    for await (const event of node.changeMembers(ChangeMembersRequest.fromPartial(request))) void event;
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
  }
}

describe('a transfer of the leadership is refused', () => {
  it('to an id that is not a member', async () => {
    const { leader } = await three();
    await expect(leader.node.transferLeader(9, undefined)).rejects.toMatchObject({
      code: 'E_NOT_FOUND',
      exitCode: 1,
      message: 'node 9 is not a member: the voters are 1, 2, 3',
    });
  });

  it('to a learner', async () => {
    cluster = new MemoryCluster();
    for (const id of [1, 2]) await cluster.start(id);
    const members = [1, 2].map((id) => MemoryCluster.member(id));
    const spec = BootstrapSpec.create({
      clusterId: 'c0ffee00c0ffee00c0ffee00c0ffee00',
      members,
      voters: [1],
      learners: [2],
    });
    for (const id of [1, 2]) await cluster.at(id).node.bootstrap(spec, id);
    const leader = await cluster.leader();
    await expect(leader.node.transferLeader(2, undefined)).rejects.toMatchObject({
      code: 'E_TARGET_LEARNER',
      exitCode: 9,
    });
  });

  it('to a voter that is not connected', async () => {
    const { leader, others } = await three();
    cluster.network.cut(leader.id, others[0]);
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: expect.stringMatching(/is not reachable: cut/),
      hint: 'raftctl doctor',
    });
  });

  it('to a voter that lags, unless the caller allows the lag', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.APPEND, others[0]);
    await put(leader, 'a');
    await cluster.turns(leader.id, 10);
    const refused = leader.node.transferLeader(others[0], 0);
    await expect(refused).rejects.toMatchObject({ code: 'E_TARGET_LAG', exitCode: 9, changed: 'no' });
    cluster.network.heal();
    expect(await leader.node.transferLeader(others[0], 100)).toMatchObject({ to: others[0] });
  });

  it('to a voter that lags, but not for entries that the leader holds back', async () => {
    const { leader, others } = await three();
    await cluster.until(
      () => leader.node.status().progress.every(({ state }) => state === ProgressState.REPLICATE) || undefined,
    );
    for (;;) {
      const startedMs = cluster.clock.nowMs;
      const { index } = await put(leader, 'a');
      const spare = leader.node
        .status()
        .progress.find(({ id, match = index }) => others.includes(id) && match < index - 1);
      // A follower that missed the previous commit does not get this entry until the clock moves.
      if (spare === undefined || cluster.clock.nowMs > startedMs) continue;
      const maxLag = index - spare.match! - 1;
      return expect(await leader.node.transferLeader(spare.id, maxLag)).toMatchObject({ to: spare.id });
    }
  });

  it('if all other voters have paused their elections, with the command that resumes one', async () => {
    const { leader, others } = await three();
    for (const id of others) await cluster.at(id).node.setElections(true);
    await expect(leader.node.transferLeader(0, undefined)).rejects.toMatchObject({
      facts: others.map((id) => `node ${id} does not want to lead: its elections are paused`),
      hint: `raftctl node election resume ${others[0]}`,
    });
  });

  it('to a voter while it declines, and that voter is not chosen automatically', async () => {
    const { leader, others } = await three();
    await cluster.at(others[0]).node.setElections(true);
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_TARGET_DECLINES',
      exitCode: 9,
      hint: `raftctl node election resume ${others[0]}`,
    });
    const link = leader.node.status().links.find(({ id }) => id === others[0]);
    expect(link?.declinesLeadership).toBe(true);
    expect(await leader.node.transferLeader(0, undefined)).toMatchObject({ to: others[1] });
    await cluster.at(others[0]).node.setElections(false);
    await cluster.leader();
    expect(await cluster.at(others[1]).node.transferLeader(others[0], undefined)).toMatchObject({ to: others[0] });
  });

  it('to a voter that is too far from a majority, and that voter is not chosen automatically', async () => {
    const { leader, others } = await three();
    await leader.node.updateMember(UpdateMemberRequest.create({ id: others[0], priority: 9 }));
    cluster.network.rttMs = (from, to) => ([from, to].includes(others[0]) ? 20 * tickMs : 1);
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: expect.stringContaining('its round trip to a majority exceeds its election timeout'),
    });
    expect(await leader.node.transferLeader(0, undefined)).toMatchObject({ to: others[1] });
  });

  it('to a distant voter, until it restarts with a longer election timeout', async () => {
    const { leader, others } = await three();
    cluster.network.rttMs = () => 20 * tickMs;
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({ code: 'E_REFUSED' });
    cluster.configs.set(others[0], { electionTicks: 30 });
    await cluster.crash(others[0]);
    await cluster.start(others[0]);
    await cluster.until(() => cluster.at(others[0]).node.status().leader === leader.id || undefined);
    expect(await leader.node.transferLeader(others[0], undefined)).toMatchObject({ to: others[0] });
  });

  it('to distant voters, unless the leader shuts down', async () => {
    const { leader, others } = await three();
    cluster.network.rttMs = () => 20 * tickMs;
    await expect(leader.node.stepDown(0)).rejects.toMatchObject({ code: 'E_REFUSED', hint: 'raftctl check net' });
    await leader.node.stop();
    expect(others.filter((id) => cluster.at(id).node.isLeader())).toHaveLength(1);
  });

  it('while another one runs, which names the leader when it ends', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    const { term } = leader.node.status().hardState!;
    const first = leader.node.transferLeader(others[0], undefined).catch((thrown: unknown) => thrown);
    await expect(leader.node.transferLeader(others[1], undefined)).rejects.toMatchObject({
      code: 'E_TRANSFER_IN_PROGRESS',
      exitCode: 10,
      retryable: true,
      message: `the leadership is being handed to node ${others[0]}`,
    });
    expect(await first).toMatchObject({
      code: 'E_TRANSFER_TIMEOUT',
      changed: 'unknown',
      message: expect.stringMatching(`node ${others[0]} was asked to campaign, and may still cause an election$`),
      facts: [
        `leader: node ${leader.id}, term ${term}; before: node ${leader.id}, term ${term}`,
        `node ${others[0]}: connected`,
      ],
    });
    await put(leader, 'it leads on');
  });

  it('while a change of the members runs', async () => {
    const { leader, others } = await three();
    // Node 4 never answers: the change waits for it.
    const ended = begin(leader, { voters: { ids: [1, 2, 3, 4] }, peers: [MemoryCluster.member(4)], requestId: 'grow' });
    await cluster.until(() => leader.node.status().runningChange || undefined);
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_CHANGE_RUNNING',
      exitCode: 10,
    });
    await leader.node.stop();
    await ended;
  });

  it('while a joint configuration waits to be left', async () => {
    const { leader, others } = await three();
    await begin(leader, { voters: { ids: [leader.id, others[1]] }, explicitLeave: true, requestId: 'shrink' });
    await expect(leader.node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_JOINT',
      exitCode: 9,
    });
    await leader.node.leaveJoint('');
    await cluster.until(() => leader.node.status().runningChange === '' || undefined);
    expect(await leader.node.transferLeader(others[1], undefined)).toMatchObject({ to: others[1] });
  });

  it('by a node that does not lead', async () => {
    const { leader, others } = await three();
    await expect(cluster.at(others[0]).node.transferLeader(others[0], undefined)).rejects.toMatchObject({
      code: 'E_NOT_LEADER',
      leaderHint: { id: leader.id },
    });
  });
});

describe('a transfer of the leadership', () => {
  it('to the leader itself changes nothing', async () => {
    const { leader } = await three();
    expect(await leader.node.transferLeader(leader.id, undefined)).toMatchObject({ to: leader.id, unchanged: true });
  });

  it('reports the known state if it is cancelled', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    const caller = new AbortController();
    const transfer = leader.node.transferLeader(others[0], undefined, { signal: caller.signal });
    caller.abort();
    await expect(transfer).rejects.toMatchObject({
      code: 'E_TRANSFER_TIMEOUT',
      changed: 'unknown',
      message: expect.stringContaining('still runs'),
      facts: expect.arrayContaining([`node ${others[0]}: connected`]),
    });
  });

  it('to any voter goes on to the next one if the best one does not campaign', async () => {
    const { leader, others } = await three();
    await leader.node.updateMember(UpdateMemberRequest.create({ id: others[0], priority: 9 }));
    await leader.node.updateMember(UpdateMemberRequest.create({ id: others[1], priority: 1 }));
    cluster.network.lose(MessageType.TIMEOUT_NOW, others[0]);
    expect(await leader.node.transferLeader(0, undefined)).toMatchObject({ to: others[1] });
  });

  it('to any voter waits for the attempts of another caller', async () => {
    const { leader, others } = await three();
    await leader.node.updateMember(UpdateMemberRequest.create({ id: others[0], priority: 9 }));
    await leader.node.updateMember(UpdateMemberRequest.create({ id: others[1], priority: 1 }));
    cluster.network.lose(MessageType.TIMEOUT_NOW, others[0]);
    const both = [1, 2].map(() => leader.node.transferLeader(0, undefined));
    expect(await Promise.all(both)).toMatchObject([{ to: others[1] }, { to: others[1] }]);
  });

  it('to any voter does not report that nothing has changed if the leader is cut off meanwhile', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    const transfer = leader.node.transferLeader(0, undefined);
    await cluster.until(() => leader.node.status().transferee || undefined);
    await cluster.turns(leader.id, 5);
    for (const id of others) cluster.network.cut(leader.id, id);
    await expect(transfer).rejects.toMatchObject({ code: 'E_TRANSFER_TIMEOUT', changed: 'unknown' });
  });

  it('to any voter fails if no election succeeds', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.REQUEST_VOTE_RESPONSE, leader.id, ...others);
    await expect(leader.node.transferLeader(0, undefined)).rejects.toMatchObject({
      code: 'E_TRANSFER_TIMEOUT',
      changed: 'unknown',
      message: expect.stringContaining('no longer leads, and has not heard of a successor'),
    });
  });

  it('that ends with a third leader says so', async () => {
    const { leader, others } = await three();
    const [target, third] = others;
    cluster.network.lose(MessageType.TIMEOUT_NOW, target);
    const transfer = leader.node.transferLeader(target, undefined).catch((thrown: unknown) => thrown);
    const takeOver = Message.fromPartial({
      msgType: MessageType.TIMEOUT_NOW,
      from: leader.id,
      to: third,
      term: leader.node.status().hardState!.term,
    });
    cluster.network.ends.get(third)?.events?.onMessages([takeOver]);
    expect(await transfer).toMatchObject({
      code: 'E_TRANSFER_TIMEOUT',
      changed: 'yes',
      message: expect.stringContaining(`node ${third} is leader now`),
    });
  });
});

describe('a leader that has a lease', () => {
  /** Ticks of a second by the settings, of 15 ms in fact: leases last for as long as the test. */
  const longLeases = { tickMs: 1000 };

  async function leased(): Promise<{ leader: Leader; others: number[] }> {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3], longLeases);
    const leader = await cluster.leader();
    await put(leader, 'a');
    await get(leader, 'a', Consistency.LEASE);
    return { leader, others: [1, 2, 3].filter((id) => id !== leader.id) };
  }

  it('serves reads without contacting its peers', async () => {
    const { leader, others } = await leased();
    for (const id of others) cluster.network.silence(id, leader.id);
    expect(await get(leader, 'a', Consistency.LEASE)).toBe('1');
  });

  it.each(['a peer', 'an operator'])('loses it once %s has told a peer to take over', async (who) => {
    const { leader, others } = await leased();
    const [target = 0] = others;
    // A lagging target first gets the missing entries.
    await cluster.untilCaughtUp(leader, target);
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    const { term } = leader.node.status().hardState!;
    let transfer: Promise<unknown> | undefined;
    if (who === 'a peer') {
      const wish = Message.fromPartial({ msgType: MessageType.TRANSFER_LEADER, from: target, to: leader.id, term });
      cluster.network.ends.get(leader.id)?.events?.onMessages([wish]);
    } else {
      transfer = leader.node.transferLeader(target, undefined).catch((thrown: unknown) => thrown);
    }
    await cluster.until(() => leader.node.status().transferee === target || undefined);
    await cluster.turns(leader.id, 2);
    for (const id of others) cluster.network.silence(id, leader.id);
    const caller = new AbortController();
    let answer: unknown;
    const read = get(leader, 'a', Consistency.LEASE, { signal: caller.signal }).then(
      (value) => {
        answer = value;
      },
      (thrown: unknown) => {
        answer = thrown;
      },
    );
    await cluster.turns(leader.id, 4);
    expect(answer).toBeUndefined();
    caller.abort();
    await read;
    expect(answer).toMatchObject({ code: 'E_NO_LEADER' });
    cluster.network.heal();
    await transfer;
  });
});
