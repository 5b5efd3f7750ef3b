import { afterEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { StateHashPhase } from '../../src/gen/raftctl/v1/cluster.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { CommandKind, Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { readRevisions } from '../../src/kv/machine/index.js';
import { KvSweeper } from '../../src/kv/sweeper.js';
import { get, put } from '../node/calls.js';
import { MemoryCluster, type TestNode } from '../node/memory-cluster.js';

const MiB = 1024 ** 2;
const reserves = { spaceReserveBytes: 32 * MiB, appendReserveBytes: 8 * MiB };
const value = 'x'.repeat(MiB / 2);

let cluster: MemoryCluster;
let leader: TestNode;
let sweeper: KvSweeper;
afterEach(() => cluster.close());

/** Starts a cluster whose disks are unlimited, and returns its followers. */
async function start(voters: number[], keepsHistory = false): Promise<number[]> {
  cluster = await MemoryCluster.bootstrapped(voters, reserves);
  leader = await cluster.leader();
  sweeper = new KvSweeper(leader.node, silentLogger, keepsHistory);
  sweeper.stop();
  return voters.filter((id) => id !== leader.node.id);
}

/** Lets the nodes see their disks, and the leader act. */
async function round(): Promise<void> {
  for (const { store } of cluster.nodes.values()) await store.settled();
  await cluster.turns(leader.node.id, 3);
  await sweeper.relieve();
}

async function until(isDone: () => boolean): Promise<void> {
  for (let rounds = 0; rounds < 200 && !isDone(); rounds++) await round();
  expect(isDone()).toBe(true);
}

const levelOf = (id: number) => cluster.at(id).node.status().space?.level;
const compacted = () => readRevisions(leader.node.machineView()).compacted;

/** Writes new keys until the condition holds or a write is refused, and returns them. */
async function fill(isDone = () => false): Promise<string[]> {
  const keys: string[] = [];
  while (!isDone()) {
    const key = `key${keys.length}`;
    const refusal = await put(leader, key, value).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    if (refusal !== undefined) {
      expect(refusal).toMatchObject({ code: 'E_NO_SPACE' });
      break;
    }
    keys.push(key);
    await round();
  }
  return keys;
}

async function remove(keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    const payload = KvCommand.encode({ op: { $case: 'delete', value: { key } } }).finish();
    await leader.node.propose({ kind: CommandKind.MACHINE, payload });
  }
}

