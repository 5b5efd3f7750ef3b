import {
  ChannelCredentials,
  Client,
  Metadata,
  Server,
  ServerCredentials,
  status,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import { type ClientRole, clientRoles, isAllowed, permissionOf, permissions } from '../../src/base/permissions.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import { Listener } from '../../src/server/connections/listener.js';
import { Admission, Callers, Dispatcher, TokenTable } from '../../src/server/index.js';
import { methods } from '../../src/server/schema.js';
import { ownConnection, RecordingLogger, unloaded } from '../server/control-server.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

/** All raftctl methods in the proto files. */
const paths = [...methods.keys()].filter((path) => path.startsWith('/raftctl.'));
/** A method that is missing from the table of permissions. */
const forgotten = '/raftctl.v1.NewService/Forgotten';

test('the table has every method of every proto, and no other', () => {
  const ofTable = Object.entries(permissions).flatMap(([service, methods]) =>
    Object.keys(methods).map((method) => `/${service}/${method}`),
  );
  expect(ofTable.filter((path) => path.startsWith('/raftctl.')).sort()).toEqual([...paths].sort());
});

test.each([
  'raftctl.v1.KvService/Get',
  '//raftctl.v1.KvService/Get',
  '/raftctl.v1.KvService/Get/',
  '/raftctl.v1.KvService/get',
  '/raftctl.v1.KvService/%47et',
  '/raftctl.v1.KvService/Get?x',
  '/raftctl.v1.KvService/constructor',
  '/__proto__/toString',
  '/constructor/name',
  '',
])('%s is denied to every role', (path) => {
  expect(permissionOf(path)).toBeUndefined();
  for (const standing of [...clientRoles, 'node', undefined] as const) {
    expect(isAllowed(standing, permissionOf(path))).toBe(false);
  }
});

describe('a server enforces the table of permissions', () => {
  const authority = new TestAuthority();
  const logger = new RecordingLogger();
  const tokens = clientRoles.map((role) => ({ role, token: newToken() }));
  const lines = tokens.map(({ role, token }) => tokenLine(role, `t-${role}`, token));
  const book = TokenTable.parse(lines.join('\n'), 'tokens');
  const called: string[] = [];
  const ranks: string[] = [];
  const clients: Client[] = [];
  let server: Server;
  let listener: Listener;
  let port: number;

  const answer: UntypedHandleCall = (call: { getPath(): string }, callback?: unknown) => {
    called.push(call.getPath());
    if (typeof callback === 'function') callback(null, {});
    else if ('end' in call && typeof call.end === 'function') call.end();
  };

  beforeAll(async () => {
    const callers = new Callers({
      clusterId: testClusterId,
      tokens: () => book,
      isMember: (id) => id === 2,
      wallClock: Date.now,
    });
    server = new Server();
    const admission = new Admission({ ...unloaded, onCall: (_, rank) => void ranks.push(rank) });
    const dispatcher = new Dispatcher(server, { logger, callers, admission });
    const same = (bytes: Buffer) => bytes;
    const codec = {
      requestSerialize: same,
      requestDeserialize: same,
      responseSerialize: () => Buffer.alloc(0),
      responseDeserialize: same,
    };
    for (const path of [...paths, forgotten]) {
      const responseStream = methods.get(path)?.methodKind.match(/server_streaming|bidi_streaming/) != null;
      dispatcher.addService({ method: { ...codec, path, requestStream: true, responseStream } }, { method: answer });
    }

    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 });
    listener = new Listener(
      { tls: { ca: authority.cert, cert, key }, withoutCertificate: true },
      (socket) => injector.injectConnection(socket),
      () => {},
    );
    port = await listener.listen('127.0.0.1:0');
  });
  afterAll(() => {
    for (const client of clients) client.close();
    listener.close();
    server.forceShutdown();
    listener.destroy();
  });

  function dial(identity?: CertificateIdentity): Client {
    const ca = Buffer.from(authority.cert);
    const shown = identity === undefined ? undefined : authority.certify(identity);
    const credentials =
      shown === undefined
        ? ChannelCredentials.createSsl(ca)
        : ChannelCredentials.createSsl(ca, Buffer.from(shown.key), Buffer.from(shown.cert));
    const client = new Client(`127.0.0.1:${port}`, credentials, ownConnection);
    clients.push(client);
    return client;
  }

  /** The status with which a call ends; its bytes are never looked at. */
  function call(client: Client, path: string, authorization?: string): Promise<status> {
    const metadata = new Metadata();
    if (authorization !== undefined) metadata.set('authorization', authorization);
    return new Promise((resolve) => {
      const stream = client.makeBidiStreamRequest(
        path,
        (bytes: Buffer) => bytes,
        (bytes) => bytes,
        metadata,
      );
      stream.on('error', () => {});
      stream.on('data', () => {});
      stream.on('status', ({ code }) => resolve(code));
      stream.write(Buffer.alloc(0));
      stream.end();
    });
  }

  const mark = (code: status) =>
    code === status.OK
      ? 'yes'
      : code === status.PERMISSION_DENIED
        ? '-'
        : code === status.UNAUTHENTICATED
          ? 'who?'
          : code;

  test('for every method and every role', async () => {
    const clientOf = (role: ClientRole) => dial({ kind: 'client', clusterId: testClusterId, role, name: `c-${role}` });
    const bare = dial();
    const columns: [string, (path: string) => Promise<status>][] = [
      ['nobody', (path) => call(bare, path)],
      ...clientRoles.map((role): [string, (path: string) => Promise<status>] => {
        const client = clientOf(role);
        return [role, (path) => call(client, path)];
      }),
    ];
    const node = dial({ kind: 'node', clusterId: testClusterId, nodeId: 2 });
    columns.push(['node', (path) => call(node, path)]);
    const nonMember = dial({ kind: 'node', clusterId: testClusterId, nodeId: 9 });
    columns.push(['node, not a member', (path) => call(nonMember, path)]);

    const lines = [['method'.padEnd(48), ...columns.map(([name]) => name.padEnd(11))].join('').trimEnd()];
    for (const path of [...paths, forgotten].sort()) {
      called.length = 0;
      const codes = await Promise.all(columns.map(([, ask]) => ask(path)));
      // Denied calls do not reach the handler.
      expect(called).toHaveLength(codes.filter((code) => code === status.OK).length);
      const cells = codes.map((code) => String(mark(code)).padEnd(11));
      lines.push([path.slice('/raftctl.v1.'.length).padEnd(48), ...cells].join('').trimEnd());
      ranks.length = 0;
      await call(nonMember, path);
      expect(ranks[0], path).toBe('stranger');
      const byToken = await Promise.all(tokens.map(({ token }) => call(bare, path, `Bearer ${token}`)));
      expect(byToken.map(mark)).toEqual(clientRoles.map((_, at) => mark(codes[1 + at] ?? status.UNKNOWN)));
    }
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('permissions.txt');
  });

  test('and denies invalid credentials', async () => {
    const bare = dial();
    const viewer = dial({ kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'v' });
    const get = '/raftctl.v1.KvService/Get';
    const [known] = tokens;
    const stranger = newToken();
    for (const authorization of [
      '',
      'Bearer',
      `Bearer ${stranger}`,
      `Bearer ${stranger}x`,
      `Basic ${known?.token}`,
      `bearer ${known?.token}`,
      `Bearer ${known?.token}, Bearer ${known?.token}`,
      `Bearer ${'x'.repeat(6000)}`,
    ]) {
      expect(await call(bare, get, authorization)).toBe(status.UNAUTHENTICATED);
      // A wrong token is not made good by a certificate.
      expect(await call(viewer, get, authorization)).toBe(status.UNAUTHENTICATED);
    }
    // The log holds back repeated warnings for a while.
    const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_600_000);
    onTestFinished(() => clock.mockRestore());
    const ofOther = dial({ kind: 'client', clusterId: 'ff'.repeat(16), role: 'admin', name: 'a' });
    expect(await call(ofOther, get)).toBe(status.UNAUTHENTICATED);
    expect(logger.warnings.map(({ fields }) => fields['reason'])).toContain(
      `the certificate is for cluster ${'ff'.repeat(16)}, and this node belongs to cluster ${testClusterId}`,
    );
    clock.mockReturnValue(performance.now() + 3_600_000);
    await call(bare, get, `Bearer ${stranger}`);
    expect(JSON.stringify(logger.warnings)).not.toContain(stranger);
  });
});
