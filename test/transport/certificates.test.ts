import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import type { PeerIdentity } from '../../src/node/ports.js';
import { checkHello, makeHello, shownCertificate } from '../../src/transport/hello.js';
import { TestNode } from './network.js';

const [ours, theirs] = ['ab'.repeat(16), 'cd'.repeat(16)];
const identityOf = (id: number, more: Partial<PeerIdentity> = {}): PeerIdentity =>
  new TestNode(id, { identity: { clusterId: ours, ...more } }).identity;
const one = identityOf(1);
const two = identityOf(2);
const node = (nodeId: number, clusterId = ours): CertificateIdentity => ({ kind: 'node', clusterId, nodeId });

test('a node that matches its certificate is accepted, even a fresh one', () => {
  expect(checkHello(makeHello(two, 1), one, { certificate: node(2) })).toEqual({ kind: 'accepted' });
  const fresh = identityOf(2, { clusterId: '', configIndex: 0, isVoter: () => false });
  const leader = identityOf(1, { isVoter: () => false });
  expect(checkHello(makeHello(fresh, 1), leader, { certificate: node(2) })).toEqual({ kind: 'accepted' });
  expect(checkHello(makeHello(leader, 2), fresh, { certificate: node(1) })).toEqual({ kind: 'accepted' });
});

test.each([
  ['another node’s certificate', node(3), 'the certificate is for node 3, but the caller claims to be node 2'],
  [
    'a client’s',
    { kind: 'client', clusterId: ours, role: 'breakglass', name: 'eve' } as const,
    'a client’s, not a node’s',
  ],
  ['that of another cluster', node(2, theirs), `the certificate of node 2 is for cluster ${theirs}`],
  ['no identity', 'anonymous' as const, 'node 2 has presented no certificate with an identity'],
])('a peer that presents %s is refused before any other check', (_, certificate, reason) => {
  expect(checkHello(makeHello(two, 1), one, { certificate })).toMatchObject({
    kind: 'refused',
    code: status.PERMISSION_DENIED,
    reason: expect.stringContaining(reason.replaceAll('’', "'")),
  });
});

test('a fresh node does not join a cluster that differs from the certificate', () => {
  const fresh = identityOf(2, { clusterId: '', configIndex: 0, isVoter: () => false });
  const claims = { ...makeHello(one, 2), clusterId: theirs };
  expect(checkHello(claims, fresh, { certificate: node(1) })).toMatchObject({
    kind: 'refused',
    reason: expect.stringContaining(`node 1 belongs to cluster "${theirs}"`),
  });
});

test('a caller without a certificate is anonymous with TLS, and unchecked without', () => {
  const bare = { getAuthContext: () => ({}) };
  expect(shownCertificate(bare, true)).toBe('anonymous');
  expect(shownCertificate(bare, false)).toBeUndefined();
});

test('a caller whose socket is destroyed has no identity', () => {
  const getAuthContext = () => {
    throw new TypeError("Cannot read properties of null (reading 'raw')");
  };
  expect(shownCertificate({ getAuthContext }, true)).toBe('anonymous');
});
