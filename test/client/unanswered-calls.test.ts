import { once } from 'node:events';
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { openClient } from '../../src/client/library/client.js';
import { createClient as createLibraryClient } from '../../src/client/library/index.js';
import { ClientContext } from '../../src/client/routing/context.js';
import { toSettings } from '../../src/client/routing/options.js';
import { probe } from '../../src/client/routing/survey.js';
import { EtcdConnection } from '../../src/clusters/etcd/connection.js';
import { MaintenanceService } from '../../src/gen/etcdserverpb/etcd.js';
import { HealthService } from '../../src/gen/grpc/health/v1/health.js';
import { errorOf, startTrio } from './fake-node.js';

/** The real timer of grpc-js never fires with this timeout. The tests advance a fake clock instead. */
const timeoutMs = 600_000;
const timedOut = { code: 'E_CONN_TIMEOUT', changed: 'unknown' };

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  return () => vi.useRealTimers();
});

/** Starts a server, and returns its address. */
async function serve(onCall: (stream: ServerHttp2Stream) => void): Promise<string> {
  const server = createServer().on('stream', (stream: ServerHttp2Stream) => onCall(stream.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Ends a call without a status. Servers and proxies that use grpc-go do this at the deadline. */
function resetAfter(elapsedMs: number) {
  return (stream: ServerHttp2Stream) => {
    vi.advanceTimersByTime(elapsedMs);
    stream.close(constants.NGHTTP2_CANCEL);
  };
}

async function etcdThat(onCall: (stream: ServerHttp2Stream) => void) {
  const url = `http://${await serve(onCall)}`;
  const connection = new EtcdConnection({ endpoints: [url], timeoutMs, dialTimeoutMs: timeoutMs, discover: false });
  onTestFinished(() => connection.close());
  return {
    status: () => connection.callAt(url, MaintenanceService.status, {}, timeoutMs),
    servesReads: () => connection.servesReads(url),
  };
}

test.each([
  ['just before', -1],
  ['at', 0],
  ['after', 5],
])('a reset %s the deadline is a timeout', async (_, lateMs) => {
  const etcd = await etcdThat(resetAfter(timeoutMs + lateMs));
  await expect(etcd.status()).rejects.toMatchObject(timedOut);
});

test('a reset long before the deadline is a lost connection', async () => {
  const etcd = await etcdThat(resetAfter(timeoutMs - 1000));
  await expect(etcd.status()).rejects.toMatchObject({ code: 'E_CONN_REFUSED', changed: 'unknown' });
});

test("a reset at the deadline is also a timeout for raftctl's own calls and streams", async () => {
  const address = await serve(resetAfter(timeoutMs));
  const settings = toSettings({ endpoints: [address] });
  const node = new ClientContext(settings).connect(address);
  onTestFinished(() => node.close());
  const call = node.unary(HealthService.check, { service: '' }, performance.now() + timeoutMs);
  await expect(call).rejects.toMatchObject(timedOut);
  const stream = node.serverStream(HealthService.watch, { service: '' }, performance.now() + timeoutMs);
  await expect(stream.next()).rejects.toMatchObject(timedOut);
});

test('a probe that loses its connection asks again, so that a silent node does not seem to hang up', async () => {
  let calls = 0;
  const address = await serve((stream) => (++calls === 1 ? stream.session?.destroy() : resetAfter(timeoutMs)(stream)));
  const context = new ClientContext(toSettings({ endpoints: [address], dialTimeoutMs: timeoutMs }));
  onTestFinished(() => context.close());
  expect(await probe(context, address, context.dialDeadline())).toMatchObject({ error: timedOut });
});

/** Starts a cluster whose leader drops each call after a long wait. Two attempts use up the timeout. */
async function droppingLate(method: 'get' | 'put') {
  const nodes = await startTrio();
  onTestFinished(() => nodes.forEach((node) => void node.stop()));
  nodes[0].on(method, () => {
    vi.advanceTimersByTime(0.6 * timeoutMs);
    return 'lost';
  });
  return { endpoints: [nodes[0].address], timeoutMs };
}

test('a read whose connection breaks after a long wait names the dial timeout', async () => {
  const client = openClient(await droppingLate('get'));
  onTestFinished(() => client.close());
  expect((await errorOf(client.kv.get('key'))).facts.join()).toContain('needs a longer dial timeout');
});

test('the library does not promise that a write without an answer can be repeated', async () => {
  const client = createLibraryClient(await droppingLate('put'));
  onTestFinished(() => client.close());
  expect(await errorOf(client.kv.put('key', '1'))).toMatchObject({
    code: 'E_OUTCOME_UNKNOWN',
    hint: 'a new call is a new write: read before you repeat it',
  });
});

test('the library names its own option for repeating a change without an answer', async () => {
  const nodes = await startTrio();
  onTestFinished(() => nodes.forEach((node) => void node.stop()));
  nodes[0].onStream('changeMembers', async function* () {
    vi.advanceTimersByTime(timeoutMs);
    yield new RaftctlError('E_STOPPED', 'stopping', { changed: 'unknown', retryable: true });
  });
  const client = createLibraryClient({ endpoints: [nodes[0].address], timeoutMs });
  onTestFinished(() => client.close());
  expect(await errorOf(client.changeMembers({ voters: [1, 2], requestId: 'shrink' }))).toMatchObject({
    code: 'E_OUTCOME_UNKNOWN',
    hint: 'repeat the change with requestId: "shrink" (it is not applied twice)',
  });
});

test.each([
  ['at the deadline has failed it', timeoutMs, false],
  ['early is not judged by it', 0, undefined],
])('a member whose read is reset %s', async (_, elapsedMs, serves) => {
  const etcd = await etcdThat(resetAfter(elapsedMs));
  expect(await etcd.servesReads()).toBe(serves);
});

test('a member that refuses a read for lack of a login counts as serving', async () => {
  const refusal = { 'grpc-status': '3', 'grpc-message': 'etcdserver: user name is empty' };
  const etcd = await etcdThat((stream) =>
    stream.respond({ 'content-type': 'application/grpc', ...refusal }, { endStream: true }),
  );
  expect(await etcd.servesReads()).toBe(true);
});
