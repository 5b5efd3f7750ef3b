import { describe } from 'vitest';
import { openCluster as openConsul } from '../../src/clusters/consul/cluster.js';
import { openCluster as openEtcd } from '../../src/clusters/etcd/cluster.js';
import { openCluster as openNomad } from '../../src/clusters/nomad/cluster.js';
import { afterThisFile } from '../clean-up.js';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import { poll } from '../clusters/hashicorp/servers.js';
import { startNomad } from '../clusters/nomad/cluster.js';
import { story } from './claim-story.js';

const timing = { timeoutMs: 20_000, dialTimeoutMs: 20_000, discover: true };

/** A claim takes time to expire, so the kinds wait together. */
describe.concurrent('the claim', () => {
  describeWith('etcd', 'on etcd', () =>
    story(async () => {
      const etcd = await startEtcd({ members: 1 }, afterThisFile);
      const endpoints = [etcd.member('infra1').clientUrl];
      const maintain = ['cluster', 'maintain', '--defragment-all', '--force', '--yes'];
      return {
        home: etcd.home,
        open: () => openEtcd({ ...timing, endpoints }),
        start: (args) => etcd.startRaftctl(args),
        maintain,
      };
    }),
  );

  describeWith('nomad', 'on Nomad', () =>
    story(async () => {
      const nomad = await startNomad({ members: 1 }, afterThisFile);
      // Variables need the keyring, which a new leader makes.
      await poll(() => nomad.write('n1').catch(() => false));
      return { home: nomad.home, open: () => openNomad(nomad.target), start: (args) => nomad.startRaftctl(args) };
    }),
  );

  describeWith('consul', 'on Consul', () =>
    story(async () => {
      const consul = await startConsul({ members: 1 }, afterThisFile);
      return { home: consul.home, open: () => openConsul(consul.target), start: (args) => consul.startRaftctl(args) };
    }),
  );
});
