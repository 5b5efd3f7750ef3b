import { hash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openSnapshot } from '../../../src/input/snapshot-input.js';
import { openKeyFile } from '../../../src/snapshots/readers.js';
import { describeWith } from '../../clusters/describe-with.js';
import { type EtcdCluster, startEtcd } from '../../clusters/etcd/cluster.js';

/** Writes 100 keys in one transaction. */
const putMany = `many() { { echo; for i in $(seq 100); do echo "put $1/$i $2"; done; echo; echo; } | etcdctl txn; }`;

async function run(cluster: EtcdCluster, script: string): Promise<void> {
  const { exitCode, stderr } = await cluster.shell(`set -e\n${putMany}\n${script}`);
  expect(exitCode, stderr).toBe(0);
}

/** etcd's own figures for its data. */
async function stateOf(cluster: EtcdCluster) {
  const { header, count = 0 } = JSON.parse(await cluster.etcdctl(['get', '', '--prefix', '--limit=1', '-w', 'json']));
  const members = (await cluster.memberList()).map(({ id }) => expect.objectContaining({ id }));
  return { revision: header.revision, keys: count, members };
}

const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64');
const digest = (text = '') => hash('sha256', text);

/** etcd's keys at a revision. A lease id does not fit a JSON number. */
async function keysOf(cluster: EtcdCluster, revision: number) {
  await run(cluster, `etcdctl get '' --prefix --rev ${revision} -w json >keys.json`);
  const text = readFileSync(join(cluster.home, 'keys.json'), 'utf8').replace(/"lease":(\d+)/g, '"lease":"$1"');
  const { kvs = [] }: { kvs?: Record<string, string>[] } = JSON.parse(text);
  return kvs.map((kv) => [
    kv['key'],
    digest(kv['value']),
    kv['create_revision'],
    kv['mod_revision'],
    kv['version'],
    kv['lease'] ?? '0',
  ]);
}

/** The same of a file. */
async function keysIn(path: string, revision: number) {
  await using file = await openKeyFile(await openSnapshot(path));
  return (await Array.fromAsync(file.pairs({}, revision))).flat().map((pair) => {
    const { key, value, createRevision, modRevision, version, lease } = pair;
    return [base64(key), digest(base64(value)), createRevision, modRevision, version, lease];
  });
}

describeWith('etcd', 'a backup of etcd', () => {
  test('has the revision, keys and members that etcd reports, at each stage of its life', async () => {
    const cluster = await startEtcd({ members: 1, password: 'secret' });
    const stages = [
      'true',
      'for n in $(seq 10); do many "app/$((n % 6))" "$(printf %0300d $n)"; done; etcdctl del app/1 --prefix',
      `etcdctl put leased yes --lease "$(etcdctl lease grant 600 | cut -d' ' -f2)"
       for n in 1 2 3 4; do head -c 1400000 /dev/urandom | etcdctl put "large/$n"; done
       etcdctl role add reader; etcdctl role grant-permission reader read app/ --prefix`,
      'etcdctl del large/2; etcdctl compact 18 --physical',
      'etcdctl defrag; many app/1 again',
    ];
    for (const stage of stages) {
      await run(cluster, stage);
      const saved = await cluster.raftctl(['snapshot', 'save', 'backup.db', '--overwrite', '--json']);
      const { data } = JSON.parse(saved.stdout);
      expect(data, stage).toMatchObject(await stateOf(cluster));
      for (const revision of [data.revision, data.compactRevision ?? Math.ceil(data.revision / 2)]) {
        expect(await keysIn(join(cluster.home, 'backup.db'), revision), stage).toEqual(await keysOf(cluster, revision));
      }
    }
    await run(
      cluster,
      `for n in 1 2; do raftctl snapshot save --dir kept --gzip --keep 1; done
       raftctl snapshot verify kept --max-age 1h; gunzip -t kept/*`,
    );
    const { header } = JSON.parse(
      (await cluster.etcdctl(['member', 'list', '-w', 'json'])).replace(/"cluster_id":(\d+)/, '"cluster_id":"$1"'),
    );
    expect(readdirSync(join(cluster.home, 'kept'))).toEqual([
      expect.stringContaining(`etcd-${BigInt(header.cluster_id).toString(16)}-`),
    ]);
    const state = { ...(await stateOf(cluster)), leases: 1, compactRevision: 18, authEnabled: true };
    await cluster.kill('infra1');
    for (const file of ['backup.db', 'infra1/member/snap/db']) {
      const { data } = JSON.parse((await cluster.raftctl(['snapshot', 'inspect', file, '--json'])).stdout);
      expect(data).toMatchObject(state);
      expect(JSON.stringify(data.notChecked)).not.toContain('not known');
    }
    const compared = await cluster.raftctl(['snapshot', 'diff', 'backup.db', 'infra1/member/snap/db']);
    expect(compared.stdout).toMatch(/^no differences/);
  });

  test("is refused if 256 KiB of the member's database are zeroed, and leaves no file", async () => {
    const cluster = await startEtcd({ members: 1 });
    await run(cluster, 'for n in $(seq 20); do many "app/$n" "$(printf %0500d $n)"; done; etcdctl defrag');
    // The running etcd does not read these pages again.
    const path = join(cluster.member('infra1').dataDir, 'member/snap/db');
    const start = 512 * 1024;
    writeFileSync(
      path,
      readFileSync(path)
        .subarray(0, start + 256 * 1024)
        .fill(0, start),
      { flag: 'r+' },
    );

    const refused = await cluster.raftctl(['snapshot', 'save', 'backup.db']);
    expect(refused).toMatchObject({ exitCode: 14, stdout: '', stderr: expect.stringMatching('is damaged: page') });
    expect(readdirSync(cluster.home).filter((name) => name.startsWith('backup'))).toEqual([]);
    const { stdout } = await cluster.shell(`raftctl snapshot save - >piped.db; echo $?
      etcdctl snapshot save theirs.db >/dev/null
      for file in piped.db theirs.db; do raftctl snapshot verify $file; echo $?; done`);
    expect(stdout).toBe('14\n14\n14\n');
  });

  test('never comes from a member that lacks writes, even if it leads', async () => {
    const cluster = await startEtcd();
    for (const name of ['old', 'new']) {
      await cluster.etcdctl(['put', name, 'written']);
      await cluster.etcdctl(['snapshot', 'save', `${name}.db`]);
    }
    await cluster.restore(['old.db', 'new.db', 'new.db']);
    const id = (await cluster.memberList()).find(({ name }) => name === 'infra1')?.id;
    await run(cluster, `etcdctl move-leader ${id}`);
    const save = (...flags: string[]) => cluster.raftctl(['snapshot', 'save', 'backup.db', '--overwrite', ...flags]);

    for (const flags of [[], ['--stale']]) {
      const refused = await save('--from', 'infra1', ...flags);
      expect(refused).toMatchObject({ exitCode: 14, stderr: expect.stringContaining('infra1 lacks writes') });
      const [, other = ''] = /hint: use --from (\w+)/.exec(refused.stderr) ?? [];
      for (const source of [[], ['--from', other]]) {
        expect((await save(...source, ...flags)).stdout).toMatch(/2 keys {2}from infra[23]\n/);
      }
    }
  });
});
