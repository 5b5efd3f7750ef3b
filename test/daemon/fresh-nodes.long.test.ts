import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { viewCluster } from '../../src/client/cluster-view.js';
import { checkJoiners } from '../../src/client/joiners.js';
import { openClient } from '../../src/client/library/client.js';
import * as library from '../../src/client/library/index.js';
import { changeMembers, listMembers } from '../../src/client/member-changes.js';
import type { Daemon, DaemonOptions } from '../../src/daemon/index.js';
import { KVClient, KVService } from '../../src/gen/etcdserverpb/etcd.js';
import { ChangeMembersRequest, MemberServiceClient } from '../../src/gen/raftctl/v1/member.js';
import { resolveJoiner } from '../../src/operations/members/joint/joiner.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { everything } from '../kv/machine/kv-requests.js';
import { unary } from '../server/control-server.js';
import { waitUntil } from '../wait-until.js';

let daemons: InProcessCluster;
beforeEach(() => {
  daemons = new InProcessCluster();
});
afterEach(() => daemons.close());

function clientOf(...nodes: Daemon[]) {
  const client = openClient({ endpoints: nodes.map(({ address }) => address) });
  afterThisTest(() => client.close());
  return client;
}

function bootstrap(first: Daemon, ...others: Daemon[]) {
  const voters = [first, ...others].map(({ address }, at) => ({ id: at + 1, address }));
  return clientOf(first).bootstrap({ name: '', voters });
}

describe('a fresh node that has found a cluster is not bootstrapped, and sends clients elsewhere', () => {
  async function expectJoining(id: number, seed: Daemon, options: Partial<DaemonOptions> = { join: [seed.address] }) {
    const fresh = await daemons.startNode(id, { dataDir: join(daemons.folder, 'fresh'), ...options });
    await daemons.untilStatus(fresh, ({ foundClusterAt }) => foundClusterAt.includes(seed.address));
    const hint = `raftctl doctor --endpoints ${seed.address}`;
    await expect(clientOf(fresh).kv.get('a')).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED', hint });
    const plan = { name: '', voters: [{ id, address: fresh.address }] };
    await expect(clientOf(fresh).bootstrap(plan)).rejects.toMatchObject({ code: 'E_REFUSED', hint });
    const read = unary(daemons.clientOf(KVClient, fresh), KVService.range, everything);
    await expect(read).rejects.toThrow('there is no connection available');
  }

  test.each([
    ['while it waits to be added', 2],
    ['if it has the id of a member', 1],
  ])('%s', async (_, id) => {
    const seed = await daemons.startNode(1);
    await bootstrap(seed);
    await daemons.writeOnLeader([seed], 'a');
    await expectJoining(id, seed);
  });

  test('if it was wiped, and a member dials it', async () => {
    const [member, wiped] = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
    await bootstrap(member, wiped);
    await wiped.stop();
    await expectJoining(2, member, { listen: wiped.address });
  });

  test('if that cluster has no leader', async () => {
    const [seed, other] = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
    await bootstrap(seed, other);
    await other.stop();
    await daemons.untilStatus(seed, ({ leader }) => leader === 0);
    await expectJoining(3, seed);
  });
});

test('wiped members are not bootstrapped while a member that they remember is down', async () => {
  const [intact, second, third] = await Promise.all([daemons.startNode(1), daemons.startNode(2), daemons.startNode(3)]);
  await bootstrap(intact, second, third);
  const wipe = async (id: number, daemon: Daemon) => {
    await daemon.stop();
    return daemons.startNode(id, { dataDir: join(daemons.folder, `wiped-${id}`), listen: daemon.address });
  };
  // The wiped node never meets the intact one, and hears of it only from the second.
  await intact.stop();
  const wiped = await wipe(3, third);
  await daemons.untilStatus(wiped, ({ foundClusterAt }) => foundClusterAt[0] === second.address);
  await wipe(2, second);

  const voters = [second, third].map(({ address }, at) => ({ id: at + 2, address }));
  const hint = `raftctl doctor --endpoints ${intact.address}`;
  await expect(clientOf(wiped).bootstrap({ name: '', voters })).rejects.toMatchObject({
    code: 'E_REFUSED',
    hint,
  });
  await expect(viewCluster(clientOf(wiped, second).context)).rejects.toMatchObject({
    code: 'E_NOT_BOOTSTRAPPED',
    hint,
  });
  const alone = clientOf(wiped, second).bootstrap({ name: '', voters: voters.slice(0, 1) });
  await expect(alone).rejects.toThrow('may form a second cluster');
});

