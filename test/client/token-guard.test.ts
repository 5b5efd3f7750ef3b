import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createSecureServer, type ServerHttp2Session } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import Status from '../../commands/status.js';
import type { Client } from '../../src/client/index.js';
import { statusIfUp } from '../../src/client/joiners.js';
import { openClient } from '../../src/client/library/client.js';
import { statusAt } from '../../src/client/node-calls.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import { AuthServiceService, GetMemberIdsResponse } from '../../src/gen/raftctl/v1/auth.js';
import { afterThisTest } from '../clean-up.js';
import { runCommand } from '../cli/run-command.js';
import { TestAuthority, testClusterId } from '../daemon/test-certificates.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

const authority = new TestAuthority();
const token = newToken();

/** A server with a node's certificate. It answers only the question for the members, and records who gets the token. */
async function startNode(
  nodeId: number,
  report?: Partial<GetMemberIdsResponse>,
  { clusterId = testClusterId, port = 0 } = {},
) {
  const sessions = new Set<ServerHttp2Session>();
  const server = createSecureServer(
    authority.certify({ kind: 'node', clusterId, nodeId }),
    async (request, response) => {
      const chunks = await request.toArray().catch(() => []);
      node.hasToken ||= `${request.rawHeaders}${Buffer.concat(chunks)}`.includes(token);
      const isAsked = request.url === AuthServiceService.getMemberIds.path && node.report !== undefined;
      if (isAsked) await node.beforeAnswer();
      const answer = GetMemberIdsResponse.encode(GetMemberIdsResponse.create(node.report)).finish();
      // etcd asks for a login with these words.
      const refusal = { 'grpc-status': 3, 'grpc-message': 'etcdserver: user name is empty' };
      response.addTrailers(isAsked ? { 'grpc-status': 0 } : refusal);
      response.end(Buffer.from(isAsked ? [0, 0, 0, 0, answer.length, ...answer] : []));
    },
  ).on('session', (session) => sessions.add(session));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const stop = () => {
    for (const session of sessions) session.destroy();
    return new Promise((resolve) => server.close(resolve));
  };
  afterThisTest(stop);
  const own = (server.address() as AddressInfo).port;
  const node = { address: `127.0.0.1:${own}`, port: own, report, hasToken: false, beforeAnswer: async () => {}, stop };
  return node;
}

type Node = Awaited<ReturnType<typeof startNode>>;

function connect(...nodes: { address: string }[]): Client {
  const endpoints = nodes.map(({ address }) => address);
  const client = openClient({
    endpoints,
    token,
    tls: { ca: authority.cert },
    dialTimeoutMs: 60_000,
    timeoutMs: 60_000,
  });
  afterThisTest(() => client.close());
  return client;
}

/** Calls each node, and returns for each whether it has the token. */
async function receivers(client: Client, nodes: readonly Node[]): Promise<boolean[]> {
  await Promise.allSettled(nodes.map(({ address }) => statusAt(client.context, address)));
  return nodes.map(({ hasToken }) => hasToken);
}

type Row = readonly [id: number, members: number[] | undefined, configIndex: number, getsToken: boolean];

test.each<[string, Row[]]>([
  [
    'a removed node that says nothing',
    [
      [1, [1], 9, true],
      [2, undefined, 0, false],
    ],
  ],
  [
    'a removed node that claims a later list',
    [
      [1, [1], 9, true],
      [2, [1, 2], 99, false],
    ],
  ],
  [
    'two removed nodes that list each other',
    [
      [1, [1], 9, true],
      [2, [1, 2, 3], 99, false],
      [3, [1, 2, 3], 99, false],
    ],
  ],
  [
    'a removed node that a lagging member lists',
    [
      [1, [1, 3], 9, true],
      [2, [1, 2, 3], 99, false],
      [3, [1, 2, 3], 5, true],
    ],
  ],
  [
    'two nodes that deny each other',
    [
      [1, [1], 9, false],
      [2, [2], 99, false],
    ],
  ],
  [
    'a new member that a lagging one does not know',
    [
      [1, [1, 2], 5, true],
      [2, [1, 2, 3], 9, true],
      [3, [1, 2, 3], 9, true],
    ],
  ],
  [
    'a node that knows of its removal, and not of later members',
    [
      [1, [2], 5, false],
      [3, [3], 9, true],
    ],
  ],
  [
    'nodes without a cluster',
    [
      [1, [], 0, true],
      [2, [], 0, true],
    ],
  ],
  [
    'nodes that do not know the question',
    [
      [1, undefined, 0, true],
      [2, undefined, 0, true],
    ],
  ],
])('who gets the token among endpoints with %s', async (_, rows) => {
  const nodes = await Promise.all(
    rows.map(([id, members, configIndex]) => startNode(id, members && { members, configIndex })),
  );
  expect(await receivers(connect(...nodes), nodes)).toEqual(rows.map((row) => row[3]));
});

