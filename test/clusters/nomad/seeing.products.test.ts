import { beforeAll, expect, test } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import {
  frozenFollowersProveNothing,
  oneEndpointIsEnough,
  peersFileRecovers,
  raftPortsShowCertificates,
  stalledVoterDoesNotCount,
  untilHealthy,
  wrongGossipKeyIsFound,
} from '../hashicorp/stories.js';
import { type NomadServers, startNomad } from './cluster.js';

describeWith('nomad', 'a Nomad cluster', () => {
  let nomad: NomadServers;
  beforeAll(async () => {
    nomad = await startNomad({ acl: true, tls: true, certificateDays: 5 }, afterThisFile);
    await untilHealthy(nomad);
  });

  test('a token that may only read agents gets the verdict, and the list of what it may not check', async () => {
    const token = await nomad.tokenWith('agent { policy = "read" }');
    const { data } = await nomad.raftctl(['status', '--json', '-e', nomad.endpoints], { NOMAD_TOKEN: token });
    expect(data).toMatchObject({ health: 'healthy', notChecked: [{ check: 'gossip' }, { check: 'autopilot' }] });
  });

  test('the servers of another region than NOMAD_REGION are refused', async () => {
    for (const command of [['status'], ['snapshot', 'save', 'eu.snap']]) {
      const { json } = await nomad.raftctl([...command, '--json'], { NOMAD_REGION: 'eu' });
      expect(json.errors).toMatchObject([{ code: 'E_WRONG_CLUSTER' }]);
    }
  });

  test('the leadership goes to the voter that is named, but not to a dead one', async () => {
    const [one = '', other = ''] = await nomad.followers();
    const transfer = (name: string) =>
      nomad.raftctl(['leader', 'transfer', name, '--yes', '--json', '-e', nomad.endpoints]);
    expect((await transfer(one)).exitCode).toBe(0);
    expect(await nomad.leader()).toBe(one);
    await nomad.kill(other);
    expect((await transfer(other)).json.errors).toMatchObject([{ code: 'E_REFUSED', changed: 'no' }]);
    await nomad.restart(other);
    await untilHealthy(nomad);
  });

  test('after a member change, a backup writes the settings back unchanged', async () => {
    await nomad.reserve('n4');
    await nomad.join('n4');
    await nomad.voters(4);
    await nomad.forget('n4');
    expect((await nomad.raftctl(['member', 'remove', 'n4', '--yes', '-e', nomad.endpoints])).exitCode).toBe(0);
    const stale = await nomad.raftctl(['snapshot', 'save', 'after.snap', '--stale', '--json', '-e', nomad.endpoints]);
    expect(stale.json.errors).toMatchObject([{ code: 'E_REFUSED', hint: expect.stringContaining('set-config') }]);
    const saved = await nomad.raftctl(['snapshot', 'save', 'after.snap', '--json']);
    expect(saved.json).toMatchObject({ exitCode: 0, warnings: [{ code: 'W_SETTINGS_REWRITTEN' }] });
    expect(await nomad.api('GET', 'operator/autopilot/configuration')).toMatchObject({ CleanupDeadServers: false });
  });

  test('the certificates of the Raft ports are read', () => raftPortsShowCertificates(nomad));
  test('frozen followers prove no quorum', () => frozenFollowersProveNothing(nomad));
  test('a voter that cannot write does not count', () => stalledVoterDoesNotCount(nomad));
  test('a server with a wrong gossip key is found', async () =>
    wrongGossipKeyIsFound(nomad, await nomad.tokenWith('agent { policy = "read" }')));
  test('one endpoint is enough', () => oneEndpointIsEnough(nomad));
  test('the peers.json of doctor recovers a lost quorum', () => peersFileRecovers(nomad));
});
