import { openCluster as openConsul } from '../../src/clusters/consul/cluster.js';
import { openCluster as openEtcd } from '../../src/clusters/etcd/cluster.js';
import { openCluster as openNomad } from '../../src/clusters/nomad/cluster.js';
import { openCluster as openVault } from '../../src/clusters/vault/cluster.js';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import type { Servers } from '../clusters/hashicorp/servers.js';
import { startNomad } from '../clusters/nomad/cluster.js';
import { startVault } from '../clusters/vault/cluster.js';
import { seededPart } from '../harness/environment.js';
import { matrix, type Subject } from './failed-call-matrix.js';

const third = <Cell>(cells: readonly Cell[]) => seededPart(cells, 3);

async function hashicorp(servers: Servers, open: Subject['open']): Promise<Subject> {
  const [leader, followers] = [await servers.leader(), await servers.followers()];
  const urls = [leader, ...followers].map((name) => servers.member(name).url);
  return {
    urls,
    open,
    token: servers.token,
    loseQuorum: () => Promise.all(followers.map((name) => servers.kill(name))),
  };
}

describeWith('etcd', 'etcd', () =>
  matrix(third, async () => {
    const etcd = await startEtcd();
    const [leader, followers] = [await etcd.leader(), await etcd.followers()];
    const urls = [leader, ...followers].map((name) => etcd.member(name).clientUrl);
    return { urls, open: openEtcd, loseQuorum: () => Promise.all(followers.map((name) => etcd.kill(name))) };
  }),
);
describeWith('vault', 'Vault', () => matrix(third, async () => hashicorp(await startVault(), openVault)));
describeWith('nomad', 'Nomad', () => matrix(third, async () => hashicorp(await startNomad(), openNomad)));
describeWith('consul', 'Consul', () => matrix(third, async () => hashicorp(await startConsul(), openConsul)));
