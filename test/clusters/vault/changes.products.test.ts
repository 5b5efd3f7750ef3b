import { beforeAll, expect, it } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { expectAdditionByFile, expectRefusalWithOneDown, expectVoters, memberCommands } from '../hashicorp/changes.js';
import { startVault, type VaultServers } from './cluster.js';

describeWith('vault', 'changes of the servers of Vault', () => {
  let vault: VaultServers;
  beforeAll(async () => {
    vault = await startVault({}, afterThisFile);
  });

  it('refuses an unknown name, and what Vault cannot do', async () => {
    const { run } = memberCommands(vault);
    expect((await run('remove v9 --yes', 1)).stderr).toContain('there is no member v9');
    expect((await run('demote v1 --yes', 2)).stderr).toContain('autopilot makes every stable server a voter');
    expect((await run('remove v1 --max-lag 5', 2)).stderr).toContain('--max-lag is not supported');
    await run('remove v1', 11);
    await expectVoters(vault, ['v1', 'v2', 'v3']);
  });

  it('keeps the quorum with one server down, and replaces that one by a saved plan', async () => {
    const { run, start, joiner } = memberCommands(vault);
    const { dead, all } = await expectRefusalWithOneDown(vault);
    const { stdout } = await run(`plan --replace ${dead} --with ${await joiner('v4')} --out plan.json`);
    expect(stdout).toMatch(/1 {2}command +remove .*\n.*2 {2}operator +start v4 .*\n.*3 {2}cluster +promote v4/);
    const first = start('apply plan.json --yes');
    expect(await first.says('v4 has not joined')).toContain('node_id = "v4"');
    first.kill();
    const second = start('apply plan.json --yes');
    await vault.join('v4');
    await second.succeeds();
    await expectVoters(vault, [...all.filter((name) => name !== dead), 'v4']);
    expect((await run('apply plan.json')).stdout).toContain('nothing to change');
  });

  it('lets the active server step down before it removes it', async () => {
    const [leader, others] = [await vault.leader(), await vault.followers()];
    const { stderr } = await memberCommands(vault).run(`remove ${leader} --yes`);
    expect(stderr).toContain('moving the leadership');
    await vault.kill(leader);
    await expectVoters(vault, others);
  });

  it('adds a server that a member file names', () => expectAdditionByFile(vault, 'v5'));
});
