import { on } from 'node:events';
import { type ClientDuplexStream, Metadata } from '@grpc/grpc-js';
import { expect, test, vi } from 'vitest';
import { createClient } from '../../../src/client/library/index.js';
import type { Daemon, DaemonOptions } from '../../../src/daemon/index.js';
import {
  KVClient,
  KVService,
  LeaseClient,
  LeaseService,
  MaintenanceClient,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  TxnRequest,
  WatchClient,
  WatchCreateRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { Proposing } from '../../../src/node/calls/proposing.js';
import { Reading } from '../../../src/node/calls/reading.js';
import { ReadTurns } from '../../../src/server/calls/read-turns.js';
import { LmdbStore } from '../../../src/storage/lmdb-store.js';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { bytes, everything, put, text } from '../../kv/machine/kv-requests.js';
import { waitUntil } from '../../wait-until.js';
import { unary } from '../control-server.js';

async function start(ids: number[], options: Partial<DaemonOptions> = {}) {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const nodes = await Promise.all(ids.map((id) => daemons.startNode(id, options)));
  await daemons.bootstrapOverGrpc(nodes);
  const leader = await daemons.writeOnLeader(nodes, 'first');
  return { daemons, leader, follower: nodes.find((one) => one !== leader) as Daemon };
}

/** Returns a function that waits for the next response. */
function reader<Request, Response>(stream: ClientDuplexStream<Request, Response>): () => Promise<Response> {
  const responses = on(stream, 'data');
  afterThisTest(() => stream.on('error', () => {}).cancel());
  return async () => (await responses.next()).value?.[0];
}

async function watch(client: WatchClient, key: string) {
  const stream = client.watch();
  const next = reader(stream);
  stream.write({ requestUnion: { $case: 'createRequest', value: WatchCreateRequest.create({ key: bytes(key) }) } });
  expect(await next()).toMatchObject({ created: true });
  return next;
}

test('a long list of leases is complete, and each of its slices counts as a read', async () => {
  const { daemons, leader } = await start([1]);
  const leases = daemons.clientOf(LeaseClient, leader);
  const ids = Array.from({ length: 2100 }, (_, at) => String(at + 1));
  await Promise.all(ids.map((ID) => unary(leases, LeaseService.leaseGrant, { ID, TTL: '600' })));
  const found = vi.spyOn(ReadTurns.prototype, 'found');
  afterThisTest(() => found.mockRestore());
  const listed = await unary(leases, LeaseService.leaseLeases, {});
  expect(listed.leases.map(({ ID }) => ID).sort()).toEqual(ids.sort());
  expect(found.mock.calls.length).toBeGreaterThanOrEqual(3);
});

test('a follower renews, reports and watches a lease through a change of the leader', async () => {
  const { daemons, leader, follower } = await start([1, 2, 3]);
  const [leases, kv] = [daemons.clientOf(LeaseClient, follower), daemons.clientOf(KVClient, follower)];
  const ID = '-9223372036854775807';
  const nextEvents = await watch(daemons.clientOf(WatchClient, follower), 'lock');
  await unary(leases, LeaseService.leaseGrant, { ID, TTL: '600' });
  await unary(kv, KVService.put, PutRequest.create({ key: bytes('lock'), lease: ID }));
  const stream = leases.leaseKeepAlive();
  const next = reader(stream);
  let hasStopped = false;
  const renew = async () => {
    for (const id of [ID, '404']) stream.write({ ID: id });
    expect([await next(), await next()]).toMatchObject([{ ID, TTL: 600 }, { TTL: 0 }]);
    const time = await unary(leases, LeaseService.leaseTimeToLive, { ID, keys: true });
    expect(time).toMatchObject({ grantedTTL: 600, keys: [bytes('lock')] });
  };
  await renew();
  void leader.stop().then(() => {
    hasStopped = true;
  });
  while (!hasStopped) await renew();
  await renew();

  // The shortest TTL is 1.5 election timeouts, rounded up.
  expect(await unary(leases, LeaseService.leaseGrant, { ID: '0', TTL: '-5' })).toMatchObject({ TTL: 2 });
  await expect.poll(() => unary(leases, LeaseService.leaseLeases, {})).toMatchObject({ leases: [{ ID }] });
  await unary(leases, LeaseService.leaseRevoke, { ID });
  expect([await nextEvents(), await nextEvents()]).toMatchObject([
    { events: [{ type: 0 }] },
    { events: [{ type: 1 }] },
  ]);
  expect(await unary(leases, LeaseService.leaseTimeToLive, { ID, keys: true })).toMatchObject({ TTL: -1 });
  stream.end({ ID });
  expect(await next()).toMatchObject({ ID, TTL: 0 });
});

test('late renewals wait for the expiry of their lease, and do not block another lease on their stream', async () => {
  const { daemons, leader } = await start([1]);
  const leases = daemons.clientOf(LeaseClient, leader);
  await unary(leases, LeaseService.leaseGrant, { ID: '1', TTL: '600' });
  await unary(leases, LeaseService.leaseGrant, { ID: '2', TTL: '1' });
  const { proposeOne } = Proposing.prototype;
  const [proposed, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const spy = vi.spyOn(Proposing.prototype, 'proposeOne').mockImplementation(function (this: Proposing, proposal) {
    if (KvCommand.decode(proposal.payload).op?.$case !== 'revoke') return proposeOne.call(this, proposal);
    proposed.resolve();
    return released.promise.then(() => proposeOne.call(this, proposal));
  });
  afterThisTest(() => spy.mockRestore());
  await proposed.promise;

  const stream = leases.leaseKeepAlive();
  const next = reader(stream);
  const repeats = 3000;
  for (let sent = 0; sent < repeats; sent++) stream.write({ ID: '2' });
  stream.end({ ID: '1' });
  expect(await next()).toMatchObject({ ID: '1', TTL: 600 });
  released.resolve();
  for (let read = 0; read < repeats; read++) expect(await next()).toMatchObject({ ID: '2', TTL: 0 });
});

test('one connection carries 300 watch streams and a write, and a stop tells each to go elsewhere', async () => {
  const { daemons, leader } = await start([1]);
  const client = daemons.clientOf(WatchClient, leader);
  const watches = await Promise.all(Array.from({ length: 300 }, () => watch(client, 'a')));
  await unary(client, KVService.put, PutRequest.create({ key: bytes('a') }));
  for (const next of watches) expect((await next()).events).toHaveLength(1);
  await leader.stop();
  for (const next of watches) await expect(next()).rejects.toThrow('UNAVAILABLE: etcdserver: server stopped');
});

test('a stream ends if its client has cancelled all watches and closed its half', async () => {
  const { daemons, leader } = await start([1]);
  const stream = daemons.clientOf(WatchClient, leader).watch();
  stream.write({ requestUnion: { $case: 'createRequest', value: WatchCreateRequest.create({ key: bytes('a') }) } });
  stream.end({ requestUnion: { $case: 'cancelRequest', value: { watchId: '0' } } });
  expect(await stream.toArray()).toMatchObject([{ created: true }, { canceled: true }]);
});

test('a removed node ends its watches, and refuses calls in a way that sends them to another endpoint', async () => {
  const { daemons, leader, follower } = await start([1, 2, 3]);
  const next = await watch(daemons.clientOf(WatchClient, follower), 'a');
  const admin = createClient({ endpoints: [leader.address] });
  afterThisTest(() => admin.close());
  const ended = expect(next()).rejects.toThrow('UNAVAILABLE: there is no connection available');
  const staying = (await admin.status()).nodes.filter(({ address }) => address !== follower.address);
  await admin.changeMembers({ voters: staying.map(({ id }) => id), acceptWarnings: true });
  await ended;
  const written = unary(daemons.clientOf(KVClient, follower), KVService.put, PutRequest.create({ key: bytes('a') }));
  await expect(written).rejects.toThrow('UNAVAILABLE: there is no connection available');

  const strict = Metadata.fromHttp2Headers({ hasleader: 'true' });
  const maintenance = daemons.clientOf(MaintenanceClient, follower);
  const statusError = () => new Promise((resolve) => maintenance.status({}, strict, resolve));
  await expect.poll(statusError).toMatchObject({ details: 'etcdserver: no leader' });
  const late = daemons.clientOf(WatchClient, follower).watch(strict);
  await expect(late.toArray()).rejects.toThrow('UNAVAILABLE: there is no connection available');
});

test('a node that was removed while it was down sends watches elsewhere, until it is added again', async () => {
  const { daemons, leader, follower } = await start([1, 2, 3]);
  const { id, address } = await daemons.untilStatus(follower, () => true);
  const admin = createClient({ endpoints: [leader.address] });
  afterThisTest(() => admin.close());
  // A voter can return only if its data directory was recorded.
  await daemons.untilStatus(leader, ({ members }) => members.every(({ instance }) => instance));
  await follower.stop();
  await admin.changeMembers({ voters: [1, 2, 3].filter((other) => other !== id), acceptWarnings: true });

  const restarted = await daemons.startNode(id, { listen: address });
  const strict = Metadata.fromHttp2Headers({ hasleader: 'true' });
  const watchError = () => daemons.clientOf(WatchClient, restarted).watch(strict).toArray().catch(String);
  await expect.poll(watchError).toContain('UNAVAILABLE: there is no connection available');

  await admin.changeMembers({ voters: [1, 2, 3], peers: [{ id, address }], acceptWarnings: true });
  const kv = daemons.clientOf(KVClient, restarted);
  await expect.poll(() => unary(kv, KVService.range, everything)).toMatchObject({ count: 1 });
});

test('a follower with a full disk sends watches, reads and writes elsewhere, until it has caught up', async () => {
  const { daemons, leader, follower } = await start([1, 2, 3]);
  const [kv, leases] = [daemons.clientOf(KVClient, follower), daemons.clientOf(LeaseClient, follower)];
  const read = (serializable: boolean) => unary(kv, KVService.range, { ...everything, serializable });
  const readInTxn = (serializable: boolean) => {
    const success = [{ request: { $case: 'requestRange' as const, value: { ...everything, serializable } } }];
    return unary(kv, KVService.txn, TxnRequest.create({ success }));
  };
  const elsewhere = 'UNAVAILABLE: there is no connection available';
  const { ID } = await unary(leases, LeaseService.leaseGrant, { ID: '0', TTL: '600' });
  const keepAlive = leases.leaseKeepAlive();
  const nextRenewal = reader(keepAlive);
  const nextEvent = await watch(daemons.clientOf(WatchClient, follower), 'a');
  const ended = expect(nextEvent()).rejects.toThrow(elsewhere);
  const query = vi.spyOn(Reading.prototype, 'query').mockReturnValueOnce(new Promise(() => {}));
  afterThisTest(() => query.mockRestore());
  const interrupted = expect(readInTxn(false)).rejects.toThrow(elsewhere);
  await waitUntil(() => query.mock.calls.length > 0);

  const { id } = await daemons.untilStatus(follower, () => true);
  const disk = vi.spyOn(LmdbStore.prototype, 'freeBytes').mockImplementation(function (this: LmdbStore) {
    return this.identity.nodeId === id ? 0 : 2 ** 40;
  });
  afterThisTest(() => disk.mockRestore());
  await waitUntil(async () => (await daemons.untilStatus(follower, () => true)).space?.freeBytes === 0);
  await unary(daemons.clientOf(KVClient, leader), KVService.put, PutRequest.create({ key: bytes('a') }));
  await Promise.all([ended, interrupted]);
  await expect(read(false)).rejects.toThrow(elsewhere);
  await expect(unary(kv, KVService.put, PutRequest.create({ key: bytes('b') }))).rejects.toThrow(elsewhere);
  expect(await read(true)).toMatchObject({ count: 1 });
  expect(await readInTxn(true)).toMatchObject({ succeeded: true });
  expect(await daemons.untilStatus(follower, () => true)).toMatchObject({ applyStalled: true });
  keepAlive.write({ ID });
  expect(await nextRenewal()).toMatchObject({ TTL: 600 });

  disk.mockRestore();
  expect(await waitUntil(() => read(false).catch(() => undefined))).toMatchObject({ count: 2 });
});

test('10,000 keys come at one revision while others write, whole or in pages with exact counts', async () => {
  const { daemons, leader } = await start([1]);
  const kv = daemons.clientOf(KVClient, leader);
  const write = (keys: string[]) =>
    unary(kv, KVService.txn, TxnRequest.create({ success: keys.map((key) => put(key)) }));
  const list = (more: Partial<RangeRequest>): Promise<RangeResponse> =>
    unary(kv, KVService.range, { ...everything, key: bytes('k'), ...more });
  const keys = Array.from({ length: 10_000 }, (_, at) => `k${10_000 + at}`);
  for (let at = 0; at < keys.length; at += 125) await write(keys.slice(at, at + 125));
  let whole: RangeResponse | undefined;
  await write(['k10000', 'k19999']);
  void list({}).then((response) => {
    whole = response;
  });
  while (whole === undefined) await write(['k10000', 'k19999']);
  const revision = whole.header?.revision;
  expect(whole.kvs.map(({ key }) => text(key))).toEqual(keys);
  expect([whole.kvs[0]?.modRevision, whole.kvs.at(-1)?.modRevision]).toEqual([revision, revision]);
  for (const at of [0, 5000]) {
    await write([`k${at}new`]);
    const { kvs, count, more } = await list({ key: bytes(keys[at]!), limit: '5000', revision: String(revision) });
    expect([kvs.length, count, more]).toEqual([5000, 10_000 - at, at === 0]);
  }
});

test('old revisions are compacted, although the leader keeps restarting', async () => {
  const options = { config: { tickMs: 10, historyMs: 2000 }, keepsPort: true };
  let { daemons, leader } = await start([1], options);
  const request = RangeRequest.create({ key: bytes('first'), revision: '1' });
  const readAndRestart = async () => {
    const error = await unary(daemons.clientOf(KVClient, leader), KVService.range, request).then(() => '', String);
    await leader.stop();
    leader = await daemons.startNode(1, options);
    return error;
  };
  expect(await waitUntil(readAndRestart, { interval: 600 })).toContain('required revision has been compacted');
});

test('a node without a quorum ends and refuses the watches that need one', async () => {
  const { daemons, leader, follower } = await start([1, 2]);
  const client = daemons.clientOf(WatchClient, leader);
  const open = () =>
    client
      .watch(Metadata.fromHttp2Headers({ 'raftctl-needs-quorum': 'true' }))
      .toArray()
      .catch(String);
  const early = open();
  await watch(client, 'other');
  await follower.stop();
  expect(await early).toContain('no leader');
  expect(await open()).toContain('no leader');
  await watch(client, 'other');
});

test('the keys of a lease come whole and in order, although they are read in slices', async () => {
  const { daemons, leader } = await start([1]);
  const [kv, leases] = [daemons.clientOf(KVClient, leader), daemons.clientOf(LeaseClient, leader)];
  const keys = Array.from({ length: 2500 }, (_, at) => `k${10_000 + at}`);
  const attach = async (ID: string, names: string[]) => {
    await unary(leases, LeaseService.leaseGrant, { ID, TTL: '600' });
    const puts = names.map((key) => PutRequest.create({ key: bytes(key), lease: ID }));
    for (let at = 0; at < puts.length; at += 125) {
      const success = puts.slice(at, at + 125).map((value) => ({ request: { $case: 'requestPut', value } as const }));
      await unary(kv, KVService.txn, TxnRequest.create({ success }));
    }
  };
  await attach('1', keys);
  await attach('2', ['of another lease']);
  const answer = await unary(leases, LeaseService.leaseTimeToLive, { ID: '1', keys: true });
  expect(answer.keys.map(text)).toEqual(keys);
});
