import { afterEach, beforeEach, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { ClientOptions } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { silenceMs } from '../../src/client/routing/lookout.js';
import { keepAlive } from '../../src/client/store/lease-calls.js';
import { forwardedMax } from '../../src/client/store/renewals.js';
import { LeaseKeepAliveResponse } from '../../src/gen/etcdserverpb/etcd.js';
import { GetResponse } from '../../src/gen/raftctl/v1/kv.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';
import { type FakeNode, startTrio } from './fake-node.js';

// The leader answers no renewal, as if the client's other calls had filled its connection.

let nodes: [FakeNode, FakeNode, FakeNode];

beforeEach(async () => {
  nodes = await startTrio();
  for (const node of nodes) node.status.incarnation = 2;
  answerRenewals(nodes[0], never);
  for (const node of nodes.slice(1)) answerRenewals(node, async () => 1);
});
afterEach(() => {
  for (const node of nodes) node.stop();
});

const never = () => new Promise<never>(() => {});

function answerRenewals(node: FakeNode, ttlSeconds: () => Promise<number>): void {
  node.onStream('leaseKeepAlive', async function* () {
    yield LeaseKeepAliveResponse.create({ TTL: await ttlSeconds() });
  });
}

const renewalsAt = (node: FakeNode) => node.requests('leaseKeepAlive').length;

/** Returns a function that holds a lease of one second, and rejects when it has ended. */
async function connect(options: Partial<ClientOptions> = {}) {
  const client = openClient({
    endpoints: nodes.map(({ address }) => address),
    timeoutMs: 600_000,
    ...options,
  });
  const { context } = client;
  afterThisTest(() => client.close());
  // A first answer makes the client remember the leader, as the grant of a lease does.
  nodes[0].on('get', () => GetResponse.create());
  await client.kv.get('key');
  return (id = '7') => keepAlive(context, { id, ttlSeconds: 1, sentMs: performance.now() }, () => {});
}

/** Resolves when the leader gets the second renewal, which shows that the first one was confirmed. */
async function holdUntilConfirmed(options: Partial<ClientOptions> = {}): Promise<void> {
  const hold = await connect(options);
  await Promise.race([hold(), waitUntil(() => renewalsAt(nodes[0]) >= 2)]);
}

test('a follower confirms a renewal that the leader does not answer', async () => {
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1]) + renewalsAt(nodes[2])).toBeGreaterThan(0);
});

test('the failure of one follower does not end the lease', async () => {
  nodes[1].onStream('leaseKeepAlive', async function* () {
    yield new RaftctlError('E_PERMISSION', 'the token is not one that this node knows');
  });
  answerRenewals(nodes[2], () => waitUntil(() => renewalsAt(nodes[1]) > 0).then(() => 1));
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1])).toBeGreaterThan(0);
});

test('a follower reports that the lease has ended', async () => {
  for (const node of nodes.slice(1)) answerRenewals(node, async () => 0);
  const hold = await connect();
  await expect(hold()).rejects.toMatchObject({ code: 'E_NOT_FOUND' });
});

test('a client whose calls to the leader time out no longer renews through followers', async () => {
  const timeoutMs = 2 * silenceMs;
  // The third renewal begins after the timeout of the first. The fourth follows its own timeout, or a confirmation.
  let forwardedBefore = -1;
  answerRenewals(nodes[0], () => {
    if (renewalsAt(nodes[0]) === 3) forwardedBefore = renewalsAt(nodes[1]);
    return never();
  });
  const hold = await connect({ timeoutMs });
  await Promise.race([hold(), waitUntil(() => renewalsAt(nodes[0]) >= 4)]);
  expect(renewalsAt(nodes[1])).toBe(forwardedBefore);
});

test('many leases do not flood followers that have no leader', async () => {
  for (const node of nodes.slice(1)) answerRenewals(node, never);
  const hold = await connect();
  const forwarded = () => renewalsAt(nodes[1]) + renewalsAt(nodes[2]);
  const ended = Array.from({ length: forwardedMax }, (_, at) => hold(String(at + 1)));
  await Promise.race([...ended, waitUntil(() => forwarded() >= forwardedMax)]);
  // One more renewal, which ends at once, gives any calls over the limit the time to arrive.
  answerRenewals(nodes[0], async () => 0);
  await expect(hold('999')).rejects.toMatchObject({ code: 'E_NOT_FOUND' });
  expect(forwarded()).toBe(forwardedMax);
});

test.each([
  ['an old incarnation', { incarnation: 1 }],
  ['a restored copy without a leader', { incarnation: 3, leader: 0 }],
  ['another cluster', { clusterId: 'd'.repeat(32) }],
  ['no cluster', { clusterId: '' }],
])('a node of %s gets no renewal', async (_, status) => {
  answerRenewals(nodes[0], () => {
    Object.assign(nodes[1].status, status);
    return never();
  });
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1])).toBe(0);
});

test('a held lease is lost in a restore, because its keys may be gone', async () => {
  const client = openClient({ endpoints: nodes.map(({ address }) => address) });
  const { context } = client;
  afterThisTest(() => client.close());
  await client.leader();
  answerRenewals(nodes[0], async () => {
    for (const node of nodes) node.status.incarnation = 3;
    await client.leader();
    return 1;
  });
  const held = keepAlive(context, { id: '7', ttlSeconds: 1, sentMs: performance.now() }, () => {});
  await expect(held).rejects.toMatchObject({ code: 'E_NOT_FOUND', message: expect.stringContaining('restored') });
});

test('a client that is bound to a node asks no other', async () => {
  answerRenewals(nodes[0], () => new Promise((resolve) => setTimeout(resolve, 1.5 * silenceMs, 1)));
  await holdUntilConfirmed({ node: 1 });
  expect(renewalsAt(nodes[1]) + renewalsAt(nodes[2])).toBe(0);
});
