import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { describeWith } from '../describe-with.js';
import { startEtcd } from './cluster.js';

const succeeded = { exitCode: 0 };

function changeValueIn(path: string): void {
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll('green', 'brown'), 'latin1');
}

describeWith('etcd', 'operations on etcd', () => {
  test('leader transfer finds the leader, asks first, and refuses a dead member', async () => {
    const cluster = await startEtcd();
    const [first, [second = '', dead = '']] = [await cluster.leader(), await cluster.followers()];
    const transfer = (...args: string[]) =>
      cluster.raftctl(['leader', 'transfer', ...args, '-e', cluster.member(second).clientUrl]);
    expect(await transfer()).toMatchObject({ exitCode: 11 });
    expect(await cluster.leader()).toBe(first);
    expect(await transfer(second, '--yes')).toMatchObject(succeeded);
    expect(await cluster.leader()).toBe(second);
    expect((await transfer(second, '--yes', '--json')).data).toMatchObject({ result: 'unchanged' });

    await cluster.kill(dead);
    expect(await transfer(dead, '--yes')).toMatchObject({ exitCode: 9 });
    expect(await transfer('--yes')).toMatchObject(succeeded);
    expect(await cluster.leader()).toBe(first);
  });

  test('snapshots are the files of etcdctl, and damage is found', async () => {
    const cluster = await startEtcd({ members: 1, tls: true, password: 'secret' });
    await cluster.etcdctl(['put', 'colour', 'green']);
    const saved = await cluster.shell(`set -e
      raftctl snapshot save ours.db
      raftctl snapshot save - --from infra1 >piped.db
      etcdctl snapshot save theirs.db
      raftctl snapshot verify ours.db piped.db theirs.db
      "$(command -v etcdutl || echo etcdctl)" snapshot restore ours.db --data-dir restored
      grep -q green restored/member/snap/db
      head -c -1 ours.db >short.db`);
    expect(saved.exitCode, saved.stderr).toBe(0);
    expect((await cluster.raftctl(['snapshot', 'inspect', 'ours.db'])).stdout).toMatch(/^KEYS +1$/m);
    changeValueIn(join(cluster.home, 'ours.db'));
    for (const file of ['ours.db', 'short.db']) {
      expect(await cluster.raftctl(['snapshot', 'verify', file])).toMatchObject({ exitCode: 14 });
    }
  });

  test('a snapshot waits for an election', async () => {
    const cluster = await startEtcd();
    const followers = await cluster.followers();
    await cluster.kill(['infra1', 'infra2', 'infra3'].find((name) => !followers.includes(name))!);
    expect(await cluster.raftctl(['snapshot', 'save', 'new.db'])).toMatchObject(succeeded);
  });

  test('without a quorum, a snapshot needs --stale', async () => {
    const cluster = await startEtcd({ members: 2 });
    await cluster.kill('infra1');
    const refused = await cluster.raftctl(['snapshot', 'save', 'last.db', '--timeout', '2s']);
    expect(refused.stderr).toContain('add --stale');
    const endpoint = cluster.member('infra2').clientUrl;
    expect(await cluster.raftctl(['snapshot', 'save', 'last.db', '--stale', '-e', endpoint])).toMatchObject(succeeded);
  });

  test('cluster verify names a member that is down, and one whose data has changed on disk', async () => {
    const cluster = await startEtcd();
    const [victim = ''] = await cluster.followers();
    const id = (await cluster.memberList()).find(({ name }) => name === victim)?.id;
    await cluster.etcdctl(['put', 'colour', 'green']);
    expect(await cluster.raftctl(['cluster', 'verify'])).toMatchObject(succeeded);

    // This also writes the value to each database file.
    await cluster.etcdctl(['defrag', '--cluster']);
    await cluster.kill(victim);
    const partial = await cluster.raftctl(['cluster', 'verify']);
    expect(partial).toMatchObject({ exitCode: 12, stdout: expect.stringMatching(`${id} +skipped`) });

    changeValueIn(join(cluster.member(victim).dataDir, 'member/snap/db'));
    await cluster.restart(victim);
    const diverged = await cluster.raftctl(['cluster', 'verify']);
    expect(diverged).toMatchObject({ exitCode: 14, stdout: expect.stringMatching(`${id} +DIFFERS`) });
  });

  test('damage is found right after a compaction, and an alarm without a name keeps that member from leading', async () => {
    const cluster = await startEtcd();
    const [leader, [victim = '', sound = '']] = [await cluster.leader(), await cluster.followers()];
    await cluster.etcdctl(['put', 'colour', 'green']);
    await cluster.etcdctl(['compact', '2', '--physical']);
    await cluster.etcdctl(['defrag', '--cluster']);
    // The other members keep the hash that they stored during the compaction.
    await cluster.kill(victim);
    changeValueIn(join(cluster.member(victim).dataDir, 'member/snap/db'));
    await cluster.restart(victim);
    expect(await cluster.raftctl(['cluster', 'verify'])).toMatchObject({ exitCode: 14 });

    const body = JSON.stringify({ action: 'ACTIVATE', alarm: 'CORRUPT' });
    await fetch(`${cluster.member(leader).clientUrl}/v3/maintenance/alarm`, { method: 'POST', body });
    expect((await cluster.raftctl(['leader', 'transfer', victim, '--yes'])).stderr).toContain(`${victim} is corrupt`);
    const removal = await cluster.raftctl(['member', 'remove', leader, '--yes']);
    expect(removal.stderr).toContain(`moving the leadership to ${sound}`);
  });

  test('cluster verify names a leader that has lost writes', async () => {
    const cluster = await startEtcd();
    for (const name of ['old', 'new']) {
      await cluster.etcdctl(['put', name, 'written']);
      await cluster.etcdctl(['snapshot', 'save', `${name}.db`]);
    }
    await cluster.restore(['old.db', 'new.db', 'new.db']);
    const id = (await cluster.memberList()).find(({ name }) => name === 'infra1')?.id;
    expect(await cluster.shell(`etcdctl move-leader ${id}`)).toMatchObject(succeeded);
    const verified = await cluster.raftctl(['cluster', 'verify']);
    expect(verified).toMatchObject({ exitCode: 14, stdout: expect.stringMatching(`${id} +DIFFERS`) });
  });
});
