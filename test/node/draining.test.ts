import { afterEach, describe, expect, it } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { Role } from '../../src/gen/raftctl/v1/cluster.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { get, put } from './calls.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

type Leader = TestNode & { id: number };

async function three(): Promise<{ leader: Leader; others: [number, number] }> {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const leader = await cluster.leader();
  await cluster.until(() => [1, 2, 3].every((id) => cluster.at(id).node.status().leader === leader.id) || undefined);
  const [one = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader.id);
  return { leader, others: [one, other] };
}

describe('a node whose elections are paused', () => {
  it('does not campaign when the leader fails, but votes', async () => {
    const { leader, others } = await three();
    const [paused, heir] = others;
    expect(await cluster.at(paused).node.setElections(true)).toEqual({ unchanged: false, leader: leader.id });
    expect(await cluster.at(paused).node.setElections(true)).toMatchObject({ unchanged: true });
    // Once the leader knows of the pause, it holds back no entry from the heir.
    await cluster.until(() => leader.node.status().links.some((link) => link.declinesLeadership) || undefined);
    await cluster.turns(leader.id, 10);
    for (const key of ['x', 'y', 'z']) await put(leader, key);
    await cluster.crash(leader.id);
    expect((await cluster.leader()).id).toBe(heir);
    await put(cluster.at(heir), 'a');
    expect(cluster.at(paused).node.status()).toMatchObject({ electionsPaused: true, drained: false, leader: heir });
  });

  it('leads briefly if only it has the newest entry, because it would refuse its vote for ever', async () => {
    const { leader, others } = await three();
    const [paused, heir] = others;
    await cluster.at(paused).node.setElections(true);
    cluster.network.lose(MessageType.APPEND, heir);
    await put(leader, 'a');
    await cluster.crash(leader.id);
    cluster.network.heal();
    await cluster.until(() => cluster.at(heir).node.status().role === Role.LEADER || undefined);
    expect(await get(cluster.at(heir), 'a', Consistency.LINEARIZABLE)).toBe('1');
    expect(cluster.at(paused).node.status().electionsPaused).toBe(true);
  });

  it('stays paused across a restart, until they are resumed', async () => {
    const { leader, others } = await three();
    const [paused] = others;
    await cluster.at(paused).node.setElections(true);
    await cluster.crash(paused);
    await cluster.start(paused);
    expect(cluster.at(paused).node.status().electionsPaused).toBe(true);
    await cluster.leader();
    await cluster.until(
      () => leader.node.status().links.find(({ id }) => id === paused)?.declinesLeadership || undefined,
    );
    await expect(leader.node.transferLeader(paused, undefined)).rejects.toMatchObject({ code: 'E_TARGET_DECLINES' });
    expect(await cluster.at(paused).node.setElections(false)).toMatchObject({ unchanged: false });
    await cluster.until(() => cluster.at(paused).node.status().leader || undefined);
    expect(await leader.node.transferLeader(paused, undefined)).toMatchObject({ to: paused });
  });

  it('is not the last one that campaigns, even if all nodes are paused at the same moment', async () => {
    const { leader, others } = await three();
    const nodes = [leader.id, ...others].map((id) => cluster.at(id).node);
    await Promise.allSettled(nodes.map((node) => node.setElections(true)));
    expect(nodes.filter((node) => node.status().electionsPaused).length).toBeLessThan(3);
    await cluster.onLeader((now) => put(now, 'a'));
  });

  it('hands over first if it is the leader', async () => {
    const { leader } = await three();
    const { leader: now } = await leader.node.setElections(true);
    expect(now).not.toBe(leader.id);
    expect((await cluster.leader()).id).toBe(now);
    expect(leader.node.status()).toMatchObject({ electionsPaused: true, leader: now });
  });

  it('can also be drained, and each setting is lifted separately', async () => {
    const { others } = await three();
    const { node } = cluster.at(others[0]);
    await node.drain();
    await node.setElections(true);
    expect(await node.undrain()).toEqual({ unchanged: false });
    expect(node.status()).toMatchObject({ drained: false, electionsPaused: true });
    await node.drain();
    await node.setElections(false);
    expect(node.status()).toMatchObject({ drained: true, electionsPaused: false });
    expect(await node.undrain()).toEqual({ unchanged: false });
    expect(await node.undrain()).toEqual({ unchanged: true });
  });
});

