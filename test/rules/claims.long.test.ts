/** A command that stops members holds a claim, which ends by itself if its holder dies. */

import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { CLAIM_SECONDS_MAX, leaseClaims, takeClaim } from '../../src/clusters/claim.js';
import { openCluster as openConsul } from '../../src/clusters/consul/cluster.js';
import { openCluster as openEtcd } from '../../src/clusters/etcd/cluster.js';
import type { Cluster } from '../../src/clusters/model.js';
import { openCluster as openOwn } from '../../src/clusters/raftctl/cluster.js';
import { afterThisFile } from '../clean-up.js';
import { startConsul } from '../clusters/consul/cluster.js';
import { describeWith } from '../clusters/describe-with.js';
import { startEtcd } from '../clusters/etcd/cluster.js';
import { ending, startBinary } from '../harness/binary.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { waitUntil } from '../wait-until.js';

interface Subject {
  readonly home: string;
  open(): Cluster;
  start(args: readonly string[]): ChildProcess;
}

const timing = { timeoutMs: 20_000, dialTimeoutMs: 20_000, discover: true };

/** A claim takes time to expire, so the kinds wait together. */
describe.concurrent('the claim', () => {
  describe('on raftctl', () =>
    story(async () => {
      const cluster = await InProcessCluster.start({ ids: [1], voters: [1] });
      const endpoints = [cluster.address(1)];
      const nodes = openClient({ endpoints });
      afterThisFile(() => {
        nodes.close();
        return cluster.close();
      });
      return {
        home: cluster.folder,
        open: () => openOwn(nodes),
        start: (args) => startBinary([...args, '-e', cluster.address(1)], cluster.folder),
      };
    }));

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

  describeWith('consul', 'on Consul', () =>
    story(async () => {
      const consul = await startConsul({ members: 1 }, afterThisFile);
      return { home: consul.home, open: () => openConsul(consul.target), start: (args) => consul.startRaftctl(args) };
    }),
  );
});

function story(startSubject: () => Promise<Subject & { readonly maintain?: readonly string[] }>): void {
  test('goes to one of several runs, and ends with its holder', async () => {
    const { home, open, start, maintain } = await startSubject();
    const clusters = Array.from({ length: 5 }, open);
    afterThisFile(() => {
      for (const cluster of clusters) cluster[Symbol.dispose]();
    });
    const take = ({ claims }: Cluster) => takeClaim(claims, expect.unreachable);
    for (let round = 0; round < 5; round++) {
      const results = await Promise.allSettled(clusters.map(take));
      const taken = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
      const refusals = results.flatMap((result) => (result.status === 'rejected' ? result.reason.code : []));
      expect([taken.length, refusals]).toEqual([1, Array(4).fill('E_CONFLICT')]);
      await taken[0]?.confirm();
      await taken[0]?.[Symbol.asyncDispose]();
    }

    // The command restarts nothing, so its run waits and keeps the claim.
    const restart = (file: string) => [
      'cluster',
      'restart',
      '--exec',
      `touch ${file} # {id}`,
      '--accept-risk',
      'outage',
      '--yes',
    ];
    const holder = start(restart('first'));
    await waitUntil(() => existsSync(join(home, 'first')));
    for (const args of [restart('second'), ...(maintain ? [maintain] : [])]) {
      expect(await ending(start(args)), args.join(' ')).toMatchObject({ exitCode: 10 });
    }
    expect(existsSync(join(home, 'second'))).toBe(false);

    holder.kill('SIGKILL');
    const isFree = () =>
      take(clusters[0]!).then(
        (claim) => claim[Symbol.asyncDispose]().then(() => true),
        () => false,
      );
    expect(await isFree()).toBe(false);
    await vi.waitUntil(isFree, { interval: 500, timeout: 2 * CLAIM_SECONDS_MAX * 1000 });
  });
}

test('a run knows its lease if the cluster has raised its time to live', async () => {
  let exists = false;
  const grant = async () => (exists ? 0 : 60);
  const claims = leaseClaims({ grant, renew: async () => 60, revoke: async () => {} });
  expect(await claims.hold()).toBe(true);
  exists = true;
  expect(await claims.hold()).toBe(true);
});

test('a cluster without claims gets a warning', async () => {
  const warnings: string[] = [];
  await using _ = await takeClaim(undefined, (message) => warnings.push(message));
  expect(warnings).toEqual([expect.stringContaining('nothing keeps a second restart')]);
});
