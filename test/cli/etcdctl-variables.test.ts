import { createSocket } from 'node:dgram';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { createSecureServer, createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { join, relative } from 'node:path';
import { expect, test, vi } from 'vitest';
import MemberList from '../../commands/member/list.js';
import { createClient } from '../../src/client/index.js';
import { chooseCluster } from '../../src/clusters/choosing/resolve.js';
import { newToken } from '../../src/credentials/index.js';
import { MemberListResponse, StatusResponse } from '../../src/gen/etcdserverpb/etcd.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority, testClusterId } from '../daemon/test-certificates.js';
import { temporaryFolder } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { runCommand } from './run-command.js';

const authority = new TestAuthority();
const choose = (env: NodeJS.ProcessEnv, endpoints?: string[]) => chooseCluster({ endpoints }, env, { own: [] });

function newFolder(): string {
  const folder = temporaryFolder();
  afterThisTest(() => folder.remove());
  return folder.path;
}

function listMembers(variables: Record<string, string>, ...argv: string[]) {
  afterThisTest(() => void vi.unstubAllEnvs());
  for (const [name, value] of Object.entries({ RAFTCTL_ENDPOINTS: '', ...variables })) vi.stubEnv(name, value);
  return runCommand(MemberList, 'member:list', argv);
}

/** Answers like an etcd with the member `only`. With TLS, it demands a client certificate. */
async function startEtcd({ tlsHost = '', socket = '' } = {}) {
  const answers: Record<string, Uint8Array> = {
    '/etcdserverpb.Maintenance/Status': StatusResponse.encode(
      StatusResponse.create({ header: { memberId: '7' }, leader: '7' }),
    ).finish(),
    '/etcdserverpb.Cluster/MemberList': MemberListResponse.encode(
      MemberListResponse.create({ members: [{ ID: '7', name: 'only' }] }),
    ).finish(),
  };
  const calls: Http2ServerRequest['headers'][] = [];
  const handle = (request: Http2ServerRequest, response: Http2ServerResponse) => {
    calls.push(request.headers);
    const answer = answers[request.url];
    response.addTrailers({ 'grpc-status': answer ? 0 : 12 });
    response.end(Buffer.from(answer ? [0, 0, 0, 0, answer.length, ...answer] : []));
  };
  const server = tlsHost
    ? createSecureServer(
        {
          ...authority.certify(undefined, 1, [tlsHost]),
          ca: authority.cert,
          requestCert: true,
          rejectUnauthorized: true,
        },
        handle,
      )
    : createServer(handle);
  await once(server.listen(socket ? { path: socket } : { port: 0, host: '127.0.0.1' }), 'listening');
  afterThisTest(() => void server.close());
  return { port: (server.address() as AddressInfo).port, calls };
}

function certificateVariables() {
  const { ca, cert, key } = authority.issue(newFolder(), undefined);
  return { ETCDCTL_CACERT: ca, ETCDCTL_CERT: cert, ETCDCTL_KEY: key };
}

/** Makes a server on loopback the only name server. It has one SRV record for each name, with the target localhost. */
async function serveRecords(ports: Record<string, number>): Promise<void> {
  const encode = (name: string) =>
    Buffer.from([...name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)]), 0]);
  const socket = createSocket('udp4').on('message', (query, from) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const port = Object.entries(ports).find(([name]) => encode(name).equals(question.subarray(0, -4)))?.[1];
    const data = port === undefined ? [] : [0, 0, 0, 0, port >> 8, port & 0xff, ...encode('localhost')];
    const answer = port === undefined ? [] : [0xc0, 12, 0, 33, 0, 1, 0, 0, 0, 0, 0, data.length, ...data];
    const header = [...query.subarray(0, 2), 0x81, port ? 0x80 : 0x83, 0, 1, 0, port ? 1 : 0, 0, 0, 0, 0];
    socket.send(Buffer.from([...header, ...question, ...answer]), from.port, from.address);
  });
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  const before = dns.getServers();
  dns.setServers([`127.0.0.1:${socket.address().port}`]);
  afterThisTest(() => {
    dns.setServers(before);
    socket.close();
  });
}

