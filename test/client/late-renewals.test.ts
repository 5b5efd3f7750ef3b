import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ClientOptions, createClient } from '../../src/client/index.js';
import { silenceMs } from '../../src/client/routing/lookout.js';
import { LeaseKeepAliveResponse } from '../../src/gen/etcdserverpb/etcd.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';
import { type FakeNode, startTrio } from './fake-node.js';

// The leader answers no renewal, as if the client's other calls had filled its connection.

let nodes: [FakeNode, FakeNode, FakeNode];

beforeEach(async () => {
  nodes = await startTrio();
  for (const node of nodes) node.status.incarnation = 2;
  answerRenewals(nodes[0], () => new Promise(() => {}));
  for (const node of nodes.slice(1)) answerRenewals(node, async () => 1);
});
afterEach(() => {
  for (const node of nodes) node.stop();
});

function answerRenewals(node: FakeNode, ttlSeconds: () => Promise<number>): void {
  node.onStream('leaseKeepAlive', async function* () {
    yield LeaseKeepAliveResponse.create({ TTL: await ttlSeconds() });
  });
}

const renewalsAt = (node: FakeNode) => node.requests('leaseKeepAlive').length;

/** Resolves when the leader gets the second renewal, which shows that the first one was confirmed. */
async function holdUntilConfirmed(options: Partial<ClientOptions> = {}): Promise<void> {
  const client = createClient({ endpoints: nodes.map(({ address }) => address), timeoutMs: 600_000, ...options });
  afterThisTest(() => client.close());
  await client.view();
  const { leases } = await client.store();
  const ended = leases.keepAlive({ id: '7', ttlSeconds: 1, sentMs: performance.now() }, () => {});
  await Promise.race([ended, waitUntil(() => renewalsAt(nodes[0]) >= 2)]);
}

test('a follower confirms a renewal that the leader does not answer', async () => {
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1]) + renewalsAt(nodes[2])).toBeGreaterThan(0);
});

test('the failure of one follower does not end the lease', async () => {
  answerRenewals(nodes[1], async () => 0);
  answerRenewals(nodes[2], () => waitUntil(() => renewalsAt(nodes[1]) > 0).then(() => 1));
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1])).toBeGreaterThan(0);
});

test.each([
  ['an old incarnation', { incarnation: 1 }],
  ['a restored copy without a leader', { incarnation: 3, leader: 0 }],
  ['another cluster', { clusterId: 'd'.repeat(32) }],
  ['no cluster', { clusterId: '' }],
])('a node of %s gets no renewal', async (_, status) => {
  answerRenewals(nodes[0], () => {
    Object.assign(nodes[1].status, status);
    return new Promise(() => {});
  });
  await holdUntilConfirmed();
  expect(renewalsAt(nodes[1])).toBe(0);
});

test('a client that is bound to a node asks no other', async () => {
  answerRenewals(nodes[0], () => new Promise((resolve) => setTimeout(resolve, 1.5 * silenceMs, 1)));
  await holdUntilConfirmed({ node: 1 });
  expect(renewalsAt(nodes[1]) + renewalsAt(nodes[2])).toBe(0);
});