test('the token waits for a member that answers after the removed node', async () => {
  const [member, removed] = [await startNode(1, { members: [1] }), await startNode(2, { members: [1, 2] })];
  const answered = Promise.withResolvers<void>();
  member.beforeAnswer = () => answered.promise;
  removed.beforeAnswer = async () => void setImmediate(answered.resolve);
  await expect(statusAt(connect(removed, member).context, removed.address)).rejects.toMatchObject({
    code: 'E_TLS',
    changed: 'no',
    message: expect.stringContaining(`node 2 is not a member, says node 1 at ${member.address}`),
  });
  expect(removed.hasToken).toBe(false);
});

test('a running client asks again when it reconnects, and remembers the answer while the member is down', async () => {
  const [member, old] = [await startNode(1, { members: [1, 2] }), await startNode(2, { members: [1, 2] })];
  const client = connect(member, old);
  expect(await receivers(client, [member, old])).toEqual([true, true]);
  await old.stop();
  member.report = { members: [1] };
  const thief = await startNode(2, undefined, { port: old.port });
  const isRefused = () => expect(statusAt(client.context, thief.address)).rejects.toThrow('node 2 is not a member');
  await vi.waitFor(isRefused, 20_000);
  await member.stop();
  await isRefused();
  expect(thief.hasToken).toBe(false);
});

test('a refused node gets the token after it has become a member', async () => {
  const [member, fresh] = [await startNode(1, { members: [1] }), await startNode(2, {})];
  const client = connect(member, fresh);
  expect(await receivers(client, [fresh])).toEqual([false]);
  member.report = { members: [1, 2] };
  expect(await receivers(client, [fresh])).toEqual([true]);
});

test.each([
  ['a new node', 3, undefined],
  ['a removed voter', 2, undefined],
  ['a removed voter that is named by its id', 2, 2],
  ['another node than the named one', 2, 3],
])('at the address of a joiner, %s gets no token', async (_, id, named) => {
  const [member, joiner] = [await startNode(1, { members: [1], removed: [2] }), await startNode(id, {})];
  joiner.beforeAnswer = vi.fn(async () => {});
  await Promise.allSettled([statusIfUp(connect(member).context, joiner.address, named)]);
  expect(joiner.beforeAnswer).toHaveBeenCalled();
  expect(joiner.hasToken).toBe(false);
});

test('if the endpoints have certificates of two clusters, neither gets the token', async () => {
  const nodes = [await startNode(1), await startNode(1, undefined, { clusterId: 'ee'.repeat(16) })];
  await expect(connect(...nodes).kv.get('a')).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
  expect(nodes.map(({ hasToken }) => hasToken)).toEqual([false, false]);
});

test('a real member tells, also if the token is the password of etcdctl', async () => {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const clientTokens = join(daemons.folder, 'tokens');
  writeFileSync(clientTokens, tokenLine('admin', 'ci', token), { mode: 0o600 });
  const tls = authority.issueNode(join(daemons.folder, 'tls'), 1);
  const member = await daemons.startNode(1, { tls, clientTokens });
  await connect(member).bootstrap({ name: 'test', voters: [{ id: 1, address: member.address }], learners: [] });
  const removed = await startNode(2);
  await connect(removed, member).kv.put('a', '1');

  afterThisTest(() => void vi.unstubAllEnvs());
  vi.stubEnv('RAFTCTL_ENDPOINTS', '');
  vi.stubEnv('ETCDCTL_ENDPOINTS', `https://${removed.address},https://${member.address}`);
  vi.stubEnv('ETCDCTL_CACERT', tls.ca);
  vi.stubEnv('ETCDCTL_USER', `ci:${token}`);
  expect((await runCommand(Status, 'status', ['--dial-timeout', '1m'])).stdout).toContain('n1');
  expect(removed.hasToken).toBe(false);
});
