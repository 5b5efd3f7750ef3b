import { type FileHandle, open } from 'node:fs/promises';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { SNAPSHOT_STILL_MS_MAX } from '../../../src/base/limits.js';
import { ProgressState } from '../../../src/gen/raftctl/v1/cluster.js';
import { ChangePhase, ChangeResult } from '../../../src/gen/raftctl/v1/member.js';
import { put } from '../calls.js';
import { MemoryCluster, type TestNode } from '../memory-cluster.js';
import { begin, change, ended, lead, peers, sets, shape } from './changes.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const abort = ({ node }: TestNode, id: string) => node.abortChange({ id, reason: 'second thoughts', by: 'ann@ops' });

describe('aborting a change', () => {
  it('while it waits for a new voter removes the learners that it added', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    // Neither node is running.
    const id = await begin(leader, { voters: sets(1, 2, 3, 4, 5), peers: peers(4, 5) }, ChangePhase.CATCHING_UP);
    expect(shape(leader)).toBe('123//45/');
    const answer = await abort(leader, id);
    expect(answer).toMatchObject({
      notedOnly: false,
      change: { abortRequested: true, abortReason: 'second thoughts' },
    });
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED, phase: ChangePhase.ABORTED });
    expect(shape(leader)).toBe('123///');
    expect(leader.node.listMembers().members.map((member) => member.id)).toEqual([1, 2, 3]);
    await expect(abort(await cluster.leader(), id)).rejects.toMatchObject({ code: 'E_CONFLICT', hint: undefined });
    // A completed change gets a different answer.
    const done = await begin(leader, { voters: sets(1, 2) });
    await ended(cluster, done);
    const hint = `raftctl member change revert ${done}`;
    await expect(abort(await cluster.leader(), done)).rejects.toMatchObject({ code: 'E_CONFLICT', hint });
  });

  it('just after it began leaves everything as it was', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const id = await begin(leader, { voters: sets(1, 2, 3, 4), peers: peers(4) });
    await abort(leader, '');
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    expect(shape(leader)).toBe('123///');
  });

  it('while joint rolls it back in one step, and removes the nodes that it added', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [4, 5]) await cluster.start(id);
    const leader = await lead(cluster, 1);
    await change(leader, { voters: sets(1, 4, 5), peers: peers(4, 5), explicitLeave: true });
    const [{ id } = { id: '' }] = leader.node.listChanges(0);
    expect(shape(leader)).toBe('145/123//');
    await put(leader, 'while joint');
    await abort(leader, id);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    expect(shape(leader)).toBe('123///');
    const causes = await cluster.until(() => {
      const { events } = leader.node.listEvents({ since: 0, types: [], limit: 0 });
      return events.at(-1)?.cause === 'aborted' ? events.filter(({ changeId }) => changeId === id) : undefined;
    });
    expect(causes.map(({ cause }) => cause)).toEqual([
      'begun',
      'changed',
      'changed',
      'entered-joint',
      'abort-requested',
      'rolled-back',
      'changed',
      'changed',
      'aborted',
    ]);
  });

  it('restores the learners that it removed', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [4, 5]) await cluster.start(id);
    const leader = await lead(cluster, 1);
    await change(leader, { learners: sets(4), peers: peers(4) });
    const wanted = { voters: sets(1, 3), learners: sets(2, 5), peers: peers(5), explicitLeave: true };
    await change(leader, wanted);
    expect(shape(leader)).toBe('13/123/5/2');
    await abort(leader, '');
    await cluster.until(() => shape(leader) === '123//4/' || undefined);
    expect(leader.node.listMembers().members.map(({ address }) => address)).toContain(peers(4)[0]?.address);
  });

  it('is refused once its last configuration is in force', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await lead(cluster, 1);
    const id = await begin(leader, { voters: sets(1, 3) }, ChangePhase.VERIFYING).catch(() => '');
    await cluster.until(() => shape(leader) === '13///' || undefined);
    const { id: last } = leader.node.listChanges(1)[0] ?? { id };
    await expect(abort(leader, last)).rejects.toMatchObject({ code: 'E_CONFLICT' });
    await expect(abort(leader, 'nobody knows')).rejects.toMatchObject({ code: 'E_NOT_FOUND' });
  });

  it('on a follower is redirected to the leader', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await lead(cluster, 1);
    const id = await begin(leader, { voters: sets(1, 2, 3, 4), peers: peers(4) }, ChangePhase.CATCHING_UP);
    await expect(abort(cluster.at(2), id)).rejects.toMatchObject({ code: 'E_NOT_LEADER', leaderHint: { id: 1 } });
  });
});

