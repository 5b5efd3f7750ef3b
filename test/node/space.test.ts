import { afterEach, describe, expect, it, vi } from 'vitest';
import { whyNotReady } from '../../src/base/readiness.js';
import { ProgressState } from '../../src/gen/raftctl/v1/cluster.js';
import { EventType } from '../../src/gen/raftctl/v1/history.js';
import { ChangeMembersRequest, SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { SnapshotTemporarilyUnavailableError } from '../../src/raft/errors.js';
import { get, put } from './calls.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

const { AMPLE, LOW, FULL } = SpaceLevel;
const reserves = { spaceReserveBytes: 8000, appendReserveBytes: 800 };
const [ample, low, full] = [1_000_000_000, 5000, 500];

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const levelOf = ({ node }: TestNode) => node.status().space?.level;

/** Resolves when the node has seen this amount of free space. */
async function setFree(id: number, bytes: number, level: SpaceLevel): Promise<void> {
  cluster.freeBytes.set(id, bytes);
  await cluster.until(() => levelOf(cluster.at(id)) === level || undefined);
}

describe('a single node', () => {
  it('refuses writes below its reserve, serves reads, and resumes when space is freed', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const alone = await cluster.leader();
    await put(alone, 'a', '"before"');
    await setFree(1, low, LOW);
    await expect(put(alone, 'a', '"refused"')).rejects.toMatchObject({
      code: 'E_NO_SPACE',
      changed: 'no',
      retryable: true,
      message: expect.stringContaining('more than its reserve of 7.8 KiB'),
      hint: expect.stringContaining('free some disk space'),
    });
    expect(await get(alone, 'a', Consistency.LINEARIZABLE)).toBe('"before"');
    expect(alone.node.status().space).toMatchObject({ level: LOW, reserveBytes: 8000, appendReserveBytes: 800 });
    // Queued writes count as used space.
    expect(alone.node.status().space?.freeBytes).toBeLessThanOrEqual(low);
    expect(alone.node.status().space?.sinceMs).toBeGreaterThan(0);
    await setFree(1, ample, AMPLE);
    await put(alone, 'a', '"after"');
    expect(await get(alone, 'a', Consistency.LINEARIZABLE)).toBe('"after"');
  });

  it('takes no snapshot that would use the reserve for the log', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const { node } = await cluster.leader();
    await setFree(1, full, FULL);
    await expect(node.triggerSnapshot(0)).rejects.toMatchObject({ code: 'E_NO_SPACE', retryable: true });
    await expect(node.saveSnapshot(false)).rejects.toMatchObject({ hint: expect.stringContaining('--from ID') });
    await setFree(1, ample, AMPLE);
    expect((await node.triggerSnapshot(0)).snapshot.index).toBeGreaterThan(0);
  });

  it('streams a backup without space, and ends it if writes need the pages that it holds', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const { node } = await cluster.leader();
    await setFree(1, full, FULL);
    await using whole = await node.streamSnapshot(false);
    expect((await Array.fromAsync(whole.chunks())).length).toBeGreaterThan(2);
    await using stalled = await node.streamSnapshot(false);
    cluster.pinnedBytes = ample;
    await setFree(1, low, LOW);
    await cluster.until(() => !stalled.isHolding || undefined);
    await expect(Array.fromAsync(stalled.chunks())).rejects.toMatchObject({ code: 'E_NO_SPACE' });
  });

  it('lets go of the state if a slow backup pins much of the database, and still finishes it', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const { node } = await cluster.leader();
    await using slow = await node.streamSnapshot(false);
    cluster.pinnedBytes = 50_000_000;
    await setFree(1, ample, AMPLE);
    await cluster.until(() => !slow.isHolding || undefined);
    const chunks = await Array.fromAsync(slow.chunks(), ({ length }) => length);
    expect(chunks.reduce((sum, bytes) => sum + bytes)).toBe(slow.info.bytes);
  });

  it('takes no snapshot without space, even for a lagging peer', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const { node, store } = await cluster.leader();
    await setFree(1, full, FULL);
    await expect(node.triggerSnapshot(0)).rejects.toMatchObject({ code: 'E_NO_SPACE' });
    // The core calls this when a peer needs compacted entries.
    const needed = () => store.snapshot(1, 1);
    expect(needed).toThrow(SnapshotTemporarilyUnavailableError);
    await expect(store.snapshots.create()).rejects.toMatchObject({ code: 'E_NO_SPACE' });
    expect(store.snapshots.list()).toEqual([]);
    await setFree(1, ample, AMPLE);
    expect(needed).toThrow(SnapshotTemporarilyUnavailableError);
    await cluster.until(() => store.snapshots.list()[0] || undefined);
  });

  it('refuses the part of a burst that could fill the disk before the next measurement', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    const alone = await cluster.leader();
    cluster.freeBytes.set(1, 100_000);
    await cluster.until(() => (alone.node.status().space?.freeBytes ?? ample) <= 100_000 || undefined);
    const outcomes = await Promise.allSettled(['a', 'b', 'c'].map((key) => put(alone, key, 'x'.repeat(15_000))));
    expect(outcomes).toMatchObject([
      { status: 'fulfilled' },
      { status: 'fulfilled' },
      { reason: { code: 'E_OVERLOADED' } },
    ]);
  });

  it('resumes after a while if the free space is only just above its reserve', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    await setFree(1, low, LOW);
    await setFree(1, 8500, AMPLE);
  });

  it('detects a full disk at its start', async () => {
    cluster = await MemoryCluster.bootstrapped([1], reserves);
    await cluster.crash(1);
    cluster.freeBytes.set(1, full);
    await cluster.start(1);
    expect(levelOf(cluster.at(1))).toBe(FULL);
    await expect(put(await cluster.leader(), 'a')).rejects.toMatchObject({ code: 'E_NO_SPACE' });
  });
});