test('a node that asks to join one cluster refuses another, although both have a node 1', async () => {
  const seed = await daemons.startNode(1);
  const other = await daemons.startNode(1, { dataDir: join(daemons.folder, 'other') });
  const [{ clusterId }] = await Promise.all([bootstrap(seed), bootstrap(other)]);
  await Promise.all([daemons.writeOnLeader([seed], 'a'), daemons.writeOnLeader([other], 'b')]);
  const fresh = await daemons.startNode(2, { join: [seed.address] });
  await daemons.untilStatus(fresh, ({ seedClusterId }) => seedClusterId === clusterId);

  const peers = [{ id: 2, name: 'n2', address: fresh.address, addedIndex: 0 }];
  await expect(checkJoiners(clientOf(other).context, peers)).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
  const unchecked = ChangeMembersRequest.fromPartial({ peers, voters: { ids: [1] }, learners: { ids: [2] } });
  const events = daemons.clientOf(MemberServiceClient, other).changeMembers(unchecked);
  events.on('error', () => {}).resume();
  await daemons.untilStatus(other, ({ links }) =>
    links.some(({ error }) => error.includes('node 2 asks to join cluster')),
  );
});

test('a waiting node may be added right after its seed has formed a new cluster', async () => {
  const old = await daemons.startNode(1);
  await bootstrap(old);
  await daemons.writeOnLeader([old], 'a');
  const fresh = await daemons.startNode(2, { join: [old.address] });
  await daemons.untilStatus(fresh, ({ seedClusterId }) => seedClusterId !== undefined);
  await old.stop();
  const seed = await daemons.startNode(1, { dataDir: join(daemons.folder, 'new'), listen: old.address });
  await bootstrap(seed);
  await daemons.writeOnLeader([seed], 'b');

  const peers = [{ id: 2, name: 'n2', address: fresh.address, addedIndex: 0 }];
  expect(await checkJoiners(clientOf(seed).context, peers)).toEqual([]);
});

test('a removed voter with an empty directory is refused before the change, even without --join', async () => {
  const members = await Promise.all([daemons.startNode(1), daemons.startNode(2), daemons.startNode(3)]);
  await bootstrap(...members);
  await daemons.writeOnLeader(members, 'a');
  const client = clientOf(members[0], members[1]);
  const removal = { voters: { ids: [1, 2] }, requestId: 'removal' };
  for await (const _ of changeMembers(client.context, ChangeMembersRequest.create(removal)));
  await waitUntil(async () => (await listMembers(client.context)).removed.length === 1, { interval: 50 });
  const peers = [{ id: 3, address: members[2].address }];
  expect(await checkJoiners(client.context, peers)).toEqual([]);

  await members[2].stop();
  await daemons.startNode(3, { dataDir: join(daemons.folder, 'empty'), listen: members[2].address });
  await expect(checkJoiners(client.context, peers)).rejects.toThrow('now has another data directory');
  expect(await checkJoiners(client.context, peers, ['id-reuse'])).toEqual([]);
});

test('a node whose seed is fresh too can be bootstrapped', async () => {
  const info = vi.spyOn(daemons.logger, 'info');
  const seed = await daemons.startNode(1);
  const other = await daemons.startNode(2, { join: [seed.address] });
  await expect.poll(() => JSON.stringify(info.mock.calls)).toContain('belongs to no cluster yet');
  expect(await bootstrap(seed, other)).toMatchObject({ changed: true });
});