describe('a joint configuration without one of its majorities', () => {
  /** A joint change from {1,2,3} to {3,4,5}, with nodes 4 and 5 down. */
  async function stuck(): Promise<string> {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [4, 5]) await cluster.start(id);
    const leader = await lead(cluster, 3);
    await change(leader, { voters: sets(3, 4, 5), peers: peers(4, 5), explicitLeave: true });
    const [{ id } = { id: '' }] = leader.node.listChanges(0);
    for (const node of [4, 5]) await cluster.crash(node);
    await cluster.until(() => [1, 2, 3].every((node) => cluster.at(node).node.status().leader === 0) || undefined);
    return id;
  }

  it('has no leader; every node reports it as stuck, with the missing nodes and advice', async () => {
    const id = await stuck();
    for (const node of [1, 2, 3]) {
      const situation = cluster.at(node).node.getChange('');
      expect(situation).toMatchObject({ stuck: true, canAbort: false, fromLeader: false, change: { id } });
      expect(situation.quorums).toMatchObject([
        { set: 'incoming', voters: [3, 4, 5], needed: 2, acked: [], missing: [4, 5] },
        { set: 'outgoing', voters: [1, 2, 3], needed: 2, acked: [], missing: [] },
      ]);
      expect(situation.abortObstacle).toBe(
        'leaving the joint configuration, forwards or back, needs 2 of {3,4,5}: n4, n5 are unreachable',
      );
      expect(situation.advice).toEqual([
        'the network may be cut: check first whether the other side has a leader',
        'start or reconnect one of n4 at 127.0.0.1:7004, n5 at 127.0.0.1:7005: the incoming voters need 2 of {3,4,5}',
        'only if their machines are destroyed: see docs/lost-quorum.md',
      ]);
    }
  });

  it('is rolled back by the next leader, if that node has noted the abort', async () => {
    const id = await stuck();
    for (const node of [1, 2, 3]) {
      const { notedOnly, change: noted } = await abort(cluster.at(node), id);
      expect(notedOnly).toBe(true);
      expect(noted?.text).toContain('n4, n5 are unreachable');
      expect(noted?.abortRequested).toBe(false);
      expect(cluster.at(node).node.getChange('').change?.text).toMatch(/will try to abort it .* as ann@ops asked$/);
    }
    // Only nodes that noted the abort can lead: the returning node has no longer log, and may not campaign.
    const back = await cluster.start(4);
    await back.node.setElections(true);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.ABORTED });
    const leader = await cluster.leader();
    await cluster.until(() => shape(leader) === '123///' || undefined);
    await put(leader, 'after');
  });

  it('is not rolled back by a noted abort if another node has led since', async () => {
    const id = await stuck();
    await abort(cluster.at(3), id);
    await cluster.at(3).node.setElections(true);
    await cluster.start(4);
    const other = await cluster.leader();
    await cluster.until(() => cluster.at(3).node.status().leader === other.id || undefined);
    await cluster.at(3).node.setElections(false);
    for (const node of [1, 2, 4]) if (node !== other.id) await cluster.at(node).node.setElections(true);
    await other.node.setElections(true);
    const leader = await cluster.leader();
    expect(leader.id).toBe(3);
    // Its first action as leader is in its log by then.
    for (const value of ['one', 'two']) await put(leader, value);
    expect(leader.node.getChange(id).change).toMatchObject({ result: ChangeResult.RUNNING, abortRequested: false });
  });
});

const addFour = { voters: sets(1, 4), peers: peers(4), stallMs: 500 };

/** A single voter with a compacted log, and the fresh node 4. Followers would look stalled when the clock jumps. */
async function leaderWithSnapshot(values: number): Promise<TestNode> {
  cluster = await MemoryCluster.bootstrapped([1]);
  await cluster.start(4);
  const leader = await cluster.leader();
  for (let i = 0; i < values; i++) await put(leader, `key-${i}`, 'x'.repeat(200_000));
  await leader.node.triggerSnapshot(0);
  return leader;
}

