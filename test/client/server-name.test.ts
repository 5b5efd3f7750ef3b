import { once } from 'node:events';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { describe, expect, test } from 'vitest';
import { createClient } from '../../src/client/library/index.js';
import { Channel } from '../../src/clusters/etcd/channel.js';
import { forwardAudit } from '../../src/daemon/peers.js';
import { MaintenanceService } from '../../src/gen/etcdserverpb/etcd.js';
import { HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority } from '../daemon/test-certificates.js';

const authority = new TestAuthority();
const ca = Buffer.from(authority.cert);

/** A server on 127.0.0.1 with a certificate for `host`. It records the TLS server names and counts the calls. */
async function listen(host: string) {
  const seen = { names: new Set<string>(), calls: 0 };
  const server = createSecureServer({
    ...authority.certify(undefined, 1, [host]),
    SNICallback(name, done) {
      seen.names.add(name);
      done(null);
    },
  });
  server.on('stream', (stream: ServerHttp2Stream) => {
    seen.calls++;
    stream.on('error', () => undefined).respond({ ':status': 404 }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => server.close());
  return { seen, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const callers: Record<string, (address: string) => Promise<unknown>> = {
  'a client'(address) {
    const client = createClient({ endpoints: [address], tls: { ca } });
    return client.status().finally(() => client.close());
  },
  'a node'(address) {
    const { cert, key } = authority.certify(undefined);
    const tls = { secureContext: createSecureContext({ ca, cert, key }), checkServerIdentity };
    return forwardAudit(address, HistoryEvent.create(), 'a'.repeat(32), tls);
  },
  'a client of etcd'(address) {
    const options = { endpoints: [], timeoutMs: 60_000, dialTimeoutMs: 60_000, discover: false, tls: { ca } };
    const channel = new Channel(`https://${address}`, options);
    return channel.unary(MaintenanceService.status, {}, options.timeoutMs).finally(() => channel.close());
  },
};

describe.each(Object.entries(callers))('%s that dials an IP address', (_, call) => {
  test('does not send it as the server name', async () => {
    const { seen, address } = await listen('127.0.0.1');
    await expect(call(address)).rejects.toThrow();
    expect(seen).toEqual({ names: new Set(['ip-address.invalid']), calls: 1 });
  });

  test.each(['10.0.0.1', 'ip-address.invalid'])('refuses a certificate for %s', async (host) => {
    const { seen, address } = await listen(host);
    await expect(call(address)).rejects.toThrow();
    expect(seen).toEqual({ names: new Set(['ip-address.invalid']), calls: 0 });
  });
});
