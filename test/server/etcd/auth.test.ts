import { writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import type { PeerCertificate } from 'node:tls';
import { ChannelCredentials, Metadata } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { newToken, tokenLine } from '../../../src/credentials/index.js';
import type { Daemon } from '../../../src/daemon/index.js';
import { AuthClient, KVClient, RangeRequest } from '../../../src/gen/etcdserverpb/etcd.js';
import { WrongTokens } from '../../../src/server/callers/tokens.js';
import { Callers } from '../../../src/server/index.js';
import { TestAuthority, testClusterId } from '../../daemon/test-certificates.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { JsonClient } from './json-client.js';

const running = new InProcessCluster();
const authority = new TestAuthority();
const clientTokens = join(running.folder, 'tokens');
const [operator, viewer] = [newToken(), newToken()];
const key = 'YQ==';
let daemon: Daemon;
beforeAll(async () => {
  const lines = [tokenLine('operator', 'o', operator), tokenLine('viewer', 'v', viewer)];
  writeFileSync(clientTokens, lines.join('\n'), { mode: 0o600 });
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  daemon = await running.startNode(1, {
    tls,
    clientTokens,
    etcdRole: 'viewer',
    credentialsPollMs: 20,
    bootstrap: true,
  });
});
afterAll(() => running.close());

/** The client offers both protocols, as curl does. */
const clientWith = (options: object) =>
  new JsonClient(daemon.address, { ca: authority.cert, ALPNProtocols: ['h2', 'http/1.1'], ...options });

test('a login returns the token, which works in JSON and in gRPC', async () => {
  const login = await clientWith({}).call('/v3/auth/authenticate', { name: 'root', password: operator });
  expect(login.status, JSON.stringify(login.body)).toBe(200);
  const { token } = login.body;
  for (const authorization of [token, `Bearer ${token}`]) {
    const { status, body } = await clientWith({ headers: { authorization } }).call('/v3/kv/put', { key });
    expect(status, JSON.stringify(body)).toBe(200);
  }
  const grpc = running.clientOf(AuthClient, daemon, ChannelCredentials.createSsl(Buffer.from(authority.cert)));
  const metadata = Metadata.fromHttp2Headers({ token });
  const answer = await new Promise((resolve) => grpc.authStatus({}, metadata, (error, ok) => resolve(error ?? ok)));
  expect(answer).toMatchObject({ enabled: true });
});

test('a token may be sent twice, as python-etcd3 does', async () => {
  const grpc = running.clientOf(KVClient, daemon, ChannelCredentials.createSsl(Buffer.from(authority.cert)));
  const readWith = (...token: string[]) =>
    new Promise((resolve) => {
      grpc.range(RangeRequest.create({ key: Buffer.from('a') }), Metadata.fromHttp2Headers({ token }), resolve);
    });
  expect(await readWith(operator, operator)).toBeNull();
  expect(await readWith(operator, viewer)).toMatchObject({ details: 'etcdserver: invalid auth token' });
});

test('a wrong password is throttled and logged like any wrong token', async () => {
  const note = vi.spyOn(WrongTokens.prototype, 'note');
  onTestFinished(() => note.mockRestore());
  const password = newToken();
  const { body } = await clientWith({}).call('/v3/auth/authenticate', { password });
  expect(body).toMatchObject({ code: 3, message: 'etcdserver: authentication failed, invalid user ID or password' });
  expect(note).toHaveBeenCalledOnce();
  expect(JSON.stringify(running.logger.warnings)).toContain('Auth/Authenticate');
  expect(JSON.stringify(running.logger.warnings)).not.toContain(password);
});

test.each([
  ['no token', {}, 400, 'user name is empty'],
  ['a wrong token', { authorization: 'é' }, 401, 'invalid auth token'],
  ['two tokens', { authorization: operator, 'grpc-metadata-token': viewer }, 401, 'invalid auth token'],
  ['the token of a viewer', { authorization: viewer }, 403, 'permission denied'],
])('a caller with %s can neither write, lock nor move the leader', async (_, headers, status, text) => {
  const ofLocks = ['lock/lock', 'lock/unlock', 'election/campaign', 'election/proclaim', 'election/resign'];
  for (const route of ['kv/put', 'maintenance/hash', 'maintenance/transfer-leadership', ...ofLocks]) {
    // New connections resume the TLS session, which must not count as a certificate.
    const answer = await clientWith({ headers: { ...headers, connection: 'close' } }).call(`/v3/${route}`, { key });
    expect(answer).toMatchObject({ status, body: { message: `etcdserver: ${text}` } });
  }
});

test('a certificate without an identity has the role of --etcd-role, but only from our authority', async () => {
  const nameless = clientWith(authority.certify(undefined));
  expect((await nameless.call('/v3/kv/range', { key })).status).toBe(200);
  expect((await nameless.call('/v3/kv/put', { key })).status).toBe(403);
  await expect(clientWith(new TestAuthority().certify(undefined)).call('/version')).rejects.toThrow();
  await expect(running.startNode(2, { etcdRole: 'admin' })).rejects.toThrow('needs TLS');
});

test.each([`${'ff'.repeat(16)}/viewer/v`, `${testClusterId}/veiwer/v`])('--etcd-role does not apply to %s', (path) => {
  const callers = new Callers({ clusterId: testClusterId, etcdRole: 'admin', wallClock: Date.now });
  const sslPeerCertificate = { subjectaltname: `URI:spiffe://raftctl/${path}` } as PeerCertificate;
  const call = { metadata: new Metadata(), getPeer: () => 'a:1', getAuthContext: () => ({ sslPeerCertificate }) };
  expect(() => callers.of(call)).toThrow('the certificate');
});

test('a call after its certificate has expired loses its connection, because a refusal would be final', async () => {
  const tls = authority.issueNode(join(running.folder, 'tls-3'), 3);
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const node = await running.startNode(3, { tls, etcdRole: 'viewer', credentialsPollMs: 86_400_000, bootstrap: true });
  const agent = new Agent({ keepAlive: true });
  const client = new JsonClient(node.address, { ca: authority.cert, agent, ...authority.certify(undefined, 0.1) });
  expect((await client.call('/v3/kv/range', { key })).status).toBe(200);
  vi.setSystemTime(Date.now() + 0.2 * 86_400_000);
  await expect(client.call('/v3/kv/range', { key })).rejects.toMatchObject({ code: 'ECONNRESET' });
});

test('a watch and an observer end when their token is removed', async () => {
  const next = await clientWith({ headers: { authorization: viewer } }).stream('/v3/watch', {
    create_request: { key },
  });
  expect(await next()).toMatchObject({ result: { created: true } });
  await clientWith({ headers: { authorization: operator } }).call('/v3/election/campaign', { name: key });
  const observe = await clientWith({ headers: { authorization: viewer } }).stream('/v3/election/observe', {
    name: key,
  });
  expect(await observe()).toMatchObject({ result: { kv: { version: '1' } } });
  writeFileSync(clientTokens, tokenLine('operator', 'o', operator));
  expect(await observe()).toMatchObject({ error: { code: 7 } });
  expect(await next()).toMatchObject({ error: { code: 7 } });
  expect(await next()).toBeNull();
});