describe('a new voter that waits for the leader to write a snapshot', () => {
  /** The state has twelve frames. Each takes 100 ms, and then `afterFrame` runs. */
  async function leaderWithSlowDisk(afterFrame: (position: number) => void): Promise<TestNode> {
    const leader = await leaderWithSnapshot(12);
    const handle = await open(process.execPath);
    const files: FileHandle = Object.getPrototypeOf(handle);
    await handle.close();
    const { appendFile } = files;
    const spy = vi.spyOn(files, 'appendFile').mockImplementation(async function (this: FileHandle, bytes) {
      await appendFile.call(this, bytes);
      cluster.clock.nowMs += 100;
      // The leader checks its change after each turn.
      put(leader, 'meanwhile').catch(() => {});
      afterFrame((await this.stat()).size);
    });
    onTestFinished(() => spy.mockRestore());
    return leader;
  }

  it('is promoted, even if the file takes longer than the stall timeout', async () => {
    const leader = await leaderWithSlowDisk(() => {});
    await change(leader, addFour);
    expect(shape(leader)).toBe('14///');
  });

  it('stalls if the file fails again and again, and the error points to the leader', async () => {
    const leader = await leaderWithSlowDisk((position) => {
      if (position > 500_000) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    });
    await expect(change(leader, addFour)).rejects.toThrow(
      'node 4: it has not got its snapshot: see the log of the leader',
    );
  });
});

describe('a new voter whose snapshot transfers break', () => {
  /** Each transfer reports ten chunks of 100 ms, or as many as `chunksOf` says. A shorter one breaks. */
  async function leaderWithBadLink(chunksOf: (attempt: number) => number): Promise<TestNode> {
    const leader = await leaderWithSnapshot(1);
    const transport = cluster.network.ends.get(1)!;
    const send = transport.sendSnapshot.bind(transport);
    let attempt = 0;
    transport.sendSnapshot = async (message, source, onSent) => {
      const chunks = chunksOf(++attempt);
      for (let sent = 1; sent <= chunks; sent++) {
        onSent(sent);
        cluster.clock.nowMs += 100;
        // The leader checks its change after each turn.
        await put(leader, 'meanwhile');
      }
      if (chunks < 10) throw new Error('the connection was reset');
      await send(message, source, () => {});
    };
    return leader;
  }

  it.each([
    ['one breaks just before its end', (attempt: number) => (attempt === 1 ? 9 : 10)],
    ['one gets far, and two more break early', (attempt: number) => [9, 2, 2][attempt - 1] ?? 10],
  ])('is promoted if %s', async (_, chunksOf) => {
    const leader = await leaderWithBadLink(chunksOf);
    await change(leader, addFour);
    expect(shape(leader)).toBe('14///');
  });

  /** Node 4 is cut off after the first byte of its snapshot. The transfer lasts until `broken` settles. */
  async function leaderWithCutTransfer() {
    const leader = await leaderWithSnapshot(1);
    const broken = Promise.withResolvers<void>();
    cluster.network.ends.get(1)!.sendSnapshot = (_message, _source, onSent) => {
      onSent(1);
      cluster.network.cut(1, 4);
      return broken.promise;
    };
    return { leader, broken };
  }

  it('is not called stuck while its snapshot advances, although its link is down', async () => {
    const { leader, broken } = await leaderWithCutTransfer();
    const id = await begin(leader, { ...addFour, stallMs: 600_000 }, ChangePhase.CATCHING_UP);
    await cluster.until(() => leader.node.getChange(id).catchUp[0]?.snapshotBytesSent || undefined);
    cluster.clock.nowMs += 5000;
    expect(leader.node.getChange(id)).toMatchObject({ stuck: false, advice: [] });
    cluster.clock.nowMs += SNAPSHOT_STILL_MS_MAX;
    expect(leader.node.getChange(id).stuck).toBe(true);
    broken.resolve();
  });

  it('stalls from its last byte on if it is cut off, not from the failure of the transfer', async () => {
    const { leader, broken } = await leaderWithCutTransfer();
    const id = await begin(leader, { ...addFour, stallMs: 30_000 }, ChangePhase.CATCHING_UP);
    const sentBytes = () => leader.node.getChange(id).catchUp[0]?.snapshotBytesSent;
    await cluster.until(() => sentBytes() || undefined);
    const cutAtMs = cluster.clock.nowMs;
    cluster.clock.nowMs += 25_000;
    broken.reject(new Error('no answer'));
    await cluster.until(() => !sentBytes() || undefined);
    cluster.clock.nowMs += 6000;
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.FAILED });
    expect(cluster.clock.nowMs - cutAtMs).toBeLessThan(40_000);
  });

  it('stalls if they all break at the same place', async () => {
    const leader = await leaderWithBadLink(() => 3);
    await expect(change(leader, addFour)).rejects.toThrow('node 4: it has not got its snapshot');
  });

  it('stalls if it dies during the first one, although the change would wait for its start', async () => {
    const leader = await leaderWithBadLink((attempt) => (attempt === 1 ? 3 : 0));
    const id = await begin(leader, { ...addFour, waitForStart: true }, ChangePhase.CATCHING_UP);
    await cluster.until(() => leader.node.getChange(id).catchUp[0]?.snapshotBytesSent || undefined);
    await cluster.crash(4);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.FAILED });
  });
});