describe('if the only seed is gone', () => {
  let members: [Daemon, Daemon, Daemon];
  beforeEach(async () => {
    members = await Promise.all([daemons.startNode(1), daemons.startNode(2), daemons.startNode(3)]);
    await bootstrap(...members);
    await daemons.writeOnLeader(members, 'a');
  });

  test('a waiting node announces itself to the next leader, and names all members', async () => {
    const seed = await daemons.writeOnLeader(members, 'b');
    const spare = await daemons.startNode(4, { join: [seed.address] });
    const { foundClusterAt } = await daemons.untilStatus(spare, ({ seedClusterId }) => seedClusterId !== undefined);
    expect(foundClusterAt.toSorted()).toEqual(members.map(({ address }) => address).sort());
    await seed.stop();

    const client = clientOf(...members);
    await waitUntil(async () => (await listMembers(client.context)).announced.some(({ id }) => id === 4), {
      interval: 50,
    });
    await daemons.untilStatus(spare, (status) => status.foundClusterAt[0] !== seed.address);
  });

  test('the members still reach a new learner', async () => {
    const [seed, ...others] = members;
    await seed.stop();
    const fresh = await daemons.startNode(4, { join: [seed.address] });
    await daemons.untilStatus(fresh, ({ joinError }) => joinError !== undefined);
    await expect(viewCluster(clientOf(fresh).context)).rejects.toMatchObject({
      hint: expect.stringContaining('--join'),
    });

    const client = clientOf(...others);
    const peers = [{ id: 4, name: 'n4', address: fresh.address, addedIndex: 0 }];
    expect(await checkJoiners(client.context, peers)).toEqual([]);
    const request = ChangeMembersRequest.fromPartial({ requestId: 'add', peers, learners: { ids: [4] } });
    await Array.fromAsync(changeMembers(client.context, request));
    await daemons.untilStatus(fresh, ({ members: known }) => known.length === 4);
  });
});

test('a wiped voter is neither added nor bootstrapped, and both errors say how to replace it', async () => {
  const [first, second, third] = await Promise.all([daemons.startNode(1), daemons.startNode(2), daemons.startNode(3)]);
  await bootstrap(first, second, third);
  await third.stop();
  const { address } = await daemons.startNode(3, { dataDir: join(daemons.folder, 'wiped'), listen: third.address });

  const client = clientOf(first);
  await expect(resolveJoiner(client, { address }, await listMembers(client.context))).rejects.toMatchObject({
    message: `node 3 at ${address} is a member, but its data is gone`,
    hint: `after that: raftctl member replace 3 --with ${address}`,
  });
  await expect(bootstrap(first, second, third)).rejects.toMatchObject({
    facts: [expect.stringContaining('could vote twice')],
    hint: 'raftctl member replace 3 --with HOST:PORT',
  });
});

test('a client tells a second bootstrap from the first, although both have one cluster id', async () => {
  const [first, second, third] = await Promise.all([daemons.startNode(1), daemons.startNode(2), daemons.startNode(3)]);
  const { clusterId } = await bootstrap(first, second, third);
  await Promise.all([first, second, third].map((daemon) => daemon.stop()));
  const twin = await daemons.startNode(1, { dataDir: join(daemons.folder, 'wiped'), listen: first.address });
  await clientOf(twin).bootstrap({ name: '', clusterId, voters: [{ id: 1, address: twin.address }] });
  const intact = await daemons.startNode(2, { listen: second.address });
  await daemons.writeOnLeader([twin], 'a');

  const view = await viewCluster(clientOf(intact).context);
  expect(view).toMatchObject({ ledBy: undefined, strangers: [{ id: 1, clusterId }] });
  await daemons.startNode(3, { listen: third.address });
  await clientOf(intact).kv.put('b', '1');
  const peers = [{ id: 1, name: '', address: twin.address, addedIndex: 0 }];
  await expect(checkJoiners(clientOf(intact).context, peers)).rejects.toThrow('another cluster with the same id');
  await expect(clientOf(twin, intact).kv.put('b', '2')).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
});

test('the library refuses an address at which another node answers, and changes nothing', async () => {
  const [own, foreign] = await Promise.all([daemons.startNode(1), daemons.startNode(2)]);
  const { address } = foreign;
  await bootstrap(own);
  await clientOf(foreign).bootstrap({ name: '', voters: [{ id: 2, address }] });
  const client = library.createClient({ endpoints: [own.address] });
  afterThisTest(() => client.close());

  const adding = (id: number) => ({ learners: [id], peers: [{ id, address }] });
  await expect(client.planChange(adding(3))).rejects.toMatchObject({ code: 'E_WRONG_NODE' });
  await expect(client.changeMembers(adding(2))).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER', changed: 'no' });
  await expect(client.planChange({ learners: [3], peers: [{ id: 3, address: '' }] })).rejects.toMatchObject({
    code: 'E_USAGE',
  });
  await expect(client.updateMember(1, { address })).rejects.toMatchObject({ code: 'E_WRONG_NODE' });
  expect((await client.listMembers()).members).toMatchObject([{ id: 1, address: own.address }]);
});