describe('a drain', () => {
  it('hands the leadership over, and can be repeated', async () => {
    const { leader } = await three();
    await put(leader, 'a');
    const drained = await leader.node.drain();
    expect(drained).toMatchObject({ unchanged: false });
    expect(drained.leader).not.toBe(leader.id);
    expect(leader.node.status()).toMatchObject({ drained: true, leader: drained.leader, callsWaiting: 0 });
    expect(await leader.node.drain()).toMatchObject({ unchanged: true, leader: drained.leader });
    // A drained node still replicates and answers.
    await put(cluster.at(drained.leader), 'b');
    expect(await get(leader, 'b', Consistency.LINEARIZABLE)).toBe('1');
  });

  it('tries the next voter if the first one does not take over', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, others[0]);
    expect(await leader.node.drain()).toMatchObject({ leader: others[1] });
  });

  it('is undone if no voter takes over, and lists the attempts', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    await expect(leader.node.drain()).rejects.toMatchObject({
      code: 'E_TRANSFER_TIMEOUT',
      changed: 'unknown',
      message: `no other voter could take over from node ${leader.id}: it remains the leader`,
      facts: expect.arrayContaining(
        others.map((id) => expect.stringContaining(`leadership transfer to node ${id} ended`)),
      ),
    });
    expect(leader.node.status()).toMatchObject({ drained: false, leader: leader.id });
    await put(leader, 'it leads on');
    await cluster.crash(leader.id);
    await cluster.start(leader.id);
    expect(cluster.at(leader.id).node.status().drained).toBe(false);
  });

  it('is refused for the only voter, and so is a pause: writes would stop', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const { node } = await cluster.leader();
    const refusal = {
      code: 'E_REFUSED',
      message: 'node 1 is the only voter: no other node could lead, and writes would stop',
    };
    await expect(node.drain()).rejects.toMatchObject(refusal);
    await expect(node.setElections(true)).rejects.toMatchObject(refusal);
    await expect(node.stepDown(1000)).rejects.toMatchObject({ code: 'E_REFUSED' });
    expect(node.status()).toMatchObject({ drained: false, electionsPaused: false, cooldownMs: 0, leader: 1 });
  });

  it('is refused for the last voter that is willing to lead', async () => {
    const { leader, others } = await three();
    for (const id of others) await cluster.at(id).node.drain();
    await expect(leader.node.drain()).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: `no other voter wants to lead: without node ${leader.id}, writes would stop`,
      hint: `raftctl node undrain ${others[0]}`,
      facts: others.map((id) => `node ${id}: it is drained`),
    });
    expect(leader.node.status()).toMatchObject({ drained: false, leader: leader.id });
  });

  it('waits for the calls in flight, but not for later ones', async () => {
    const { leader, others } = await three();
    const [drained] = others;
    const running = cluster.at(drained);
    await put(leader, 'a');
    cluster.network.silence(leader.id, drained);
    const read = get(running, 'a', Consistency.LINEARIZABLE);
    expect(running.node.status().callsWaiting).toBe(1);
    let isOver = false;
    const drain = running.node.drain().finally(() => {
      isOver = true;
    });
    await cluster.until(() => running.node.status().drained || undefined);
    await cluster.turns(drained, 4);
    expect(isOver).toBe(false);
    cluster.network.heal();
    expect(await read).toBe('1');
    expect(await drain).toMatchObject({ unchanged: false });
    expect(running.node.status().callsWaiting).toBe(0);
  });

  it('stays in force if its caller stops waiting, and says so', async () => {
    const { leader, others } = await three();
    const running = cluster.at(others[0]);
    cluster.network.silence(leader.id, others[0]);
    const read = get(running, 'a', Consistency.LINEARIZABLE).catch(() => undefined);
    const caller = new AbortController();
    const drain = running.node.drain({ signal: caller.signal });
    await cluster.until(() => running.node.status().drained || undefined);
    caller.abort();
    await expect(drain).rejects.toMatchObject({
      code: 'E_PENDING',
      exitCode: 8,
      changed: 'yes',
      message: `node ${others[0]} is drained, but 1 calls still run on it`,
    });
    expect(running.node.status().drained).toBe(true);
    cluster.network.heal();
    await read;
  });

  it('fails if the node is undrained in the meantime', async () => {
    const { leader, others } = await three();
    const running = cluster.at(others[0]);
    cluster.network.silence(leader.id, others[0]);
    const read = get(running, 'a', Consistency.LINEARIZABLE);
    const drain = running.node.drain();
    const outcome = expect(drain).rejects.toMatchObject({ code: 'E_CONFLICT' });
    await cluster.until(() => running.node.status().drained || undefined);
    await running.node.undrain();
    cluster.network.heal();
    await read;
    await outcome;
  });
});

