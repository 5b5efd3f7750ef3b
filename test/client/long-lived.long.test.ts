import { expect, test, vi } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { type Client, createClient } from '../../src/client/library/index.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

// A service keeps one client for months, while its cluster is restored, replaced and changed.

function daemons(): InProcessCluster {
  const running = new InProcessCluster();
  afterThisTest(() => running.close());
  return running;
}

function open(...endpoints: string[]): Client {
  const client = createClient({ endpoints, timeoutMs: 60_000 });
  afterThisTest(() => client.close());
  return client;
}

/** A client that has written twice, and then a new cluster at the same address. */
async function replaceCluster(oldId: string, newId: string): Promise<Client> {
  const [before, after] = [daemons(), daemons()];
  const old = await before.startNode(1);
  await before.bootstrapOverGrpc([old], undefined, oldId);
  const client = open(old.address);
  for (const value of ['1', '2']) await client.kv.put('a', value);
  await old.stop();
  const fresh = await after.startNode(1, { listen: old.address });
  await after.bootstrapOverGrpc([fresh], undefined, newId);
  await after.untilStatus(fresh, ({ leader }) => leader === 1);
  return client;
}

test('a client goes on writing after the cluster has lost its session', async () => {
  const { kv } = await replaceCluster('a'.repeat(32), 'a'.repeat(32));
  await Promise.all(['a', 'b', 'c'].map((key) => kv.put(key, 'again')));
  expect(await kv.put('d', 'later')).toMatchObject({ version: 5 });
});

test('a client does not write to another cluster that has taken the address of its leader', async () => {
  const { kv } = await replaceCluster('a'.repeat(32), 'b'.repeat(32));
  await expect(kv.put('a', '3')).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER', changed: 'no' });
});

test('a run that another one with its id has overtaken applies nothing again', async () => {
  const { address } = await daemons().startNode(1, { bootstrap: true });
  const [fast, slow] = [0, 1].map(() => createClient({ endpoints: [address], clientId: 'job' })) as [Client, Client];
  for (const client of [fast, slow]) afterThisTest(() => client.close());
  for (const client of [fast, slow]) await client.kv.put('a', '1');
  for (const value of ['2', '3']) await fast.kv.put('a', value);
  await expect(slow.kv.put('a', '2')).rejects.toMatchObject({ changed: 'unknown' });
  expect(await fast.kv.get('a')).toMatchObject({ value: '3' });
});

async function trio() {
  const running = daemons();
  // With a shorter election timeout, the round trips of a busy machine would fail the checks of a change.
  const start = (id: number) => running.startNode(id, { config: { tickMs: 100 } });
  const nodes = await Promise.all([start(1), start(2), start(3)]);
  await running.bootstrapOverGrpc(nodes);
  const admin = open(...nodes.map(({ address }) => address));
  await admin.kv.put('a', '1');
  return { running, nodes, admin };
}

test('a watch of events leaves a node that is removed', async () => {
  const { nodes, admin } = await trio();
  const events = open(nodes[2].address).watchEvents({ since: 0, types: ['member'] });
  const renamed = (async () => {
    for await (const event of events) if (JSON.stringify(event).includes('db1')) return true;
    return false;
  })();
  await admin.changeMembers({ voters: [1, 2], acceptWarnings: true });
  await admin.updateMember(1, { name: 'db1' });
  expect(await renamed).toBe(true);
});

test('renewals of a lease reset no stream, because a node closes a connection after 1000 resets', async () => {
  const { address } = await daemons().startNode(1, { bootstrap: true });
  const retries: string[] = [];
  const wire = openClient({
    endpoints: [address],
    timeoutMs: 60_000,
    onRetry: ({ code }) => retries.push(code),
  });
  afterThisTest(() => wire.close());
  const { leases } = wire;
  const { id } = await leases.grant(600);
  retries.length = 0;
  for (let round = 0; round < 40; round++) await Promise.all(Array.from({ length: 50 }, () => leases.renew(id)));
  expect(retries).toEqual([]);
});

test('a client that only writes learns of a new member, and uses it after its endpoint is gone', async () => {
  const running = daemons();
  const first = await running.startNode(1, { bootstrap: true });
  const second = await running.startNode(2);
  const [{ kv }, admin] = [open(first.address), open(first.address)];
  await kv.put('a', '1');
  await admin.changeMembers({ voters: [1, 2], peers: [{ id: 2, address: second.address }], acceptWarnings: true });
  const realNow = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + 6000);
  afterThisTest(() => clock.mockRestore());
  await kv.put('a', '2');
  await admin.changeMembers({ voters: [2], acceptWarnings: true });
  await first.stop();
  expect(await kv.get('a')).toMatchObject({ value: '2' });
});