test('discovery finds the endpoints, and wins over ETCDCTL_ENDPOINTS', async () => {
  await serveRecords({
    '_etcd-client-ssl._tcp.a.test': 1,
    '_etcd-client._tcp.a.test': 2,
    '_etcd-client-b._tcp.a.test': 3,
  });
  const env = { ETCDCTL_DISCOVERY_SRV: 'a.test', ETCDCTL_ENDPOINTS: 'localhost:9', ETCDCTL_USER: 'root:x' };
  expect(await choose(env)).toMatchObject({
    urls: ['https://localhost:1', 'http://localhost:2'],
    source: 'ETCDCTL_DISCOVERY_SRV',
  });
  expect((await choose({ ...env, ETCDCTL_DISCOVERY_SRV_NAME: 'b' })).urls).toEqual(['http://localhost:3']);
  expect(await choose({ ...env, ETCDCTL_INSECURE_DISCOVERY: 'false' })).toMatchObject({
    urls: ['https://localhost:1'],
    credentials: { 'tls-server-name': 'a.test' },
  });
  expect((await choose(env, ['localhost:1'])).secrets?.login).toMatchObject({ name: 'root' });
  expect((await choose(env, ['localhost:9'])).secrets).toBeUndefined();
});

test('a discovery without a result leads to no other address', async () => {
  await serveRecords({ '_etcd-client._tcp.plain.test': 2 });
  for (const env of [
    { ETCDCTL_DISCOVERY_SRV: 'none.test' },
    { ETCDCTL_DISCOVERY_SRV: 'plain.test', ETCDCTL_INSECURE_DISCOVERY: '0' },
  ]) {
    await expect(choose({ ...env, ETCDCTL_USER: 'root:x' })).rejects.toMatchObject({ code: 'E_DNS' });
  }
});

test.each(['DISCOVERY_SRV_NAME', 'ENDPOINT', 'PEERS', 'ENDPOINTS'])(
  'ETCDCTL_%s without a cluster does not lead to the default',
  async (name) => {
    await expect(choose({ ETCDCTL_USER: 'root:x', [`ETCDCTL_${name}`]: ',' })).rejects.toThrow(`ETCDCTL_${name}`);
  },
);

test.each([
  'DIAL_TIMEOUT',
  'COMMAND_TIMEOUT',
  'KEEPALIVE_TIME',
  'KEEPALIVE_TIMEOUT',
  'MAX_REQUEST_BYTES',
  'MAX_RECV_BYTES',
  'AUTH_JWT_TOKEN',
])('a bad ETCDCTL_%s is refused by name', async (name) => {
  const ETCDCTL_ENDPOINTS = `127.0.0.1:${(await startEtcd()).port}`;
  const { exitCode, stderr } = await listMembers({ ETCDCTL_ENDPOINTS, [`ETCDCTL_${name}`]: 'not valid' });
  expect([exitCode, stderr]).toEqual([2, expect.stringContaining(`ETCDCTL_${name}`)]);
});

test('the token, the timeouts and the limits are used, and a flag overrides them', async () => {
  const { port, calls } = await startEtcd();
  const variables = {
    ETCDCTL_ENDPOINTS: `http://localhost.:${port}`,
    ETCDCTL_AUTH_JWT_TOKEN: 'a.b.c',
    ETCDCTL_DIAL_TIMEOUT: '1h',
  };
  const lastStatus = () => calls.findLast((call) => call[':path']?.endsWith('/Status'));
  const timeoutMs = () => Number.parseInt(String(lastStatus()?.['grpc-timeout']), 10);
  expect((await listMembers(variables)).stdout).toContain('only');
  expect(lastStatus()).toMatchObject({ token: 'a.b.c' });
  expect(timeoutMs()).toBeGreaterThan(600_000);
  await listMembers(variables, '--dial-timeout', '10m');
  expect(timeoutMs()).toBeLessThanOrEqual(600_000);
  expect((await listMembers({ ETCDCTL_MAX_RECV_BYTES: '1' })).stderr).toContain('E_TOO_LARGE');
});

