import { once } from 'node:events';
import { createServer as createPlainServer } from 'node:net';
import { createSecureContext, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { listenOn } from '../../src/server/connections/listener.js';
import { DialledCall } from '../../src/transport/dialled-call.js';
import { TestAuthority } from '../daemon/test-certificates.js';

test('a node that gives up a dial first completes the TLS handshake', async () => {
  const authority = new TestAuthority();
  const server = createServer({ ...authority.certify(undefined), ALPNProtocols: ['h2'] });
  onTestFinished(() => void server.close());
  server.on('secureConnection', (socket) => socket.destroy());
  server.on('tlsClientError', (error) => server.emit('error', error));
  const port = await listenOn(server, '127.0.0.1:0');

  const tls = { secureContext: createSecureContext({ ca: authority.cert }), checkServerIdentity: () => undefined };
  const call = new DialledCall(`127.0.0.1:${port}`, tls, '/any', () => {});
  call.onConnected(() => call.hangUp());

  await expect(once(server, 'secureConnection')).resolves.toHaveLength(1);
});

test('the socket is closed if a peer sends GOAWAY and stays connected', async () => {
  const [settings, goaway] = ['000000040000000000', '0000080700000000000000000000000000'];
  const server = createPlainServer({ allowHalfOpen: true });
  onTestFinished(() => void server.close());
  new DialledCall(`127.0.0.1:${await listenOn(server, '127.0.0.1:0')}`, undefined, '/any', () => {});
  const [peer] = await once(server, 'connection');
  await once(peer, 'data');
  peer.write(settings + goaway, 'hex');
  await once(peer, 'end');

  // A half-closed socket would still accept bytes.
  const writing = setInterval(() => peer.write(settings, 'hex'), 5);
  onTestFinished(() => clearInterval(writing));
  const [{ code }] = await once(peer, 'error');
  expect(code).toMatch(/EPIPE|ECONNRESET/);
});
