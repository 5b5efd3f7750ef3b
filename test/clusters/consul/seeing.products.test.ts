import { beforeAll, expect, test } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { poll } from '../hashicorp/servers.js';
import {
  findings,
  frozenFollowersProveNothing,
  oneEndpointIsEnough,
  peersFileRecovers,
  raftPortsShowCertificates,
  stalledVoterDoesNotCount,
  status,
  untilHealthy,
} from '../hashicorp/stories.js';
import { type ConsulServers, startConsul } from './cluster.js';

describeWith('consul', 'a Consul cluster', () => {
  let consul: ConsulServers;
  beforeAll(async () => {
    consul = await startConsul({ tls: true, certificateDays: 5 }, afterThisFile);
    await untilHealthy(consul);
  });

  test('a client agent is enough as the endpoint, and is not a member', async () => {
    const { url } = await consul.startClient('client');
    await poll(async () => (await consul.raftctl(['status', '-e', url])).exitCode === 0);
    const { health, nodes } = await status(consul, url);
    expect({ health, names: nodes.map(({ name }) => name) }).toEqual({ health: 'healthy', names: ['c1', 'c2', 'c3'] });
    await consul.forget('client');
  });

  test('a transfer works, or names the version that it needs', async () => {
    const [name = ''] = await consul.followers();
    const { json } = await consul.raftctl(['leader', 'transfer', name, '--yes', '--json', '-e', consul.endpoints]);
    if (json.ok) expect(await consul.leader()).toBe(name);
    else expect(json.errors).toMatchObject([{ code: 'E_REFUSED', facts: ['that needs Consul 1.15 or newer'] }]);
  });

  test('the certificates of the Raft ports are read', () => raftPortsShowCertificates(consul));
  test('frozen followers prove no quorum', () => frozenFollowersProveNothing(consul));
  test('a voter that cannot write does not count', () => stalledVoterDoesNotCount(consul));
  test('one endpoint is enough', () => oneEndpointIsEnough(consul));
  test('the peers.json of doctor recovers a lost quorum', () => peersFileRecovers(consul));

  test('a cluster that autopilot has shrunk is not healthy', async () => {
    const shrinking = await startConsul({ removesDead: true });
    const [name = ''] = await shrinking.followers();
    await shrinking.kill(name);
    await shrinking.voters(2);
    expect((await status(shrinking)).health).toBe('degraded');
    expect((await findings(shrinking)).map(({ id }) => id)).toEqual(['shrunk', 'stray-endpoint']);
    await shrinking.restart(name);
    await untilHealthy(shrinking);
  });
});
