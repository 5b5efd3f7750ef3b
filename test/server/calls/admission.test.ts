import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import { ErrorDetail } from '../../../src/gen/raftctl/v1/errors.js';
import { unauthenticated } from '../../../src/server/callers/callers.js';
import { Admission, defaultAdmissionLimits, rankOf } from '../../../src/server/calls/admission.js';
import { unary, watch } from '../../../src/server/calls/handler.js';
import { Callers, Dispatcher } from '../../../src/server/index.js';
import { RecordingLogger } from '../control-server.js';

/** Only the paths matter. Calls wait until a test answers them. */
const paths = {
  put: '/raftctl.v1.KvService/Put',
  status: '/raftctl.v1.ClusterService/GetStatus',
  connect: '/raftctl.v1.TransportService/Connect',
  announce: '/raftctl.v1.MemberService/Announce',
  health: '/grpc.health.v1.Health/Check',
};
const eventsPath = '/etcdserverpb.Watch/Watch';
const watchPath = '/raftctl.v1.ClusterService/WatchStatus';

const bytes = (given: Buffer) => given;
const method = (path: string) => ({
  path,
  requestStream: false,
  responseStream: false,
  requestSerialize: bytes,
  requestDeserialize: bytes,
  responseSerialize: bytes,
  responseDeserialize: bytes,
});

let close = () => {};
afterEach(() => close());

async function start(limits: Partial<typeof defaultAdmissionLimits> = {}, bytesAtStart = 0) {
  const pacer = {
    isRefusing: false,
    spent: 0,
    spend: () => void pacer.spent++,
    runOrDefer: (run: () => void) => run(),
  };
  const refused: string[] = [];
  const memory = { bytes: bytesAtStart, reads: 0 };
  const cut: string[] = [];
  const crowd: { reason?: string } = {};
  const socket: { bytesRead?: number } = {};
  const admission = new Admission(
    {
      pacer,
      messageMemory: () => {
        memory.reads++;
        return memory.bytes;
      },
      onCall: () => crowd.reason,
      strangerBytes: () => socket.bytesRead,
      sentBytes: () => 0,
      disconnect: (from) => cut.push(from),
      onRefused: (reason) => refused.push(reason),
    },
    { ...defaultAdmissionLimits, ...limits },
  );
  const server = new Server();
  const callers = new Callers({ wallClock: Date.now });
  const dispatcher = new Dispatcher(server, { logger: new RecordingLogger(), callers, admission });
  const waiting: ((bytes?: number) => void)[] = [];
  const wait = () => new Promise<Buffer>((resolve) => waiting.push((bytes = 0) => resolve(Buffer.alloc(bytes))));
  const { connect: peerPath, ...clientPaths } = paths;
  for (const path of Object.values(clientPaths)) dispatcher.add({ call: method(path) }, { call: unary('reads', wait) });
  dispatcher.add(
    { call: { ...method(watchPath), responseStream: true } },
    { call: watch(() => new Promise(() => {})) },
  );
  const sendMuch = watch<Buffer, Buffer>((_, call) => call.send(Buffer.alloc(1024 * 1024)));
  dispatcher.add({ call: { ...method(eventsPath), responseStream: true } }, { call: sendMuch });
  dispatcher.addService(
    { call: { ...method(peerPath), requestStream: true } },
    { call: async (_: unknown, respond: (error: null, value: Buffer) => void) => respond(null, await wait()) },
  );
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  // With a small window, an unread response blocks only its own call.
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 1024 } });
  close = () => {
    session.destroy();
    server.forceShutdown();
  };
  return { admission, crowd, cut, memory, pacer, refused, session, socket, waiting };
}

function begin(session: ClientHttp2Session, path: string, more: Record<string, string> = {}): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers', ...more };
  return session.request(headers).on('error', () => {});
}

/** gRPC's empty message. */
const emptyMessage = Buffer.alloc(5);

