import { expect, test } from 'vitest';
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
});
