import { once } from 'node:events';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { certificatesIn, probePort } from '../../src/clusters/probing/port-probe.js';
import { CertificateAuthority } from '../../src/credentials/index.js';
import { afterThisTest } from '../clean-up.js';

const period = (from: string, to: string) => ({ notBefore: new Date(from), notAfter: new Date(to) });
const authority = CertificateAuthority.create({ name: 'root', ...period('2020-01-01', '2022-01-01') });
const leaf = authority.issue({ name: 'm1', hosts: ['127.0.0.1'], ...period('2020-06-01', '2021-01-01') });
const chain = [
  { use: 'peer', subject: 'CN=m1', startsMs: Date.parse('2020-06-01'), endsMs: Date.parse('2021-01-01') },
  { use: 'authority', subject: 'CN=root', startsMs: Date.parse('2020-01-01'), endsMs: Date.parse('2022-01-01') },
];
const timeoutMs = 20_000;

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close());
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

describe('probing a port', () => {
  it('tells an open port from a closed one', async () => {
    const server = createServer();
    const address = await listen(server);
    expect(await probePort(address, { timeoutMs })).toEqual({ state: 'open', certificates: [] });
    await once(server.close(), 'close');
    expect(await probePort(address, { timeoutMs })).toMatchObject({ state: 'refused' });
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'reads an expired chain from a server that demands a client certificate in %s',
    async (maxVersion) => {
      const options = { key: leaf.key, cert: leaf.cert + authority.cert, requestCert: true, maxVersion };
      const address = await listen(createTlsServer(options));
      expect(await probePort(address, { timeoutMs, tls: {} })).toMatchObject({ state: 'open', certificates: chain });
    },
  );

  it('says so if the root of a chain is missing', async () => {
    const address = await listen(createTlsServer({ key: leaf.key, cert: leaf.cert }));
    expect(await probePort(address, { timeoutMs, tls: {} })).toMatchObject({
      certificates: [chain[0]],
      lacksRoot: true,
    });
  });

  it('says that a plain-text port has no certificate', async () => {
    const address = await listen(createServer((socket) => socket.on('error', () => {}).end('HTTP/1.1 400 Bad\r\n')));
    const expected = { state: 'open', certificates: [], problem: 'speaks plain text', isPlain: true };
    expect(await probePort(address, { timeoutMs, tls: {} })).toEqual(expected);
  });

  it('reads every certificate of a file', () => {
    expect(certificatesIn(leaf.cert + authority.cert, 'peer')).toMatchObject(chain);
  });
});
