import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ChangePhase, ChangeResult, PromoteWhen } from '../../../src/gen/raftctl/v1/member.js';
import { put } from '../calls.js';
import { MemoryCluster, type TestNode } from '../memory-cluster.js';
import { begin, ended, lead, peers, sets, shape } from './changes.js';

let cluster: MemoryCluster;
beforeEach(async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  await Promise.all([cluster.start(4), cluster.start(5)]);
});
afterEach(() => cluster.close());

const pause = (id: number) => cluster.at(id).node.setElections(true);
const resume = (id: number) => cluster.at(id).node.setElections(false);
const move = { voters: sets(4, 5), peers: peers(4, 5) };

/** Waits until the leader advises to resume a voter, and checks that writes continue. */
async function untilWaiting(leader: TestNode, id: string, paused: number): Promise<void> {
  const advice = `let a paused voter lead: raftctl node election resume ${paused}`;
  const isWaiting = () => leader.node.getChange(id).stuck && leader.node.getChange(id).advice.includes(advice);
  await cluster.until(() => isWaiting() || undefined);
  await put(leader, 'a');
}

describe('a leader that would leave only paused voters', () => {
  it('does not promote them until one may lead', async () => {
    const leader = await lead(cluster, 1);
    const promotion = { when: PromoteWhen.MANUAL, voterDownMs: 0 };
    const id = await begin(leader, { ...move, promotion }, ChangePhase.READY);
    for (const voter of [4, 5]) await pause(voter);
    await leader.node.promoteChange({ id, reason: '', by: '' });
    await untilWaiting(leader, id, 4);
    expect(shape(leader)).toBe('123//45/');

    await resume(5);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
    expect((await cluster.leader()).id).toBe(5);
  });

  it('enters the joint configuration if the operator leaves it later, and is not stuck', async () => {
    const leader = await lead(cluster, 1);
    const promotion = { when: PromoteWhen.MANUAL, voterDownMs: 0 };
    const id = await begin(leader, { ...move, promotion, explicitLeave: true }, ChangePhase.READY);
    for (const voter of [4, 5]) await pause(voter);
    await leader.node.promoteChange({ id, reason: '', by: '' });
    await cluster.until(() => shape(leader) === '45/123//' || undefined);
    await cluster.turns(1, 40);
    expect(leader.node.getChange(id)).toMatchObject({ stuck: false, advice: [] });
  });

  it('does not leave the joint configuration on request', async () => {
    const leader = await lead(cluster, 1);
    const id = await begin(leader, { voters: sets(2, 3, 4), peers: peers(4), explicitLeave: true }, ChangePhase.JOINT);
    for (const voter of [2, 4]) await pause(voter);
    await cluster.crash(3);
    await expect(leader.node.leaveJoint(id)).rejects.toMatchObject({ hint: expect.stringContaining('resume 2') });

    await resume(2);
    await leader.node.leaveJoint(id).catch(() => {});
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('does not roll back to them', async () => {
    const id = await begin(await lead(cluster, 1), { ...move, explicitLeave: true }, ChangePhase.JOINT);
    for (const voter of [3, 2, 1]) await pause(voter);
    const leader = await cluster.leader();
    const abort = () => leader.node.abortChange({ id, reason: '', by: '' });
    await expect(abort()).rejects.toMatchObject({ code: 'E_REFUSED', hint: expect.stringContaining('resume 1') });

    await resume(1);
    await abort();
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    expect((await cluster.leader()).id).toBe(1);
  });
});
