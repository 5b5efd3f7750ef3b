import { afterEach, describe, expect, it } from 'vitest';
import { ChangePhase, ChangeResult, PromoteWhen } from '../../../src/gen/raftctl/v1/member.js';
import { MemoryCluster, type TestNode } from '../memory-cluster.js';
import { begin, change, ended, peers, phasesOf, sets, shape } from './changes.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

/** The leader of {1,2,3}. Other nodes are running but are not members. */
async function leaderBeside(...ids: readonly number[]): Promise<TestNode & { id: number }> {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  for (const id of ids) await cluster.start(id);
  return cluster.leader();
}

describe('several callers with the same target', () => {
  const four = { voters: sets(1, 2, 3, 4), peers: peers(4) };

  it('share one change if they ask at the same time', async () => {
    const leader = await leaderBeside(4);
    const all = await Promise.all([change(leader, four), change(leader, four), change(leader, four)]);
    for (const events of all) expect(phasesOf(events).at(-1)).toBe('DONE');
    expect(leader.node.listChanges(0)).toMatchObject([{ result: ChangeResult.DONE }]);
    expect(shape(leader)).toBe('1234///');
  });

  it('can join the change in any phase, and a request for the old configuration succeeds after it', async () => {
    const leader = await leaderBeside();
    const { configIndex } = leader.node.status();
    const id = await begin(leader, four, ChangePhase.CATCHING_UP);
    const { configIndex: meanwhile } = leader.node.status();
    expect(meanwhile).toBeGreaterThan(configIndex);
    const followers = [configIndex, meanwhile].map((ifConfigIndex) => change(leader, { ...four, ifConfigIndex }));
    await cluster.start(4);
    for (const events of await Promise.all(followers)) expect(events.at(-1)).toMatchObject({ changeId: id });
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
    const late = await change(leader, { ...four, ifConfigIndex: configIndex });
    expect(late.at(-1)).toMatchObject({ changeId: id, phase: ChangePhase.DONE });
    expect(leader.node.listChanges(0)).toHaveLength(1);
  });

  it('do not undo a later change by retrying', async () => {
    const leader = await leaderBeside(4);
    const second = { ...four, requestId: 'second' };
    await Promise.all([change(leader, four), change(leader, second)]);
    await change(leader, { voters: sets(1, 2, 3) });
    await change(leader, second);
    expect(shape(leader)).toBe('123///');
  });

  it('learn of an abort if they retry after it, and do not begin the change again', async () => {
    const leader = await leaderBeside();
    const id = await begin(leader, four, ChangePhase.CATCHING_UP);
    await leader.node.abortChange({ id, reason: '', by: '' });
    await ended(cluster, id);
    await cluster.start(4);
    const events = await change(leader, { ...four, requestId: 'second', joinedChangeId: id });
    expect(events.at(-1)).toMatchObject({ changeId: id, phase: ChangePhase.ABORTED });
    expect([shape(leader), leader.node.listChanges(0).length]).toEqual(['123///', 1]);
  });

  it('begin no new change after an abort if their first answer was lost', async () => {
    const leader = await leaderBeside();
    const id = await begin(leader, { ...four, answerLost: true }, ChangePhase.CATCHING_UP);
    await leader.node.abortChange({ id, reason: '', by: '' });
    await ended(cluster, id);
    await cluster.start(4);
    const retry = { ...four, answerLost: true };
    await expect(change(leader, retry)).rejects.toThrow(`may have followed change ${id}`);
    expect(shape(leader)).toBe('123///');
    // A request for a later configuration was made after that change.
    await change(leader, { voters: sets(1, 2), learners: sets(3) });
    await change(leader, { ...retry, ifConfigIndex: leader.node.status().configIndex });
    expect(shape(leader)).toBe('1234///');
  });

  it('are not told that an aborted change has left nothing to change', async () => {
    const leader = await leaderBeside();
    const id = await begin(leader, four, ChangePhase.CATCHING_UP);
    const second = { ...four, requestId: 'second' };
    const following = change(leader, second);
    await leader.node.abortChange({ id, reason: '', by: '' });
    expect((await following).at(-1)).toMatchObject({ changeId: id, phase: ChangePhase.ABORTED });
    await cluster.start(4);
    expect((await change(leader, second)).at(-1)).toMatchObject({ changeId: 'second', unchanged: false });
    expect(shape(leader)).toBe('1234///');
  });

  it('get the result and the configuration of their change, even if a later one has undone it', async () => {
    const leader = await leaderBeside(4);
    const { changeId, configIndex } = (await change(leader, four)).at(-1)!;
    await change(leader, { voters: sets(1, 2, 3) });
    const retry = { ...four, requestId: 'second', joinedChangeId: changeId };
    expect((await change(leader, retry)).at(-1)).toMatchObject({
      phase: ChangePhase.DONE,
      configIndex,
      confState: { voters: [1, 2, 3, 4] },
    });
    expect(shape(leader)).toBe('123///');
    await expect(change(leader, { ...retry, voters: sets(1, 2) })).rejects.toMatchObject({ code: 'E_CONFLICT' });
  });

  it('fail together', async () => {
    const leader = await leaderBeside();
    const one = change(leader, { ...four, stallMs: 50 });
    const outcomes = await Promise.allSettled([one, change(leader, four)]);
    expect(outcomes).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);
    const [first, second] = outcomes.map((outcome) => (outcome as PromiseRejectedResult).reason);
    expect(second).toEqual(first);
  });
});

describe('a caller whose target differs from the running change', () => {
  it.each([
    ['other members', { voters: sets(1, 2, 3, 4, 5), peers: peers(4, 5) }],
    [
      'another address',
      { voters: sets(1, 2, 3, 4), peers: [{ id: 4, name: '', address: 'elsewhere:1', addedIndex: 0 }] },
    ],
    [
      'to be the one who promotes',
      { voters: sets(1, 2, 3, 4), peers: peers(4), promotion: { when: PromoteWhen.MANUAL, voterDownMs: 0 } },
    ],
  ])('(%s) is refused, and told how to end it', async (_, wanted) => {
    const leader = await leaderBeside();
    const id = await begin(leader, { voters: sets(1, 2, 3, 4), peers: peers(4) }, ChangePhase.CATCHING_UP);
    await expect(change(leader, wanted)).rejects.toMatchObject({
      code: 'E_CHANGE_RUNNING',
      exitCode: 10,
      hint: `start that node, or undo the change: raftctl member change abort ${id}`,
    });
  });

  it('is also refused if both requests arrive at once', async () => {
    const leader = await leaderBeside(4, 5);
    const [, late] = await Promise.allSettled([
      change(leader, { learners: sets(4), peers: peers(4) }),
      change(leader, { learners: sets(5), peers: peers(5) }),
    ]);
    expect(late).toMatchObject({ reason: { code: 'E_CHANGE_RUNNING', hint: expect.stringContaining('watch') } });
  });
});
