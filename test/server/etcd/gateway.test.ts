import { connect } from 'node:net';
import { ChannelCredentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KVClient, KVService, RangeRequest } from '../../../src/gen/etcdserverpb/etcd.js';
import { afterThisTest } from '../../clean-up.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { unary } from '../control-server.js';
import { base64, JsonClient, untilClosed } from './json-client.js';

const running = new InProcessCluster();
let address: string;
let client: JsonClient;
beforeAll(async () => {
  const daemon = await running.startNode(1, { bootstrap: true });
  await running.untilStatus(daemon, ({ leader }) => leader === 1);
  address = daemon.address;
  client = new JsonClient(address);
});
afterAll(() => running.close());

const digits = expect.stringMatching(/^\d+$/);
const header = { cluster_id: digits, member_id: '1', revision: digits, raft_term: digits };

test('a key is written and read in the JSON of etcd, and a lease id keeps all its 64 bits', async () => {
  const [key, lease] = [base64('ship'), '9223372036854775807'];
  await client.call('/v3/lease/grant', `{"TTL": 600, "ID": ${lease}}`);
  const txn = await client.call('/v3/kv/txn', {
    compare: [{ key, target: 'CREATE', create_revision: 0 }],
    success: [{ requestPut: { key, value: '-_\n8', lease, prev_kv: null, unknown: [1] } }],
  });
  expect(txn.body).toMatchObject({ header, succeeded: true, responses: [{ response_put: {} }] });
  const pair = { key, value: '+/8=', lease, version: '1', create_revision: digits, mod_revision: digits };
  expect((await client.call('/v3beta/kv/range', { key })).body).toEqual({ header, kvs: [pair], count: '1' });
  expect((await client.call('/v3/kv/range', { key: base64('none') })).body).toEqual({ header });

  const next = await client.stream('/v3/lease/keepalive', `{"ID": ${lease}}\n{"ID": "-1"}`);
  expect(await next()).toEqual({ result: { header, ID: lease, TTL: '600' } });
  expect(await next()).toEqual({ result: { header, ID: '-1' } });
  expect(await next()).toBeNull();
});

test('a watch goes on after its request has ended, and large responses arrive whole', async () => {
  const [key, value] = [base64('large'), base64('x'.repeat(600_000))];
  const next = await client.stream('/v3/watch', { create_request: { key } });
  expect(await next()).toEqual({ result: { header, created: true } });
  await client.call('/v3/kv/put', { key, value });
  expect((await next()).result.events[0].kv.value).toBe(value);
  expect((await client.call('/v3/kv/deleterange', { key, prev_kv: true })).body.prev_kvs[0].value).toBe(value);
  expect((await next()).result.events).toEqual([{ type: 'DELETE', kv: { key, mod_revision: digits } }]);
});