async function ending(stream: ClientHttp2Stream): Promise<{ code: status; error: string | undefined }> {
  const headers = await new Promise<Record<string, unknown>>((resolve) => {
    stream.on('response', (given) => given['grpc-status'] !== undefined && resolve(given));
    stream.on('trailers', resolve);
    stream.resume();
  });
  const detail = headers['raftctl-error-bin'];
  const error = typeof detail === 'string' ? ErrorDetail.decode(Buffer.from(detail, 'base64')) : undefined;
  return { code: Number(headers['grpc-status']), error: error?.code };
}

function call(session: ClientHttp2Session, path: string, more: Record<string, string> = {}) {
  const stream = begin(session, path, more);
  stream.end(emptyMessage);
  return ending(stream);
}

async function until(reached: () => boolean): Promise<void> {
  while (!reached()) await nextTurn();
}

const overloaded = { code: status.RESOURCE_EXHAUSTED, error: 'E_OVERLOADED' };
const ok = { code: status.OK, error: undefined };

test('a request that the pacer defers runs later, unless its caller has gone', async () => {
  const { admission, pacer, session, waiting } = await start();
  const queued: (() => void)[] = [];
  pacer.runOrDefer = (run) => void queued.push(run);
  const [gone] = [1, 2].map(() => begin(session, paths.put).end(emptyMessage));
  await until(() => queued.length === 2);
  expect(waiting).toEqual([]);
  gone?.destroy();
  await until(() => admission.openCalls === 1);
  for (const run of queued) run();
  expect(waiting).toHaveLength(1);
});

test('refuses calls over the limit, and admits more after some have ended', async () => {
  const { admission, session, waiting, refused } = await start({ callsMax: 2 });
  const taken = [call(session, paths.put), call(session, paths.put)];
  await until(() => waiting.length === 2);
  expect(await call(session, paths.put)).toEqual(overloaded);
  expect(refused).toEqual(['this node is at its limit of 2 open calls']);
  for (const answer of waiting.splice(0)) answer();
  expect(await Promise.all(taken)).toEqual([ok, ok]);
  await until(() => admission.openCalls === 0);
  const next = call(session, paths.put);
  await until(() => waiting.length === 1);
  waiting[0]?.();
  expect(await next).toEqual(ok);
});

test('on a connection without a slot, only the calls of members are admitted', async () => {
  const { crowd, session, waiting } = await start();
  crowd.reason = 'too many connections';
  expect(await call(session, paths.status)).toEqual(overloaded);
  const announced = call(session, paths.announce);
  await until(() => waiting.length === 1);
  waiting[0]?.();
  expect(await announced).toEqual(ok);
});

test('some calls are reserved for admins under any load', async () => {
  const { session, waiting } = await start({ callsMax: 1 });
  const load = call(session, paths.put);
  await until(() => waiting.length === 1);
  const asked = call(session, paths.status);
  await until(() => waiting.length === 2);
  for (const answer of waiting) answer();
  expect(await Promise.all([load, asked])).toEqual([ok, ok]);
});

test('health checks have their own limit, and a new one evicts an old one', async () => {
  const { admission, cut, session, socket, waiting } = await start({ callsMax: 1, strangerCallsMax: 2 });
  socket.bytesRead = 0;
  const halting = Array.from({ length: 3 }, () => begin(session, paths.health));
  for (const stream of halting) stream.write(emptyMessage.subarray(0, 2));
  await until(() => cut.length === 1);
  expect(admission.openCalls).toBe(2);
  const served = [call(session, paths.health), call(session, paths.put)];
  await until(() => waiting.length === 2);
  for (const answer of waiting) answer();
  expect(await Promise.all(served)).toEqual([ok, ok]);
});

test('an evicted call leaves its connection open if that is authenticated', async () => {
  const { cut, session } = await start({ loginsMax: 1, strangerRequestMs: 60_000 });
  const evicted = ending(begin(session, paths.health));
  begin(session, paths.health);
  expect(await evicted).toMatchObject({ error: 'E_CONN_TIMEOUT' });
  expect(cut).toEqual([]);
});

