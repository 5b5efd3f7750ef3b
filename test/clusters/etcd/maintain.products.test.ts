import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';

interface Maintenance {
  readonly result: string;
  readonly steps: readonly { readonly action: string; readonly name?: string }[];
  readonly members: readonly Record<'beforeBytes' | 'afterBytes' | 'expectedGainBytes' | 'gainBytes', number>[];
}

const quotaBytes = 16 * 1024 * 1024;
const maintain = ['cluster', 'maintain'];
const succeeded = { exitCode: 0 };

describeWith('etcd', 'cluster maintain', () => {
  test('makes a full cluster take writes again, but only after a confirmation', async () => {
    const cluster = await startEtcd({ quotaBytes, tls: true, password: 'secret' });
    await cluster.etcdctl(['put', 'colour', 'green']);
    await cluster.etcdctl(['put', 'compact_rev_key', '0']);
    await cluster.fill();
    const leader = await cluster.leader();

    const { steps } = (await cluster.raftctl<Maintenance>([...maintain, '--dry-run', '--json'])).data;
    const order = steps.map(({ action, name = action }) => name);
    expect(order).toEqual(['compact', ...(await cluster.followers()), leader, 'clear-alarm']);
    const unconfirmed = await cluster.raftctl(maintain);
    expect(unconfirmed).toMatchObject({ exitCode: 11, stderr: expect.stringContaining('ETCDCTL_ENDPOINTS') });
    expect(await cluster.etcdctl(['get', 'colour', '--rev=2'])).toContain('green');

    const { members } = (await cluster.raftctl<Maintenance>([...maintain, '--yes', '--json'])).data;
    expect(members.filter(({ beforeBytes, afterBytes }) => afterBytes < beforeBytes / 4)).toHaveLength(3);
    expect(await cluster.leader()).not.toBe(leader);
    expect(await cluster.etcdctl(['alarm', 'list'])).toBe('');
    expect(await cluster.raftctl(['cluster', 'verify'])).toMatchObject(succeeded);
    expect(await cluster.etcdctl(['put', 'colour', 'blue', '--prev-kv'])).toContain('green');
  });

  test('does only what pays on an idle cluster, and leaves the history of Kubernetes alone', async () => {
    const cluster = await startEtcd({ quotaBytes: 4 * quotaBytes });
    const run = async (...flags: string[]) =>
      (await cluster.raftctl<Maintenance>([...maintain, '--yes', '--json', ...flags])).data;
    const actions = ({ steps }: Maintenance) => steps.map(({ action }) => action);
    const rewrite = () => cluster.shell('for _ in {1..20}; do printf %1000000s | etcdctl put filler; done');
    const writes = async () => {
      const metrics = await (await fetch(`${cluster.member(leader).clientUrl}/metrics`)).text();
      return metrics.match(/^grpc_server_started_total.*"(Compact|LeaseGrant)".*/gm);
    };
    const all = ['defragment', 'defragment', 'defragment'];
    const leader = await cluster.leader();
    for (const value of ['two', 'three']) await cluster.etcdctl(['put', 'key', value]);
    expect(actions(await run())).toEqual(['compact']);
    expect(await run()).toMatchObject({ result: 'unchanged', steps: [] });
    expect((await cluster.raftctl([...maintain, '--dry-run'])).stdout).toContain('may be stale');
    expect(await cluster.raftctl([...maintain, '-q'])).toMatchObject({ exitCode: 0, stdout: '', stderr: '' });
    expect(await cluster.leader()).toBe(leader);

    // No write follows these compactions, so etcd does not count their gain by itself.
    await rewrite();
    const freed = await run();
    expect(actions(freed)).toEqual(['compact', ...all]);
    for (const { expectedGainBytes, gainBytes } of freed.members) {
      expect(Math.min(expectedGainBytes, gainBytes)).toBeGreaterThan(quotaBytes);
    }
    await cluster.etcdctl(['put', 'compact_rev_key', '0']);
    await rewrite();
    expect(await run()).toMatchObject({ result: 'unchanged' });
    expect(await cluster.etcdctl(['get', 'key', '--rev=24'])).toContain('three');
    await cluster.etcdctl(['compact', '43']);
    const before = await writes();
    expect(before).not.toBeNull();
    await run('--dry-run');
    expect(await writes()).toEqual(before);
    expect(actions(await run())).toEqual(all);
    expect(actions(await run('--keep-revisions=0'))).toEqual(['compact']);
    expect(await cluster.etcdctl(['lease', 'list'])).toContain('found 0 leases');
  });

  test('keeps the alarm while keys fill the quota, and can be killed at each step', async () => {
    const cluster = await startEtcd({ quotaBytes });
    await cluster.fill((count) => `key/${count}`);
    // The alarm came with some free pages left, so lower the quota to below the size of the keys.
    await cluster.restart('infra3', [`--quota-backend-bytes=${quotaBytes / 4}`]);
    expect((await cluster.raftctl([...maintain, '--yes'])).stderr).toMatch(/NOSPACE stays: infra\d still uses/);
    expect(await cluster.etcdctl(['alarm', 'list'])).toContain('NOSPACE');

    await cluster.etcdctl(['del', '--prefix', 'key/']);
    for (const step of [1, 2, 3, 4]) {
      const command = cluster.startRaftctl([...maintain, '--yes']);
      createInterface(command.stderr!).on(
        'line',
        (line) => line.startsWith(`step ${step} `) && command.kill('SIGKILL'),
      );
      await once(command, 'exit');
    }
    expect(await cluster.raftctl([...maintain, '--yes'])).toMatchObject(succeeded);
    await cluster.etcdctl(['put', 'colour', 'green']);
  });
});

