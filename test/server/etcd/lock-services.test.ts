import { on } from 'node:events';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Daemon } from '../../../src/daemon/index.js';
import {
  DeleteRangeRequest,
  KVClient,
  KVService,
  LeaseService,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { ElectionService, type LeaderResponse } from '../../../src/gen/v3electionpb/election.js';
import { LockService } from '../../../src/gen/v3lockpb/lock.js';
import { KeyQueue } from '../../../src/kv/key-queue.js';
import { KvStore } from '../../../src/kv/store.js';
import { defaultCallLimits } from '../../../src/server/calls/dispatcher.js';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { bytes, text } from '../../kv/machine/kv-requests.js';
import { unary } from '../control-server.js';
import { base64, JsonClient } from './json-client.js';

const running = new InProcessCluster();
let daemon: Daemon;
let client: KVClient;
beforeAll(async () => {
  daemon = await running.startNode(1, { bootstrap: true });
  await running.untilStatus(daemon, ({ leader }) => leader === 1);
  client = running.clientOf(KVClient, daemon);
});
afterAll(() => running.close());

const grant = async (ID = '0') => (await unary(client, LeaseService.leaseGrant, { ID, TTL: '600' })).ID;
const unlock = (key: Uint8Array) => unary(client, LockService.unlock, { key });
const campaign = (name: string, lease: string, value: string) =>
  unary(client, ElectionService.campaign, { name: bytes(name), lease, value: bytes(value) });
const range = (name: string) => ({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`) });
const pairs = async (name: string) => (await unary(client, KVService.range, RangeRequest.create(range(name)))).kvs;
/** Waits until the keys of a queue have been written this often. */
const untilWrites = (name: string, count: number) =>
  expect.poll(async () => (await pairs(name)).reduce((sum, { version }) => sum + version, 0)).toBe(count);

/** A call without a deadline. `outcome` is the key, or the text of the error. */
function lock(name: string, lease: string, through = client) {
  const { path, requestSerialize, responseDeserialize } = LockService.lock;
  const { promise: outcome, resolve } = Promise.withResolvers<string>();
  const call = through.makeUnaryRequest(
    path,
    requestSerialize,
    responseDeserialize,
    { name: bytes(name), lease },
    (error, response) => resolve(response === undefined ? `${error?.details}` : text(response.key)),
  );
  afterThisTest(() => call.cancel());
  return { outcome, cancel: () => call.cancel() };
}

/** Returns a function that waits for the next value. */
function observe(name: string) {
  const { path, requestSerialize, responseDeserialize } = ElectionService.observe;
  const stream = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, { name: bytes(name) });
  const responses: AsyncIterator<LeaderResponse[]> = on(stream, 'data');
  afterThisTest(() => stream.on('error', () => {}).cancel());
  return async () => text((await responses.next()).value[0].kv.value);
}

test("a lock has etcd's keys, and passes on in order, also from a key that a client has written itself", async () => {
  const [a, b] = [await grant('255'), await grant('-31')];
  await unary(client, KVService.put, PutRequest.create({ key: bytes('order/own') }));
  const first = lock('order', a);
  await untilWrites('order', 2);
  const second = lock('order', b);
  await untilWrites('order', 3);
  const events: string[] = [];
  for (const { outcome } of [first, second]) void outcome.then((key) => events.push(key));
  await unary(client, KVService.put, PutRequest.create({ key: bytes('order/own') }));
  await pairs('order');
  expect(events).toEqual([]);

  await unlock(bytes('order/own'));
  await first.outcome;
  expect(await lock('order', a).outcome).toBe('order/ff');
  expect(events).toEqual(['order/ff']);
  await unary(client, LeaseService.leaseRevoke, { ID: a });
  expect(await second.outcome).toBe('order/-1f');
});

test('a waiter leaves if it is cancelled or late, and fails as soon as its lease ends', async () => {
  const [holder, lease] = [await lock('leave', await grant()).outcome, await grant()];
  const cancelled = lock('leave', lease);
  await untilWrites('leave', 2);
  cancelled.cancel();
  await untilWrites('leave', 1);
  await expect(unary(client, LockService.lock, { name: bytes('leave'), lease }, 200)).rejects.toThrow();
  await untilWrites('leave', 1);

  const [expiring, candidate] = [lock('leave', lease), campaign('leave', lease, 'v').catch(({ details }) => details)];
  await untilWrites('leave', 3);
  await unary(client, LeaseService.leaseRevoke, { ID: lease });
  expect([await expiring.outcome, await candidate]).toEqual(['mutex: session is expired', 'election: not leader']);
  expect((await pairs('leave')).map(({ key }) => text(key))).toEqual([holder]);
});

test('a cancelled call does not take the place or the lock from the call that repeats it', async () => {
  const leave = vi.spyOn(KeyQueue.prototype, 'leave');
  afterThisTest(() => leave.mockRestore());
  const [holder, lease] = [await lock('repeat', await grant()).outcome, await grant()];
  const first = lock('repeat', lease);
  await untilWrites('repeat', 2);
  const second = lock('repeat', lease);
  await untilWrites('repeat', 3);
  first.cancel();
  await expect.poll(() => leave.mock.settledResults[0]?.type).toBe('fulfilled');
  await unlock(bytes(holder));
  const key = await second.outcome;

  // The write of an abandoned call arrives only now.
  const { join } = KeyQueue.prototype;
  const late = vi.spyOn(KeyQueue.prototype, 'join').mockImplementationOnce(async function (this: KeyQueue, ...args) {
    const place = await join.apply(this, args);
    await this.leave(place);
    return place;
  });
  afterThisTest(() => late.mockRestore());
  await lock('repeat', lease).outcome;
  expect((await pairs('repeat')).map((pair) => text(pair.key))).toEqual([key]);
});

test('a repeated call that is cancelled while it waits removes the key', async () => {
  const [, lease] = [await lock('both', await grant()).outcome, await grant()];
  const first = lock('both', lease);
  await untilWrites('both', 2);
  const second = lock('both', lease);
  await untilWrites('both', 3);
  second.cancel();
  expect(await first.outcome).toBe('mutex: session is expired');
});

test('a waiter is woken by a deletion of thousands of keys', async () => {
  for (let from = 0; from < 4224; from += 128) {
    const puts = Array.from({ length: 128 }, (_, at) => ({ key: bytes(`large/!${from + at}`) }));
    const success = puts.map((value) => ({ request: { $case: 'requestPut', value } as const }));
    await unary(client, KVService.txn, TxnRequest.create({ success }));
  }
  const waiter = lock('large', await grant('171'));
  await untilWrites('large', 4225);
  await unary(
    client,
    KVService.deleteRange,
    DeleteRangeRequest.create({ key: bytes('large/!'), rangeEnd: bytes('large/"') }),
  );
  expect(await waiter.outcome).toBe('large/ab');
});

test('waits fill their own limit, and the same connection can still unlock', async () => {
  const { waitsMax } = defaultCallLimits;
  defaultCallLimits.waitsMax = 130;
  afterThisTest(() => {
    defaultCallLimits.waitsMax = waitsMax;
  });
  const leases = await Promise.all(Array.from({ length: 130 }, () => grant()));
  const holder = await lock('many', '0').outcome;
  const waiters = leases.map((lease) => lock('many', lease));
  await untilWrites('many', 131);
  expect(await lock('other', '0').outcome).toBe('etcdserver: too many requests');
  const queue = (await pairs('many')).sort((a, b) => a.createRevision - b.createRevision).map(({ key }) => text(key));
  const served = [holder];
  const done = waiters.map(async ({ outcome }) => {
    const key = await outcome;
    served.push(key);
    await unlock(bytes(key));
  });
  await Promise.all([unlock(bytes(holder)), ...done]);
  expect(served).toEqual(queue);
});

test('an observer sees each value of each leader, and a leader that has resigned cannot proclaim', async () => {
  const next = observe('vote');
  const { leader } = await campaign('vote', await grant(), 'a1');
  expect(await next()).toBe('a1');
  const successor = campaign('vote', await grant(), 'b1');
  await untilWrites('vote', 2);
  const proclaim = (value: string) => unary(client, ElectionService.proclaim, { leader, value: bytes(value) });
  await Promise.all([proclaim('a2'), proclaim('a3'), unary(client, ElectionService.resign, { leader })]);
  expect([await next(), await next(), await next()]).toEqual(['a2', 'a3', 'b1']);
  const { kv } = await unary(client, ElectionService.leader, { name: bytes('vote') });
  expect((await successor).leader).toMatchObject({ key: kv?.key, rev: String(kv?.createRevision), lease: kv?.lease });

  await campaign('elsewhere', '0', 'x');
  await expect(proclaim('a4')).rejects.toMatchObject({ code: status.UNKNOWN, details: 'election: not leader' });
  await unary(client, ElectionService.resign, { leader });
  expect((await campaign('vote', kv?.lease ?? '', 'b2')).leader).toEqual((await successor).leader);
  expect(await next()).toBe('b2');
});

test('an observer that lags behind a compaction continues with the current value', async () => {
  const { leader } = await campaign('lag', await grant(), '1');
  const next = observe('lag');
  expect(await next()).toBe('1');
  const { range } = KvStore.prototype;
  const compacted = Promise.withResolvers<void>();
  const spy = vi.spyOn(KvStore.prototype, 'range').mockImplementationOnce(async function (this: KvStore, ...args) {
    await compacted.promise;
    return range.apply(this, args);
  });
  afterThisTest(() => spy.mockRestore());
  await unary(client, ElectionService.proclaim, { leader, value: bytes('2') });
  const { header } = await unary(client, ElectionService.proclaim, { leader, value: bytes('3') });
  await unary(client, KVService.compact, { revision: String(header?.revision), physical: false });
  compacted.resolve();
  expect(await next()).toBe('3');
});

test.each([
  ['lock/lock', { lease: 404 }, 'etcdserver: requested lease not found'],
  ['lock/lock', { name: base64('x'.repeat(1024)) }, 'raftctl: the key has more than 1024 bytes'],
  ['lock/unlock', {}, 'etcdserver: key is not provided'],
  ['election/campaign', { lease: 404 }, 'etcdserver: requested lease not found'],
  ['election/leader', {}, 'election: no leader'],
  ['election/proclaim', {}, '"leader" field must be provided'],
  ['election/resign', { leader: {} }, 'etcdserver: key is not provided'],
])("%s has etcd's error, also as JSON: %#", async (route, body, message) => {
  expect(await new JsonClient(daemon.address).call(`/v3/${route}`, body)).toMatchObject({
    status: 500,
    body: { code: status.UNKNOWN, message },
  });
});

test('an election works in JSON, and a request without a lease gets one', async () => {
  const json = new JsonClient(daemon.address);
  const [name, value] = [base64('json'), base64('me')];
  const { leader } = (await json.call('/v3/election/campaign', { name, value })).body;
  expect((await json.call('/v3/lease/timetolive', { ID: leader.lease })).body.grantedTTL).toBe('60');
  const next = await json.stream('/v3/election/observe', { name });
  expect((await next()).result.kv).toMatchObject({ key: leader.key, value });
  await json.call('/v3/election/proclaim', { leader: { key: leader.key, rev: leader.rev }, value: name });
  expect((await next()).result.kv).toMatchObject({ value: name, lease: leader.lease });
});

test('a node that stops ends its waits', async () => {
  await lock('stop', '0').outcome;
  const waiter = lock('stop', '0');
  await untilWrites('stop', 2);
  await daemon.stop();
  expect(await waiter.outcome).toBe('etcdserver: server stopped');
});
