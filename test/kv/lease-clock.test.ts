import { expect, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { silentLogger } from '../../src/base/logger.js';
import { PutRequest, type RequestOp, TxnRequest } from '../../src/gen/etcdserverpb/etcd.js';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { KvCommand } from '../../src/gen/raftctl/v1/kv.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { LeaseClock } from '../../src/kv/lease-clock.js';
import { readLeases, readRevisions } from '../../src/kv/machine/index.js';
import { KvStore } from '../../src/kv/store.js';
import { afterThisTest } from '../clean-up.js';
import { MemoryCluster } from '../node/memory-cluster.js';

const ended = { ttlSeconds: 0, remainingMs: 0, expiring: false };

/** The leader of three nodes, with lease 1 of ten seconds. The test sets the time of its lease clock. */
async function leaderWithLease() {
  const cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  afterThisTest(() => cluster.close());
  const { node } = await cluster.leader();
  const { propose } = node;
  const apply = (op: KvCommand['op']) =>
    propose({ kind: CommandKind.MACHINE, payload: KvCommand.encode({ op }).finish() });
  const grant = (id: string) => apply({ $case: 'grant', value: { id, ttlSeconds: 10 } });
  let nowMs = 0;
  const clock = new LeaseClock(node, silentLogger, 1000, () => nowMs);
  const tickAt = (seconds: number) => {
    nowMs = seconds * 1000;
    clock.tick();
  };
  /** Ticks at that time, and counts the leases after the expiries are applied. */
  const leasesAt = async (seconds: number) => {
    tickAt(seconds);
    await apply({ $case: 'sweep', value: 0 });
    return [...readLeases(node.machineView())].length;
  };
  /** Holds the next expiry back. Returns the function that releases it. */
  const delayExpiry = () => {
    const released = Promise.withResolvers<void>();
    vi.spyOn(node, 'propose').mockImplementationOnce((proposal) => released.promise.then(() => propose(proposal)));
    return released.resolve;
  };
  const check = async (renew: boolean, id = '1') => (await clock.check([{ id, renew }]))[0];
  const others = [...cluster.nodes.values()].map((one) => one.node).filter((one) => one !== node);
  await grant('1');
  await leasesAt(0);
  return { cluster, node, others, apply, grant, tickAt, leasesAt, delayExpiry, check };
}

test('a lease lasts its TTL from the last renewal, and asking for its time does not renew it', async () => {
  const { leasesAt, check } = await leaderWithLease();
  await leasesAt(9);
  expect(await check(true)).toEqual({ ttlSeconds: 10, remainingMs: 10_000, expiring: false });
  expect(await leasesAt(18)).toBe(1);
  expect(await check(false)).toEqual({ ttlSeconds: 10, remainingMs: 1000, expiring: false });
  expect(await leasesAt(19)).toBe(0);
  expect(await check(true)).toEqual(ended);
});

test('a lease whose expiry is proposed is not renewed, and the check does not wait for the expiry', async () => {
  const { leasesAt, delayExpiry, check } = await leaderWithLease();
  const release = delayExpiry();
  expect(await leasesAt(10)).toBe(1);
  expect(await check(true)).toEqual({ ...ended, expiring: true });
  expect(await check(false)).toEqual({ ttlSeconds: 10, remainingMs: 0, expiring: false });
  release();
  expect(await leasesAt(10)).toBe(0);
  expect(await check(true)).toEqual(ended);
});

test('a slow expiry does not delay the next one, and is not proposed twice', async () => {
  const { grant, leasesAt, delayExpiry } = await leaderWithLease();
  await grant('2');
  await leasesAt(2);
  const release = delayExpiry();
  expect([await leasesAt(10), await leasesAt(11), await leasesAt(12)]).toEqual([2, 2, 1]);
  release();
  expect(await leasesAt(12)).toBe(0);
});

test('a late expiry spares a new lease with the same id', async () => {
  const { apply, grant, leasesAt, delayExpiry } = await leaderWithLease();
  const release = delayExpiry();
  await leasesAt(10);
  await apply({ $case: 'revoke', value: { id: '1', serial: 0 } });
  await grant('1');
  release();
  expect([await leasesAt(11), await leasesAt(20), await leasesAt(21)]).toEqual([1, 1, 0]);
});

test('a leader that is deposed without knowing it renews nothing', async () => {
  const { cluster, node, others, check } = await leaderWithLease();
  cluster.clock.tickerOf(node.id).stop();
  for (const { id } of others) {
    cluster.network.silence(node.id, id);
    cluster.network.silence(id, node.id);
  }
  await cluster.until(() => others.find((one) => one.isLeader()));
  expect(node.isLeader()).toBe(true);
  const renewal = check(true).catch(() => 'refused');
  await cluster.turns(others[0]!.id, 10);
  cluster.network.heal();
  await cluster.until(() => !node.isLeader() || undefined);
  await node.stop();
  expect(await renewal).toBe('refused');
});

test('a leader that waits for a silent quorum gives every lease its full time afterwards', async () => {
  const { node, leasesAt } = await leaderWithLease();
  const awaitsQuorum = vi.spyOn(node, 'awaitsQuorum').mockReturnValue(true);
  expect([await leasesAt(9), await leasesAt(15)]).toEqual([1, 1]);
  awaitsQuorum.mockRestore();
  expect([await leasesAt(24), await leasesAt(25)]).toEqual([1, 0]);
});

test('after a renewal was stuck in the leader, other leases have three election timeouts for theirs', async () => {
  const { node, grant, leasesAt, check } = await leaderWithLease();
  await grant('2');
  await leasesAt(0);
  await leasesAt(8);
  const readIndex = node.readIndex.bind(node);
  const disk = Promise.withResolvers<void>();
  vi.spyOn(node, 'readIndex').mockImplementationOnce((...asked) => disk.promise.then(() => readIndex(...asked)));
  const renewal = check(true);
  expect([await leasesAt(9), await leasesAt(12)]).toEqual([2, 2]);
  disk.resolve();
  await renewal;
  expect([await leasesAt(14), await leasesAt(15), await leasesAt(22)]).toEqual([2, 1, 0]);
});

test('repeated waits for a quorum add at most 20 s after the last renewal', async () => {
  const { node, leasesAt, check } = await leaderWithLease();
  vi.spyOn(node, 'awaitsQuorum').mockReturnValue(true);
  await leasesAt(25);
  await check(true);
  expect([await leasesAt(40), await leasesAt(54), await leasesAt(55)]).toEqual([1, 1, 0]);
});

test('a node that leads again gives every lease its full time', async () => {
  const { cluster, node, others, leasesAt } = await leaderWithLease();
  for (const { id } of [others[0]!, node]) await cluster.onLeader((leader) => leader.node.transferLeader(id, 100));
  await cluster.until(() => node.isReadyLeader() || undefined);
  expect([await leasesAt(50), await leasesAt(59), await leasesAt(60)]).toEqual([1, 1, 0]);
});

test('the time of leases starts when a new leader has committed its first entry', async () => {
  const { cluster, node, others, tickAt, leasesAt } = await leaderWithLease();
  await node.transferLeader(others[0]!.id, 100);
  await cluster.leader();
  cluster.network.lose(MessageType.APPEND_RESPONSE, node.id);
  await others[0]!.transferLeader(node.id, 100);
  tickAt(50);
  tickAt(70);
  cluster.network.heal();
  await cluster.until(() => node.isReadyLeader() || undefined);
  expect([await leasesAt(70), await leasesAt(79), await leasesAt(80)]).toEqual([1, 1, 0]);
});

test('with full disks, a leader tries one expiry in each tick until there is space again', async () => {
  const { node, grant, leasesAt } = await leaderWithLease();
  await Promise.all(['2', '3', '4'].map(grant));
  await leasesAt(0);
  const propose = vi.spyOn(node, 'propose').mockRejectedValue(new RaftctlError('E_NO_SPACE', 'the disk is full'));
  expect([await leasesAt(10), await leasesAt(11), await leasesAt(12)]).toEqual([4, 4, 4]);
  expect(propose).toHaveBeenCalledTimes(4 + 1 + 1);
  propose.mockRestore();
  expect([await leasesAt(13), await leasesAt(14)]).toEqual([3, 0]);
});

test('an overloaded leader tries all due expiries again in the next tick', async () => {
  const { node, grant, leasesAt } = await leaderWithLease();
  await Promise.all(['2', '3', '4'].map(grant));
  await leasesAt(0);
  const propose = vi.spyOn(node, 'propose').mockRejectedValue(new RaftctlError('E_OVERLOADED', 'the inbox is full'));
  expect(await leasesAt(10)).toBe(4);
  propose.mockRestore();
  expect(await leasesAt(11)).toBe(0);
});

test('many leases expire in portions', async () => {
  const { grant, leasesAt } = await leaderWithLease();
  await Promise.all(Array.from({ length: 699 }, (_, at) => grant(String(at + 2))));
  expect([await leasesAt(0), await leasesAt(10), await leasesAt(10)]).toEqual([700, 200, 0]);
});

/** As `leaderWithLease`, and the key `a` has a lease of its own. */
async function leaderWithTtlKey() {
  const leader = await leaderWithLease();
  const { node, apply } = leader;
  const put = (ttlSeconds?: number, key = 'a') => apply({ $case: 'put', value: { key, value: 'v', ttlSeconds } });
  const txn = (...requests: RequestOp['request'][]) =>
    apply({ $case: 'txn', value: TxnRequest.encode(txnOf(requests)).finish() });
  await put(3600);
  const id = [...readLeases(node.machineView())].at(-1)!.id;
  const listed = async () =>
    (await new KvStore(node, { propose: vi.fn(), query: vi.fn() }).leases()).map(({ ID }) => ID);
  return { ...leader, put, txn, id, listed };
}

type TtlKey = Awaited<ReturnType<typeof leaderWithTtlKey>>;

const txnOf = (requests: RequestOp['request'][]) =>
  TxnRequest.create({ success: requests.map((request) => ({ request })) });
const putOf = (key: string, fields: Partial<PutRequest> = {}): RequestOp['request'] => ({
  $case: 'requestPut',
  value: PutRequest.create({ key: Buffer.from(key), ...fields }),
});
const deletionOf = (key: string, end = ''): RequestOp['request'] => ({
  $case: 'requestDeleteRange',
  value: { key: Buffer.from(key), rangeEnd: Buffer.from(end), prevKv: false },
});
const anyVersion = { condition: { $case: 'absent', value: false } } as const;

test.each<[string, (key: TtlKey) => Promise<unknown>]>([
  ['a deletion', ({ apply }) => apply({ $case: 'delete', value: { key: 'a' } })],
  ['a put', ({ put }) => put()],
  ['a swap', ({ apply }) => apply({ $case: 'compareAndSet', value: { key: 'a', value: 'w', expect: anyVersion } })],
  ['the deletion of a range', ({ txn }) => txn(deletionOf('a', 'b'))],
  ['a put in a nested transaction', ({ txn }) => txn({ $case: 'requestTxn', value: txnOf([putOf('a')]) })],
  ['a move to another lease', ({ txn }) => txn(putOf('a', { lease: '1' }))],
])('the lease of a write with a TTL ends after %s, and leaves the store at the next tick', async (_, change) => {
  const key = await leaderWithTtlKey();
  const { node, id, listed, leasesAt } = key;
  expect([await leasesAt(1), await listed()]).toEqual([2, ['1', id]]);
  await change(key);
  const { revision } = readRevisions(node.machineView());
  expect([await listed(), await key.check(false, id), await key.check(true, id)]).toEqual([['1'], ended, ended]);
  expect(await leasesAt(1)).toBe(1);
  expect(readRevisions(node.machineView()).revision).toBe(revision);
});

test('writes with a TTL to one key leave one lease', async () => {
  const { put, listed, leasesAt } = await leaderWithTtlKey();
  await Promise.all(Array.from({ length: 1200 }, () => put(3600)));
  expect(await listed()).toHaveLength(2);
  expect([await leasesAt(1), await leasesAt(1), await leasesAt(1)].at(-1)).toBe(2);
});

test('the lease of a write with a TTL lasts as long as any key has it', async () => {
  const { txn, id, leasesAt } = await leaderWithTtlKey();
  await txn(putOf('a', { ignoreLease: true }));
  expect(await leasesAt(1)).toBe(2);
  await txn(deletionOf('a'), putOf('b', { lease: id }));
  expect(await leasesAt(1)).toBe(2);
  await txn(deletionOf('b'));
  expect(await leasesAt(1)).toBe(1);
});

test('a granted lease outlasts its keys, even with an id near those of writes with a TTL', async () => {
  const { grant, txn, id, listed, leasesAt } = await leaderWithTtlKey();
  const ids = [-1n, 3n, 1000n].map((offset) => String(BigInt(id) + offset));
  for (const lease of ids) await grant(lease);
  for (const lease of ids) await txn(putOf('b', { lease }));
  await txn(deletionOf('b'));
  expect([await leasesAt(1), await listed()]).toEqual([5, ['1', id, ...ids]]);
});