test.each([
  ['a JWT', 'a.b.c', 'a.b.c'],
  ['no token of raftctl', newToken(), undefined],
])('a context of etcd sends %s', async (_, token, sent) => {
  const { port, calls } = await startEtcd();
  const folder = newFolder();
  const RAFTCTL_CONFIG = join(folder, 'config.yaml');
  const context = { kind: 'etcd', endpoints: [`127.0.0.1:${port}`], auth: { tokenFile: 'token' } };
  writeFileSync(RAFTCTL_CONFIG, JSON.stringify({ contexts: { a: context } }), { mode: 0o600 });
  writeFileSync(join(folder, 'token'), `${token}\n`, { mode: 0o600 });
  expect((await listMembers({ RAFTCTL_CONFIG }, '--context', 'a')).stdout).toContain('only');
  expect(calls.map((call) => call['token'] ?? call.authorization).find(Boolean)).toBe(sent);
});

test.each([
  ['unix://', 'relative', false],
  ['unix://', 'absolute', true],
  ['unixs://', 'relative', true],
  ['unixs:', 'absolute', true],
])('%s with a %s path works (TLS: %s)', async (scheme, kind, hasTls) => {
  const socket = join(newFolder(), 'member:2379');
  await startEtcd({ socket, tlsHost: hasTls ? 'member' : '' });
  const ETCDCTL_ENDPOINTS = scheme + (kind === 'relative' ? relative('.', socket) : socket);
  expect((await listMembers({ ETCDCTL_ENDPOINTS, ...(hasTls && certificateVariables()) })).stdout).toContain('only');
});

test.each([false, true])(
  'a typed https:// endpoint gets the certificates and no secret (RAFTCTL_CACERT: %s)',
  async (hasOwn) => {
    const { port, calls } = await startEtcd({ tlsHost: '127.0.0.1' });
    const RAFTCTL_CACERT = hasOwn ? join(newFolder(), 'ca.pem') : '';
    if (hasOwn) writeFileSync(RAFTCTL_CACERT, new TestAuthority().cert);
    const variables = { ...certificateVariables(), RAFTCTL_CACERT, ETCDCTL_AUTH_JWT_TOKEN: 'secret' };
    expect((await listMembers(variables, '-e', `https://127.0.0.1:${port}`)).stdout).toContain('only');
    expect(JSON.stringify(calls)).not.toContain('secret');
  },
);

test('https:// is never dialled in plain text', async () => {
  const firstBytes = new Set<number | undefined>();
  const server = createTcpServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (bytes: Buffer) => {
        firstBytes.add(bytes[0]);
        socket.end('HTTP/1.1 400 Bad Request\r\n\r\n');
      }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = createClient({ endpoints: [url] });
  afterThisTest(() => client.close());
  await expect(client.leader()).rejects.toMatchObject({ code: 'E_TLS' });
  expect((await listMembers({}, '-e', url)).stderr).toContain('E_TLS');
  expect((await listMembers({}, '-e', url, '--insecure')).exitCode).toBe(2);
  expect((await listMembers({ RAFTCTL_ENDPOINTS: url })).stderr).toContain('E_TLS');
  expect(() => createClient({ endpoints: [url], insecure: true })).toThrow('says TLS');
  const tlsHandshake = 22;
  expect([...firstBytes]).toEqual([tlsHandshake]);
});

test('our own nodes are not taken for etcd if only their client refuses the key of etcdctl', async () => {
  const running = new InProcessCluster();
  afterThisTest(() => running.close());
  const { address } = await running.startNode(1, { tls: authority.issueNode(newFolder(), 1) });
  const admin = { kind: 'client', clusterId: testClusterId, role: 'admin', name: 'a' } as const;
  const { ca, cert, key } = authority.issue(newFolder(), admin);
  chmodSync(key, 0o644);
  const variables = { ETCDCTL_CACERT: ca, ETCDCTL_CERT: cert, ETCDCTL_KEY: key };
  const { exitCode, stderr } = await listMembers(variables, '-e', `https://${address}`, '--dial-timeout', '1m');
  expect(stderr).toContain(`error: ${key} is open to other users`);
  expect(exitCode).toBe(2);
});
