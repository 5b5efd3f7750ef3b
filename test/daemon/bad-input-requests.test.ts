import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { ChannelCredentials, Client, type MethodDefinition, type ServiceError } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { HistoryServiceService } from '../../src/gen/raftctl/v1/history.js';
import {
  CompareAndSetRequest,
  GetRequest,
  KvServiceService,
  ListRequest,
  PutRequest,
} from '../../src/gen/raftctl/v1/kv.js';
import { LeaderServiceService } from '../../src/gen/raftctl/v1/leader.js';
import { ListEntriesRequest, LogServiceService } from '../../src/gen/raftctl/v1/log.js';
import { ChangeMembersRequest, MemberServiceService, UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { SnapshotServiceService } from '../../src/gen/raftctl/v1/snapshot.js';
import { allMethods } from '../fuzz/protos.js';
import { RunningNode } from '../fuzz/running-node.js';
import { WireClient } from '../fuzz/wire-client.js';
import { detailOf, unary } from '../server/control-server.js';

/** Bad requests. All share one node, which must survive them. */
let node: RunningNode;
let client: Client;
let wire: WireClient;
beforeAll(async () => {
  node = await RunningNode.start();
  client = new Client(node.address, ChannelCredentials.createInsecure());
  wire = await WireClient.connect(node.address);
});
afterAll(async () => {
  await node.expectServing();
  expect(node.defect).toBeUndefined();
  client.close();
  wire.close();
  await node.close();
});

type AnyMethod = MethodDefinition<never, unknown>;

/** The error code and message of a call, or `taken` if it succeeds. */
async function outcome(method: object, request: object): Promise<string> {
  const { path, responseStream, requestSerialize, responseDeserialize } = method as AnyMethod;
  try {
    if (!responseStream) await unary(client, method as AnyMethod, request as never);
    else {
      const stream = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request as never);
      for await (const _ of stream);
    }
    return 'taken';
  } catch (thrown) {
    const detail = detailOf(thrown as ServiceError);
    return detail === undefined ? String(thrown) : `${detail.code} ${detail.message}`;
  }
}

const { put, get, list, compareAndSet } = KvServiceService;
const members = (fields: Parameters<typeof ChangeMembersRequest.fromPartial>[0]) =>
  ChangeMembersRequest.fromPartial({ requestId: 'r', ...fields });
const peer = (id: number, address: string) =>
  members({ learners: { ids: [id] }, peers: [{ id, name: `n${id}`, address }], dryRun: true });
const cas = (expect: object | undefined) =>
  CompareAndSetRequest.fromPartial({ key: 'cas', value: '1', expect } as never);

