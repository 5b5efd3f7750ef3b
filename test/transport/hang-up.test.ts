import { once } from 'node:events';
import { createSecureContext, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { listenOn } from '../../src/daemon/connections/listener.js';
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
