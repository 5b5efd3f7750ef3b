import { Metadata, Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { collectEntries } from '../../src/client/log.js';
import { updateMember } from '../../src/client/member-changes.js';
import { ClientContext } from '../../src/client/routing/context.js';
import { toSettings } from '../../src/client/routing/options.js';
import { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { type Changed, ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { ListEntriesResponse, LogServiceService } from '../../src/gen/raftctl/v1/log.js';
import { UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { skipTime } from '../skip-time.js';
import { type FakeNode, notLeader, startTrio } from './fake-node.js';

type Raw = sendUnaryData<Buffer>;
const ours = expect.objectContaining({ name: 'RaftctlError' });

/** A server that answers every unary call with bytes that the test chooses. */
class Stranger {
  answer: (call: ServerUnaryCall<Buffer, Buffer>, answer: Raw) => void = () => undefined;
  readonly #server = new Server({ 'grpc.max_send_message_length': -1 });
  address = '';

  async start(): Promise<this> {
    const raw = (bytes: Buffer) => bytes;
    const method = (path: string, responseStream: boolean) => ({
      ...{ path, requestStream: false, responseStream },
      ...{ requestSerialize: raw, requestDeserialize: raw, responseSerialize: raw, responseDeserialize: raw },
    });
    const service = { getStatus: method('/raftctl.v1.ClusterService/GetStatus', false) };
    this.#server.addService(service, {
      getStatus: (call: ServerUnaryCall<Buffer, Buffer>, done: Raw) => this.answer(call, done),
    });
    const port = await new Promise<number>((resolve, reject) => {
      this.#server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    this.address = `127.0.0.1:${port}`;
    return this;
  }

  stop(): void {
    this.#server.forceShutdown();
  }
}

describe('bad input: responses of a server', () => {
  let stranger: Stranger;
  let client: Client;
  beforeEach(async () => {
    stranger = await new Stranger().start();
    client = openClient({ endpoints: [stranger.address] });
  });
  afterEach(() => {
    client.close();
    stranger.stop();
  });

  test('random bytes and messages of other types become a RaftctlError', async () => {
    const random = seededRandom(1);
    for (let size = 1; size < 60; size++) {
      stranger.answer = (_, answer) => answer(null, Buffer.from(Array.from({ length: size }, () => random() * 256)));
      const outcome = await viewCluster(client.context).then(
        () => ours,
        (thrown: unknown) => thrown,
      );
      expect(outcome).toEqual(ours);
    }
  });

  test('an oversized response', async () => {
    stranger.answer = (_, answer) => answer(null, Buffer.alloc(17 * 1024 * 1024));
    await expect(viewCluster(client.context)).rejects.toMatchObject({ code: 'E_TOO_LARGE', exitCode: 2 });
  });

  test('no response at all', async () => {
    client.close();
    client = openClient({ endpoints: [stranger.address], timeoutMs: 1000 });
    await expect(viewCluster(client.context)).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT', exitCode: 3 });
  });

  test('another version of the interface', async () => {
    stranger.answer = (_, answer) => answer({ code: status.UNIMPLEMENTED, details: 'no such method' });
    await expect(viewCluster(client.context)).rejects.toMatchObject({ code: 'E_NOT_RAFTNODE' });
  });

  test.each([
    ['is malformed', Buffer.from('\xff\xff\xff\xff not a message', 'latin1')],
    ['has a length beyond its end', Buffer.from([0x0a, 0xff, 0xff, 0x03])],
    ['is empty', Buffer.alloc(0)],
  ])('an error detail that %s', async (_, bytes) => {
    const metadata = new Metadata();
    metadata.set('raftctl-error-bin', bytes);
    stranger.answer = (_call, answer) => answer({ code: status.ABORTED, details: 'lost', metadata });
    await expect(viewCluster(client.context)).rejects.toEqual(ours);
  });

  test('an error with a thousand facts, an unknown code and a malformed address', async () => {
    const metadata = new Metadata();
    const detail = ErrorDetail.fromPartial({
      code: '__proto__',
      message: 'm'.repeat(3000),
      facts: Array.from({ length: 1000 }, () => 'f'),
      changed: 99 as Changed,
      leaderHint: { id: 1, address: 'http://\u0000', term: 1 },
    });
    metadata.set('raftctl-error-bin', Buffer.from(ErrorDetail.encode(detail).finish()));
    stranger.answer = (_call, answer) => answer({ code: status.ABORTED, details: '', metadata });
    const error = await viewCluster(client.context).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'E_VERSION_SKEW', changed: 'unknown', leaderHint: undefined });
    expect((error as { message: string }).message.length).toBeLessThan(2100);
    expect((error as { facts: string[] }).facts.length).toBeLessThan(100);
  });
});

describe('bad input: addresses that a node reports', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let client: Client;
  beforeEach(async () => {
    nodes = await startTrio();
    let retries = 0;
    const onRetry = () => ++retries === 5 && skipTime(60_000);
    client = openClient({ endpoints: [nodes[0].address], timeoutMs: 60_000, onRetry });
  });
  afterEach(() => {
    client.close();
    for (const node of nodes) node.stop();
  });

  test('malformed addresses are not dialled, and the number of members is limited', async () => {
    const bad = ['', 'nowhere', '127.0.0.1:0', 'unix:', '::', '\u0000:1', `${'x'.repeat(5000)}:1`, 'a:b@c:1'];
    nodes[0].status = NodeStatus.fromPartial({
      ...nodes[0].status,
      members: [
        ...bad.map((address, at) => ({ id: 10 + at, name: 'x', address, addedIndex: 1 })),
        ...Array.from({ length: 10_000 }, (_, at) => ({
          id: 100 + at,
          name: 'x',
          address: nodes[1].address,
          addedIndex: 1,
        })),
      ],
    });
    const { nodes: seen } = await viewCluster(client.context);
    expect(seen.map(({ id }) => id)).toEqual([1, 2, 3]);
  });

  test('a cycle of leader hints is followed only for a limited time', async () => {
    nodes[0].on('listMembers', () => notLeader(nodes[1]));
    nodes[0].on('updateMember', () => notLeader(nodes[1]));
    nodes[1].on('updateMember', () => notLeader(nodes[0]));
    const request = UpdateMemberRequest.fromPartial({ id: 1, by: 'x' });
    await expect(updateMember(client.context, request)).rejects.toMatchObject({ code: 'E_NOT_LEADER' });
  });

  test('a leader hint with a malformed address', async () => {
    nodes[0].on('updateMember', () => {
      const error = notLeader(nodes[1]);
      return Object.assign(error, { leaderHint: { id: 2, address: 'not an address', term: 1 } });
    });
    const request = UpdateMemberRequest.fromPartial({ id: 1, by: 'x' });
    await expect(updateMember(client.context, request)).rejects.toEqual(ours);
  });
});

test('bad input: an endless log is read only up to a limit', async () => {
  const server = new Server();
  const entry = ListEntriesResponse.fromPartial({ entry: { index: 1, term: 1, data: Buffer.alloc(1024 * 1024) } });
  let sent = 0;
  const nobody = () => undefined;
  server.addService(LogServiceService, {
    getLogInfo: nobody,
    listEntries: async (call: {
      write(entry: object): boolean;
      once(event: string, done: () => void): void;
      cancelled: boolean;
    }) => {
      while (!call.cancelled && sent < 1000) {
        sent++;
        if (!call.write(entry)) await new Promise<void>((resolve) => call.once('drain', resolve));
      }
    },
  });
  const port = await new Promise<number>((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound)),
  );
  const address = `127.0.0.1:${port}`;
  const settings = toSettings({ endpoints: [address] });
  const connection = new ClientContext(settings).connect(address);
  const bytesMax = 32 * 1024 * 1024;
  await expect(
    collectEntries(connection, { from: 1, to: 0, limit: 0 }, performance.now() + 20_000, bytesMax),
  ).rejects.toMatchObject({
    code: 'E_TOO_LARGE',
  });
  connection.close();
  server.forceShutdown();
  expect(sent).toBeLessThan(200);
});