describe('a short disk', () => {
  it('takes writes again after a plain deletion, although its file does not shrink', async () => {
    await start([1]);
    cluster.diskBytes.set(1, 56 * MiB);
    const keys = await fill();
    expect(compacted()).toBe(0);
    await remove(keys);
    await until(() => levelOf(1) === SpaceLevel.AMPLE);
    await put(leader, 'after', value);
    expect(leader.node.status().space?.freeBytes).toBeLessThan(reserves.spaceReserveBytes * (9 / 8));
  });

  it.each([
    ['one value', value],
    ['one kilobyte', 'x'.repeat(1000)],
  ])('gives up a history of %s, if writes lack no more', async (_, deleted) => {
    await start([1]);
    await put(leader, 'key', deleted);
    cluster.freeBytes.set(1, reserves.spaceReserveBytes - deleted.length);
    await until(() => levelOf(1) === SpaceLevel.LOW);
    const { freeBytes = 0, excessBytes } = leader.node.status().space ?? {};
    expect(excessBytes).toBe(reserves.spaceReserveBytes - freeBytes);
    await remove(['key']);
    await until(() => compacted() > 0);
  });

  it('of both followers gives up a small history that stops writes', async () => {
    const followers = await start([1, 2, 3]);
    await put(leader, 'key', value);
    for (const id of followers) cluster.freeBytes.set(id, reserves.appendReserveBytes * 1.5 - value.length);
    await until(() => followers.every((id) => levelOf(id) === SpaceLevel.LOW));
    await remove(['key']);
    await until(() => compacted() > 0);
  });

  it('ends a state hash that keeps writes from reusing pages, before they stop', async () => {
    await start([1]);
    cluster.diskBytes.set(1, 56 * MiB);
    await put(leader, 'key', value);
    const { stateHashes } = leader.node;
    const { index } = await stateHashes.begin({ at: 0, bytesPerSecond: 65_536 });
    while (stateHashes.result(index).phase === StateHashPhase.RUNNING) {
      await put(leader, 'key', value);
      await round();
    }
    expect(stateHashes.result(index).reason).toContain('the disk needs the pages');
  });

  it('ends the hold of a backup whose reader has stalled, before writes stop', async () => {
    await start([1]);
    cluster.diskBytes.set(1, 56 * MiB);
    await put(leader, 'key', value);
    const { view } = await leader.node.holdMachine({});
    expect(readRevisions(view).revision).toBe(2);
    for (let bytes = 0; bytes < 56 * MiB; bytes += value.length) {
      await put(leader, 'key', value);
      await round();
    }
    expect(() => readRevisions(view)).toThrow('writes need the disk space');
  });

  it('gives up its snapshot files when they are idle', async () => {
    await start([1]);
    await fill(() => leader.store.snapshots.stateBytes > 5 * MiB);
    await leader.node.triggerSnapshot(0);
    cluster.diskBytes.set(1, 48 * MiB);
    await round();
    expect(leader.node.listSnapshots()).toHaveLength(1);
    cluster.clockAheadMs.set(1, 60_000);
    await until(() => leader.node.listSnapshots().length === 0);
  });

  it('of a follower never fills up with overwrites', async () => {
    const [follower = 0] = await start([1, 2, 3]);
    cluster.diskBytes.set(follower, 56 * MiB);
    for (let writes = 0; writes < 100; writes++) {
      await put(leader, 'key', value);
      await round();
      expect(levelOf(follower)).toBe(SpaceLevel.AMPLE);
    }
    // Only the oldest revisions have gone.
    expect(compacted()).toBeGreaterThan(50);
    expect(compacted()).toBeLessThan(95);
  });

  it('of a follower that was too full for the deletion gets its result as a snapshot', async () => {
    const [follower = 0] = await start([1, 2, 3]);
    cluster.diskBytes.set(follower, 56 * MiB);
    let fullRounds = 0;
    await remove(await fill(() => levelOf(follower) === SpaceLevel.FULL && ++fullRounds > 20));
    await put(leader, 'last', 'small');
    await until(() => levelOf(follower) !== SpaceLevel.FULL && cluster.at(follower).store.snapshots.stateBytes < MiB);
    // The database file may have grown into the journal's reserve, and never shrinks. Give that reserve back.
    // The reserve is far less than writes need, so the rest must come from the freed pages.
    cluster.diskBytes.set(follower, 56 * MiB + reserves.appendReserveBytes);
    await until(() => levelOf(follower) === SpaceLevel.AMPLE);
    expect(await get(cluster.at(follower), 'last', Consistency.LINEARIZABLE)).toBe('small');
  });

  it('of both followers stops writes while deletions still fit', async () => {
    const followers = await start([1, 2, 3]);
    for (const id of followers) cluster.diskBytes.set(id, 56 * MiB);
    const keys = await fill();
    expect(followers.map(levelOf)).toEqual([SpaceLevel.LOW, SpaceLevel.LOW]);
    await remove(keys);
    await until(() => followers.every((id) => levelOf(id) === SpaceLevel.AMPLE));
    await put(leader, 'after', value);
  });
});

describe('the history stays', () => {
  async function overwriteWith(freeBytes: number, times: number): Promise<void> {
    for (let writes = 0; writes <= times; writes++) await put(leader, 'key', value);
    cluster.freeBytes.set(1, freeBytes);
    await until(() => sweeper.historyBytes !== undefined);
    for (let rounds = 0; rounds < 4; rounds++) await round();
    expect(compacted()).toBe(0);
    expect((sweeper.historyBytes ?? 0) / value.length).toBeCloseTo(times, 1);
  }

  it('if it is a small share of the shortage', async () => {
    await start([1]);
    await overwriteWith(10 * MiB, 4);
  });

  it('while the live keys do not fit on a full follower', async () => {
    const [follower = 0] = await start([1, 2, 3]);
    const keys = await fill(() => leader.store.snapshots.stateBytes > 8 * MiB);
    await round();
    cluster.freeBytes.set(follower, 7 * MiB);
    await until(() => levelOf(follower) === SpaceLevel.FULL);
    for (let writes = 0; writes < 20; writes++) await put(leader, 'key', value);
    for (let rounds = 0; rounds < 4; rounds++) await round();
    expect(compacted()).toBe(0);
    await remove(keys);
    await until(() => compacted() > 0);
  });

  it('if the operator has chosen its length', async () => {
    await start([1], true);
    await overwriteWith(30 * MiB, 20);
  });
});
