import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { ChannelCredentials, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { CertificateIdentity } from '../../src/base/certificate-identity.js';
import type { ClientRole } from '../../src/base/permissions.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import type { Daemon } from '../../src/daemon/index.js';
import { ClusterServiceClient, ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { HistoryServiceClient, HistoryServiceService } from '../../src/gen/raftctl/v1/history.js';
import { defaultListenerLimits } from '../../src/server/connections/listener.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { SpeakingPeer } from './speaking-peer.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

const healthCheck = '/grpc.health.v1.Health/Check';
/** Begins a message of gRPC, and does not end it. */
const halfMessage = Buffer.from([0, 0, 0]);
/** The first quarter of a message of 4 MiB. */
const largeMessageStart = Buffer.concat([Buffer.from([0, 0, 0x40, 0, 0]), Buffer.alloc(1024 * 1024)]);

let running: InProcessCluster;
let authority: TestAuthority;
let daemon: Daemon;
const ends: (() => void)[] = [];

beforeEach(async () => {
  running = new InProcessCluster();
  authority = new TestAuthority();
  const clientTokens = join(running.folder, 'tokens');
  writeFileSync(clientTokens, tokenLine('viewer', 'v', newToken()));
  chmodSync(clientTokens, 0o600);
  const tls = authority.issueNode(join(running.folder, 'tls'), 1);
  daemon = await running.startNode(1, {
    tls,
    clientTokens,
    config: { tickMs: 20, electionTicks: 50, heartbeatTicks: 2 },
  });
  await running.bootstrapOverGrpc([daemon], credentialsOf(clientOf('admin')), testClusterId);
  await running.untilStatus(daemon, ({ leader }) => leader === 1, credentialsOf(clientOf('admin')));
});
afterEach(async () => {
  for (const end of ends.splice(0)) end();
  await running.close();
});

const clientOf = (role: ClientRole): CertificateIdentity => ({
  ...{ kind: 'client', clusterId: testClusterId },
  ...{ role, name: role },
});

function credentialsOf(identity: CertificateIdentity): ChannelCredentials {
  const { cert, key } = authority.certify(identity);
  return ChannelCredentials.createSsl(Buffer.from(authority.cert), Buffer.from(key), Buffer.from(cert));
}

/** Asks over a new connection, as a command does. */
async function expectAnswerFor(role: ClientRole): Promise<void> {
  const client = running.clientOf(ClusterServiceClient, daemon, credentialsOf(clientOf(role)));
  expect(await unary(client, ClusterServiceService.getStatus, {})).toMatchObject({ status: { leader: 1 } });
}

/** A connection without credentials, or with the given certificate. */
async function stranger(certificate = {}): Promise<ClientHttp2Session> {
  const session = connectHttp2(`https://${daemon.address}`, { ca: authority.cert, ...certificate }).on(
    'error',
    () => {},
  );
  ends.push(() => session.destroy());
  await once(session, 'remoteSettings');
  return session;
}

function begin(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  return session.request(headers).on('error', () => {});
}

test.each([healthCheck, ClusterServiceService.getStatus.path])(
  'an administrator is answered during hundreds of incomplete calls of %s',
  async (path) => {
    for (let connections = 0; connections < 20; connections++) {
      const session = await stranger();
      for (let calls = 0; calls < 16 && !session.destroyed; calls++) begin(session, path).write(halfMessage);
    }
    await expectAnswerFor('admin');
    await expectAnswerFor('breakglass');
  },
);

test('a health check of more than 1 KiB is refused', async () => {
  const stream = begin(await stranger(), healthCheck);
  stream.end(Buffer.concat([Buffer.from([0, 0, 0, 8, 0]), Buffer.alloc(2048)]));
  const [headers] = await once(stream, 'response');
  expect(Number(headers['grpc-status'])).toBe(status.RESOURCE_EXHAUSTED);
  await expectAnswerFor('admin');
});

test('a stranger that sends a large request is disconnected before the request is complete', async () => {
  const session = await stranger();
  begin(session, healthCheck).write(largeMessageStart);
  await new Promise((resolve) => session.once('close', resolve));
  expect(running.logger.warnings.map(({ fields }) => fields['reason'])).toContain('its request is too large');
});

test('an administrator is answered while unfinished handshakes take all slots', async () => {
  const [host = '', port] = daemon.address.split(':');
  for (let count = 0; count < defaultListenerLimits.connectionsMax + 10; count++) {
    const socket = connect(Number(port), host).on('error', () => {});
    ends.push(() => socket.destroy());
    await once(socket, 'connect');
    socket.write(Buffer.from([0x16, 3, 1, 0x3f, 0xff]));
  }
  for (let asked = 0; asked < 5; asked++) await expectAnswerFor('admin');
});

test('an administrator is answered during hundreds of history reads', async () => {
  const client = running.clientOf(HistoryServiceClient, daemon, credentialsOf(clientOf('viewer')));
  const reads = Array.from({ length: 360 }, () =>
    unary(client, HistoryServiceService.listEvents, { since: 0, types: [], limit: 0 }),
  );
  await expectAnswerFor('admin');
  expect(await Promise.all(reads)).toHaveLength(360);
});

test('a peer that makes up one cluster after the other has one line in the log', async () => {
  const credentials = credentialsOf({ kind: 'node', clusterId: testClusterId, nodeId: 9 });
  for (let count = 0; count < 30; count++) {
    const peer = new SpeakingPeer(daemon, credentials, { from: 9, to: 1, clusterId: `made up ${count}` });
    await peer.ended;
    peer.close();
  }
  const refusals = running.logger.warnings.filter(({ message }) => message === 'peer refused');
  expect(refusals).toHaveLength(1);
});

test.each(['MemberService/Announce', 'TransportService/Connect', 'TransportService/SendSnapshot'])(
  'a node that is not a member cannot fill the memory with %s',
  async (method) => {
    const session = await stranger(authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 9 }));
    begin(session, `/raftctl.v1.${method}`).write(largeMessageStart);
    await new Promise((resolve) => session.once('close', resolve));
    expect(running.logger.warnings.map(({ fields }) => fields['reason'])).toContain('its request is too large');
  },
);
