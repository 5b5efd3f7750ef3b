import { once } from 'node:events';
import { connect as connectHttp2, createServer, type ServerHttp2Session } from 'node:http2';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { superviseSessions } from '../../../src/server/connections/http2-sessions.js';
import { superviseStreams } from '../../../src/server/connections/http2-streams.js';
import { listenOn } from '../../../src/server/connections/listener.js';

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n').toString('hex');
const settings = '000000040000000000';
const goaway = (code: number) => `000008070000000000000000000000000${code}`;
const post = (stream: number) => `00000601040000000${stream}838684010161`;
const get = (stream: number) => `00000601050000000${stream}828684010161`;
const reset = (stream: number) => `00000403000000000${stream}00000007`;
const data = (stream: number) => `00000500010000000${stream}0000000000`;
const malformedReset = '0000080303000000000000000000000000';

async function start(lingerMs?: number) {
  const server = createServer().on('stream', (stream) => stream.on('error', () => {}));
  superviseSessions(server, lingerMs);
  superviseStreams(server);
  onTestFinished(() => void server.close());
  return { server, port: await listenOn(server, '127.0.0.1:0') };
}

/** Sends frames in one packet, from a client that never closes. */
async function send(...frames: string[]) {
  const { server, port } = await start(20);
  const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {});
  onTestFinished(() => void client.destroy());
  const [[socket], [session]] = await Promise.all([once(server, 'connection'), once(server, 'session')]);
  client.write([preface, settings, ...frames].join(''), 'hex');
  const closed = new Promise((resolve) => socket.once('close', resolve));
  return { client, session: session as ServerHttp2Session, closed };
}

test.each([
  ['stays connected after its GOAWAY', [goaway(0)]],
  ['sends a call after a GOAWAY with an error', [goaway(2), post(1), data(1)]],
  ['resets a call after its GOAWAY', [goaway(0), post(1), reset(1)]],
  ['sends a malformed frame after a GOAWAY', [post(1), goaway(0), reset(1), post(3), reset(3), malformedReset]],
])('the connection is closed if a client %s', async (_, frames) => {
  const { session, closed } = await send(...frames);
  await closed;
  expect(session.destroyed).toBe(true);
});

test('a stream with a wrong method is reset only after its packet', async () => {
  const { session } = await send(get(1));
  const [stream] = await once(session, 'stream');
  expect(stream.destroyed).toBe(false);
  expect(await once(stream, 'error')).toEqual([new Error('the method is not POST')]);
});

test('a client that has sent GOAWAY still gets all of a large response', async () => {
  const { server, port } = await start();
  const client = connectHttp2(`http://127.0.0.1:${port}`);
  const response = buffer(client.request({ ':method': 'POST' }).end());
  const [stream] = await once(server, 'stream');
  client.close();
  await once(stream.session, 'goaway');
  stream.end(Buffer.alloc(1_000_000));
  expect(await response).toHaveLength(1_000_000);
});

test('grpc-js never sees an illegal header, which it would print', async () => {
  const { server, port } = await start();
  const client = connectHttp2(`http://127.0.0.1:${port}`);
  onTestFinished(() => client.destroy());
  const legal = { ':method': 'POST', 'trace_id.v1': 'a b~' };
  client.request({ ...legal, authorization: 'Bearer secret\xa0', 'a!': 'b', 'set-cookie': ['a', 'b\tc'] });
  const [, headers] = await once(server, 'stream');
  expect(headers).toMatchObject(legal);
  expect(Object.keys(headers).filter((name) => !name.startsWith(':'))).toEqual(['trace_id.v1']);
});
