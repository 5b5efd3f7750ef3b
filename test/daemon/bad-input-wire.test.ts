import { once } from 'node:events';
import { connect as connectPlain, type Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { KvServiceService, PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { serverOptions } from '../../src/server/connections/grpc-server.js';
import { RunningNode } from '../fuzz/running-node.js';
import { framed, WireClient, type WireEnd } from '../fuzz/wire-client.js';

/** Bad HTTP/2 and framing. All share one node, which must survive them. */
let node: RunningNode;
beforeAll(async () => {
  node = await RunningNode.start();
});
afterAll(async () => {
  await node.expectServing();
  expect(node.defect).toBeUndefined();
  await node.close();
});

const getStatus = ClusterServiceService.getStatus.path;
const put = KvServiceService.put.path;

async function call(...calls: Parameters<WireClient['call']>): Promise<WireEnd> {
  const client = await WireClient.connect(node.address);
  try {
    return await client.call(...calls);
  } finally {
    client.close();
  }
}

const pairs = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, at) => [`x-${at}`, '']));

/** A frame of HTTP/2. */
function frame(type: number, flags: number, stream: number, payload = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header.writeUInt8(type, 3);
  header.writeUInt8(flags, 4);
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

const preface = Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(4, 0, 0)]);

/** An HTTP/2 connection that has sent its preface and never reads. */
async function greeted(): Promise<Socket> {
  const [host = '', port] = node.address.split(':');
  const socket = connectPlain({ host, port: Number(port) });
  socket.on('error', () => {});
  await once(socket, 'connect');
  socket.write(preface);
  return socket;
}

describe('bad input, what is around the messages', () => {
  test.each([
    ['PINGs', () => frame(6, 0, 0, Buffer.alloc(8))],
    ['SETTINGS', () => frame(4, 0, 0)],
    ['CONTINUATIONs', (at: number) => frame(at === 0 ? 1 : 9, 0, 1, Buffer.alloc(1000))],
  ])('%s without end and without reading: the connection is dropped', async (_, next) => {
    const socket = await greeted();
    const closed = new Promise((resolve) => socket.once('close', resolve));
    for (let at = 0; at < 20_000 && !socket.destroyed; at++) socket.write(next(at));
    socket.resume();
    await closed;
    await node.expectServing();
  });

  test('a silent connection is pinged, and closed if it stays idle', () => {
    expect(serverOptions).toMatchObject({
      'grpc.keepalive_time_ms': 30_000,
      'grpc.keepalive_timeout_ms': 120_000,
      'grpc.max_connection_idle_ms': 300_000,
    });
  });

  test.each([
    ['metadata of 20 KB', { 'x-large': 'x'.repeat(20_000) }, status.RESOURCE_EXHAUSTED],
    ['a hundred pairs of metadata', pairs(100), status.RESOURCE_EXHAUSTED],
    ['metadata of 70 KB', { 'x-large': 'x'.repeat(70_000) }, undefined],
    ['metadata of 200 KB', { 'x-large': 'x'.repeat(200_000) }, undefined],
    ['a thousand pairs of metadata', pairs(1000), undefined],
  ])('%s: the call is refused or reset', async (_, headers, code) => {
    const end = await call({ path: getStatus, messages: [Buffer.alloc(0)], headers, timeoutMs: 20_000 });
    expect([end.grpcStatus, end.answerBytes, end.hung]).toEqual([code, 0, false]);
  });

  test.each([
    ['GET', { ':method': 'GET' }],
    ['a body of another kind', { 'content-type': 'text/html' }],
  ])('%s has no answer', async (_, headers) => {
    const end = await call({ path: getStatus, headers, timeoutMs: 20_000 });
    expect([end.grpcStatus === status.OK, end.answerBytes, end.hung]).toEqual([false, 0, false]);
  });

  test.each([
    ['a time that is none', { 'grpc-timeout': 'zzz' }, status.INTERNAL],
    ['a time of no length', { 'grpc-timeout': '0m' }, status.DEADLINE_EXCEEDED],
  ])('%s ends the call', async (_, headers, code) => {
    const end = await call({ path: getStatus, neverEnds: true, headers, timeoutMs: 20_000 });
    expect([end.grpcStatus, end.hung]).toEqual([code, false]);
  });

  const full = Buffer.from(PutRequest.encode(PutRequest.fromPartial({ key: 'bad-input-13', value: '1' })).finish());
  const lie = (bytes: number) => {
    const prefixed = framed(full);
    prefixed.writeUInt32BE(bytes, 1);
    return prefixed;
  };
  test.each([
    ['a message of two gigabytes', lie(2 ** 31), {}, status.RESOURCE_EXHAUSTED],
    ['a message that is longer than its call', lie(full.length + 1), {}, undefined],
    ['two messages where there is one', Buffer.concat([framed(full), framed(full)]), {}, undefined],
    [
      'two million fields',
      framed(Buffer.concat([full, Buffer.alloc(4e6, '7800', 'hex')])),
      {},
      status.INVALID_ARGUMENT,
    ],
    ['GET with a message', framed(full), { ':method': 'GET' }, undefined],
    ['PUT with a message', framed(full), { ':method': 'PUT' }, undefined],
    ['a compressed flag without an encoding', framed(full, true), {}, undefined],
    ['a compression that is not known', framed(full, true), { 'grpc-encoding': 'br' }, status.UNIMPLEMENTED],
    ['bytes that do not unpack', framed(full, true), { 'grpc-encoding': 'gzip' }, status.UNIMPLEMENTED],
    [
      'a gigabyte in a megabyte',
      framed(gzipSync(Buffer.alloc(64 * 1024 * 1024)), true),
      { 'grpc-encoding': 'gzip' },
      status.UNIMPLEMENTED,
    ],
  ])('%s changes nothing and ends', async (_, raw, headers, code) => {
    const end = await call({ path: put, raw, headers, timeoutMs: 20_000 });
    expect(end.hung).toBe(false);
    if (code !== undefined) expect(end.grpcStatus).toBe(code);
    const kept = await node.get('bad-input-13');
    expect(kept).toBeUndefined();
  });

  test('a name of metadata with upper case, and a line break in a value, end the connection or the call', async () => {
    for (const [name, value] of [
      ['X-Upper', 'x'],
      ['x-break', 'a\r\nb: c'],
    ] as const) {
      const socket = await greeted();
      const literal = (text: string) => Buffer.concat([Buffer.from([text.length]), Buffer.from(text)]);
      const pairs = [
        [':method', 'POST'],
        [':scheme', 'http'],
        [':path', getStatus],
        ['content-type', 'application/grpc'],
        ['te', 'trailers'],
        [name, value],
      ].map(([key = '', text = '']) => Buffer.concat([Buffer.from([0]), literal(key), literal(text)]));
      socket.write(frame(1, 5, 1, Buffer.concat(pairs)));
      const answers: Buffer[] = [];
      socket.on('data', (bytes: Buffer) => answers.push(bytes));
      // RST_STREAM (3) of the call, or GOAWAY (7) and the end.
      while (!socket.destroyed && !Buffer.concat(answers).includes(Buffer.from([0, 0, 4, 3]))) {
        await Promise.race([once(socket, 'data'), once(socket, 'close')]);
      }
      socket.destroy();
      await node.expectServing();
    }
  });
});
