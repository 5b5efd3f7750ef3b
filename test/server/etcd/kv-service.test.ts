import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { crc32 } from 'node:zlib';
import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { expect, onTestFinished, test, vi } from 'vitest';
import KvGet from '../../../commands/kv/get.js';
import { newToken, tokenLine } from '../../../src/credentials/index.js';
import type { Daemon, DaemonOptions } from '../../../src/daemon/index.js';
import { ForwardStream } from '../../../src/daemon/relay/forward-stream.js';
import {
  type KeyValue,
  KVClient,
  KVService,
  LeaseService,
  MaintenanceService,
  PutRequest,
  type PutResponse,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeStreamResponse,
  type RequestOp,
  TxnRequest,
} from '../../../src/gen/etcdserverpb/etcd.js';
import { codecOf, type Method } from '../../../src/rpc/channels.js';
import { afterThisTest } from '../../clean-up.js';
import { runCommand } from '../../cli/run-command.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { JsonClient } from './json-client.js';

const put = (key: string, value = 'green') => PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) });
const all = RangeRequest.create({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
const txn = (...requests: RequestOp['request'][]) =>
  TxnRequest.create({ success: requests.map((request) => ({ request })) });
const tokens = { viewer: newToken(), operator: newToken() };
const refusal = (call: Promise<unknown>) =>
  call.catch(({ code, details }: ServiceError) => `${status[code]} ${details}`);

function prepare() {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const clientTokens = join(daemons.folder, 'tokens');
  const lines = [tokenLine('viewer', 'v', tokens.viewer), tokenLine('operator', 'o', tokens.operator)];
  writeFileSync(clientTokens, lines.join('\n'), { mode: 0o600 });
  const dial = (daemon: Daemon, headers: Record<string, string> = {}) => {
    const client = daemons.clientOf(KVClient, daemon);
    return <Request, Response>(method: Method<Request, Response>, request: Request) =>
      new Promise<Response>((resolve, reject) => {
        const [metadata, deadline] = [Metadata.fromHttp2Headers(headers), Date.now() + 45_000];
        client.makeUnaryRequest(...codecOf(method), request, metadata, { deadline }, (error, response) =>
          error ? reject(error) : resolve(response as Response),
        );
      });
  };
  const startAlone = (options: Partial<DaemonOptions> = {}) => daemons.startNode(1, { bootstrap: true, ...options });
  return { daemons, clientTokens, dial, startAlone };
}

test('each node takes writes, and a node without a leader says so to callers that require one', async () => {
  const { daemons, dial } = prepare();
  const nodes = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
  await daemons.bootstrapOverGrpc(nodes, undefined, 'f'.repeat(32));
  for (const [at, node] of nodes.entries()) {
    const call = dial(node);
    const header = { clusterId: '18446744073709551615', memberId: String(at + 1), revision: at + 2 };
    expect(await call(KVService.put, put('colour'))).toMatchObject({ header });
    expect(await call(KVService.range, { ...all, serializable: true })).toMatchObject({ header });
  }
  await nodes[1].stop();
  const strict = dial(nodes[0], { hasleader: 'true' });
  expect(await refusal(strict(KVService.range, all))).toBe('UNAVAILABLE etcdserver: no leader');
  expect(await refusal(strict(KVService.put, put('colour')))).toBe('UNAVAILABLE etcdserver: no leader');
  expect((await dial(nodes[0])(KVService.range, { ...all, serializable: true })).count).toBe(1);
});

test('writes that require a leader end at the cut-off, and say whether they may be applied', async () => {
  const { daemons, dial } = prepare();
  const nodes = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
  await daemons.bootstrapOverGrpc(nodes);
  // Each node opens its session with its first write.
  for (const node of nodes) await dial(node)(KVService.put, put('colour'));
  const [leader, follower] = nodes[0].relay.leader?.id === 1 ? nodes : [nodes[1], nodes[0]];
  const strict = dial(follower, { hasleader: 'true' });
  // This write is lost on its way to the leader.
  const forwarded = Promise.withResolvers<void>();
  vi.spyOn(ForwardStream.prototype, 'proposeMany').mockImplementationOnce(() => forwarded.resolve());
  const sent = refusal(strict(KVService.put, put('sent')));
  await forwarded.promise;
  await leader.stop();
  await vi.waitUntil(() => follower.relay.leader === undefined, { timeout: 30_000 });
  const unsent = [
    strict(KVService.put, put('unsent')),
    strict(KVService.deleteRange, { ...all, prevKv: false }),
    strict(KVService.txn, txn({ $case: 'requestPut', value: put('unsent') })),
    strict(KVService.compact, { revision: '1', physical: false }),
    strict(LeaseService.leaseGrant, { ID: '7', TTL: '60' }),
    strict(LeaseService.leaseRevoke, { ID: '7' }),
  ].map(refusal);
  const patient = dial(follower)(KVService.put, put('patient'));
  expect(new Set(await Promise.all(unsent))).toEqual(new Set(['UNAVAILABLE etcdserver: no leader']));
  expect(await sent).toBe('UNAVAILABLE etcdserver: request timed out');

  await daemons.startNode(nodes.indexOf(leader) + 1, { listen: leader.address });
  await patient;
  const { kvs } = await dial(follower)(KVService.range, all);
  expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(['colour', 'patient']);
});

test('a fresh node holds a write for its bootstrap, but sends clients elsewhere once it has found a cluster', async () => {
  const { daemons, dial } = prepare();
  const first = await daemons.startNode(1);
  const call = dial(first);
  const early = call(KVService.put, put('colour'));
  // The answer to a later call on the connection shows that the write has arrived.
  await call(MaintenanceService.status, {});
  await daemons.bootstrapOverGrpc([first]);
  expect(await early).toMatchObject({ header: { revision: 2 } });

  const joining = dial(await daemons.startNode(2, { join: [first.address] }));
  // A read that waits already is sent away too.
  const elsewhere = 'UNAVAILABLE there is no connection available';
  expect(await refusal(joining(KVService.range, all))).toBe(elsewhere);
  expect(await refusal(joining(KVService.put, put('colour')))).toBe(elsewhere);
});

test('a restarted node serves no local read and no watch before it has caught up', async () => {
  const { daemons, dial } = prepare();
  const nodes = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
  await daemons.bootstrapOverGrpc(nodes);
  await dial(nodes[0])(KVService.put, put('colour'));
  await Promise.all(nodes.map((node) => node.stop()));
  const first = await daemons.startNode(1, { listen: nodes[0].address });
  const watch = new JsonClient(first.address).stream('/v3/watch', { create_request: { key: 'YQ' } });
  const local = { ...all, serializable: true };
  const early = dial(first, { hasleader: 'true' })(KVService.range, local);
  expect(await refusal(early)).toBe('UNAVAILABLE etcdserver: no leader');
  expect(await Promise.race([watch, 'no answer yet'])).toBe('no answer yet');
  await daemons.startNode(2, { listen: nodes[1].address });
  expect((await dial(first)(KVService.range, local)).count).toBe(1);
  expect(await (await watch)()).toMatchObject({ result: { created: true, header: { revision: '2' } } });
});

test('a write with a timeout of 30 days succeeds', async () => {
  const { daemons, startAlone } = prepare();
  const client = daemons.clientOf(KVClient, await startAlone());
  const options = { deadline: Date.now() + 30 * 86_400_000 };
  const { header } = await promisify<PutResponse>((done) => client.put(put('colour'), new Metadata(), options, done))();
  expect(header?.revision).toBe(2);
});

test('small requests cannot copy large values without a limit', async () => {
  const { dial, startAlone } = prepare();
  const call = dial(await startAlone());
  const keys = Array.from({ length: 17 }, (_, at) => `${at}`);
  for (const key of keys) await call(KVService.put, put(key, 'x'.repeat(1_000_000)));
  const copies = keys.map((key) => ({ $case: 'requestPut' as const, value: { ...put(key, ''), ignoreValue: true } }));
  expect(await refusal(call(KVService.txn, txn(...copies)))).toBe('INVALID_ARGUMENT etcdserver: request is too large');
  const copy = () => refusal(call(KVService.txn, txn(...copies.slice(1))));
  expect(await Promise.all([copy(), copy()])).toContain('RESOURCE_EXHAUSTED etcdserver: too many requests');
  expect(await copy()).toMatchObject({ succeeded: true });
});

test('long ranges see one revision each, while writes continue', async () => {
  const { dial, startAlone } = prepare();
  const call = dial(await startAlone());
  const write = (keys: string[]) =>
    call(KVService.txn, txn(...keys.map((key) => ({ $case: 'requestPut' as const, value: put(key) }))));
  const upTo = (length: number) => Array.from({ length }, (_, at) => at);
  await Promise.all(upTo(20).map((high) => write(upTo(100).map((low) => `k${high}/${low}`))));
  await write(['a', 'z']);
  let isReading = true;
  const reads = Promise.all(upTo(4).map(() => call(KVService.range, all))).finally(() => {
    isReading = false;
  });
  while (isReading) await write(['a', 'z']);
  for (const { kvs, header } of await reads) {
    expect([kvs.length, kvs[0]?.modRevision, kvs.at(-1)?.modRevision]).toEqual([
      2002,
      header?.revision,
      header?.revision,
    ]);
  }
});

test('a viewer may read in a transaction, but not write', async () => {
  const { clientTokens, dial, startAlone } = prepare();
  const node = await startAlone({ clientTokens });
  const as = (token: string) => dial(node, { authorization: `Bearer ${token}` });
  const hidden = txn({ $case: 'requestTxn', value: txn({ $case: 'requestPut', value: put('colour') }) });
  expect(await refusal(as(tokens.viewer)(KVService.txn, hidden))).toBe(
    'PERMISSION_DENIED etcdserver: permission denied',
  );
  expect(await refusal(as(newToken())(KVService.range, all))).toBe('UNAUTHENTICATED etcdserver: invalid auth token');
  expect(await refusal(dial(node)(KVService.range, all))).toBe('INVALID_ARGUMENT etcdserver: user name is empty');
  await as(tokens.operator)(KVService.txn, hidden);
  expect((await as(tokens.viewer)(KVService.txn, txn({ $case: 'requestRange', value: all }))).header?.revision).toBe(2);
});

test("raftctl finds its own node in etcdctl's variables, and takes the password as its token", async () => {
  const { clientTokens, dial, startAlone } = prepare();
  const node = await startAlone({ clientTokens });
  await dial(node, { authorization: `Bearer ${tokens.operator}` })(KVService.put, put('colour', '7'));
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('ETCDCTL_ENDPOINTS', `http://${node.address}`);
  vi.stubEnv('ETCDCTL_USER', `v:${tokens.viewer}`);
  expect(await runCommand(KvGet, 'kv:get', ['colour'])).toMatchObject({ stdout: '7\n', stderr: '' });
  vi.stubEnv('ETCDCTL_KEEPALIVE_TIME', '30s');
  const warned = { stdout: '7\n', stderr: expect.stringContaining('ETCDCTL_KEEPALIVE_TIME does not apply') };
  expect(await runCommand(KvGet, 'kv:get', ['colour'])).toMatchObject(warned);
});

test("a limit has etcd's error if etcd has that limit, and its own message if not", async () => {
  const { dial, startAlone } = prepare();
  const call = dial(await startAlone());
  expect(await refusal(call(KVService.put, put('a', 'x'.repeat(1_600_000))))).toBe(
    'INVALID_ARGUMENT etcdserver: request is too large',
  );
  expect(await refusal(call(KVService.put, put('k'.repeat(1025))))).toBe(
    'INVALID_ARGUMENT raftctl: the key has more than 1024 bytes',
  );
});

test('a node with another state machine does not implement the API', async () => {
  const { dial, startAlone } = prepare();
  const call = dial(await startAlone({ stateMachine: 'register' }));
  expect(await refusal(call(KVService.put, put('a')))).toMatch(/^UNIMPLEMENTED .*this cluster runs register$/);
});

test('a viewer streams a range, and the merged chunks are the response of Range', async () => {
  const { daemons, clientTokens, dial, startAlone } = prepare();
  const node = await startAlone({ clientTokens });
  const call = dial(node, { token: tokens.operator });
  const client = daemons.clientOf(KVClient, node);
  const chunksOf = async (request: Partial<RangeRequest>, token = tokens.viewer) => {
    const stream = client.rangeStream({ ...all, ...request }, Metadata.fromHttp2Headers({ token }));
    return Array.fromAsync(stream, ({ rangeResponse }: RangeStreamResponse) => rangeResponse!);
  };
  for (const key of 'abcde') await call(KVService.put, put(key, key.repeat(150_000)));
  expect((await chunksOf({})).map(({ kvs }) => kvs.length)).toEqual([2, 2, 1]);
  const requests: Partial<RangeRequest>[] = [
    ...[{}, { keysOnly: true }, { countOnly: true }, { revision: '4' }, { serializable: true }],
    ...['-1', '2', '3', '5', '9223372036854775807'].map((limit) => ({ limit })),
    ...['c', 'z'].map((key) => ({ key: Buffer.from(key), rangeEnd: Buffer.of() })),
    { sortOrder: RangeRequest_SortOrder.ASCEND },
  ];
  const brief = ({ key, value, modRevision }: KeyValue) => `${key}@${modRevision} ${crc32(value)}`;
  for (const request of requests) {
    const chunks = await chunksOf(request);
    const whole = await call(KVService.range, { ...all, ...request });
    expect(chunks.flatMap(({ kvs }) => kvs).map(brief)).toEqual(whole.kvs.map(brief));
    expect({ ...chunks.pop(), kvs: [] }).toEqual({ ...whole, kvs: [] });
    for (const chunk of chunks) expect({ ...chunk, kvs: [] }).toEqual({ kvs: [], more: false, count: 0 });
  }

  const sorted = 'UNIMPLEMENTED RangeStream does not support custom sort orders';
  for (const [request, expected] of [
    [{ sortOrder: RangeRequest_SortOrder.DESCEND }, sorted],
    [{ sortTarget: RangeRequest_SortTarget.MOD }, sorted],
    [{ maxCreateRevision: '3' }, 'UNIMPLEMENTED RangeStream does not support revision filters'],
    [{ key: Buffer.of(), minModRevision: '3' }, 'INVALID_ARGUMENT etcdserver: key is not provided'],
    [{ revision: '99' }, 'OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision'],
  ] as const) {
    expect(await refusal(chunksOf(request))).toBe(expected);
  }
  expect(await refusal(chunksOf({}, newToken()))).toBe('UNAUTHENTICATED etcdserver: invalid auth token');
});