test('a call that is open to anyone has little time to send its message', async () => {
  const { session } = await start({ strangerRequestMs: 50 });
  const halting = begin(session, paths.health);
  halting.write(emptyMessage.subarray(0, 2));
  expect(await ending(halting)).toEqual({ code: status.DEADLINE_EXCEEDED, error: 'E_CONN_TIMEOUT' });
});

test('a request that is completed after its deadline does not run', async () => {
  const { admission, session, waiting } = await start();
  const late = begin(session, paths.put, { 'grpc-timeout': '50m' });
  late.write(emptyMessage);
  expect(await ending(late)).toMatchObject({ code: status.DEADLINE_EXCEEDED });
  await until(() => admission.openCalls === 0);
  await new Promise((resolve) => late.end(resolve));
  // A later call on the same connection shows that the server has read the end of the first one.
  expect(await call(session, '/raftctl.v1.KvService/Unknown')).toMatchObject({ code: status.UNIMPLEMENTED });
  expect(waiting).toEqual([]);
});

test('a cancelled call is no longer counted', async () => {
  const { admission, session, waiting } = await start({ callsMax: 1 });
  const stream = begin(session, paths.put);
  stream.end(emptyMessage);
  await until(() => waiting.length === 1);
  stream.close();
  await until(() => admission.openCalls === 0);
});

test('peers do not count, and are never refused', async () => {
  const { admission, pacer, session, waiting } = await start({ callsMax: 0, adminCalls: 0 });
  pacer.isRefusing = true;
  const peer = call(session, paths.connect);
  await until(() => waiting.length === 1);
  expect(admission.openCalls).toBe(0);
  waiting[0]?.();
  expect(await peer).toEqual(ok);
  expect(pacer.spent).toBe(0);
});

test('while connections wait too long, load is refused and status calls are answered', async () => {
  const { pacer, session, waiting } = await start();
  pacer.isRefusing = true;
  expect(await call(session, paths.put)).toEqual(overloaded);
  const asked = call(session, paths.status);
  await until(() => waiting.length === 1);
  waiting[0]?.();
  expect(await asked).toEqual(ok);
  expect(pacer.spent).toBeGreaterThanOrEqual(3);
});

test('an incomplete request times out', async () => {
  const { admission, session, waiting } = await start({ requestMs: 50 });
  const halting = begin(session, paths.put);
  halting.write(Buffer.from([0, 0, 0, 0, 14, 1, 2, 3]));
  const whole = call(session, paths.status);
  expect(await ending(halting)).toEqual({ code: status.DEADLINE_EXCEEDED, error: 'E_CONN_TIMEOUT' });
  await until(() => admission.openCalls === 1);
  waiting[0]?.();
  expect(await whole).toEqual(ok);
});

test('if memory is full, only the oldest requests go on arriving, and new load is refused', async () => {
  const { admission, memory, session, waiting } = await start({
    messageMemoryMax: 1000,
    harmlessCallsMax: 0,
    arrivalsWhenFullMax: 1,
  });
  const [first, ...later] = Array.from({ length: 3 }, () => begin(session, paths.put));
  for (const stream of [first, ...later]) stream?.write(emptyMessage.subarray(0, 2));
  await until(() => admission.openCalls === 3);
  memory.bytes = 1001;
  expect(await Promise.all(later.map(ending))).toEqual([overloaded, overloaded]);
  expect(await call(session, paths.put)).toEqual(overloaded);
  expect(admission.refusalOfRead()).toMatchObject({ code: 'E_OVERLOADED', retryable: true });
  first?.end(emptyMessage.subarray(2));
  const asked = call(session, paths.status);
  await until(() => waiting.length === 2);
  for (const answer of waiting) answer();
  expect(first && (await ending(first))).toEqual(ok);
  expect(await asked).toEqual(ok);
  memory.bytes = 0;
  const retried = async () => {
    const again = await Promise.race([call(session, paths.put), until(() => waiting.length === 3).then(() => ok)]);
    return again.code === status.OK;
  };
  while (!(await retried()));
  expect(admission.refusalOfRead()).toBeUndefined();
});

