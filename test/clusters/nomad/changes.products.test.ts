import { beforeAll, expect, it } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { expectAdditionByFile, expectRefusalWithOneDown, expectVoters, memberCommands } from '../hashicorp/changes.js';
import { type NomadServers, startNomad } from './cluster.js';

describeWith('nomad', 'changes of the servers of Nomad', () => {
  let nomad: NomadServers;
  beforeAll(async () => {
    nomad = await startNomad({ acl: true }, afterThisFile);
  });

  it('replaces the live leader: the operator starts the new server, and then stops the old one', async () => {
    const { run, start, joiner } = memberCommands(nomad);
    const [old, others] = [await nomad.leader(), await nomad.followers()];
    const line = `replace ${old} --with ${await joiner('n4')} --yes`;
    const change = start(line);
    expect(await change.says('n4 has not joined')).toMatch(/after 3 +3\/4 +3 +0 /);
    await nomad.join('n4');
    await change.says(`${old} still runs`);
    expect(await nomad.leader()).not.toBe(old);
    await expectVoters(nomad, [old, ...others, 'n4']);
    await nomad.kill(old);
    await change.succeeds();
    await expectVoters(nomad, [...others, 'n4']);
    expect((await run(line)).stdout).toContain('nothing to change');
  });

  it('keeps the quorum with one server down, and removes that one from Raft and from gossip', async () => {
    const { dead, all } = await expectRefusalWithOneDown(nomad);
    const { stderr } = await memberCommands(nomad).run(`remove ${dead} --yes`);
    expect(stderr).not.toMatch(/stop n|force-leave/);
    await expectVoters(
      nomad,
      all.filter((name) => name !== dead),
    );
    type Gossip = { Members: { Name: string; Status: string }[] };
    const statusOf = async () =>
      (await nomad.api<Gossip>('GET', 'agent/members')).Members.find(({ Name }) => Name === `${dead}.global`)?.Status;
    await expect.poll(statusOf, { timeout: 20_000 }).toMatch(/leaving|left/);
  });

  it('refuses to stop one of two servers', async () => {
    const [follower] = await nomad.followers();
    expect((await memberCommands(nomad).run(`remove ${follower} --yes`, 9)).stderr).toContain('first add a voter');
  });

  it('adds a server that a member file names', () => expectAdditionByFile(nomad, 'n5'));
});