async function three() {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3], reserves);
  const leader = await cluster.leader();
  const others = [1, 2, 3].filter((id) => id !== leader.id);
  await put(leader, 'a', '"first"');
  return { leader, others: others as [number, number] };
}

/** The last log index of a node. */
const lastOf = (id: number) => cluster.at(id).node.status().log?.last ?? 0;

/** The recorded alarms of a node. */
async function alarmsOf(id: number): Promise<string[]> {
  const { node } = await cluster.leader();
  return node
    .listEvents({ since: 0, types: [EventType.ALARM], limit: 0 })
    .events.flatMap((event) => (event.node === id ? event.cause : []));
}

describe('a cluster', () => {
  it('changes its leader when the disk of the leader fills up, and records that', async () => {
    const { leader } = await three();
    await setFree(leader.id, low, LOW);
    const next = await cluster.until(() => {
      const { leader: now } = cluster.at(leader.id).node.status();
      return now !== 0 && now !== leader.id ? now : undefined;
    });
    await cluster.onLeader((now) => put(now, 'a', '"second"'));
    expect(levelOf(cluster.at(next))).toBe(AMPLE);
    // Its disk is low but not full, so it still follows.
    await cluster.until(() => lastOf(leader.id) >= lastOf(next) || undefined);
    await setFree(leader.id, ample, AMPLE);
    await untilAlarms(leader.id, 'space-ample');
    expect((await alarmsOf(leader.id)).at(0)).toBe('space-low');
  });

  it('fails a backup from a follower whose full disk keeps it from catching up', async () => {
    const { leader, others } = await three();
    await setFree(others[0], full, FULL);
    await put(leader, 'a', '"second"');
    await expect(cluster.at(others[0]).node.saveSnapshot(false)).rejects.toMatchObject({
      code: 'E_NO_SPACE',
      hint: expect.stringContaining('--from ID'),
    });
  });

  it('replaces a leader whose disk hangs, once the others can elect without it', async () => {
    const { leader, others } = await three();
    await cluster.crash(others[0]);
    const mended = Promise.withResolvers<void>();
    const write = leader.store.write.bind(leader.store);
    const hang = vi.spyOn(leader.store, 'write').mockImplementation((batch) => write(batch).then(() => mended.promise));
    const stuck = Promise.allSettled([put(leader, 'a', '"second"')]);
    await cluster.until(() => (leader.node.status().diskStalledMs ?? 0) > 5000 || undefined);
    expect(leader.node.status().leader).toBe(leader.id);
    await expect(leader.node.saveSnapshot(false)).rejects.toMatchObject({ code: 'E_DISK' });
    await cluster.start(others[0]);
    await cluster.until(() => ![0, leader.id].includes(leader.node.status().leader) || undefined);
    expect(whyNotReady(leader.node.status())).toEqual(['its disk completes no flush']);
    hang.mockRestore();
    mended.resolve();
    await stuck;
    await cluster.until(() => whyNotReady(leader.node.status()).length === 0 || undefined);
  });

  it('replaces a leader whose flushes each take longer than an election timeout', async () => {
    const { leader } = await three();
    const write = leader.store.write.bind(leader.store);
    const { electionTimeoutMs } = leader.node.status();
    const slow = vi.spyOn(leader.store, 'write').mockImplementation(async (batch) => {
      await write(batch);
      await new Promise<void>((resolve) => cluster.clock.later(resolve, 2 * electionTimeoutMs));
    });
    while (!leader.node.status().diskSlow) await put(leader, 'a');
    await cluster.until(() => ![0, leader.id].includes(leader.node.status().leader) || undefined);
    await expect(
      (await cluster.leader()).node.transferLeader(leader.id, Number.MAX_SAFE_INTEGER),
    ).rejects.toMatchObject({
      message: `node ${leader.id} does not want to lead: its disk is slow or hung`,
      hint: 'raftctl doctor',
    });
    slow.mockRestore();
  });

  it('has a follower that acknowledges nothing while its disk is full, and catches up afterwards', async () => {
    const { leader, others } = await three();
    const [filled, roomy] = others;
    await cluster.until(() => lastOf(filled) >= lastOf(leader.id) || undefined);
    await setFree(filled, full, FULL);
    const before = lastOf(filled);
    for (const value of ['"x"', '"y"', '"z"']) await put(leader, 'a', value);
    await untilAlarms(filled, 'space-full');
    expect(lastOf(filled)).toBe(before);
    expect(leader.node.status().progress.find(({ id }) => id === filled)?.match).toBe(before);
    // It still votes, so an election succeeds without one of the others.
    await cluster.crash(leader.id);
    const { id: next } = await cluster.leader();
    expect(next).toBe(roomy);
    await setFree(filled, ample, AMPLE);
    await cluster.onLeader((now) => put(now, 'a', '"after"'));
    expect(await cluster.onLeader((now) => get(now, 'a', Consistency.LINEARIZABLE))).toBe('"after"');
    await cluster.until(() => lastOf(filled) >= lastOf(roomy) || undefined);
  });

  it('refuses writes at once if no majority has space for them', async () => {
    const { leader, others } = await three();
    for (const id of others) await setFree(id, full, FULL);
    await expect(put(leader, 'a', '"lost"')).rejects.toMatchObject({
      code: 'E_NO_SPACE',
      message: expect.stringContaining('no majority has space'),
    });
    expect(await get(leader, 'a', Consistency.LINEARIZABLE)).toBe('"first"');
    await setFree(others[0], ample, AMPLE);
    await cluster.onLeader((now) => put(now, 'a', '"second"'));
  });

  it('keeps its leader and serves reads when all disks are full', async () => {
    const { leader, others } = await three();
    for (const id of [...others, leader.id]) await setFree(id, full, FULL);
    await expect(put(leader, 'a')).rejects.toMatchObject({ code: 'E_NO_SPACE' });
    expect(await get(leader, 'a', Consistency.LINEARIZABLE)).toBe('"first"');
    for (const id of [...others, leader.id]) await setFree(id, ample, AMPLE);
    await cluster.onLeader((now) => put(now, 'a', '"second"'));
    expect(await cluster.onLeader((now) => get(now, 'a', Consistency.LINEARIZABLE))).toBe('"second"');
  });

  it('keeps a leader with a full disk if a successor would need that disk too', async () => {
    const { leader, others } = await three();
    for (const id of [others[0], leader.id]) await setFree(id, 0, FULL);
    await cluster.turns(leader.id, 100);
    expect(leader.node.isLeader()).toBe(true);
    expect(await get(leader, 'a', Consistency.LINEARIZABLE)).toBe('"first"');
  });

  it('hands over only at its shutdown while a majority is full', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4, 5], reserves);
    const leader = await cluster.leader();
    await put(leader, 'a', '"first"');
    const [roomy, ...filled] = [1, 2, 3, 4, 5].filter((id) => id !== leader.id);
    for (const id of filled) await setFree(id, 0, FULL);
    await expect(leader.node.transferLeader(roomy!, undefined)).rejects.toThrow('too many disks are full');
    await setFree(leader.id, low, LOW);
    await cluster.turns(leader.id, 100);
    expect(leader.node.isLeader()).toBe(true);
    expect(await get(leader, 'a', Consistency.LINEARIZABLE)).toBe('"first"');
    await leader.node.stop();
    expect(cluster.at(roomy!).node.isLeader()).toBe(true);
  });

  it('lets a full leader hand over to a voter that reaches a majority without it', async () => {
    const { leader, others } = await three();
    cluster.network.cut(leader.id, others[1]);
    await setFree(leader.id, 0, FULL);
    await leader.node.transferLeader(others[0], undefined);
    await put(cluster.at(others[0]), 'a');
  });

  it('serves reads after an election among full disks, and still refuses writes', async () => {
    const { leader, others } = await three();
    for (const id of others) await setFree(id, 799, FULL);
    await cluster.crash(leader.id);
    expect(await cluster.onLeader((now) => get(now, 'a', Consistency.LINEARIZABLE))).toBe('"first"');
    await expect(put(await cluster.leader(), 'a')).rejects.toMatchObject({ code: 'E_NO_SPACE' });
  });

  it('writes not even the first entry of a term to the last quarter of the reserve', async () => {
    const { leader, others } = await three();
    await setFree(others[0], 199, FULL);
    const lastIndex = () => cluster.at(others[0]).node.status().log?.last;
    const before = lastIndex();
    await leader.node.transferLeader(others[1], undefined);
    await cluster.turns(others[0], 100);
    expect(lastIndex()).toBe(before);
  });

  it('installs no snapshot on a node without space for it, and offers it ever less often', async () => {
    const { leader, others } = await three();
    const [filled] = others;
    await setFree(filled, full, FULL);
    for (const value of ['"x"', '"y"']) await put(leader, 'a', value);
    // The log keeps the peer's entries for as long as the leader replicates to it.
    const progressOfFilled = () => leader.node.status().progress.find(({ id }) => id === filled);
    await cluster.until(() => progressOfFilled()?.state === ProgressState.PROBE || undefined);
    await leader.node.triggerSnapshot(0);
    await put(leader, 'a', '"z"');
    await cluster.until(
      () => leader.node.listEvents({ since: 0, types: [EventType.SNAPSHOT], limit: 0 }).events[0] || undefined,
    );
    const offeredMs: number[] = [];
    const transport = cluster.network.ends.get(leader.id)!;
    const { sendSnapshot } = transport;
    transport.sendSnapshot = (...args) => {
      offeredMs.push(cluster.clock.nowMs);
      return sendSnapshot.apply(transport, args);
    };
    await cluster.until(() => offeredMs[2]);
    const [first = 0, second = 0, third = 0] = offeredMs;
    expect(third - second).toBeGreaterThan(1.5 * (second - first));
    expect(lastOf(filled)).toBeLessThan(lastOf(leader.id));
    await setFree(filled, ample, AMPLE);
    await cluster.until(() => lastOf(filled) >= lastOf(leader.id) || undefined);
  });
});

/** Resolves when the history has this alarm for a node. */
async function untilAlarms(id: number, cause: string): Promise<void> {
  while (!(await alarmsOf(id)).includes(cause)) await cluster.turns(id, 1);
}

it('a plan does not count on a full voter, even before it lags', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3], reserves);
  const { node } = await cluster.leader();
  const { id } = node.status();
  const follower = (id % 3) + 1;
  await setFree(follower, full, FULL);
  await cluster.until(() => node.status().links.find(({ space }) => space === FULL));
  const request = ChangeMembersRequest.fromPartial({ voters: { ids: [id, follower] }, dryRun: true });
  const plan = () => node.changeMembers(request)[Symbol.asyncIterator]().next();
  const { value } = await plan();
  expect(value.plan.safety.at(-1).sets).toMatchObject([{ live: 1, needed: 2 }]);
  expect(JSON.stringify(value.plan.checks)).toContain(`n${follower} has a full disk`);

  await setFree((follower % 3) + 1, full, FULL);
  await cluster.until(() => node.status().links.every(({ space }) => space === FULL) || undefined);
  await cluster.turns(id, 2);
  await expect(plan()).rejects.toMatchObject({ code: 'E_NO_SPACE' });
});
