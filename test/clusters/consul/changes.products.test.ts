import { beforeAll, expect, it } from 'vitest';
import { afterThisFile } from '../../clean-up.js';
import { describeWith } from '../describe-with.js';
import { expectRefusalWithOneDown, expectVoters, memberCommands } from '../hashicorp/changes.js';
import { poll } from '../hashicorp/servers.js';
import { type ConsulServers, startConsul } from './cluster.js';

/** The status of a member in gossip. */
const left = 3;

describeWith('consul', 'changes of the servers of Consul', () => {
  let consul: ConsulServers;
  beforeAll(async () => {
    consul = await startConsul({}, afterThisFile);
  });

  it('keeps the quorum with one server down, and replaces that one under its own name and address', async () => {
    const { dead, all } = await expectRefusalWithOneDown(consul);
    const { id } = (await consul.peers()).find(({ name }) => name === dead)!;
    const change = memberCommands(consul).start(
      `replace ${id} --with ${dead}=${consul.member(dead).raftAddress} --yes`,
    );
    await change.says(`${dead} has not joined`);
    // Otherwise gossip sees no new server, and the leader finds it only after a minute.
    const gossip = () => consul.api<{ Name: string; Status: number }[]>('GET', 'agent/members');
    await poll(async () => (await gossip()).some(({ Name, Status }) => Name === dead && Status === left));
    await consul.join(dead);
    await change.succeeds();
    await expectVoters(consul, all);
    expect((await consul.peers()).map((peer) => peer.id)).not.toContain(id);
  });

  it('waits until the operator has stopped the leader, also if autopilot may remove it first', async () => {
    const settings = await consul.api<object>('GET', 'operator/autopilot/configuration');
    await consul.api('PUT', 'operator/autopilot/configuration', { ...settings, CleanupDeadServers: true });
    const { run, start } = memberCommands(consul);
    const [old, others] = [await consul.leader(), await consul.followers()];
    expect((await run(`remove ${old} --yes --no-wait`, 8)).stderr).toContain(`${old} still runs`);
    const change = start(`remove ${old} --yes`);
    await change.says(`${old} still runs`);
    await consul.kill(old);
    await change.succeeds();
    await expectVoters(consul, others);
  });
});
