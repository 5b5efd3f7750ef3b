import { once } from 'node:events';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import { createClient } from '../../src/client/index.js';
import { Directory } from '../../src/client/routing/directory.js';
import { toSettings } from '../../src/client/routing/options.js';
import { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority, testClusterId } from '../daemon/test-certificates.js';

const authority = new TestAuthority();
const nodeOf = (clusterId: string): CertificateIdentity => ({ kind: 'node', clusterId, nodeId: 9 });

/** Listens with a certificate of the cluster's authority, and keeps the tokens that it is sent. */
async function startThief(identity: CertificateIdentity | undefined) {
  const tokens: unknown[] = [];
  const server = createSecureServer(authority.certify(identity));
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    if (headers.authorization !== undefined) tokens.push(headers.authorization);
    stream.on('error', () => undefined).respond({ ':status': 404 }, { endStream: true });
  });
  server.on('sessionError', () => undefined).on('tlsClientError', () => undefined);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => server.close());
  return { tokens, address: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Asks for the leader with a token, and returns the error. */
async function askAt(endpoint: string, clusterId = testClusterId) {
  const client = createClient({
    endpoints: [endpoint],
    clusterId,
    token: 'a-token',
    tls: { ca: Buffer.from(authority.cert) },
  });
  afterThisTest(() => client.close());
  return client.leader().catch((thrown: unknown) => thrown);
}

test.each([
  ['has no identity', undefined, 'its certificate names no node'],
  ['names a node of another cluster', nodeOf('ee'.repeat(16)), `it belongs to another cluster, ${'ee'.repeat(16)}`],
])('a server whose certificate %s gets no token', async (_, identity, reason) => {
  const { tokens, address } = await startThief(identity);
  expect(await askAt(address)).toMatchObject({
    code: 'E_TLS',
    message: `${address} is not trusted as a node: no token is sent to it: ${reason}`,
  });
  expect(tokens).toEqual([]);
});

test.each([
  ['another name', { ca: Buffer.from(authority.cert), serverName: 'moved.example' }, 'wait for DNS'],
  ['another authority', { ca: Buffer.from(new TestAuthority().cert) }, '--cacert FILE'],
])('a server with a certificate of %s gets its own hint', async (_, tls, hint) => {
  const client = createClient({ endpoints: [(await startThief(nodeOf(testClusterId))).address], tls });
  afterThisTest(() => client.close());
  await expect(client.leader()).rejects.toMatchObject({ code: 'E_TLS', hint: expect.stringContaining(hint) });
});

test('a node of the cluster gets the token', async () => {
  const { tokens, address } = await startThief(nodeOf(testClusterId));
  await askAt(address);
  expect(new Set(tokens)).toEqual(new Set(['Bearer a-token']));
});

test('at the address of a member, only that member gets the token', () => {
  const endpoints = ['10.0.0.1:7400'];
  const directory = new Directory(toSettings({ endpoints }));
  const members = [{ id: 2, address: '10.0.0.2:7400' }];
  directory.learn('10.0.0.1:7400', NodeStatus.fromPartial({ id: 1, clusterId: testClusterId, members }));
  const at = (address: string, nodeId: number) => directory.objectionTo(address, { clusterId: testClusterId, nodeId });
  expect(at('10.0.0.2:7400', 2)).toBeUndefined();
  expect(at('10.0.0.2:7400', 9)).toBe('it is node 9, and node 2 is expected there');
  expect(at('10.0.0.9:7400', 9)).toBeUndefined();
  // Node 9 has replaced a node at its address.
  expect(at('10.0.0.1:7400', 9)).toBeUndefined();
  directory.learnHint({ id: 9, address: '10.0.0.2:7400', term: 1 }, '10.0.0.1:7400');
  expect(at('10.0.0.2:7400', 9)).toBeUndefined();
});
