import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ChangePhase, ChangeResult } from '../../../src/gen/raftctl/v1/member.js';
import { MemoryCluster, type TestNode } from '../memory-cluster.js';
import { begin, ended, lead, peers, sets, shape } from './changes.js';

const stallMs = 5000;
let cluster: MemoryCluster;
let leader: TestNode;
let id: string;

const status = () => leader.node.getChange(id);
const outlastStall = () =>
  cluster.until(
    () => status().stillMs > stallMs + 500 || status().change?.result !== ChangeResult.RUNNING || undefined,
  );

describe('a change that waits for a new voter, while one of five voters is dead,', () => {
  beforeEach(async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4, 5]);
    leader = await lead(cluster, 1);
    for (const voter of [2, 3, 4]) await cluster.untilCaughtUp(leader, voter);
    await cluster.crash(5);
    const wanted = { voters: sets(1, 2, 5, 6), peers: peers(6), waitForStart: true, stallMs };
    id = await begin(leader, { ...wanted, acceptRisks: ['tolerance-loss'] }, ChangePhase.CATCHING_UP);
  });
  afterEach(() => cluster.close());

  it('neither asks for that voter nor fails, if the others will be a majority', async () => {
    await outlastStall();
    expect(status().change?.result).toBe(ChangeResult.RUNNING);
    expect(status().catchUp.map((node) => node.id)).toEqual([6]);
    expect(status().advice.join()).not.toContain('n5');
    await cluster.start(6);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
    expect(shape(leader)).toBe('1256///');
  });

  it('survives the restart of an idle voter that it needs', async () => {
    await outlastStall();
    await cluster.crash(2);
    await cluster.until(() => status().advice.some((line) => line.includes('n2')) || undefined);
    await Promise.all([cluster.start(2), cluster.start(6)]);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('waits for an idle voter that it needs and that has gone silent, and names it', async () => {
    cluster.network.lastSeenMs.set(2, 1200);
    await cluster.start(6);
    const isReady = () => status().catchUp.some((node) => node.id === 6 && node.ready);
    await cluster.until(() => isReady() || status().change?.phase !== ChangePhase.CATCHING_UP || undefined);
    expect(status().change).toMatchObject({ phase: ChangePhase.CATCHING_UP, text: 'waiting for n2 to catch up' });
    cluster.network.lastSeenMs.clear();
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('fails if a second voter stays dead, and names both', async () => {
    await cluster.crash(2);
    await cluster.start(6);
    const text = expect.stringMatching(/^nodes 2, 5 have made no progress .* the voters stay as they are$/);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.FAILED, text });
    expect(shape(leader)).toBe('12345//6/');
    await expect(leader.node.abortChange({ id, reason: '', by: '' })).rejects.toMatchObject({
      message: `change ${id} can no longer be aborted: it has failed`,
      facts: [text],
      hint: `raftctl member change status ${id}`,
    });
  });
});
