import { afterEach, expect, it, vi } from 'vitest';
import { StateHashPhase } from '../../src/gen/raftctl/v1/cluster.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { StateHash } from '../../src/node/state/state-hash.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

const now = { at: 0, bytesPerSecond: 0 };
/** At the lowest allowed rate, the second slice is due only after seconds. */
const slowly = { at: 0, bytesPerSecond: 64 * 1024 };

function put(key: string, value: string) {
  const payload = KvCommand.encode({ op: { $case: 'put', value: { key, value } } }).finish();
  return cluster.onLeader(({ node }) => node.propose({ kind: CommandKind.MACHINE, payload }));
}

/** Waits for a node's final result. */
function hashOf(id: number, index: number) {
  return cluster.until(() => {
    const answer = cluster.at(id).node.stateHashes.result(index);
    const isOver = answer.phase === StateHashPhase.DONE || answer.phase === StateHashPhase.MISSED;
    return isOver ? answer : undefined;
  });
}

async function hashesOf(ids: readonly number[], index: number): Promise<string[]> {
  return (await Promise.all(ids.map((id) => hashOf(id, index)))).map(({ hash, reason }) => hash || reason);
}

it('is the same on all nodes during writes, however they flush and batch', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  let isOver = false;
  const writing = (async () => {
    for (let at = 0; !isOver; at++)
      await Promise.all([put(`a${at % 50}`, `${at}`), put('b', `"${'x'.repeat(at % 99)}"`)]);
  })();
  const found: string[] = [];
  for (let round = 0; round < 5; round++) {
    const { index } = await cluster.onLeader(({ node }) => node.stateHashes.begin(now));
    const [first, ...others] = await hashesOf([1, 2, 3], index);
    expect(first).toMatch(/^[0-9a-f]{64}$/);
    expect(others).toEqual([first, first]);
    found.push(first ?? '');
  }
  isOver = true;
  await writing;
  expect(new Set(found).size).toBe(5);
});

it('is the same on a node that installed a snapshot', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  const { id: leader } = await cluster.leader();
  const away = leader === 3 ? 2 : 3;
  await cluster.crash(away);
  for (let at = 0; at < 20; at++) await put(`key ${at}`, '1');
  await cluster.onLeader(({ node }) => node.triggerSnapshot(0));
  await cluster.start(away);
  const { index } = await cluster.onLeader(({ node }) => node.stateHashes.begin(now));
  const hashes = await hashesOf([1, 2, 3], index);
  expect(new Set(hashes).size).toBe(1);
});

it('differs if a single value differs', async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  await put('colour', '"green"');
  const { id: leader } = await cluster.leader();
  const bad = leader === 3 ? 2 : 3;
  const { store } = cluster.at(bad);
  // A state machine that reads a clock would have the same effect.
  store.beginApply().put(Buffer.from('\x01shape'), Buffer.from('round'));
  await store.write({ entries: [], applied: store.applied });
  const { index } = await cluster.onLeader(({ node }) => node.stateHashes.begin(now));
  const hashes = new Map(await Promise.all([1, 2, 3].map(async (id) => [id, (await hashOf(id, index)).hash] as const)));
  const [same, other] = [hashes.get(leader), hashes.get(bad)];
  expect([...hashes.values()].filter((hash) => hash === same)).toHaveLength(2);
  expect(other).not.toBe(same);
});

it('can be scheduled for a later index, but not for a past one', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { node, store } = await cluster.leader();
  const at = store.lastIndex() + 3;
  expect(await node.stateHashes.begin({ at, bytesPerSecond: 0 })).toEqual({ index: at });
  expect(node.stateHashes.result(at).phase).toBe(StateHashPhase.WAITING);
  await put('a', '1');
  await put('b', '2');
  expect((await hashOf(1, at)).phase).toBe(StateHashPhase.DONE);
  await put('c', '3');
  await expect(node.stateHashes.begin({ at, bytesPerSecond: 0 })).rejects.toMatchObject({ code: 'E_USAGE' });
});