describe('bad input, what is in the messages', () => {
  test.each<[string, object, object, RegExp]>([
    ['an empty key', put, PutRequest.fromPartial({ value: '1' }), /^E_USAGE key: the key is empty/],
    ['a key of a byte too many', put, PutRequest.fromPartial({ key: 'x'.repeat(1025), value: '1' }), /^E_USAGE key:/],
    [
      'a key of three megabytes',
      put,
      PutRequest.fromPartial({ key: 'x'.repeat(3 << 20), value: '1' }),
      /^E_USAGE key:/,
    ],
    ['an empty value', put, PutRequest.fromPartial({ key: 'a' }), /^taken/],
    [
      'a value over the limit',
      put,
      PutRequest.fromPartial({ key: 'a', value: `"${'x'.repeat(3 << 20)}"` }),
      /^E_TOO_LARGE/,
    ],
    ['a value of brackets in brackets', put, PutRequest.fromPartial({ key: 'a', value: '['.repeat(5000) }), /^taken/],
    [
      'node 0',
      LeaderServiceService.transferLeader,
      { target: 0, maxLag: undefined },
      /^E_REFUSED there is no other voter/,
    ],
    [
      'an unknown node',
      LeaderServiceService.transferLeader,
      { target: 2 ** 53 - 1, maxLag: undefined },
      /^E_NOT_FOUND/,
    ],
    ['the hash of index 0', ClusterServiceService.getStateHash, { index: 0 }, /^E_USAGE index/],
    [
      'a range that ends before it begins',
      LogServiceService.listEntries,
      ListEntriesRequest.fromPartial({ from: 9, to: 3 }),
      /^E_USAGE to/,
    ],
    [
      'a range behind the last entry',
      LogServiceService.listEntries,
      ListEntriesRequest.fromPartial({ from: 2 ** 53 - 1 }),
      /^taken/,
    ],
    [
      'an invalid cluster id',
      ClusterServiceService.bootstrap,
      { spec: { clusterId: 'c1', name: '', members: [], voters: [], learners: [] }, nodeId: 1 },
      /^E_USAGE spec.cluster_id/,
    ],
    ['a change of nothing', MemberServiceService.changeMembers, members({}), /^E_USAGE voters/],
    ['no voters', MemberServiceService.changeMembers, members({ voters: { ids: [] } }), /^E_USAGE voters/],
    ['a voter twice', MemberServiceService.changeMembers, members({ voters: { ids: [1, 1] } }), /^E_USAGE voters/],
    [
      'a voter that is a learner',
      MemberServiceService.changeMembers,
      members({ voters: { ids: [1] }, learners: { ids: [1] } }),
      /^E_USAGE voters/,
    ],
    [
      'a stranger',
      MemberServiceService.changeMembers,
      members({ voters: { ids: [1, 9] } }),
      /^E_(USAGE|NOT_FOUND|REFUSED).*9/,
    ],
    ['node 0', MemberServiceService.changeMembers, members({ voters: { ids: [0] } }), /^E_USAGE/],
    [
      'a thousand nodes',
      MemberServiceService.changeMembers,
      members({ voters: { ids: Array.from({ length: 1000 }, (_, at) => at + 1) } }),
      /^E_/,
    ],
    ['the removal of the last voter', MemberServiceService.changeMembers, members({ learners: { ids: [1] } }), /^E_/],
    ['no address', MemberServiceService.changeMembers, peer(2, ''), /^E_USAGE peers.address/],
    ['an address without a port', MemberServiceService.changeMembers, peer(2, 'localhost'), /^E_USAGE peers.address/],
    ['every address', MemberServiceService.changeMembers, peer(2, '0.0.0.0:7400'), /^E_USAGE peers.address/],
    ['port 0', MemberServiceService.changeMembers, peer(2, 'a:0'), /^E_USAGE peers.address/],
    ['a port that there is not', MemberServiceService.changeMembers, peer(2, 'a:70000'), /^E_USAGE peers.address/],
    [
      'an address with a password',
      MemberServiceService.changeMembers,
      peer(2, 'http://user:pass@a:1'),
      /^E_USAGE peers.address/,
    ],
    [
      'an address of two kilobytes',
      MemberServiceService.changeMembers,
      peer(2, `${'a'.repeat(2000)}:1`),
      /^E_USAGE peers.address/,
    ],
    ['the path of a socket', MemberServiceService.changeMembers, peer(2, 'unix:/tmp/x'), /^E_USAGE peers.address/],
    [
      'a name that orders a terminal about',
      MemberServiceService.updateMember,
      UpdateMemberRequest.fromPartial({ id: 1, name: '\u001b[2J' }),
      /^E_USAGE name/,
    ],
    [
      'a snapshot that is to keep more entries than there are',
      SnapshotServiceService.triggerSnapshot,
      { keepEntries: 2 ** 53 - 1 },
      /^taken/,
    ],
    ['an invalid condition', compareAndSet, cas(undefined), /^E_USAGE expect/],
    [
      'a condition on a version that no write had',
      compareAndSet,
      cas({ condition: { $case: 'version', value: 2 ** 53 - 1 } }),
      /^taken/,
    ],
    [
      'a condition that nothing is there, and is false',
      compareAndSet,
      cas({ condition: { $case: 'absent', value: false } }),
      /^E_USAGE expect.absent/,
    ],
    ['a page of more than there may be', list, ListRequest.fromPartial({ limit: 2 ** 32 - 1 }), /^taken/],
    ['an invalid cursor', list, ListRequest.fromPartial({ after: 'x'.repeat(2000) }), /^E_USAGE after/],
    [
      'the history from a change that is still to come',
      HistoryServiceService.listEvents,
      { since: 2 ** 53 - 1, types: [], limit: 0 },
      /^(taken|E_USAGE)/,
    ],
    [
      'a session of nobody',
      put,
      PutRequest.fromPartial({ key: 'a', value: '1', session: { clientId: '', sequence: 1, lowestPending: 1 } }),
      /^E_USAGE session.client_id/,
    ],
    [
      'a sequence of 0',
      put,
      PutRequest.fromPartial({ key: 'a', value: '1', session: { clientId: 'c', sequence: 0, lowestPending: 0 } }),
      /^E_USAGE session.sequence/,
    ],
    [
      'a session that waits for what it has not asked',
      put,
      PutRequest.fromPartial({ key: 'a', value: '1', session: { clientId: 'c', sequence: 1, lowestPending: 2 } }),
      /^E_USAGE session.lowest_pending/,
    ],
  ])('%s', async (_, method, request, wanted) => {
    expect(await outcome(method, request)).toMatch(wanted);
  });

  test.each(['\0', '\u202e', '__proto__', 'constructor', '/a', '..', 'x'.repeat(1024)])(
    'the key %j is one like any other',
    async (key) => {
      expect(await outcome(put, PutRequest.fromPartial({ key, value: '"here"' }))).toBe('taken');
      expect(await node.get(key)).toBe('"here"');
      expect(Object.prototype).not.toHaveProperty('here');
    },
  );

  test('a value is kept to the byte', async () => {
    const value = ` { "a" : [1.0, "\\u00e9é\u{1f600}"] } `;
    expect(await outcome(put, PutRequest.fromPartial({ key: 'exact', value }))).toBe('taken');
    expect(await node.get('exact')).toBe(value);
  });

  test.each<[string, Buffer]>([
    ['bytes of no kind', Buffer.from('ff'.repeat(30), 'hex')],
    ['a number that does not end', Buffer.from(`08${'ff'.repeat(20)}`, 'hex')],
    ['ten thousand nested unknown groups', Buffer.alloc(10_000, (15 << 3) | 3)],
    ['a length beyond the end', Buffer.from('0a7f61', 'hex')],
    ['a key that is no UTF-8', Buffer.from('0a01ff12023131', 'hex')],
    ['an id of 2^64 - 1', Buffer.from('1a0b10ffffffffffffffffff01', 'hex')],
  ])('%s: no request is made of it', async (_, message) => {
    const end = await wire.call({ path: put.path, messages: [message], timeoutMs: 20_000 });
    expect([end.detail?.code, end.hung]).toEqual(['E_USAGE', false]);
  });

  test('mistyped, unknown and endlessly repeated fields do no harm', async () => {
    const value = new BinaryWriter().uint32((2 << 3) | 2).string('bad-input-15');
    const wrong = value
      .uint32(1 << 3)
      .uint32(7)
      .finish();
    const wrongKind = await wire.call({ path: put.path, messages: [Buffer.from(wrong)], timeoutMs: 20_000 });
    expect(wrongKind.detail?.code).toBe('E_USAGE');
    const unknown = Buffer.concat([
      GetRequest.encode(GetRequest.fromPartial({ key: 'a' })).finish(),
      Buffer.from([0xfa, 0x7f, 1, 0]),
    ]);
    expect(await wire.call({ path: get.path, messages: [unknown], timeoutMs: 20_000 })).toMatchObject({
      grpcStatus: 0,
    });
    const million = Buffer.concat([
      Buffer.from([0x0a, 0xc4, 0x84, 0x3d, 0x0a, 0xc0, 0x84, 0x3d]),
      Buffer.alloc(1_000_000, 1),
    ]);
    const many = await wire.call({
      path: MemberServiceService.changeMembers.path,
      messages: [million],
      timeoutMs: 30_000,
    });
    expect([many.detail?.code, many.hung]).toEqual(['E_USAGE', false]);
  });

  test('each method accepts an empty request or names the missing field', async () => {
    const lines: string[] = [];
    for (const { path, descriptor } of allMethods()) {
      const isStream = descriptor.methodKind === 'server_streaming';
      // It responds only when something happens.
      const isSilent =
        path === HistoryServiceService.watchEvents.path || /\.Watch\/Watch$|\/(?:Campaign|Observe|Lock)$/.test(path);
      const timeoutMs = isSilent ? 500 : 20_000;
      const end = await wire.call({ path, messages: [Buffer.alloc(0)], timeoutMs, hangUpAfterAnswer: isStream });
      expect(end.hung).toBe(false);
      const said = end.detail === undefined ? end.grpcMessage : `${end.detail.code} ${end.detail.message}`;
      lines.push(`${path} ${isSilent || end.grpcStatus === 0 || end.answerBytes > 0 ? 'taken' : said}`);
    }
    await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('bad-input-nothing.txt');
  });

  test('no page is larger than the largest, whatever is asked for', async () => {
    for (let at = 0; at < 3; at++) {
      await outcome(put, PutRequest.fromPartial({ key: `page${at}`, value: JSON.stringify('x'.repeat(600_000)) }));
    }
    const page = await unary(client, list, ListRequest.fromPartial({ prefix: 'page', limit: 2 ** 32 - 1 }));
    expect([page.pairs.length, page.more]).toEqual([2, true]);
  });
});
