import { once } from 'node:events';
import { createServer as createPlainServer, type Socket } from 'node:net';
import { createSecureContext, createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listenOn } from '../../src/server/connections/listener.js';
import type { TransportContext } from '../../src/transport/context.js';
import { PeerStream } from '../../src/transport/peer-stream.js';
import { defaultTransportConfig as config } from '../../src/transport/transport-config.js';
import { TestAuthority } from '../daemon/test-certificates.js';

test('on a congested line, the TLS handshake and the hello each get the whole timeout', async () => {
  const authority = new TestAuthority();
  const peer = createServer({ ...authority.certify(undefined), ALPNProtocols: ['h2'] });
  const line = createPlainServer();
  const address = `127.0.0.1:${await listenOn(line, '127.0.0.1:0')}`;
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    vi.useRealTimers();
    line.close();
  });

  const tls = { secureContext: createSecureContext({ ca: authority.cert }), checkServerIdentity: () => undefined };
  const stream = PeerStream.dial(address, tls, { config, clock: () => 0 } as TransportContext);
  const onClosed = vi.fn();
  stream.awaitHello(() => {}, onClosed);

  const [socket] = (await once(line, 'connection')) as [Socket];
  await once(socket, 'readable');
  vi.advanceTimersByTime(config.helloTimeoutMs - 1);
  peer.emit('connection', socket);
  const [secured] = (await once(peer, 'secureConnection')) as [Socket];
  secured.on('error', () => {});
  await once(secured, 'data');

  vi.advanceTimersByTime(config.helloTimeoutMs - 1);
  expect(onClosed).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(onClosed).toHaveBeenCalledWith(expect.objectContaining({ details: 'no answer' }));
});
