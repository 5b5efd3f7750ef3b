import { describe, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import { watchEvents } from '../../src/client/events.js';
import type { Client } from '../../src/client/index.js';
import { findLeader, hasLeader } from '../../src/client/leadership.js';
import { openClient } from '../../src/client/library/client.js';
import { listMembers } from '../../src/client/member-changes.js';
import { nodeStatus } from '../../src/client/node-calls.js';
import { ClientContext } from '../../src/client/routing/context.js';
import { saveSnapshot } from '../../src/client/snapshot.js';
import { NodeStatus, PeerLink, Role } from '../../src/gen/raftctl/v1/cluster.js';
import { SaveSnapshotResponse } from '../../src/gen/raftctl/v1/snapshot.js';
import { afterThisTest } from '../clean-up.js';
import { errorOf, FakeNode, startTrio } from './fake-node.js';

// After a restore, the endpoints in a script often name both the old machines and the new ones.

const written = { index: 7, term: 1, version: 1 };

function serve<Nodes extends FakeNode[]>(nodes: Nodes): Nodes {
  for (const node of nodes) {
    node.on('put', () => written);
    node.onStream('saveSnapshot', async function* () {
      yield SaveSnapshotResponse.create();
    });
    afterThisTest(() => node.stop());
  }
  return nodes;
}

function connect(...nodes: FakeNode[]) {
  const adapter = openClient({ endpoints: nodes.map(({ address }) => address), dialTimeoutMs: 60_000 });
  afterThisTest(() => adapter.close());
  return adapter;
}

/** Makes the node the only voter of a cluster. */
function leadAlone(node: FakeNode, cluster: Partial<NodeStatus>): void {
  const { id } = node.status;
  const alone = { id, leader: id, role: Role.LEADER, confState: { voters: [id] } };
  node.status = NodeStatus.fromPartial({ ...cluster, ...alone, members: [{ id, address: node.address }] });
}

/** Holds the status of a node back until the client has asked another node twice. So that one answers first. */
function answerAfter(other: FakeNode, node: FakeNode): void {
  const askedTwice = Promise.withResolvers<void>();
  other.on('getStatus', () => {
    if (other.requests('getStatus').length > 1) askedTwice.resolve();
    return { status: other.status };
  });
  node.on('getStatus', () => askedTwice.promise.then(() => ({ status: node.status })));
}

describe('an endpoint at which a member is listed', () => {
  test('stops a write if another cluster answers there', async () => {
    const nodes = serve(await startTrio());
    leadAlone(nodes[2], { clusterId: 'd'.repeat(32) });
    answerAfter(nodes[0], nodes[2]);
    // A busy machine could miss the brief wait for such an endpoint.
    const patient = vi.spyOn(ClientContext.prototype, 'briefDeadline').mockReturnValue(performance.now() + 60_000);
    afterThisTest(() => patient.mockRestore());
    const adapter = connect(...nodes);
    await hasLeader(adapter.context);
    expect(await viewCluster(adapter.context)).toMatchObject({
      strangers: [{ id: 3 }],
      twoClustersError: { code: 'E_WRONG_CLUSTER' },
    });
    expect((await errorOf(adapter.kv.put('key', '1'))).message).toContain('two clusters');
    expect(nodes.flatMap((node) => node.requests('put'))).toEqual([]);
  });

  test('no longer stops writes when the member is back', async () => {
    const nodes = serve(await startTrio());
    const member = nodes[2].status;
    leadAlone(nodes[2], { clusterId: 'd'.repeat(32) });
    answerAfter(nodes[0], nodes[2]);
    for (const { status } of nodes) status.links = [PeerLink.fromPartial({ id: 3, connected: true })];
    const adapter = connect(...nodes);
    await findLeader(adapter.context);
    await viewCluster(adapter.context);
    expect((await errorOf(adapter.kv.put('key', '1'))).message).toContain('two clusters');
    nodes[2].status = member;
    expect(await adapter.kv.put('key', '1')).toMatchObject(written);
  });

  test('does not stop a write if it hangs', async () => {
    const nodes = serve(await startTrio());
    nodes[2].on('getStatus', () => Promise.withResolvers<object>().promise);
    expect(await connect(...nodes).kv.put('key', '1')).toMatchObject(written);
  });
});

describe('endpoints of two clusters', () => {
  test.each<[string, (adapter: Client) => Promise<unknown>]>([
    ['a read', (adapter) => adapter.kv.get('key')],
    ['a local read', (adapter) => adapter.query(Buffer.of(), { consistency: 'local' })],
    ['the member list', (adapter) => listMembers(adapter.context)],
    ['the status of one node', (adapter) => nodeStatus(adapter.context, 1)],
    ['a watch of events', (adapter) => watchEvents(adapter.context, { since: 0 }, new AbortController().signal).next()],
  ])('stop %s', async (_, read) => {
    const nodes = serve([await FakeNode.start(1), await FakeNode.start(1)]);
    for (const [at, node] of nodes.entries()) leadAlone(node, { clusterId: String(at).repeat(32) });
    expect((await errorOf(read(connect(...nodes)))).message).toBe('the endpoints belong to two clusters');
  });

  test('stop later calls if one endpoint was silent at first, until it leaves the other cluster', async () => {
    const [own, other] = serve([await FakeNode.start(1), await FakeNode.start(1)]);
    for (const [at, node] of [own, other].entries()) leadAlone(node, { clusterId: String(at).repeat(32) });
    own.on('get', () => ({ index: 7 }));
    other.on('getStatus', () => new RaftctlError('E_STOPPED', 'the node is stopping'));
    const { kv } = connect(own, other);
    await kv.put('key', '1');
    other.on('getStatus', () => ({ status: other.status }));
    await expect.poll(() => kv.get('key').catch(({ code }) => code)).toBe('E_WRONG_CLUSTER');
    expect((await errorOf(kv.put('key', '2'))).code).toBe('E_WRONG_CLUSTER');
    other.status = NodeStatus.fromPartial({ id: 2 });
    expect(await kv.put('key', '3')).toMatchObject(written);
  });
});

test('a backup comes from the restored cluster, although the old one answers first', async () => {
  const [restored, ...old] = serve([await FakeNode.start(4), ...(await startTrio())]);
  leadAlone(restored, { clusterId: old[0].status.clusterId, incarnation: 9 });
  answerAfter(old[0], restored);
  const adapter = connect(...old, restored);
  await hasLeader(adapter.context);
  (await saveSnapshot(adapter.context, false, '')).cancel();
  expect([restored, ...old].map((node) => node.requests('saveSnapshot').length)).toEqual([1, 0, 0, 0]);
});

test('a question to an empty node does not wait for an endpoint that hangs', async () => {
  const [empty, hung] = serve([await FakeNode.start(4), await FakeNode.start(5)]);
  hung.on('getStatus', () => Promise.withResolvers<object>().promise);
  expect(await nodeStatus(connect(empty, hung).context, 4)).toMatchObject({ id: 4 });
});

test('an empty node with the id of the leader does not take its place', async () => {
  const [wiped, leader, follower] = serve([await FakeNode.start(1), ...(await startTrio())]);
  const adapter = connect(wiped, follower);
  expect(await viewCluster(adapter.context)).toMatchObject({
    leader: { address: leader.address },
    strangers: [{ clusterId: '' }],
  });
  await adapter.kv.put('key', '1');
  expect([wiped, leader].map((node) => node.requests('put').length)).toEqual([0, 1]);
});

test.each(['E_WRONG_CLUSTER', 'E_NOT_BOOTSTRAPPED'] as const)(
  'a client finds the new leader after %s at the address of the old one',
  async (code) => {
    const [first, second, third] = serve(await startTrio());
    const adapter = connect(first, second);
    await adapter.kv.put('key', '1');
    first.status = NodeStatus.fromPartial({ id: 1, clusterId: code === 'E_WRONG_CLUSTER' ? 'd'.repeat(32) : '' });
    first.on('put', () => new RaftctlError(code, 'another node has this address'));
    for (const { status } of [second, third]) status.leader = 2;
    await adapter.kv.put('key', '2');
    expect(second.requests('put')).toHaveLength(1);
  },
);

test.each([
  { isEndpoint: true, isAdvertised: false },
  { isEndpoint: false, isAdvertised: true },
  { isEndpoint: true, isAdvertised: true },
])('an empty node is not drained in place of the member with its id: %o', async ({ isEndpoint, isAdvertised }) => {
  const [empty, ...nodes] = serve([await FakeNode.start(2), ...(await startTrio())]);
  for (const { status } of nodes) {
    Object.assign(status.members[1]!, { instance: 'f00d' }, isAdvertised && { address: empty.address });
    status.links = [PeerLink.fromPartial({ id: 2, connected: true })];
  }
  const endpoints = [nodes[0].address, ...(isEndpoint ? [empty.address] : [])];
  const adapter = openClient({ endpoints, discover: isAdvertised });
  afterThisTest(() => adapter.close());
  await viewCluster(adapter.context);
  expect((await errorOf(adapter.drain(2))).exitCode).toBe(3);
  expect(empty.requests('drain')).toEqual([]);
});

test('without discovery, a member that is down is unreachable, and not unknown', async () => {
  const nodes = serve(await startTrio());
  nodes[2].stop();
  const adapter = openClient({ endpoints: nodes.map(({ address }) => address), discover: false });
  afterThisTest(() => adapter.close());
  expect((await errorOf(nodeStatus(adapter.context, 3))).code).toBe('E_CONN_REFUSED');
});

test('a view does not wait for the advertised address of a node that has answered through a tunnel', async () => {
  const [hung, leader, second, third] = serve([await FakeNode.start(9), ...(await startTrio())]);
  second.status.address = hung.address;
  for (const { status } of [leader, second, third]) status.members[1]!.address = hung.address;
  const askedHung = Promise.withResolvers<void>();
  hung.on('getStatus', () => new Promise(() => askedHung.resolve()));
  second.on('getStatus', () => askedHung.promise.then(() => ({ status: second.status })));
  const endpoints = [leader, second, third].map(({ address }) => address);
  const adapter = openClient({ endpoints, dialTimeoutMs: 600_000, timeoutMs: 600_000 });
  afterThisTest(() => adapter.close());
  expect((await viewCluster(adapter.context)).nodes.map(({ status }) => status?.id)).toEqual([1, 2, 3]);
});
