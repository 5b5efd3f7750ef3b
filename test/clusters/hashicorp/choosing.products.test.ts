import { expect, test } from 'vitest';
import { startConsul } from '../consul/cluster.js';
import { describeWith } from '../describe-with.js';
import { startNomad } from '../nomad/cluster.js';
import { startVault } from '../vault/cluster.js';
import type { Servers } from './servers.js';

const oneLine = (text: string) => text.replaceAll(/\s+/g, ' ');

/** A command that has only the address of a server, without its scheme, names the product. Maintenance passes. */
async function expectRecognised(servers: Servers, name: string, product: string): Promise<void> {
  const nothing = Object.fromEntries(Object.keys(servers.env).map((variable) => [variable, undefined]));
  const { ports, raftAddress } = servers.member(name);
  const refused = await servers.raftctl(['kv', 'get', 'k', '-e', `127.0.0.1:${ports.http}`], nothing);
  expect(refused.stderr).toContain(`kv get is not supported on a ${product} cluster`);
  const maintained = await servers.raftctl(['cluster', 'maintain', '-e', servers.endpoints]);
  expect(maintained).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('nothing to do') });
  const { stderr } = await servers.raftctl(['status', '-e', raftAddress], nothing);
  expect(stderr).toMatch(/may be a port for Raft|refused the connection/);
}

describeWith('vault', 'a command on Vault', () => {
  test('recognises it, steps down after a confirmation, and needs a dead VAULT_ADDR among the endpoints', async () => {
    const vault = await startVault({ tls: true });
    await expectRecognised(vault, 'v1', 'Vault');
    const before = await vault.leader();
    expect(await vault.raftctl(['leader', 'step-down'])).toMatchObject({ exitCode: 11 });
    const moved = await vault.raftctl(['leader', 'transfer', '--yes', '--timeout', '1m', '-e', vault.endpoints]);
    expect(moved.stdout).toContain(`node ${await vault.leader()} leads`);
    expect(await vault.leader()).not.toBe(before);

    await vault.kill('v1');
    await vault.leader();
    expect((await vault.raftctl(['status', '-e', vault.endpoints])).stderr).not.toContain('not sent');
    const status = ['status', '-e', ['v2', 'v3'].map((name) => vault.member(name).url).join()];
    expect(oneLine((await vault.raftctl(status)).stderr)).toContain('unset VAULT_ADDR');
    const unset = await vault.raftctl(status, { VAULT_ADDR: undefined });
    expect([unset.stdout, unset.stderr]).toEqual([
      expect.stringContaining('v1'),
      expect.not.stringContaining('not sent'),
    ]);
    await vault.start('v1');
    await expectRecognised(vault, 'v1', 'Vault');
  });
});

describeWith('nomad', 'a command on Nomad', () => {
  test('recognises it without a leader too, and keeps its token when the exported server dies', async () => {
    const nomad = await startNomad({ acl: true });
    await expectRecognised(nomad, 'n1', 'Nomad');
    const transfer = (to: string) => nomad.raftctl(['leader', 'transfer', to, '--yes', '-e', nomad.endpoints]);
    await nomad.raftctl(['wait', 'healthy', '-e', nomad.endpoints]);
    const id = (await nomad.peers()).find(({ name }) => name === 'n2')?.id ?? '';
    expect((await transfer(id.slice(0, 8))).stdout).toContain('node n2 leads');
    await nomad.kill('n1');
    expect((await transfer('n3')).stdout).toContain('node n3 leads');
    expect(await nomad.leader()).toBe('n3');
    await nomad.kill('n3');
    await expectRecognised(nomad, 'n2', 'Nomad');
  });
});

describeWith('consul', 'a command on Consul', () => {
  test('recognises it, and does not take it for Nomad', async () => {
    const consul = await startConsul({ members: 1, acl: true, tls: true });
    await expectRecognised(consul, 'c1', 'Consul');
    expect(await consul.raftctl(['leader', 'show', '-e', consul.endpoints])).toMatchObject({ exitCode: 0 });
    const env = { NOMAD_ADDR: consul.endpoints, NOMAD_SKIP_VERIFY: 'true' };
    expect((await consul.raftctl(['status', '--kind', 'nomad'], env)).stderr).toContain('does not answer like Nomad');
  });
});
