import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { beforeEach, describe, type TestContext, test, vi } from 'vitest';
import { parseAddress } from '../../src/base/address.js';
import { RaftctlError } from '../../src/base/errors.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { watchChange } from '../../src/client/member-changes.js';
import { probe } from '../../src/client/routing/survey.js';
import { roleName } from '../../src/client/wire-names.js';
import { NodeStatus, PeerProgress, Role } from '../../src/gen/raftctl/v1/cluster.js';
import { GetResponse } from '../../src/gen/raftctl/v1/kv.js';
import { StepDownResponse, TransferLeaderResponse } from '../../src/gen/raftctl/v1/leader.js';
import { ChangeMembersResponse, ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import { DrainResponse } from '../../src/gen/raftctl/v1/node.js';
import { ProposeStreamResponse } from '../../src/gen/raftctl/v1/proposal.js';
import { type FakeNode, startTrio, withoutLeader } from './fake-node.js';

const written = { index: 7, term: 2, version: 1 };
const never = () => new Promise<never>(() => {});

/** Node 1 leads, and node 2 is the endpoint. No timeout can end a wait before the test fails. */
async function start({ onTestFinished, expect }: TestContext) {
  const nodes = await startTrio();
  const options = { endpoints: [nodes[1].address], timeoutMs: 3_600_000, dialTimeoutMs: 600_000 };
  const adapter = openClient(options);
  const client = adapter;
  const { context } = client;
  for (const node of nodes) node.on('get', () => GetResponse.fromPartial({ pair: { value: node.status.name } }));
  onTestFinished(() => {
    client.close();
    for (const node of nodes) node.stop();
  });
  const reader = async () => (await client.kv.get('key', { consistency: 'local' }))?.value;
  return { nodes, adapter, client, context, directory: context.directory, reader, expect };
}

/** Nodes 2 and 3 name node 3 as their leader. Node 1 does not notice, and never answers. */
function electThird(nodes: readonly FakeNode[], term = 2): Promise<never> {
  for (const { status } of nodes.slice(1))
    Object.assign(status, { leader: 3, hardState: { ...status.hardState, term } });
  return never();
}

/** Resolves at the second question from now on, so the client has seen the answer to the first. */
function askedTwice(node: FakeNode): Promise<void> {
  const asked = Promise.withResolvers<void>();
  let count = 0;
  node.on('getStatus', () => {
    if (++count === 2) asked.resolve();
    return { status: node.status };
  });
  return asked.promise;
}

/** Node 2 answers a read only after another node has got it too. The other nodes never answer. */
function answerAfterCopy([first, second, third]: readonly [FakeNode, FakeNode, FakeNode], bytes: number) {
  const value = GetResponse.fromPartial({ pair: { value: 'x'.repeat(bytes) } });
  const copied = Promise.withResolvers<GetResponse>();
  second.on('get', () => copied.promise);
  for (const other of [first, third]) {
    other.on('get', () => {
      copied.resolve(value);
      return never();
    });
  }
  return { value, copies: () => first.requests('get').length + third.requests('get').length };
}

test('a node that waits for its first snapshot is joining, not removed', ({ expect }) => {
  const roleAfterRemovalOf = (id: number) =>
    roleName(NodeStatus.fromPartial({ id: 4, role: Role.NONE, removed: [{ member: { id } }] }));
  expect([roleAfterRemovalOf(2), roleAfterRemovalOf(4)]).toEqual(['joining', 'removed']);
});

test('the time to connect does not distort the reading of a clock', async (story) => {
  const { nodes, context, expect } = await start(story);
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  nodes[0].on('getStatus', () => ({ status: { ...nodes[0].status, wallClockMs: Date.now() } }));
  const slow = createServer((socket) => {
    vi.advanceTimersByTime(1000);
    pipeline(socket, connect(parseAddress(nodes[0].address)!), socket, () => {});
  });
  story.onTestFinished(() => {
    vi.useRealTimers();
    slow.close();
  });
  await once(slow.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(slow.address() as AddressInfo).port}`;
  expect(await probe(context, address, context.dialDeadline())).toMatchObject({ rttMs: 0, clockAheadMs: 0 });
});

describe('while no time passes', () => {
  // After a second, the client would accept any node, or ask a second one. A busy machine can take that long.
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['performance'] });
    return () => vi.useRealTimers();
  });

  test('local reads go to the first node that answers, without further surveys', async (story) => {
    const { nodes, reader, expect } = await start(story);
    expect([...(await Promise.all([reader(), reader()])), await reader()]).toEqual(['n2', 'n2', 'n2']);
    expect(nodes[1].requests('getStatus')).toHaveLength(1);
  });

  test('local reads skip a node that is still joining', async (story) => {
    const { nodes, reader, expect } = await start(story);
    nodes[1].status.role = Role.NONE;
    expect(await reader()).toMatch(/n[13]/);
  });

  test('local reads skip a node without a leader, which may have been removed while it was down', async (story) => {
    const { nodes, reader, expect } = await start(story);
    withoutLeader([nodes[1]]);
    expect(await reader()).toMatch(/n[13]/);
  });
});

describe.concurrent('distant nodes', () => {
  test('a write leaves a silent leader for a later one, and keeps its session', async (story) => {
    const { nodes, client, expect } = await start(story);
    nodes[0].on('put', () => electThird(nodes));
    nodes[2].on('put', () => written);
    expect(await client.kv.put('key', '1')).toMatchObject(written);
    expect(nodes[2].requests('put')).toEqual(nodes[0].requests('put'));
  });

  test('so does a stream of proposals', async (story) => {
    const { nodes, client, expect } = await start(story);
    const requests: unknown[] = [];
    const applied = ProposeStreamResponse.fromPartial({ applied: [{ firstIndex: 7, results: [Buffer.of()] }] });
    nodes[0].onProposals = (call) => call.on('data', (request) => requests.push(request) && electThird(nodes));
    nodes[2].onProposals = (call) => call.on('data', (request) => requests.push(request) && call.write(applied));
    const outcomes = client.proposeStream([Buffer.of(1)], { raw: true });
    expect((await outcomes.next()).value).toMatchObject({ ok: true, index: 7 });
    expect(requests).toEqual([requests[0], requests[0]]);
    await outcomes.return(undefined);
  });

  test('the watch of a change moves to the later leader', async (story) => {
    const { nodes, adapter, expect } = await start(story);
    nodes[0].onStream('watchChange', async function* () {
      yield { event: ChangeMembersResponse.create() };
      await electThird(nodes);
    });
    nodes[2].onStream('watchChange', async function* () {
      yield { event: ChangeMembersResponse.fromPartial({ phase: ChangePhase.DONE }) };
    });
    const phases = [];
    for await (const { phase } of watchChange(adapter.context)) phases.push(phase);
    expect(phases).toEqual([ChangePhase.UNSPECIFIED, ChangePhase.DONE]);
  });

  test('a write stops connecting to a leader that was replaced', async (story) => {
    const { nodes, client, expect } = await start(story);
    const silent = createServer((socket) => {
      socket.on('error', () => {}).unref();
      void electThird(nodes);
    });
    story.onTestFinished(() => void silent.close());
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    Object.assign(nodes[1].status.members[0] ?? {}, { address: `127.0.0.1:${(silent.address() as AddressInfo).port}` });
    nodes[2].on('put', () => written);
    expect(await client.kv.put('key', '1')).toMatchObject(written);
  });

  test('the search for a leader sees an election while it waits for a silent node', async (story) => {
    const { nodes, client, expect } = await start(story);
    withoutLeader(nodes);
    nodes[0].on('getStatus', never);
    nodes[2].on('put', () => written);
    void askedTwice(nodes[2]).then(() => electThird(nodes));
    expect(await client.kv.put('key', '1')).toMatchObject(written);
  });

  test('a slow leader gets no extra call, and is not left for a leader of an earlier term', async (story) => {
    const { nodes, client, directory, expect } = await start(story);
    await client.status();
    directory.leader = { id: 1, address: nodes[0].address, term: 5 };
    void electThird(nodes, 4);
    const asked = askedTwice(nodes[1]);
    nodes[0].on('put', () => asked.then(() => written));
    await Promise.all(['a', 'b', 'c'].map((key) => client.kv.put(key, '1')));
    expect(nodes[0].calls.map(({ method }) => method)).toEqual(['getStatus', 'put', 'put', 'put']);
  });

  test('a call that cannot be repeated waits for the answer of the old leader', async (story) => {
    const { nodes, client, expect } = await start(story);
    nodes[0].on('transferLeader', async () => {
      void electThird(nodes);
      await askedTwice(nodes[1]);
      return TransferLeaderResponse.create();
    });
    await expect(client.transferLeader(3)).resolves.toBeDefined();
  });

  test.for([
    ['transfer', (client: Client) => client.transferLeader(3)],
    ['drain', (client: Client) => client.drain(1)],
  ] as const)('after its own %s, the client sends nothing more to the old leader', async ([, handOver], story) => {
    const { nodes, client, expect } = await start(story);
    nodes[0].on('put', () => written);
    await client.kv.put('key', '1');
    nodes[0].on('transferLeader', () => TransferLeaderResponse.fromPartial({ from: 1, to: 3 }));
    nodes[0].on('drain', () => DrainResponse.fromPartial({ leader: 3 }));
    await handOver(client);

    // The other nodes are distant, and still name node 1.
    for (const node of nodes) node.on('stepDown', () => StepDownResponse.fromPartial({ from: node.status.id }));
    expect(await client.stepDown()).toMatchObject({ from: 3 });
  });

  test('a transfer to the leader itself costs no survey', async (story) => {
    const { nodes, client, directory, expect } = await start(story);
    nodes[0].on('transferLeader', () => TransferLeaderResponse.fromPartial({ from: 1, to: 1, unchanged: true }));
    await client.transferLeader(1);
    expect(directory.leader).toMatchObject({ id: 1 });
  });

  test.for([
    ['silent', never],
    ['overloaded', () => new RaftctlError('E_OVERLOADED', 'too many calls', { retryable: true })],
  ] as const)('local reads leave a node that is %s', async ([, answer], story) => {
    const { nodes, reader, expect } = await start(story);
    nodes[0].stop();
    nodes[1].on('get', answer);
    expect([await reader(), await reader()]).toEqual(['n3', 'n3']);
    expect(nodes[1].requests('get')).toHaveLength(1);
  });

  test('after a slow download, the next local read waits longer for its node', async (story) => {
    const { nodes, client, reader, directory, expect } = await start(story);
    const { value, copies } = answerAfterCopy(nodes, 500_000);
    await reader();
    expect(copies()).toBe(1);

    // The margin must hold on a busy machine too.
    directory.slowestRead.downloadMs *= 100;
    // A write that waits for the leader polls the others after more than the usual silence.
    nodes[0].on('put', () => askedTwice(nodes[2]).then(() => written));
    nodes[1].on('get', () => client.kv.put('key', '1').then(() => value));
    await reader();
    expect(copies()).toBe(1);
  });

  test('a slow local read of a small value is not taken for a slow download', async (story) => {
    const { nodes, reader, directory, expect } = await start(story);
    answerAfterCopy(nodes, 1);
    await reader();
    expect(directory.slowestRead.downloadMs).toBeLessThan(500);
  });

  test('a slow download leaves half of the timeout for a second node', async (story) => {
    const { nodes, expect } = await start(story);
    const client = openClient({ endpoints: [nodes[1].address], timeoutMs: 10_000 });
    const { context } = client;
    story.onTestFinished(() => client.close());
    context.directory.slowestRead = { downloadMs: 60_000, endedMs: performance.now() };
    nodes[1].on('get', never);
    expect((await client.kv.get('key', { consistency: 'local' }))?.value).toMatch(/n[13]/);
  });

  const lagging = [PeerProgress.fromPartial({ id: 2, match: 1, farBehind: true })];
  test.for([
    ['is cut off from the leader', (nodes: FakeNode[]) => withoutLeader(nodes.slice(1, 2))],
    ['hears the leader, but is far behind', (nodes: FakeNode[]) => (nodes[0]!.status.progress = lagging)],
  ] as const)('local reads leave a node that %s', async ([, fail], story) => {
    const { nodes, reader, directory, expect } = await start(story);
    expect(await reader()).toBe('n2');
    fail(nodes);
    if (directory.nearest) directory.nearest.reviewedMs -= 6000;
    await vi.waitFor(async () => expect(await reader()).toMatch(/n[13]/), 20_000);
  });
});
