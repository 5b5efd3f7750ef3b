import { Client, credentials, type ServiceError, status } from '@grpc/grpc-js';
import { service as healthService } from 'grpc-health-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Role } from '../../../src/gen/raftctl/v1/cluster.js';
import { healthWatchersMax } from '../../../src/server/raftctl/health.js';
import { ControlServer, failure, unary } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

const { Check, List, Watch } = healthService;
if (Check === undefined || List === undefined || Watch === undefined) throw new Error('the health service has changed');

let node: FakeNode;
let control: ControlServer;
let client: Client;
beforeEach(async () => {
  node = new FakeNode();
  control = await ControlServer.start(node);
  client = new Client(`127.0.0.1:${control.port}`, credentials.createInsecure());
});
afterEach(() => {
  client.close();
  control.stop();
});

test.each(['', 'raftctl.v1.KvService', 'raftctl.v1.ClusterService'])(
  '"%s" serves while a leader is known',
  async (service) => {
    expect(await unary(client, Check, { service })).toMatchObject({ status: 'SERVING' });
  },
);

test('follows the node and, in the end, its stop', async () => {
  const watch = client.makeServerStreamRequest(Watch.path, Watch.requestSerialize, Watch.responseDeserialize, {
    service: '',
  });
  watch.on('error', () => {});
  const next = () => new Promise<unknown>((resolve) => watch.once('data', resolve));
  expect(await next()).toMatchObject({ status: 'SERVING' });

  let change = next();
  node.change({ role: Role.CANDIDATE, leader: 0 });
  expect(await change).toMatchObject({ status: 'NOT_SERVING' });

  change = next();
  node.change({ role: Role.LEADER, leader: 1 });
  expect(await change).toMatchObject({ status: 'SERVING' });

  change = next();
  node.change({ role: Role.NONE, leader: 2 });
  expect(await change).toMatchObject({ status: 'NOT_SERVING' });

  change = next();
  node.change({ role: Role.FOLLOWER });
  expect(await change).toMatchObject({ status: 'SERVING' });

  change = next();
  const ended = new Promise<ServiceError>((resolve) => watch.once('error', resolve));
  control.services.endWatches();
  expect(await change).toMatchObject({ status: 'NOT_SERVING' });
  expect((await ended).code).toBe(status.UNAVAILABLE);
});

test('"leader" serves only while the node leads', async () => {
  const service = 'leader';
  const watch = client.makeServerStreamRequest(Watch.path, Watch.requestSerialize, Watch.responseDeserialize, {
    service,
  });
  watch.on('error', () => {});
  const next = () => new Promise<unknown>((resolve) => watch.once('data', resolve));
  expect(await next()).toEqual({ status: 'NOT_SERVING' });
  node.change({ role: Role.LEADER, leader: 1 });
  expect(await next()).toEqual({ status: 'SERVING' });

  node.change({ role: Role.FOLLOWER, leader: 2 });
  expect(await next()).toEqual({ status: 'NOT_SERVING' });
  expect(await unary(client, Check, { service })).toEqual({ status: 'NOT_SERVING' });
  expect(await unary(client, Check, { service: '' })).toEqual({ status: 'SERVING' });

  node.change({ role: Role.LEADER, leader: 1 });
  expect(await next()).toEqual({ status: 'SERVING' });
  control.services.endWatches();
  expect(await next()).toEqual({ status: 'NOT_SERVING' });
});

test('a service that is not there is NOT_FOUND', async () => {
  const { error } = await failure(unary(client, Check, { service: 'raftctl.v1.Nonsense' }));
  expect(error.code).toBe(status.NOT_FOUND);
});

test('an unknown service name is not echoed', async () => {
  const { error, detail } = await failure(unary(client, Check, { service: 'x'.repeat(1000) }));
  expect([error.code, detail?.code]).toEqual([status.NOT_FOUND, 'E_NOT_FOUND']);
  expect(error.details).not.toContain('x'.repeat(10));
  const watch = client.makeServerStreamRequest(Watch.path, Watch.requestSerialize, Watch.responseDeserialize, {
    service: 'raftctl.v1.Nonsense',
  });
  const ended = new Promise<ServiceError>((resolve) => watch.once('error', resolve));
  expect(await new Promise<unknown>((resolve) => watch.once('data', resolve))).toEqual({ status: 'SERVICE_UNKNOWN' });
  watch.cancel();
  expect((await ended).code).toBe(status.CANCELLED);
});

test('a malformed request is refused', async () => {
  for (const method of [Check, Watch]) {
    const raw = { ...method, requestSerialize: () => Buffer.from('0aff', 'hex') };
    const { error, detail } = await failure(unary(client, raw, {}));
    expect([error.code, detail?.code]).toEqual([status.INVALID_ARGUMENT, 'E_USAGE']);
  }
});

test('every service is listed', async () => {
  const { statuses } = await unary<object, { statuses: Record<string, unknown> }>(client, List, {});
  expect(statuses['raftctl.v1.KvService']).toEqual({ status: 'SERVING' });
});

test('at the limit, a new watcher evicts an old one', async () => {
  const open = () => {
    const watch = client.makeServerStreamRequest(Watch.path, Watch.requestSerialize, Watch.responseDeserialize, {
      service: 'x',
    });
    const first = new Promise<unknown>((resolve) => {
      watch.once('data', resolve);
      watch.once('error', resolve);
    });
    return { watch, first };
  };
  const watchers: ReturnType<typeof open>[] = [];
  while (watchers.length < healthWatchersMax) {
    watchers.push(open());
    expect(await watchers.at(-1)?.first).toEqual({ status: 'SERVICE_UNKNOWN' });
  }
  const ended = new Promise((resolve) => watchers[0]?.watch.once('error', resolve));
  expect(await open().first).toEqual({ status: 'SERVICE_UNKNOWN' });
  expect(await ended).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
});
