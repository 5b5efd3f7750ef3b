import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { defaultListenerLimits, Listener, type ListenerSecurity } from '../../../src/server/connections/listener.js';
import { TestAuthority, testClusterId } from '../../daemon/test-certificates.js';

const open: { listener: Listener; sockets: Socket[] }[] = [];
afterEach(() => {
  for (const { listener, sockets } of open.splice(0)) {
    listener.close();
    listener.destroy();
    for (const socket of sockets) socket.destroy();
  }
});

async function start(limits: Partial<typeof defaultListenerLimits>, security?: ListenerSecurity) {
  const taken: Socket[] = [];
  const refused: string[] = [];
  const chunks: string[] = [];
  const listener = new Listener(
    security,
    (socket) => taken.push(socket.on('data', (chunk) => chunks.push(String(chunk))).resume()),
    (from, reason) => refused.push(`${from} ${reason}`),
    {
      ...defaultListenerLimits,
      ...limits,
    },
  );
  const sockets: Socket[] = [];
  open.push({ listener, sockets });
  const port = await listener.listen('127.0.0.1:0');
  const dial = async () => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => {});
    socket.resume();
    sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  };
  return { listener, port, dial, taken, refused, chunks };
}

test('a connection is closed if its preface does not arrive in time', async () => {
  const { dial, taken } = await start({ handshakeMs: 50 });
  const silent = await dial();
  const greeting = await dial();
  greeting.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  await once(silent, 'close');
  expect(taken).toHaveLength(1);
  const late = await dial();
  await once(late, 'close');
  expect(greeting.closed).toBe(false);
});

test('the peeked bytes are handed over in one chunk with the rest of their packet', async () => {
  const { dial, chunks } = await start({});
  await once((await dial()).end('not a preface'), 'close');
  expect(chunks).toEqual(['not a preface']);
});

test('a connection over the limit evicts the oldest unauthenticated one, which is reported', async () => {
  const { dial, refused } = await start({ connectionsMax: 2, extraMs: 50 });
  const [oldest, ...others] = [await dial(), await dial(), await dial()];
  if (oldest !== undefined) await once(oldest, 'close');
  expect(refused).toEqual([expect.stringContaining('it was not authenticated')]);
  expect(others.map((socket) => socket.closed)).toEqual([false, false]);
});

test('the certificate of a member gives it a slot of its own', async () => {
  const authority = new TestAuthority();
  const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 });
  const tls = { cert, key, ca: authority.cert };
  const { port, taken, refused } = await start(
    { connectionsMax: 1, extraMs: 50 },
    { tls, withoutCertificate: true, isMember: () => true },
  );
  const dialAs = async (shown: object) => {
    const checkServerIdentity = () => undefined;
    const socket = connectTls({ host: '127.0.0.1', port, ca: authority.cert, checkServerIdentity, ...shown });
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => {});
    await once(socket, 'secureConnect');
    return socket.resume();
  };
  const member = await dialAs({ cert, key });
  // With TLS 1.3 a caller is done before the other side has seen its certificate.
  await expect.poll(() => taken.length).toBe(1);
  const stranger = await dialAs({});
  await Promise.all([new Promise((resolve) => stranger.once('close', resolve)), dialAs({})]);
  expect(member.destroyed).toBe(false);
  expect(refused).toEqual([expect.stringContaining('it was not authenticated')]);
});

test('a client that rejects the certificate is reported, and a port probe is not', async () => {
  const { cert, key } = new TestAuthority().certify(undefined);
  const tls = { cert, key, ca: new TestAuthority().cert };
  const { port, dial, refused } = await start({}, { tls, withoutCertificate: true });
  const visitor = await dial();
  visitor.destroy();
  const distrustful = connectTls({ host: '127.0.0.1', port, ca: new TestAuthority().cert });
  await once(distrustful, 'error');
  await expect.poll(() => refused).toHaveLength(1);
  expect(refused[0]).toMatch(
    /^127\.0\.0\.1:\d+ it hung up .*: it timed out, or may not trust the certificate of this node$/,
  );
});

test.each([false, true])('TLS 1.2 is accepted only if it is allowed: %s', async (allowTls12) => {
  const { cert, key } = new TestAuthority().certify(undefined);
  const { port, taken, refused } = await start(
    {},
    { tls: { cert, key, ca: cert }, withoutCertificate: true, allowTls12 },
  );
  const old = connectTls({ host: '127.0.0.1', port, rejectUnauthorized: false, maxVersion: 'TLSv1.2' });
  onTestFinished(() => void old.destroy());
  old.on('error', () => {});
  await expect.poll(() => taken.length + refused.length).toBe(1);
  expect(refused).toEqual(allowTls12 ? [] : [expect.stringContaining('add --allow-tls12')]);
});

test('a session is not resumed, because it would come without the chain of its certificate', async () => {
  const { cert, key } = new TestAuthority().certify(undefined);
  const { port } = await start({}, { tls: { cert, key, ca: cert }, withoutCertificate: true });
  const options = { host: '127.0.0.1', port, rejectUnauthorized: false };
  const first = connectTls(options);
  const [session] = await once(first, 'session');
  const second = connectTls({ ...options, session });
  await once(second, 'secureConnect');
  expect(second.isSessionReused()).toBe(false);
  for (const socket of [first, second]) socket.destroy();
});

test('an address that is in use is named', async () => {
  const { port } = await start({});
  const second = new Listener(
    undefined,
    () => {},
    () => {},
  );
  await expect(second.listen(`127.0.0.1:${port}`)).rejects.toMatchObject({
    code: 'E_ADDRESS_IN_USE',
    message: expect.stringContaining(`127.0.0.1:${port}`),
  });
});

test('an address of another machine cannot be listened on', async () => {
  await expect(
    new Listener(
      undefined,
      () => {},
      () => {},
    ).listen('192.0.2.1:7400'),
  ).rejects.toMatchObject({ code: 'E_USAGE' });
});

test('a connection that is reset at the end of its handshake has no name, and is not served', async () => {
  const authority = new TestAuthority();
  const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 });
  const { dial, listener, taken } = await start(
    {},
    { tls: { cert, key, ca: authority.cert }, withoutCertificate: true },
  );
  const socket = await dial();
  const resetting = new Duplex({
    read() {},
    write(chunk, _, done) {
      socket.write(chunk);
      // The first write after the server's hello ends the handshake.
      if (socket.bytesRead > 0) socket.resetAndDestroy();
      else done();
    },
  });
  socket.on('data', (chunk) => resetting.push(chunk));
  const client = connectTls({ socket: resetting, rejectUnauthorized: false });
  onTestFinished(() => void client.destroy());
  await once(socket, 'close');
  await expect.poll(() => listener.connections.sockets().length).toBe(0);
  expect(taken.filter(({ remoteAddress }) => remoteAddress === undefined)).toHaveLength(0);
});
