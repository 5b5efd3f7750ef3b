import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ClientRole } from '../../../src/base/permissions.js';
import { AuthServiceService, WhoAmIResponse } from '../../../src/gen/raftctl/v1/auth.js';
import { messagePrefixBytes } from '../../../src/wire/index.js';
import { TestAuthority, testClusterId } from '../../daemon/test-certificates.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';

const authority = new TestAuthority();
let running: InProcessCluster;
let port: number;
beforeEach(async () => {
  running = new InProcessCluster();
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  const daemon = await running.startNode(1, { tls, listen: '0.0.0.0:0', advertise: '127.0.0.1:7400' });
  port = Number(daemon.address.split(':')[1]);
});
afterEach(() => running.close());

async function dial(host: string, localPort = 0): Promise<Socket> {
  const socket = connect({ host, port, localAddress: '127.0.0.1', localPort });
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket.on('error', () => {});
}

function logIn(socket: Socket, role: ClientRole): ClientHttp2Session {
  const { cert, key } = authority.certify({ kind: 'client', clusterId: testClusterId, role, name: 'ann' });
  const createConnection = () => connectTls({ socket, cert, key, ALPNProtocols: ['h2'], rejectUnauthorized: false });
  return connectHttp2('https://node', { createConnection }).on('error', () => {});
}

async function roleOf(session: ClientHttp2Session): Promise<string> {
  const headers = { ':method': 'POST', ':path': AuthServiceService.whoAmI.path, 'content-type': 'application/grpc' };
  const response = await buffer(session.request(headers).end(Buffer.alloc(messagePrefixBytes)));
  return WhoAmIResponse.decode(response.subarray(messagePrefixBytes)).role;
}

// Other systems have only one loopback address.
test.runIf(process.platform === 'linux')('a port cannot connect to a second address of the node', async () => {
  const first = await dial('127.0.0.1');
  const viewer = logIn(first, 'viewer');
  expect(await roleOf(viewer)).toBe('viewer');
  const second = logIn(await dial('127.0.0.2', first.localPort), 'admin');
  await expect(roleOf(second)).rejects.toThrow();
  expect(await roleOf(viewer)).toBe('viewer');
});

test('the next connection from a port does not inherit the role of the last', async () => {
  const first = await dial('127.0.0.1');
  const { localPort } = first;
  const admin = logIn(first, 'admin');
  expect(await roleOf(admin)).toBe('admin');
  // After a GOAWAY the node stops reading, so it does not notice the reset.
  admin.goaway();
  await nextTurn();
  first.resetAndDestroy();
  expect(await roleOf(logIn(await dial('127.0.0.1', localPort), 'viewer'))).toBe('viewer');
});

test('only the first call of a connection reads the certificate', async () => {
  const session = logIn(await dial('127.0.0.1'), 'operator');
  await roleOf(session);
  const read = vi.spyOn(TLSSocket.prototype, 'getPeerCertificate');
  onTestFinished(() => read.mockRestore());
  expect(await roleOf(session)).toBe('operator');
  expect(read).not.toHaveBeenCalled();
});
