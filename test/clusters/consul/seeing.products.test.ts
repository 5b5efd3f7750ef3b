import { readdirSync, renameSync, rmSync } from 'node:fs';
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
  wrongGossipKeyIsFound,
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
  test('a server with a wrong gossip key is found', () => wrongGossipKeyIsFound(consul));
  test('one endpoint is enough', () => oneEndpointIsEnough(consul));
  test('the peers.json of doctor recovers a lost quorum', () => peersFileRecovers(consul));

  test('a deleted raft.db is found, and the advice saves the later writes', async () => {
    const servers = await startConsul();
    const names = servers.members.map(({ name }) => name);
    const raftOf = (name: string) => `${servers.member(name).dataDir}/raft`;
    const restartAll = async (meanwhile = (_name: string) => {}) => {
      await Promise.all(names.map((name) => servers.kill(name)));
      names.forEach(meanwhile);
      await Promise.all(names.map((name) => servers.start(name)));
      await untilHealthy(servers);
    };
    const save = (name: string) =>
      servers.raftctl(['snapshot', 'save', `${crypto.randomUUID()}.snap`, '--stale', '-e', servers.member(name).url]);
    const saveAll = async () => {
      await servers.write(await servers.leader());
      await untilHealthy(servers);
      for (const name of names) expect(await save(name)).toMatchObject({ exitCode: 0 });
    };
    const reset = async () => (await findings(servers)).find(({ id }) => id === 'term-reset');
    for (let term = 0; term < 3; term++) await restartAll();
    // A server keeps two snapshots.
    await saveAll();
    await saveAll();
    expect(await reset()).toBeUndefined();

    await restartAll((name) => rmSync(`${raftOf(name)}/raft.db`));
    await servers.api('PUT', 'kv/later', 'write');
    expect(await save('c1')).toMatchObject({ stderr: expect.stringContaining('as after raft.db was deleted') });
    const term = Number(/first number is above (\d+)/.exec((await reset())?.next[0] ?? '')?.[1]);
    for (const name of names) {
      for (const folder of readdirSync(`${raftOf(name)}/snapshots`).filter((one) => Number.parseInt(one, 10) > term))
        renameSync(`${raftOf(name)}/snapshots/${folder}`, `${raftOf(name)}/${folder}`);
    }
    await saveAll();
    await restartAll();
    expect(await reset()).toBeUndefined();
    expect(await servers.api('GET', 'kv/later')).toHaveLength(1);
  });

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
