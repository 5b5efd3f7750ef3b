import { cpSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ManualPlan } from '../../../src/clusters/recovery.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { type EtcdCluster, startEtcd } from './cluster.js';

/** A path that the commands must quote. `run` replaces it with the directory of each member. */
const dataDir = "/it's a/dir";

/** All members have one address, so each gets every copy. */
const standIns = `systemctl() { :; }; mkdir -p on-infra{1,2,3}
  scp() { for machine in on-*; do cp "$1" "$machine/\${2#*:}"; done; }`;

/** Types the printed commands. Each machine is a folder with a link to its data directory; systemd is the test. */
async function run(etcd: EtcdCluster, text: string): Promise<void> {
  const starts: Promise<void>[] = [];
  for (const [, member, block = ''] of text.matchAll(/^ {2}# (?:here|on (\S+))\n((?: {4}.*\n)+)/gm)) {
    if (member !== undefined && block.includes('systemctl stop')) await etcd.kill(member);
    else if (member !== undefined && block.includes('systemctl start')) starts.push(etcd.restart(member));
    else {
      await Promise.all(starts);
      const own =
        member === undefined ? block : block.replaceAll(String.raw`/it'\''s a/dir`, etcd.member(member).dataDir);
      expect(await etcd.shell(`${standIns}\n${member ? `cd on-${member}\n` : ''}${own}`)).toMatchObject({
        exitCode: 0,
      });
    }
  }
  expect(starts).not.toEqual([]);
}

describeWith('etcd', 'plans for etcd', () => {
  test('recover a lost quorum from the newest data, and then restore an older snapshot', async () => {
    const etcd = await startEtcd({ flags: ['--election-timeout=500', '--heartbeat-interval=50'] });
    const plan = (...args: string[]) => etcd.raftctl<ManualPlan>([...args, '--data-dir', dataDir]);
    const refusal = async (...args: string[]) => {
      const { exitCode, stderr } = await plan(...args);
      return `${exitCode} ${stderr}`;
    };
    const colour = async () => (await etcd.etcdctl(['get', '/registry/colour', '--print-value-only'])).trim();
    const recover = ['recover', 'plan', '--lost', 'infra2,infra3'];
    await etcd.etcdctl(['put', '/registry/colour', 'green']);
    await etcd.shell('raftctl snapshot save old.db && gzip old.db');
    await etcd.kill('infra3');
    await waitUntil(() => etcd.etcdctl(['put', '/registry/colour', 'red']).catch(() => false));
    expect(await colour()).toBe('red');
    expect(await refusal(...recover)).toMatch(/^9 .*runs: infra[12] leads it/);

    await etcd.kill('infra2');
    cpSync(etcd.member('infra3').dataDir, join(etcd.home, 'copy'), { recursive: true });
    const { data } = await waitUntil(async () => {
      const result = await plan(...recover, 'old.db.gz', 'copy', '--json');
      return result.exitCode === 0 && result;
    });
    expect(data.sources[0]).toMatchObject({ name: 'infra1', type: 'member', isChosen: true });
    expect(data.sources.map(({ type }) => type).sort()).toEqual(['directory', 'member', 'snapshot']);
    expect(data.oldMembers.map(({ state }) => state)).toEqual(['running', 'stopped', 'stopped']);
    expect(data.notes.join()).toContain("Kubernetes' keys");
    expect(await refusal(...recover, 'copy', '--base', 'copy')).toMatch(/^9 .*infra1 has revision.*not-latest-base/s);

    await run(etcd, (await plan(...recover, '-e', etcd.member('infra1').clientUrl)).stdout);
    expect([await colour(), (await etcd.memberList()).length]).toEqual(['red', 1]);
    const kept = readdirSync(etcd.member('infra1').dataDir).filter((name) => name !== 'member');
    expect(kept.map((name) => existsSync(join(etcd.member('infra1').dataDir, name, 'wal')))).toEqual([true]);

    const restore = ['snapshot', 'restore', 'plan', 'old.db.gz'];
    expect(await refusal(...restore)).toMatch(/^9 .*are running.*infra1: it answers/s);
    await etcd.kill('infra1');
    await run(etcd, (await plan(...restore)).stdout);
    expect([await colour(), (await etcd.memberList()).length]).toEqual(['green', 3]);
  });

  test('recover from the data directory of a member that cannot answer', async () => {
    const etcd = await startEtcd({ members: 2, flags: ['--backend-batch-interval=1h'] });
    await etcd.etcdctl(['put', 'colour', 'green']);
    // A snapshot makes etcd write its database.
    await etcd.shell('raftctl snapshot save unused.db --from infra1');
    await etcd.etcdctl(['put', 'colour', 'red']);
    for (const name of ['infra2', 'infra1']) await etcd.kill(name);
    const args = ['recover', 'plan', '--lost', 'infra2', '--data-dir', dataDir];
    expect((await etcd.raftctl(args)).stderr).toContain('name copies of their data directories');
    expect((await etcd.raftctl([...args, 'unused.db'])).stderr).toContain('the data of infra1 was not compared');
    expect(JSON.parse((await etcd.raftctl([...args, 'infra1', '--json'])).stdout).changed).toBe(false);
    const { stdout } = await etcd.raftctl([...args, 'infra1']);
    // The last write was acknowledged, and the log has not marked it as committed.
    expect(stdout).toContain('base64 -d');
    expect(stdout).not.toContain('later entr');
    await run(etcd, stdout);
    expect(await etcd.etcdctl(['get', 'colour', '--print-value-only'])).toBe('red\n');
  });
});