test('a large response of a watch is one HTTP chunk, as etcd3gw expects', async () => {
  const key = base64('chunked');
  const { body } = await client.call('/v3/kv/put', { key, value: base64('x'.repeat(600_000)) });
  const watch = JSON.stringify({ create_request: { key, start_revision: body.header.revision } });
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: ${address}\r\nContent-Length: ${watch.length}\r\n\r\n${watch}`);
  let received = '';
  for await (const bytes of socket) {
    received += bytes;
    if (received.includes('"events"')) break;
  }
  const [, size = ''] = /\r\n(\w+)\r\n[^\n]*"events"/.exec(received) ?? [];
  expect(Number.parseInt(size, 16)).toBeGreaterThan(800_000);
});

test('a list may be larger than any request, in JSON and in gRPC', async () => {
  const value = base64('x'.repeat(900_000));
  for (const digit of '12345') await client.call('/v3/kv/put', { key: base64(`y${digit}`), value });
  expect((await client.call('/v3/kv/range', { key: base64('y'), range_end: base64('z') })).body.kvs).toHaveLength(5);
  const grpc = new KVClient(address, ChannelCredentials.createInsecure(), { 'grpc.max_receive_message_length': -1 });
  const request = RangeRequest.create({ key: Buffer.from('y'), rangeEnd: Buffer.from('z') });
  expect((await unary(grpc, KVService.range, request).finally(() => grpc.close())).kvs).toHaveLength(5);
});

test.each([
  ['etcdserver: key is not provided', 'kv/range', '', 400, 3],
  ['is a future revision', 'kv/range', { key: 'YQ', revision: 1e6 }, 400, 11],
  ['etcdserver: requested lease not found', 'kv/put', { key: 'YQ', lease: 5 }, 404, 5],
  ['bytes field key', 'kv/put', { key: 'a!' }, 400, 3],
  ['int64 field lease: 1.5', 'kv/put', { lease: 1.5 }, 400, 3],
  ['int64 field lease', 'kv/put', { lease: '9223372036854775808' }, 400, 3],
  ['bytes field value', 'kv/put', { value: 'YQ==YQ==' }, 400, 3],
  ['int64 field lease: ""', 'kv/put', { lease: '' }, 400, 3],
  ['int64 field lease: "0x10"', 'kv/put', { lease: '0x10' }, 400, 3],
  ['string field name', 'auth/authenticate', { name: '\ud800' }, 400, 3],
  ['bool field', 'kv/put', { prev_kv: 'false' }, 400, 3],
  ['is already set', 'kv/txn', { success: [{ request_put: {}, request_range: {} }] }, 400, 3],
  ['must be an array', 'kv/txn', { success: {} }, 400, 3],
  ['must be an object', 'kv/put', 'null', 400, 3],
  ['unexpected EOF', 'kv/put', '{', 400, 3],
  ['not JSON', 'kv/put', ',', 400, 3],
  ['100 levels', 'kv/txn', `${'{"success":[{"request_txn":'.repeat(60)}{}${'}]}'.repeat(60)}`, 400, 3],
  ['32768 tokens', 'kv/txn', { success: Array(20_000).fill({}) }, 400, 3],
  ['larger than 4194304 bytes', 'kv/put', ' '.repeat(5e6), 429, 8],
  ['Not Found', 'constructor', {}, 404, 5],
  ['Method Not Allowed', 'kv/range', undefined, 501, 12],
  ['etcdserver: authentication is not enabled', 'auth/authenticate', {}, 400, 9],
  ['raftctl auth token', 'auth/user/add', {}, 501, 12],
  ['raftctl member add', 'cluster/member/add', {}, 400, 9],
  ['raftctl doctor', 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }, 400, 9],
])('a refusal says "%s"', async (text, route, body, status, code) => {
  const message = expect.stringContaining(text);
  expect(await client.call(`/v3/${route}`, body)).toEqual({ status, body: { code, message, error: message } });
});

test('a stream that fails at once has the HTTP status of its error', async () => {
  const fresh = new JsonClient((await running.startNode(9)).address);
  expect(await fresh.call('/v3/maintenance/snapshot', {})).toMatchObject({
    status: 503,
    body: { error: { code: 14, message: expect.stringContaining('belongs to no cluster') } },
  });
  expect((await client.call('/v3/watch', '{}'.repeat(200))).status).toBe(400);
});

test.each([
  [{ origin: 'https://example.com', 'content-type': 'text/plain' }, 403],
  [{ origin: 'null' }, 403],
  [{ host: 'rebound.example.com:7401' }, 421],
  [{ host: '127.0.0.1.example.com' }, 421],
])('a web page can neither read nor write: %j', async (headers, status) => {
  const [browser, key] = [new JsonClient(address, { headers }), base64('page')];
  expect((await browser.call('/v3/kv/put', { key })).status).toBe(status);
  expect((await browser.call('/version')).status).toBe(status);
  const local = new JsonClient(address, { headers: { host: 'localhost:7401' } });
  expect((await local.call('/v3/kv/range', { key })).body).toEqual({ header });
});

test('a stranger is cut off if its login is slow, and refused if it is large', async () => {
  const login = 'POST /v3/auth/authenticate HTTP/1.1\r\nContent-Length: 9\r\n\r\n{';
  expect(await untilClosed(address, login)).toContain('request timed out');
  expect((await client.call('/v3/auth/authenticate', { name: 'x'.repeat(2000) })).status).toBe(429);
});

test('the pages tell the version, and whether the node has a leader', async () => {
  expect((await client.call('/version')).body).toMatchObject({ etcdserver: '3.6.0', etcdcluster: '3.6.0' });
  expect(await client.call('/health')).toEqual({ status: 200, body: { health: 'true', reason: '' } });
  const lonely = new JsonClient((await running.startNode(2)).address);
  expect(await lonely.call('/health')).toEqual({ status: 503, body: { health: 'false', reason: 'RAFT NO LEADER' } });
  expect((await lonely.call('/readyz')).status).toBe(503);
  expect((await lonely.call('/livez')).status).toBe(200);
});

test('a call without a leader ends at its deadline, with an error that clients know', async () => {
  const pair = new InProcessCluster();
  afterThisTest(() => pair.close());
  const [daemon, other] = await Promise.all([pair.startNode(1), pair.startNode(2)]);
  await pair.bootstrapOverGrpc([daemon, other]);
  await other.stop();
  const hurried = new JsonClient(daemon.address, { headers: { 'grpc-timeout': '50m' } });
  for (const verb of ['range', 'put']) {
    expect(await hurried.call(`/v3/kv/${verb}`, { key: 'YQ' })).toMatchObject({
      status: 503,
      body: { code: 14, message: 'etcdserver: request timed out' },
    });
  }
});

test('a node that stops ends its watches with an error that clients retry', async () => {
  const daemon = await running.startNode(3, { bootstrap: true });
  await running.untilStatus(daemon, ({ leader }) => leader === 3);
  const next = await new JsonClient(daemon.address).stream('/v3/watch', { create_request: { key: 'YQ' } });
  await next();
  await daemon.stop();
  expect(await next()).toMatchObject({ error: { code: 14, message: 'etcdserver: server stopped' } });
  expect(await next()).toBeNull();
});
