import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdConnection } from '../../../src/clusters/etcd/connection.js';
import { MaintenanceService } from '../../../src/gen/wide/etcdserverpb/etcd.js';
import { SlowLinks } from '../../on-call/faults.js';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';

describeWith('etcd', 'a login with a password', () => {
  test('is waited for on the members that learn of it later than the endpoint', async () => {
    const links = new SlowLinks();
    const cluster = await startEtcd({ password: 'secret', peerProxy: links.proxyFor });
    const { clientUrl } = cluster.member(await cluster.leader());
    await using _ = links.slowDown(200);
    const { stdout } = await cluster.raftctl(['cluster', 'verify'], { ETCDCTL_ENDPOINTS: clientUrl });
    expect(stdout.match(/ same +\d+/g), stdout).toHaveLength(3);
  });

  test('that no endpoint can check does not leave a change to the rights of the certificate', async () => {
    const cluster = await startEtcd({ members: 2, tls: true, password: 'secret' });
    const setUp = 'etcdctl user add client:unused; etcdctl user grant-role client root; etcdctl user add bob:bob';
    expect(await cluster.shell(`set -e; ${setUp}`)).toMatchObject({ exitCode: 0 });
    const [ca = '', cert = '', key = ''] = ['ca.crt', 'client.crt', 'client.key'].map((name) =>
      readFileSync(join(cluster.home, name), 'utf8'),
    );
    const connect = (login?: { name: string; password: string }) => {
      const endpoints = [cluster.member('infra1').clientUrl];
      const options = { endpoints, timeoutMs: 6000, dialTimeoutMs: 3000, discover: false };
      const connection = new EtcdConnection({ ...options, tls: { ca, cert, key }, login });
      onTestFinished(() => connection.close());
      return connection;
    };
    const [asBob, asCertificate] = [connect({ name: 'bob', password: 'bob' }), connect()];
    const { id = '' } = (await asCertificate.survey()).members.find(({ name }) => name === 'infra1') ?? {};
    const defragment = (connection: EtcdConnection) => connection.change(id, MaintenanceService.defragment, {});

    await cluster.kill('infra2');
    await expect(defragment(asBob)).rejects.toMatchObject({
      code: 'E_NO_QUORUM',
      changed: 'no',
      hint: expect.stringContaining('unset ETCDCTL_USER'),
    });
    await defragment(asCertificate);
    await cluster.restart('infra2');
    await expect(defragment(asBob)).rejects.toMatchObject({ code: 'E_PERMISSION' });
  });
});
