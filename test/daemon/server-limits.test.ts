import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectPlain, type Socket } from 'node:net';
import { Client, credentials, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Daemon } from '../../src/daemon/index.js';
import { ClusterServiceClient, ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { TransportServiceService } from '../../src/gen/raftctl/v1/transport.js';
import { defaultListenerLimits, Listener } from '../../src/server/connections/listener.js';
import { strangerStreamsMax, streamsPerConnectionMax } from '../../src/server/connections/receive-window.js';
import { FlowWindow } from '../../src/transport/index.js';
import { windowLimits } from '../../src/transport/transport-config.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { waitUntil } from '../wait-until.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

/** Opens a socket that says nothing of its own; errors are ends. */
async function dial(address: string): Promise<Socket> {
  const [host, port] = address.split(':');
  const socket = connectPlain({ host: host ?? '', port: Number(port) });
  socket.on('error', () => {});
  socket.resume();
  await once(socket, 'connect');
  return socket;
}

test('both ends of the connection for appends fit their windows to the line', async () => {
  const fitToLine = vi.spyOn(FlowWindow.prototype, 'fitToLine');
  const running = new InProcessCluster();
  onTestFinished(() => running.close().finally(() => fitToLine.mockRestore()));
  await running.bootstrapOverGrpc([await running.startNode(1), await running.startNode(2)]);
  await waitUntil(() => new Set(fitToLine.mock.contexts).size >= 2);
});

describe('a node with hostile callers', () => {
  let running: InProcessCluster;
  let daemon: Daemon;
  beforeEach(async () => {
    running = new InProcessCluster();
    daemon = await running.startNode(1);
  });
  afterEach(() => running.close());

  /** Checks that the node still answers. */
  async function expectServing(): Promise<void> {
    const client = running.clientOf(ClusterServiceClient, daemon);
    expect(await unary(client, ClusterServiceService.getStatus, {})).toMatchObject({ status: { id: 1 } });
  }

  /** The status with which a call of raw bytes ends. */
  function call(path: string, bytes: Buffer): Promise<status> {
    const client = new Client(daemon.address, credentials.createInsecure(), { 'grpc.max_send_message_length': -1 });
    return new Promise((resolve) => {
      client.makeUnaryRequest(
        path,
        (given: Buffer) => given,
        (given) => given,
        bytes,
        (error) => {
          client.close();
          resolve(error?.code ?? status.OK);
        },
      );
    });
  }

  test('allows few calls on a connection until one is authenticated', async () => {
    const session = connectHttp2(`http://${daemon.address}`);
    await once(session, 'remoteSettings');
    expect(session.remoteSettings.maxConcurrentStreams).toBe(strangerStreamsMax);
    const path = ClusterServiceService.getStatus.path;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    session.request(headers).end(Buffer.alloc(5));
    await expect.poll(() => session.remoteSettings.maxConcurrentStreams).toBe(streamsPerConnectionMax);
    expect(session.remoteSettings.initialWindowSize).toBe(windowLimits.client.bytesMin);
    session.destroy();
  });

  test('widens the window for a snapshot, once for each connection', async () => {
    const session = connectHttp2(`http://${daemon.address}`);
    await once(session, 'remoteSettings');
    const path = TransportServiceService.sendSnapshot.path;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    for (let count = 0; count < 50; count++)
      session
        .request(headers)
        .on('error', () => {})
        .close(8);
    await expect
      .poll(() => session.remoteSettings.initialWindowSize, { timeout: 20_000 })
      .toBe(windowLimits.snapshot.bytesMin);
    await expectServing();
    session.destroy();
  });

  test('refuses a message over the size limit', async () => {
    expect(await call(KvServiceService.put.path, Buffer.alloc(5 * 1024 * 1024))).toBe(status.RESOURCE_EXHAUSTED);
    await expectServing();
  });

  test.each([
    '/grpc.channelz.v1.Channelz/GetServers',
    '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
    '/raftctl.v1.KvService/get',
    '/raftctl.v1.KvService/Get/',
    '//raftctl.v1.KvService/Get',
    '/raftctl.v1.KvService/%47et',
  ])('does not offer %s', async (path) => {
    expect(await call(path, Buffer.alloc(0))).toBe(status.UNIMPLEMENTED);
  });

  test.each([
    ['malformed HTTP/1.1', 'GET / HTTP/1.1\r\nHost x\r\n\r\n'],
    ['TLS where there is none', Buffer.from('160301020001000001fc0303', 'hex')],
    ['bytes of no kind', Buffer.alloc(64, 0xa5)],
  ])('closes a connection that speaks %s', async (_, bytes) => {
    const socket = await dial(daemon.address);
    socket.write(bytes);
    await once(socket, 'close');
    await expectServing();
  });

  test('lives on when the first packet of a connection opens a call and resets it', async () => {
    const frames = {
      settings: '000000040000000000',
      post: '000006010400000001838684010161',
      reset: '00000403000000000100000008',
    };
    const socket = await dial(daemon.address);
    socket.end(
      Buffer.concat([
        Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
        Buffer.from(Object.values(frames).join(''), 'hex'),
      ]),
    );
    await once(socket, 'close');
    await expectServing();
  });

  test('lives on when thousands of calls are opened and reset at once', async () => {
    const session = connectHttp2(`http://${daemon.address}`);
    session.on('error', () => {});
    const path = ClusterServiceService.getStatus.path;
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    for (let count = 0; count < 5000 && !session.destroyed; count++) {
      const stream = session.request(headers);
      stream.on('error', () => {});
      stream.close(8);
    }
    await expectServing();
    session.destroy();
  });
});

describe('the TLS port', () => {
  const authority = new TestAuthority();
  const { cert, key } = authority.certify({ kind: 'node', clusterId: testClusterId, nodeId: 1 });
  const tls = { ca: authority.cert, cert, key };

  test('cuts a handshake that does not come to its end, and plain text', async () => {
    const refused: string[] = [];
    const listener = new Listener(
      { tls, withoutCertificate: false },
      () => expect.unreachable(),
      (_, reason) => refused.push(reason),
      { ...defaultListenerLimits, handshakeMs: 50 },
    );
    const port = await listener.listen('127.0.0.1:0');
    const silent = await dial(`127.0.0.1:${port}`);
    const halting = await dial(`127.0.0.1:${port}`);
    halting.write(Buffer.from('16030100', 'hex'));
    const plain = await dial(`127.0.0.1:${port}`);
    plain.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    await Promise.all([silent, halting, plain].map((socket) => socket.closed || once(socket, 'close')));
    expect(refused).toHaveLength(3);
    listener.close();
    listener.destroy();
  });
});
