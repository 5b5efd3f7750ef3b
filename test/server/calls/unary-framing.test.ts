import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CommandKind, ProposeRequest, ProposeResponse } from '../../../src/gen/raftctl/v1/proposal.js';
import { Callers } from '../../../src/server/callers/callers.js';
import { TokenTable } from '../../../src/server/callers/tokens.js';
import { ControlServer } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

const path = '/raftctl.v1.ProposalService/Propose';
const request = ProposeRequest.encode({ kind: CommandKind.RAW, payload: Buffer.of(7), session: undefined }).finish();

let node: FakeNode;
let control: ControlServer;
let session: ClientHttp2Session;

beforeEach(async () => {
  node = new FakeNode();
  node.propose = async ({ payload }) => ({ index: 5, term: 2, result: payload, duplicate: false });
  await start();
});
afterEach(stop);

async function start(callers?: Callers): Promise<void> {
  control = await ControlServer.start(node, callers === undefined ? {} : { callers });
  session = connect(`http://127.0.0.1:${control.port}`);
}

function stop(): void {
  session.destroy();
  control.stop();
}

function framed(message: Uint8Array, flag = 0): Buffer {
  const prefix = Buffer.from([flag, 0, 0, 0, 0]);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function begin(more: Record<string, string> = {}): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers', ...more };
  return session.request(headers).on('error', () => {});
}

/** The status and response of a call. */
async function ending(stream: ClientHttp2Stream) {
  let ended: Record<string, unknown> = {};
  const chunks: Buffer[] = [];
  stream.on('response', (headers) => {
    ended = headers;
  });
  stream.on('trailers', (trailers) => {
    ended = trailers;
  });
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  // Close our side too, even if the request is incomplete.
  stream.on('end', () => stream.close());
  await new Promise((resolve) => stream.on('close', resolve));
  const bytes = Buffer.concat(chunks);
  const response = bytes.length === 0 ? undefined : ProposeResponse.decode(bytes.subarray(5));
  return { code: Number(ended['grpc-status']), details: String(ended['grpc-message']), response };
}

function call(bytes: Buffer = framed(request), more?: Record<string, string>) {
  const stream = begin(more);
  stream.end(bytes);
  return ending(stream);
}

const answer = { index: 5, term: 2, result: Buffer.of(7), duplicate: false };

test('a request may arrive in any number of pieces', async () => {
  const stream = begin();
  const end = ending(stream);
  for (const byte of framed(request)) await new Promise((resolve) => stream.write(Buffer.of(byte), resolve));
  stream.end();
  expect(await end).toMatchObject({ code: status.OK, response: answer });
});

// A node refuses compression before the dispatcher sees the call: see test/daemon/bad-input-wire.test.ts.
test('the dispatcher accepts compression and extra metadata, but no invalid timeout', async () => {
  const zipped = framed(gzipSync(request), 1);
  expect(await call(zipped, { 'grpc-encoding': 'gzip' })).toMatchObject({ code: status.OK, response: answer });
  const timeless = await call(undefined, { 'grpc-timeout': 'soon' });
  expect(timeless).toMatchObject({ code: status.INTERNAL, details: expect.stringContaining('grpc-timeout') });
  const talkative = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`key-${at}`, 'x']));
  expect(await call(undefined, talkative)).toMatchObject({ code: status.OK });
});

test.each([
  ['nothing', Buffer.alloc(0), status.UNIMPLEMENTED],
  ['half a message', framed(request).subarray(0, -1), status.UNIMPLEMENTED],
  ['two messages', Buffer.concat([framed(request), framed(request)]), status.UNIMPLEMENTED],
  ['a compressed message without an encoding', framed(gzipSync(request), 1), status.INVALID_ARGUMENT],
  ['a malformed request', framed(Buffer.of(0xff)), status.INVALID_ARGUMENT],
  ['more than the largest message', framed(Buffer.alloc(4 * 1024 * 1024 + 1)), status.RESOURCE_EXHAUSTED],
])('a call is refused with %s', async (_, bytes, code) => {
  expect(await call(bytes)).toMatchObject({ code, response: undefined });
  await expect.poll(() => control.admission.openCalls).toBe(0);
});

test('a request that is too large is refused by its length prefix', async () => {
  const stream = begin();
  stream.write(Buffer.from([0, 0xff, 0, 0, 0]));
  expect(await ending(stream)).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
});

/** A frame of HTTP/2 on stream 1, or on none. */
function frame(type: number, flags: number, body: Buffer = Buffer.alloc(0), stream = 1): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(body.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, body]);
}

test.each([
  ['in the midst of a message', framed(request).subarray(0, 3)],
  ['after a whole message', framed(request)],
])('a call ends quietly if the caller resets it %s', async (_, bytes) => {
  const literal = (name: number[], value: string) => Buffer.from([...name, value.length, ...Buffer.from(value)]);
  // POST, http, :authority, :path, content-type, by their places in the static table of HPACK.
  const head = [Buffer.of(0x83, 0x86), literal([1], 'a'), literal([4], path), literal([15, 16], 'application/grpc')];
  const [settings, headers] = [frame(4, 0, undefined, 0), frame(1, 4, Buffer.concat(head))];
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const socket = connectSocket(control.port, '127.0.0.1').on('error', () => {});
  const release = vi.spyOn(control.admission, 'release');
  // One write, so that the reset arrives before the message is handled.
  socket.write(Buffer.concat([preface, settings, headers, frame(0, 0, bytes), frame(3, 0, Buffer.alloc(4))]));
  await vi.waitUntil(() => release.mock.calls.length > 0, { interval: 2, timeout: 20_000 });
  socket.destroy();
  expect(await call()).toMatchObject({ code: status.OK, response: answer });
});

test('a response that cannot be encoded ends the call with INTERNAL', async () => {
  node.propose = async () => ({ index: Number.NaN, term: 2, result: new Uint8Array(), duplicate: false });
  expect(await call()).toMatchObject({ code: status.INTERNAL });
});

test('a call without a valid token is denied', async () => {
  stop();
  await start(new Callers({ wallClock: Date.now, tokens: () => TokenTable.parse('', 'tokens') }));
  expect(await call()).toMatchObject({ code: status.UNAUTHENTICATED });
  expect(control.results).toEqual(['E_PERMISSION']);
  expect((await call(undefined, { authorization: 'Bearer x' })).code).toBe(status.UNAUTHENTICATED);
});

test('a call ends at its deadline, or when the caller leaves', async () => {
  const signals: AbortSignal[] = [];
  node.propose = () => new Promise(() => {});
  expect(await call(undefined, { 'grpc-timeout': '20m' })).toMatchObject({ code: status.DEADLINE_EXCEEDED });
  const halting = begin({ 'grpc-timeout': '20m' });
  halting.write(framed(request));
  expect(await ending(halting)).toMatchObject({ code: status.DEADLINE_EXCEEDED });
  node.query = (_query, _consistency, options) => {
    if (options?.signal) signals.push(options.signal);
    return new Promise(() => {});
  };
  const stream = begin({ ':path': '/raftctl.v1.ProposalService/Query' });
  stream.end(framed(Buffer.alloc(0)));
  await vi.waitUntil(() => signals.length === 1, { interval: 2, timeout: 20_000 });
  stream.close();
  await vi.waitUntil(() => signals[0]?.aborted, { interval: 2, timeout: 20_000 });
  await expect.poll(() => control.admission.openCalls).toBe(0);
});
