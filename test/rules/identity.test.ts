/** An id is not an identity. Each kind gets pairs of clusters that are the same, or only look it. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { openCluster as openConsul } from '../../src/clusters/consul/cluster.js';
import { openCluster as openVault } from '../../src/clusters/vault/cluster.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { relationOf } from '../../src/snapshots/lineage.js';
import { verifySnapshot } from '../../src/snapshots/readers.js';
import { afterThisTest } from '../clean-up.js';
import { entriesOf, tarOf } from '../clusters/hashicorp/archive-bytes.js';
import { temporaryFolder } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { mockConsul, mockVault, targetOf } from './mock-servers.js';

const lineageIn = async (path: string) => (await verifySnapshot(await openSnapshot(path))).lineage;
const wrongCluster = { code: 'E_WRONG_CLUSTER' };

describe("raftctl's own nodes", () => {
  const clusterId = 'c0'.repeat(16);

  /** Each call makes another cluster with the same id, and the same id of its node. */
  async function startTwin(value: string) {
    const cluster = new InProcessCluster();
    afterThisTest(() => cluster.close());
    const node = await cluster.startNode(1);
    await cluster.execute(['cluster', 'bootstrap', '--peer', `1=${node.address}`, '--cluster-id', clusterId]);
    await connect([node.address]).kv.put('a', value);
    const save = async (name: string) => {
      expect(await cluster.execute(['snapshot', 'save', name, '-e', node.address])).toMatchObject({ exitCode: 0 });
      return lineageIn(join(cluster.folder, name));
    };
    return { address: node.address, save };
  }

  function connect(endpoints: string[], pinned?: string) {
    const client = createClient({ endpoints, dialTimeoutMs: 60_000, ...(pinned && { clusterId: pinned }) });
    afterThisTest(() => client.close());
    return client;
  }

  test.each([undefined, clusterId])('twins are refused, and two names of one are not, with the id %s', async (id) => {
    const [one, other] = [await startTwin('one'), await startTwin('other')];
    const both = connect([one.address, other.address], id);
    await expect(both.kv.get('a')).rejects.toMatchObject(wrongCluster);
    await expect(both.kv.put('a', 'both')).rejects.toMatchObject(wrongCluster);
    const alias = one.address.replace('127.0.0.1', 'localhost');
    expect(await connect([one.address, alias], id).kv.get('a')).toMatchObject({ value: 'one' });
  });

  test('the snapshots of twins are unrelated, and those of one cluster have an order', async () => {
    const [one, other] = [await startTwin('one'), await startTwin('other')];
    const [first, second, twin] = [await one.save('a'), await one.save('b'), await other.save('c')];
    expect([relationOf(second, first), relationOf(first, second)]).toEqual(['alike', 'older']);
    expect([relationOf(twin, first), relationOf(second, twin)]).toEqual(['unrelated', 'unrelated']);
  });
});

describe('Vault', () => {
  test.each([
    ['active servers', 0],
    ['standbys', 1],
  ])('the %s of a cluster and of its restored copy are refused', async (_, at) => {
    const [{ servers: one }, { servers: copy }] = [await mockVault(), await mockVault()];
    using same = openVault(targetOf(one));
    expect(await same.observe()).toMatchObject({ quorum: 'proven' });
    using mixed = openVault(targetOf([one[at]!, copy[at]!]));
    await expect(mixed.observe()).rejects.toMatchObject(wrongCluster);
  });
});

describe('Consul', () => {
  test('servers of one datacenter with a Raft cluster each are refused, and each side names the other', async () => {
    const [one, other] = [await mockConsul(), await mockConsul(1)];
    using same = openConsul(targetOf(one.servers));
    expect(await same.observe()).toMatchObject({ quorum: 'proven', findings: [] });
    one.gossip.push(...other.servers);
    expect((await same.observe()).findings).toMatchObject([{ id: 'not-in-raft', severity: 'warning' }]);
    using mixed = openConsul(targetOf([...one.servers, ...other.servers]));
    await expect(mixed.observe()).rejects.toMatchObject({ ...wrongCluster, hint: expect.stringContaining('split') });
  });
});

type Servers = Readonly<Record<string, string>>;

test.each<[string, 'Vault' | 'Consul', Servers, number, string]>([
  ['the same servers', 'Consul', { a: 'h1', b: 'h2' }, 50, 'alike'],
  ['the same servers and older data', 'Consul', { a: 'h1', b: 'h2' }, 3, 'older'],
  ['a replaced server', 'Consul', { a: 'h1', c: 'h3' }, 50, 'alike'],
  ['new addresses', 'Consul', { a: 'h3', b: 'h4' }, 50, 'alike'],
  ['new servers at the old addresses', 'Consul', { c: 'h1', d: 'h2' }, 50, 'unrelated'],
  ['a replaced server', 'Vault', { a: 'h1', c: 'h3' }, 50, 'alike'],
  ['the old names on other machines', 'Vault', { a: 'h3', b: 'h4' }, 50, 'unrelated'],
])('an archive with %s, of %s', async (_, product, servers, index, relation) => {
  const folder = temporaryFolder();
  afterThisTest(folder.remove);
  const lineageOf = async (listed: Servers, Index: number) => {
    const Servers = Object.entries(listed).map(([ID, Address]) => ({ Suffrage: 0, ID, Address }));
    const entries = entriesOf('state', { Index, Configuration: { Servers } });
    if (product === 'Vault') entries.push(['SHA256SUMS.sealed', 'sealed']);
    writeFileSync(join(folder.path, 'file'), gzipSync(await tarOf(entries)));
    return lineageIn(join(folder.path, 'file'));
  };
  const earlier = await lineageOf({ a: 'h1', b: 'h2' }, 44);
  expect(relationOf(await lineageOf(servers, index), earlier)).toBe(relation);
});