describeWith('etcd', 'cluster maintain, if it must skip a member,', () => {
  test('with a dead member needs --force or an alarm, and keeps the alarm until the member is back', async () => {
    const cluster = await startEtcd({ quotaBytes });
    const [dead = ''] = await cluster.followers();
    await cluster.kill(dead);
    const idle = await cluster.raftctl([...maintain, '--yes']);
    expect(idle).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/is skipped.*nothing to do/s) });
    await cluster.etcdctl(['put', 'colour', 'red']);
    const refused = await cluster.raftctl([...maintain, '--yes']);
    expect(refused).toMatchObject({ exitCode: 9, stdout: expect.stringContaining(`${dead} is skipped`) });
    expect(await cluster.raftctl([...maintain, '--yes', '--force', '--defragment-all'])).toMatchObject(succeeded);

    await cluster.fill();
    expect((await cluster.raftctl([...maintain, '--yes'])).stderr).toContain(`NOSPACE stays: ${dead} does not answer`);
    await cluster.restart(dead);
    expect(await cluster.raftctl([...maintain, '--yes'])).toMatchObject(succeeded);
    await cluster.etcdctl(['put', 'colour', 'green']);
  });

  test('keeps the history that it is told to, on one voter with a learner', async () => {
    const cluster = await startEtcd({ members: 1 });
    const { peerUrl } = await cluster.reserve('infra2');
    await cluster.etcdctl(['member', 'add', 'infra2', '--learner', '--peer-urls', peerUrl]);
    await cluster.join('infra2');
    for (const value of ['two', 'three', 'four']) await cluster.etcdctl(['put', 'key', value]);

    const run = await cluster.raftctl([...maintain, '--yes', '--no-compact', '--defragment-all']);
    expect(run).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('infra2 is skipped') });
    expect(await cluster.etcdctl(['get', 'key', '--rev=2'])).toContain('two');
    expect(await cluster.raftctl([...maintain, '--yes', '--keep-revisions', '1'])).toMatchObject(succeeded);
    expect(await cluster.etcdctl(['get', 'key', '--rev=3'])).toContain('three');
    await expect(cluster.etcdctl(['get', 'key', '--rev=2'])).rejects.toThrow('compacted');
  });

  test('runs as the named user, even if the client certificate has more rights', async () => {
    const cluster = await startEtcd({ members: 1, tls: true, password: 'secret' });
    const setUp = await cluster.shell(`set -e
      etcdctl put key old; etcdctl put key new
      etcdctl user add client:unused; etcdctl user grant-role client root; etcdctl user add bob:bob`);
    expect(setUp).toMatchObject(succeeded);
    const maintainAs = (user?: string) =>
      cluster.raftctl([...maintain, '--yes', '--defragment-all'], { ETCDCTL_USER: user });
    for (const user of ['bob:bob', 'bob:wrong']) expect(await maintainAs(user)).toMatchObject({ exitCode: 4 });
    expect(await cluster.etcdctl(['get', 'key', '--rev=2'])).toContain('old');
    expect(await maintainAs(undefined)).toMatchObject(succeeded);
    await cluster.etcdctl(['auth', 'disable']);
    expect(await maintainAs('bob:wrong')).toMatchObject(succeeded);
  });

  test('compacts nothing for a user who may not defragment', async () => {
    const cluster = await startEtcd({ members: 1, password: 'secret' });
    const setUp = await cluster.shell(`set -e
      etcdctl put key old; etcdctl put key new
      etcdctl role add reader; etcdctl role grant-permission reader read '' --prefix
      etcdctl user add bob:bob; etcdctl user grant-role bob reader`);
    expect(setUp).toMatchObject(succeeded);
    for (const args of [
      [...maintain, '--yes'],
      ['cluster', 'verify'],
    ]) {
      expect(await cluster.raftctl(args, { ETCDCTL_USER: 'bob:bob' })).toMatchObject({ exitCode: 4 });
    }
    expect(await cluster.etcdctl(['get', 'key', '--rev=2'])).toContain('old');
  });

  test('and a backup refuse a cluster with the alarm CORRUPT', async () => {
    const cluster = await startEtcd({ members: 1 });
    const body = JSON.stringify({ action: 'ACTIVATE', alarm: 'CORRUPT', memberID: '1' });
    await fetch(`${cluster.member('infra1').clientUrl}/v3/maintenance/alarm`, { method: 'POST', body });
    for (const args of [
      [...maintain, '--yes', '--no-compact'],
      ['snapshot', 'save', 'backup.db'],
    ]) {
      expect((await cluster.raftctl(args)).stderr).toContain('E_CORRUPT');
    }
    expect(await cluster.raftctl(['snapshot', 'save', 'backup.db', '--stale', '--from', 'infra1'])).toMatchObject(
      succeeded,
    );
  });
});