describe('a new voter that stalls', () => {
  it('stays a learner; the error says what it lacks, and the same request gets the same error again', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const wanted = { requestId: 'slow', voters: sets(1, 2, 3, 4), peers: peers(4), stallMs: 50 };
    const error = {
      code: 'E_CHANGE_FAILED',
      changed: 'yes',
      message: 'node 4 has made no progress for 50ms (node 4: cut); it stays a learner and does not vote',
    };
    await expect(change(leader, wanted)).rejects.toMatchObject(error);
    expect(shape(leader)).toBe('123//4/');
    expect(leader.node.getChange('slow')).toMatchObject({
      change: { result: ChangeResult.FAILED, errorCode: 'E_CHANGE_FAILED', addedLearners: [4] },
    });
    await expect(change(leader, wanted)).rejects.toMatchObject(error);
    await cluster.start(4);
    await cluster.until(() => {
      const { progress, log } = leader.node.status();
      return (
        progress.some(({ id, state, match }) => id === 4 && state === ProgressState.REPLICATE && match === log?.last) ||
        undefined
      );
    });
    const events = await change(leader, { voters: sets(1, 2, 3, 4) });
    expect(events.at(-1)).toMatchObject({ phase: ChangePhase.DONE });
  });

  it('is waited for again by a new request, and with wait_for_start until it is started', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const leader = await cluster.leader();
    const wanted = { voters: sets(1, 2), stallMs: 1000 };
    const failed = change(leader, { ...wanted, peers: peers(2), stallMs: 1 });
    await expect(failed).rejects.toMatchObject({ code: 'E_CHANGE_FAILED' });
    const id = await begin(leader, { ...wanted, waitForStart: true }, ChangePhase.CATCHING_UP);
    await cluster.until(() => leader.node.getChange(id).stillMs > wanted.stallMs + 100 || undefined);
    await cluster.start(2);
    expect(await ended(cluster, id)).toMatchObject({ result: ChangeResult.DONE });
  });

  it('is named by the calls that its change blocks, with the way out', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const leader = await cluster.leader();
    const id = await begin(
      leader,
      { voters: sets(1, 2), peers: peers(2), waitForStart: true },
      ChangePhase.CATCHING_UP,
    );
    const refusal = {
      code: 'E_CHANGE_RUNNING',
      facts: ['it waits for n2 at 127.0.0.1:7002, which does not answer'],
      hint: `start that node, or undo the change: raftctl member change abort ${id}`,
    };
    await expect(change(leader, { learners: sets(3), peers: peers(3) })).rejects.toMatchObject(refusal);
    await expect(leader.node.stepDown(0)).rejects.toMatchObject(refusal);
    expect(leader.node.getChange(id).change?.text).toBe('waiting for n2 to catch up');
  });

  it('is reported with its progress, and as required', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const leader = await cluster.leader();
    const wanted = { voters: sets(1, 2, 3, 4), learners: sets(5), peers: peers(4, 5) };
    const id = await begin(leader, wanted, ChangePhase.CATCHING_UP);
    const situation = await cluster.until(() => {
      const now = leader.node.getChange(id);
      return now.stuck ? now : undefined;
    });
    expect(situation).toMatchObject({ canAbort: true, abortObstacle: '', fromLeader: true });
    expect(situation.catchUp).toMatchObject([
      { id: 4, match: 0, required: true },
      { id: 5, match: 0, required: false },
    ]);
    expect(situation.advice[0]).toContain('start or reconnect n4 at 127.0.0.1:7004');
    // Watchers get the same report.
    for await (const event of leader.node.watchChange('')) {
      expect(event).toMatchObject({ changeId: id, phase: ChangePhase.CATCHING_UP, plan: { changeId: id } });
      break;
    }
  });
});