it('is missed by a node that was restarted since, which says so', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { index } = await cluster.onLeader(({ node }) => node.stateHashes.begin(now));
  await hashOf(1, index);
  // The node applies and hashes unflushed entries again.
  await cluster.until(() => cluster.at(1).store.flushedApplied >= index || undefined);
  await cluster.crash(1);
  await cluster.start(1);
  expect(await hashOf(1, index)).toMatchObject({
    phase: StateHashPhase.MISSED,
    reason: expect.stringContaining('it was restarted'),
  });
});

it('runs one at a time, at the requested rate, and is cancelled when the node stops', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  for (let at = 0; at < 4; at++) await put(`key ${at}`, `"${'x'.repeat(200_000)}"`);
  const { node } = await cluster.leader();
  await expect(node.stateHashes.begin({ at: 0, bytesPerSecond: 1 })).rejects.toMatchObject({ code: 'E_USAGE' });
  const { index } = await node.stateHashes.begin(slowly);
  await cluster.until(() => node.stateHashes.result(index).bytes || undefined);
  await expect(node.stateHashes.begin(now)).rejects.toMatchObject({ code: 'E_CONFLICT', retryable: true });
  expect((await put('still', '"writable"')).index).toBeGreaterThan(index);
  await node.stop();
  expect(await hashOf(1, index)).toMatchObject({ phase: StateHashPhase.MISSED });
});

it('is cancelled and releases its view when the caller stops polling', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  for (let at = 0; at < 4; at++) await put(`key ${at}`, `"${'x'.repeat(200_000)}"`);
  const { node, store } = await cluster.leader();
  const hold = vi.spyOn(store, 'hold');
  const { index } = await node.stateHashes.begin(slowly);
  await cluster.until(() => node.stateHashes.result(index).bytes || undefined);
  const release = vi.spyOn(hold.mock.results[0]?.value, 'release');
  cluster.clock.nowMs += 6000;
  await cluster.until(() => release.mock.calls.length || undefined);
  expect(node.stateHashes.result(index)).toMatchObject({
    phase: StateHashPhase.MISSED,
    reason: expect.stringContaining('the caller stopped polling'),
  });
  expect(await node.stateHashes.begin(now)).toMatchObject({ index: expect.any(Number) });
});

it('can be replaced when the caller stops polling', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  for (let at = 0; at < 4; at++) await put(`key ${at}`, `"${'x'.repeat(200_000)}"`);
  const { node } = await cluster.leader();
  const first = await node.stateHashes.begin(slowly);
  await cluster.until(() => node.stateHashes.result(first.index).bytes || undefined);
  cluster.clock.nowMs += 4000;
  const second = await node.stateHashes.begin(now);
  expect((await hashOf(1, second.index)).phase).toBe(StateHashPhase.DONE);
  expect((await hashOf(1, first.index)).phase).toBe(StateHashPhase.MISSED);
});

it('covers the applied mark and the configuration, in any order of its sets', () => {
  const mark = {
    index: 5,
    term: 2,
    configIndex: 3,
    confState: { voters: [1, 2], learners: [3], votersOutgoing: [], learnersNext: [], autoLeave: false },
  };
  const hash = (changed: Partial<typeof mark>) => new StateHash({ ...mark, ...changed }).digest();
  const { confState } = mark;
  expect(hash({ confState: { ...confState, voters: [2, 1] } })).toBe(hash({}));
  const others = [
    hash({ index: 6 }),
    hash({ term: 3 }),
    hash({ configIndex: 4 }),
    hash({ confState: { ...confState, voters: [1], learners: [2, 3] } }),
    hash({ confState: { ...confState, autoLeave: true } }),
  ];
  expect(new Set([hash({}), ...others]).size).toBe(6);
});
