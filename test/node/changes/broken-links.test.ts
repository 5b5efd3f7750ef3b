import { afterEach, describe, expect, it } from 'vitest';
import { ChangePhase, ChangeResult } from '../../../src/gen/raftctl/v1/member.js';
import { put } from '../calls.js';
import { MemoryCluster } from '../memory-cluster.js';
import { begin, change, ended, lead, peers, sets, shape } from './changes.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

describe('a move to voters that do not reach each other', () => {
  const move = { voters: sets(4, 5), peers: peers(4, 5) };

  async function withNewNodes() {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await Promise.all([cluster.start(4), cluster.start(5)]);
    return lead(cluster, 1);
  }

  it('is refused if they are members already, even if the risk is accepted', async () => {
    const leader = await withNewNodes();
    cluster.network.cut(2, 3);
    await expect(change(leader, { voters: sets(2, 3), acceptRisks: ['incoming-quorum-live'] })).rejects.toMatchObject({
      code: 'E_REFUSED',
      facts: [expect.stringContaining('they do not reach each other')],
    });
  });

  it('fails before their promotion if they are new, and the old voters keep working', async () => {
    const leader = await withNewNodes();
    cluster.network.cut(4, 5);
    const id = await begin(leader, { ...move, stallMs: 2000 });
    expect(await ended(cluster, id)).toMatchObject({
      result: ChangeResult.FAILED,
      text: expect.stringContaining('do not reach each other'),
    });
    expect(shape(leader)).toBe('123//45/');
    await put(leader, 'a');
  });

  it.each([[[2, 3, 4]], [[1, 2, 4]]])('keeps a running voter if its successor misses one of %j', async (voters) => {
    const leader = await withNewNodes();
    cluster.network.cut(2, 4);
    const id = await begin(leader, { voters: sets(...voters), peers: peers(4), stallMs: 2000 });
    expect(await ended(cluster, id)).toMatchObject({ text: expect.stringContaining('no link between n2 and n4') });
    expect(shape(leader)).toBe('123//4/');
  });

  it('replaces a voter whose successor lacks only the same link', async () => {
    const leader = await withNewNodes();
    for (const id of [3, 4]) cluster.network.cut(2, id);
    await change(leader, { voters: sets(1, 2, 4), peers: peers(4) });
    expect(shape(leader)).toBe('124///');
  });

  it('replaces a dead voter even with such a successor', async () => {
    const leader = await withNewNodes();
    await cluster.crash(3);
    cluster.network.cut(2, 4);
    await change(leader, { voters: sets(1, 2, 4), peers: peers(4) });
    expect(shape(leader)).toBe('124///');
  });

  it('records the cause while it waits, and ends after the repair', async () => {
    const leader = await withNewNodes();
    cluster.network.cut(4, 5);
    const id = await begin(leader, move);
    await cluster.until(() => leader.node.getChange(id).change?.text.includes('{4,5} do not reach') || undefined);
    expect(leader.node.getChange(id).advice).toContain('let the voters reach each other: raftctl check net');
    cluster.network.heal();
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('is not rolled back while the old voters do not reach each other', async () => {
    const id = await begin(await withNewNodes(), { ...move, explicitLeave: true }, ChangePhase.JOINT);
    for (const voter of [2, 3]) await cluster.at(voter).node.setElections(true);
    await cluster.at(1).node.drain();
    for (const voter of [2, 3]) await cluster.at(voter).node.setElections(false);
    const leader = await cluster.leader();
    await cluster.crash(1);
    cluster.network.cut(2, 3);
    await expect(leader.node.abortChange({ id, reason: '', by: '' })).rejects.toMatchObject({
      message: 'writes would stop: the voters {1,2,3} do not reach each other',
    });
    expect(leader.node.getChange(id)).toMatchObject({ canAbort: false, change: { abortRequested: false } });
    await put(leader, 'a');
  });

  it('refuses to leave the joint configuration if their link breaks later', async () => {
    const leader = await withNewNodes();
    const id = await begin(leader, { ...move, explicitLeave: true }, ChangePhase.JOINT);
    cluster.network.cut(4, 5);
    await expect(leader.node.leaveJoint(id)).rejects.toMatchObject({ code: 'E_REFUSED' });
    await put(leader, 'a');
    expect(shape(leader)).toBe('45/123//');

    cluster.network.heal();
    await leader.node.leaveJoint(id).catch(() => {});
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });
});

describe('a hand-over among five voters', () => {
  it('chooses a voter that reaches all others', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4, 5]);
    const leader = await lead(cluster, 1);
    await Promise.all([2, 3, 4, 5].map((id) => cluster.untilCaughtUp(leader, id)));
    cluster.network.cut(2, 3);
    expect([4, 5]).toContain((await leader.node.drain()).leader);
  });

  it('to a voter that reaches only the leader is refused without an election', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4, 5]);
    const { node } = await lead(cluster, 1);
    const { hardState } = node.status();
    for (const id of [2, 3, 4]) cluster.network.cut(id, 5);
    await expect(node.transferLeader(5, undefined)).rejects.toThrow('it does not reach nodes 2,3,4');
    expect(node.status()).toMatchObject({ leader: 1, hardState: { term: hardState?.term } });
  });
});