test('garbage does not keep the memory full while a watch is open, but further growth does', async () => {
  const { admission, memory, session, waiting } = await start({ messageMemoryMax: 1000, harmlessCallsMax: 0 });
  begin(session, watchPath).end(emptyMessage);
  const taken = call(session, paths.put);
  await until(() => waiting.length === 1);
  memory.bytes = 1100;
  await until(() => admission.refusalOfRead() !== undefined);
  waiting[0]?.();
  expect(await taken).toEqual(ok);
  await until(() => admission.refusalOfRead() === undefined);
  expect(admission.openCalls).toBe(1);
  memory.bytes = 2001;
  await until(() => admission.refusalOfRead() !== undefined);
});

test('buffers from before the start do not count, as long as they exist', async () => {
  const { admission, memory, session } = await start({ messageMemoryMax: 1000, harmlessCallsMax: 0 }, 5000);
  begin(session, watchPath).end(emptyMessage);
  const isFullAt = async (bytes: number) => {
    Object.assign(memory, { bytes, reads: 0 });
    await until(() => memory.reads > 0);
    return admission.refusalOfRead() !== undefined;
  };
  expect([await isFullAt(6000), await isFullAt(2000), await isFullAt(3001)]).toEqual([false, false, true]);
});

test('a caller that does not read its response is disconnected, sooner if memory is full', async () => {
  const { admission, cut, memory, session, waiting } = await start({
    messageMemoryMax: 1000,
    harmlessCallsMax: 0,
    shortUnreadMs: 50,
  });
  // More than the flow control window.
  const unread = begin(session, paths.status);
  unread.end(emptyMessage);
  await until(() => waiting.length === 1);
  waiting[0]?.(1024 * 1024);
  await once(unread, 'response');
  const taken = call(session, paths.status);
  await until(() => waiting.length === 2);
  waiting[1]?.();
  expect(await taken).toEqual(ok);
  expect(cut).toEqual([]);
  memory.bytes = 1001;
  await until(() => cut.length > 0);
  expect(cut).toEqual([`127.0.0.1:${session.socket.localPort}`]);
  expect(admission.openCalls).toBe(0);
});

test('a caller that does not read its stream is disconnected only if memory is full', async () => {
  const { cut, memory, session } = await start({ messageMemoryMax: 1000, harmlessCallsMax: 0, shortUnreadMs: 1 });
  await once(begin(session, eventsPath).end(emptyMessage), 'response');
  const { reads } = memory;
  await until(() => memory.reads > reads + 1);
  expect(cut).toEqual([]);
  memory.bytes = 1001;
  await until(() => cut.length > 0);
});

test.each([
  ['keys', Object.fromEntries(Array.from({ length: 65 }, (_, at) => [`key-${at}`, 'x']))],
  ['bytes', { 'a-key': 'x'.repeat(8 * 1024) }],
])('metadata with too many %s is refused', async (_, metadata) => {
  const { session } = await start();
  await once(session, 'remoteSettings');
  expect(await call(session, paths.put, metadata)).toEqual({ code: status.RESOURCE_EXHAUSTED, error: undefined });
});

test('a call is refused before its request arrives', async () => {
  const { session } = await start({ callsMax: 0 });
  expect(await ending(begin(session, paths.put))).toEqual(overloaded);
});

test('a stranger is disconnected if its call ends with an incomplete request', async () => {
  const { cut, session, socket } = await start();
  socket.bytesRead = 0;
  begin(session, paths.health, { 'grpc-timeout': '5m' }).write(emptyMessage.subarray(0, 2));
  await until(() => cut.length === 1);
});

test.each(['ProposalService/Forward', 'MemberService/Announce'])(
  'without TLS, %s has the limits of a client, and needs no token',
  (method) => {
    const rankWith = (clusterId?: string) =>
      rankOf(`/raftctl.v1.${method}`, unauthenticated('a:1'), new Callers({ clusterId, wallClock: Date.now }));
    expect(rankWith(undefined)).toBe('client');
    expect(rankWith('0'.repeat(32))).toBe('stranger');
  },
);