describe('a node that declines leadership', () => {
  /** The next leader dies. Only the node that withdrew has the newest entry, so no other can be elected. */
  async function leftAloneWithTheLog(withdraw: (leader: Leader) => Promise<unknown>) {
    const { leader, others } = await three();
    await withdraw(leader);
    const { id: heir } = await cluster.leader();
    const third = others.find((id) => id !== heir) ?? 0;
    cluster.network.silence(heir, third);
    await put(cluster.at(heir), 'last');
    await cluster.crash(heir);
    cluster.network.heal();
    return { withdrawn: leader, third };
  }

  it.each([
    ['has stepped down', ({ node }: Leader) => node.stepDown(3600_000)],
    ['is drained', ({ node }: Leader) => node.drain()],
  ])('because it %s leads as a last resort, until another node can', async (_, withdraw) => {
    const { withdrawn, third } = await leftAloneWithTheLog(withdraw);
    expect(await cluster.onLeader((leader) => get(leader, 'last', Consistency.LINEARIZABLE))).toBe('1');
    await cluster.until(() => withdrawn.node.status().leader === third || undefined);
    const ofWithdrawn = () =>
      cluster
        .at(third)
        .node.status()
        .links.find(({ id }) => id === withdrawn.id);
    await cluster.until(() => ofWithdrawn()?.declinesLeadership || undefined);
  });

  it('stays drained if a second drain finds no successor', async () => {
    const { withdrawn, third } = await leftAloneWithTheLog(({ node }) => node.drain());
    cluster.network.lose(MessageType.TIMEOUT_NOW, third);
    await cluster.until(() => withdrawn.node.status().leader === withdrawn.id || undefined);
    await expect(withdrawn.node.drain()).rejects.toMatchObject({ code: 'E_TRANSFER_TIMEOUT' });
    expect(withdrawn.node.status()).toMatchObject({ drained: true, leader: withdrawn.id });
  });

  it('because its elections are paused never leads', async () => {
    const { withdrawn } = await leftAloneWithTheLog(({ node }) => node.setElections(true));
    await cluster.turns(withdrawn.id, 100);
    expect(withdrawn.node.status().role).toBe(Role.FOLLOWER);
    await withdrawn.node.setElections(false);
    expect(await cluster.onLeader((leader) => get(leader, 'last', Consistency.LINEARIZABLE))).toBe('1');
  });
});

describe('a leader that steps down', () => {
  it('does not campaign until its cooldown is over, which the status shows', async () => {
    const { leader, others } = await three();
    const { to } = await leader.node.stepDown(3600_000);
    expect(to).not.toBe(leader.id);
    const { cooldownMs = 0 } = leader.node.status();
    expect(cooldownMs).toBeGreaterThan(3000_000);
    expect(cooldownMs).toBeLessThanOrEqual(3600_000);
    await cluster.until(() => (leader.node.status().cooldownMs ?? 0) < cooldownMs || undefined);
    await cluster.leader();
    await expect(cluster.at(to).node.transferLeader(leader.id, undefined)).rejects.toMatchObject({
      code: 'E_TARGET_DECLINES',
      message: `node ${leader.id} does not want to lead: it is cooling down after a step-down`,
      hint: `raftctl node election resume ${leader.id}`,
    });
    // The third node can be elected only with a complete log, so the old leader must not get later entries than it.
    const third = others.find((id) => id !== to) ?? 0;
    cluster.network.lose(MessageType.APPEND, leader.id);
    const lastOf = (id: number) => cluster.at(id).store.lastIndex();
    await cluster.until(() => lastOf(third) === lastOf(to) || undefined);
    await cluster.crash(to);
    expect((await cluster.leader()).id).toBe(third);
  });

  it('campaigns like others afterwards', async () => {
    const { leader } = await three();
    const { to } = await leader.node.stepDown(150);
    await cluster.until(() => leader.node.status().cooldownMs === 0 || undefined);
    await cluster.leader();
    expect(await cluster.at(to).node.transferLeader(leader.id, undefined)).toMatchObject({ to: leader.id });
  });

  it('has no cooldown if no node took over', async () => {
    const { leader, others } = await three();
    cluster.network.lose(MessageType.TIMEOUT_NOW, ...others);
    await expect(leader.node.stepDown(3600_000)).rejects.toMatchObject({ code: 'E_TRANSFER_TIMEOUT' });
    expect(leader.node.status()).toMatchObject({ cooldownMs: 0, leader: leader.id });
  });

  it('forgets its cooldown in a restart', async () => {
    const { leader } = await three();
    await leader.node.stepDown(3600_000);
    await cluster.crash(leader.id);
    await cluster.start(leader.id);
    expect(cluster.at(leader.id).node.status().cooldownMs).toBe(0);
  });
});
