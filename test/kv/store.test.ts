import { afterEach, expect, test } from 'vitest';
import { overloaded } from '../../src/base/errors.js';
import { silentLogger } from '../../src/base/logger.js';
import { TxnRequest } from '../../src/gen/etcdserverpb/etcd.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { readRevisions } from '../../src/kv/machine/index.js';
import { KvStore, RANGE_CHUNK_BYTES } from '../../src/kv/store.js';
import { KvSweeper } from '../../src/kv/sweeper.js';
import { MemoryCluster } from '../node/memory-cluster.js';
import { bytes, everything, put, range, remove } from './machine/kv-requests.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const txn = (...success: TxnRequest['success']) => TxnRequest.create({ success });

/** With a `sequence`, each write after the first is a retry. */
async function storeOf(sequence?: number): Promise<KvStore> {
  const { node } = await cluster.leader();
  const session = sequence === undefined ? undefined : { clientId: 'me', sequence, lowestPending: 1 };
  const propose = (payload: Uint8Array) => node.propose({ kind: CommandKind.MACHINE, payload, session });
  return new KvStore(node, { propose, query: node.query });
}

test('a retry gets its whole first response, until the second round of the sweeper after a compaction', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const [store, retrying] = [await storeOf(), await storeOf(1)];
  const sweeper = new KvSweeper(cluster.at(1).node, silentLogger);
  sweeper.stop();
  await store.txn(txn(put('a', 'x'.repeat(5000)), put('b', 'y'.repeat(5000))));
  const request = txn(put('a', 'new'), range('a', 'z'), remove('b'));
  const first = JSON.stringify(await retrying.txn(request), hex);
  expect(first.length).toBeGreaterThan(30_000);
  await store.txn(txn(remove('a'), put('c')));
  await store.compact(4);
  await sweeper.round();
  expect(JSON.stringify(await retrying.txn(request), hex)).toBe(first);
  await sweeper.round();
  await expect(retrying.txn(request)).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN', changed: 'yes' });
});

/** Hides whether bytes are a `Buffer`. */
function hex(this: Record<string, unknown>, field: string, value: unknown): unknown {
  const given = this[field];
  return given instanceof Uint8Array ? Buffer.from(given).toString('hex') : value;
}

test('a lost response still says that the comparison failed, and that nothing changed', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const store = await storeOf();
  await store.txn(txn(put('a', 'x'.repeat(50_000))));
  const permits = { ask: () => Promise.reject(overloaded('full')), found() {}, untilRoom: () => undefined };
  const create = TxnRequest.create({
    compare: [{ key: Buffer.from('a') }],
    success: [put('a')],
    failure: [range('a')],
  });
  await expect(store.txn(create, { permits })).rejects.toMatchObject({
    message: expect.stringContaining('ran its failure branch'),
    changed: 'no',
  });
});

test('while reads are refused, a write still gets a small response, and only a large one is lost', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const store = await storeOf();
  const permits = {
    ask: (isSmall = false) => (isSmall ? undefined : Promise.reject(overloaded('full'))),
    found() {},
    untilRoom: () => undefined,
  };
  const echo = (length: number) =>
    store.txn(txn(put(`k${length}`, 'x'.repeat(length)), range(`k${length}`)), { permits });
  expect((await echo(20_000)).responses).toHaveLength(2);
  await expect(echo(50_000)).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN', changed: 'yes' });
});

test('keys and bounds that the database could not hold are only absent', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const store = await storeOf();
  const [longest, tooLong] = ['k'.repeat(1024), 'k'.repeat(70_000)];
  await store.txn(txn(range(tooLong), put(longest), remove(tooLong), remove(tooLong, '\0'), remove('z', 'a')));
  await store.txn(txn(remove(longest)));
  expect(await store.range({ ...everything, rangeEnd: bytes(tooLong), revision: '2' })).toMatchObject({ count: 1 });
  await expect(store.compact(2 ** 63)).rejects.toThrow('future');
});

test('a node with a low disk refuses puts, but deletes, revokes and compacts', async () => {
  cluster = await MemoryCluster.bootstrapped([1], { spaceReserveBytes: 8000, appendReserveBytes: 800 });
  const store = await storeOf();
  const { node } = cluster.at(1);
  const heard = new Set<number>();
  node.onApplied(() => heard.add(readRevisions(node.machineView()).revision));
  await store.grant('7', 5);
  await store.txn(txn(put('a'), put('b', '', { lease: '7' })));
  cluster.freeBytes.set(1, 5000);
  await cluster.until(() => node.status().space?.level === SpaceLevel.LOW || undefined);
  await expect(store.txn(txn(remove('a'), put('c')))).rejects.toMatchObject({ code: 'E_NO_SPACE' });
  await store.txn(txn(remove('a')));
  await store.compact(await store.revoke('7'));
  expect([...heard]).toEqual([1, 2, 3, 4]);
});

test('the chunks of a range show one revision through later writes, and a compaction ends them', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const store = await storeOf();
  for (const key of 'abcd') await store.txn(txn(put(key, 'x'.repeat(RANGE_CHUNK_BYTES))));
  const [chunks, overtaken] = [store.rangeChunks({ ...everything, limit: '3' }), store.rangeChunks(everything)];
  await Promise.all([chunks.next(), overtaken.next()]);
  await store.txn(txn(remove('b'), put('bb'), put('c', 'new'), put('e')));
  expect(await Array.fromAsync(chunks)).toMatchObject([
    { kvs: [{ modRevision: 3 }], more: false, count: 0 },
    { kvs: [{ modRevision: 4 }], more: true, count: 4, header: { revision: 5 } },
  ]);
  await store.compact(6);
  await expect(overtaken.next()).rejects.toThrow('required revision has been compacted');
});
