import { beforeAll, expect, test } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { poll } from '../hashicorp/servers.js';
import {
  findings,
  frozenFollowersProveNothing,
  oneEndpointIsEnough,
  peersFileRecovers,
  stalledVoterDoesNotCount,
  status,
  untilHealthy,
} from '../hashicorp/stories.js';
import { startVault, type VaultServers } from './cluster.js';

describeWith('vault', 'a Vault cluster', () => {
  let vault: VaultServers;
  beforeAll(async () => {
    vault = await startVault({}, afterThisFile);
    await untilHealthy(vault);
  });
  const seal = async (name: string) => {
    await vault.kill(name);
    await vault.start(name);
  };

  test('a token that may only read the configuration gets the verdict, and the list of what it may not check', async () => {
    const token = await vault.tokenWith('path "sys/storage/raft/configuration" { capabilities = ["read"] }');
    const { data } = await vault.raftctl(['status', '--json', '-e', vault.endpoints], { VAULT_TOKEN: token });
    expect(data).toMatchObject({ health: 'healthy' });
    expect(JSON.stringify(data)).toContain('sys/ha-status');
  });

  test('a step-down names the successor', async () => {
    const from = await vault.leader();
    const { data } = await vault.raftctl(['leader', 'step-down', '--yes', '--json']);
    expect(data).toMatchObject({ from, to: await vault.leader() });
    expect(await vault.leader()).not.toBe(from);
    await untilHealthy(vault);
  });

  test('a sealed server is not called dead, and the hint unseals it', async () => {
    const [name = ''] = await vault.followers();
    await seal(name);
    const seen = await status(vault);
    expect(seen).toMatchObject({ health: 'degraded', quorum: { tolerates: 0 } });
    expect(seen.row(name)).toMatchObject({ role: 'sealed', liveness: 'live' });
    const found = await findings(vault);
    expect(found).toMatchObject([{ id: 'sealed', what: `${name} is sealed` }]);
    expect(await vault.shell(`${found[0]?.next[0]} ${vault.unsealKey}`)).toMatchObject({ exitCode: 0 });
    await untilHealthy(vault);
  });

  test('a sealed majority needs its keys, and no recovery', async () => {
    const names = await vault.followers();
    await Promise.all(names.map(seal));
    const { next } = await poll(async () => (await findings(vault)).find(({ what }) => what.endsWith('are sealed')));
    const unseal = names.map(() => expect.stringMatching(/^vault operator unseal /));
    expect(next).toEqual([...unseal, expect.stringMatching(/^then look again: raftctl doctor/)]);
    await Promise.all(names.map((name) => vault.unseal(name)));
    await untilHealthy(vault);
  });

  test('without an active server, no verdict says that a member does not exist', async () => {
    const leader = await vault.leader();
    const { url } = vault.member(leader);
    // A sealed server knows no members.
    await seal(leader);
    const questions = [
      ['node', 'ok-to-stop', 'v2'],
      ['what-if', '--down', 'v2'],
      ['wait', 'node=v2:ready', '--timeout', '0s'],
    ];
    for (const question of questions) {
      const { exitCode, stdout, stderr } = await vault.raftctl([...question, '-e', url], { VAULT_ADDR: url });
      expect([exitCode, stdout + stderr]).toEqual([5, expect.stringContaining('cannot tell')]);
    }
    await vault.unseal(leader);
    await untilHealthy(vault);
  });

  test('frozen followers prove no quorum', () => frozenFollowersProveNothing(vault));
  test('a voter that cannot write does not count', () => stalledVoterDoesNotCount(vault));
  test('one endpoint is enough', () => oneEndpointIsEnough(vault));
  test('the peers.json of doctor recovers a lost quorum', () =>
    peersFileRecovers(vault, (command, name) => {
      const { dataDir, raftAddress } = vault.member(name);
      return command.replaceAll('PATH', dataDir).replace('NODE_ID', name).replace('HOST:PORT', raftAddress);
    }));
});
