import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { checkJoiners } from '../../src/cli/member/joiner.js';
import { createClient } from '../../src/client/index.js';
import type { Daemon, DaemonOptions } from '../../src/daemon/index.js';
import { KVClient, KVService } from '../../src/gen/etcdserverpb/etcd.js';
import { ChangeMembersRequest, MemberServiceClient } from '../../src/gen/raftctl/v1/member.js';
import { afterThisTest } from '../clean-up.js';
import { unary } from '../control/control-server.js';
import { everything } from '../state-machine/kv-requests.js';
import { RunningDaemons } from './running-daemons.js';

let daemons: RunningDaemons;
beforeEach(() => {
  daemons = new RunningDaemons();
});
afterEach(() => daemons.close());

function clientOf(...nodes: Daemon[]) {
  const client = createClient({ endpoints: nodes.map(({ address }) => address) });
  afterThisTest(() => client.close());
  return client;
}

function bootstrap(first: Daemon, ...others: Daemon[]) {
  const voters = [first, ...others].map(({ address }, at) => ({ id: at + 1, address }));
  return clientOf(first).bootstrap({ name: '', voters });
}

describe('a fresh node that has found a cluster is not bootstrapped, and sends clients elsewhere', () => {
  async function expectJoining(id: number, seed: Daemon, options: Partial<DaemonOptions> = { join: [seed.address] }) {
    const fresh = await daemons.start(id, { dataDir: join(daemons.folder, 'fresh'), ...options });
    await daemons.until(fresh, ({ foundClusterAt }) => foundClusterAt.includes(seed.address));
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
    const seed = await daemons.start(1);
    await bootstrap(seed);
    await daemons.writeOnLeader([seed], 'a');
    await expectJoining(id, seed);
  });

  test('if it was wiped, and a member dials it', async () => {
    const [member, wiped] = await Promise.all([daemons.start(1), daemons.start(2)]);
    await bootstrap(member, wiped);
    await wiped.stop();
    await expectJoining(2, member, { listen: wiped.address });
  });

  test('if that cluster has no leader', async () => {
    const [seed, other] = await Promise.all([daemons.start(1), daemons.start(2)]);
    await bootstrap(seed, other);
    await other.stop();
    await daemons.until(seed, ({ leader }) => leader === 0);
    await expectJoining(3, seed);
  });
});

test('wiped members are not bootstrapped while a member that they remember is down', async () => {
  const [intact, second, third] = await Promise.all([daemons.start(1), daemons.start(2), daemons.start(3)]);
  await bootstrap(intact, second, third);
  const wipe = async (id: number, daemon: Daemon) => {
    await daemon.stop();
    return daemons.start(id, { dataDir: join(daemons.folder, `wiped-${id}`), listen: daemon.address });
  };
  const wiped = await wipe(3, third);
  await daemons.until(wiped, ({ foundClusterAt }) => foundClusterAt.length === 2);
  await intact.stop();
  await daemons.until(wiped, ({ foundClusterAt }) => foundClusterAt[0] === second.address);
  await wipe(2, second);

  const voters = [second, third].map(({ address }, at) => ({ id: at + 2, address }));
  const hint = `raftctl doctor --endpoints ${intact.address}`;
  await expect(clientOf(wiped).bootstrap({ name: '', voters })).rejects.toMatchObject({ code: 'E_REFUSED', hint });
  await expect(clientOf(wiped, second).view()).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED', hint });
});

test('a node that asks to join one cluster refuses another, although both have a node 1', async () => {
  const seed = await daemons.start(1);
  const other = await daemons.start(1, { dataDir: join(daemons.folder, 'other') });
  const [{ clusterId }] = await Promise.all([bootstrap(seed), bootstrap(other)]);
  await Promise.all([daemons.writeOnLeader([seed], 'a'), daemons.writeOnLeader([other], 'b')]);
  const fresh = await daemons.start(2, { join: [seed.address] });
  await daemons.until(fresh, ({ seedClusterId }) => seedClusterId === clusterId);

  const peers = [{ id: 2, name: 'n2', address: fresh.address, addedIndex: 0 }];
  await expect(checkJoiners(clientOf(other), peers)).rejects.toMatchObject({ code: 'E_WRONG_CLUSTER' });
  const unchecked = ChangeMembersRequest.fromPartial({ peers, voters: { ids: [1] }, learners: { ids: [2] } });
  const events = daemons.clientOf(MemberServiceClient, other).changeMembers(unchecked);
  events.on('error', () => {}).resume();
  await daemons.until(other, ({ links }) => links.some(({ error }) => error.includes('node 2 asks to join cluster')));
});

test('a waiting node may be added right after its seed has formed a new cluster', async () => {
  const old = await daemons.start(1);
  await bootstrap(old);
  await daemons.writeOnLeader([old], 'a');
  const fresh = await daemons.start(2, { join: [old.address] });
  await daemons.until(fresh, ({ seedClusterId }) => seedClusterId !== undefined);
  await old.stop();
  const seed = await daemons.start(1, { dataDir: join(daemons.folder, 'new'), listen: old.address });
  await bootstrap(seed);
  await daemons.writeOnLeader([seed], 'b');

  const peers = [{ id: 2, name: 'n2', address: fresh.address, addedIndex: 0 }];
  expect(await checkJoiners(clientOf(seed), peers)).toEqual([]);
});

test('a node whose seed is fresh too can be bootstrapped', async () => {
  const info = vi.spyOn(daemons.logger, 'info');
  const seed = await daemons.start(1);
  const other = await daemons.start(2, { join: [seed.address] });
  await expect.poll(() => JSON.stringify(info.mock.calls)).toContain('belongs to no cluster yet');
  expect(await bootstrap(seed, other)).toMatchObject({ changed: true });
});
