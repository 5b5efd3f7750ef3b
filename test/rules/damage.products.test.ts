/** Exit 0 means that it was proven, on a real etcd. See `damage.long.test.ts`. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, test } from 'vitest';
import { startEtcd } from '../clusters/etcd/cluster.js';
import { hasPrograms } from '../harness/environment.js';
import { waitUntil } from '../wait-until.js';

const words = (line: string) => line.split(' ');

async function start() {
  const etcd = await startEtcd({ members: 1 });
  const { name, peerUrl } = etcd.member('infra1');
  const initial = ['--initial-cluster', `${name}=${peerUrl}`];
  const ctl = async (...lines: string[]) => {
    for (const line of lines) await etcd.etcdctl(words(line));
  };
  const raftctl = <Data>(line: string) => etcd.raftctl<Data>([...words(line), '--json']);
  /** Empties the data directory, runs a script, and starts etcd. */
  async function startAfter(script: string) {
    await etcd.kill(name);
    const { exitCode, stderr } = await etcd.shell(`rm -r ${name} && ${script}`);
    expect(exitCode, stderr).toBe(0);
    await etcd.restart(name, initial);
  }
  return {
    etcd,
    ctl,
    raftctl,
    wipe: () => startAfter('true'),
    restore: (file: string, bump: number) =>
      startAfter(`etcdutl snapshot restore ${file} --name ${name} --data-dir ${name} ${initial.join(' ')} \\
        --initial-advertise-peer-urls ${peerUrl} --bump-revision ${bump} --mark-compacted`),
    async compact() {
      const revision = /"Revision" : (\d+)/.exec(await etcd.etcdctl(words('get a -w fields')))?.[1];
      await ctl(`compact --physical ${revision}`);
    },
    async save() {
      const { data, json } = await raftctl<{ path: string }>('snapshot save --dir b --keep 1');
      return { path: data.path, series: /-s\w+\.\d+/.exec(data.path)![0], warning: json.warnings[0]?.message };
    },
    /** The backups whose age `verify --max-age` checks. */
    async watched() {
      const { files } = (await raftctl<{ files: { path: string; replaced: boolean }[] }>('snapshot verify b')).data;
      return files.flatMap(({ path, replaced }) => (replaced ? [] : path));
    },
  };
}

describe.runIf(hasPrograms('etcd', 'etcdctl', 'etcdutl'))('on etcd', () => {
  test('cluster verify --snapshot tells a restore from old data and from later writes', async () => {
    const { ctl, raftctl, restore, compact } = await start();
    const verify = async (file: string) => (await raftctl(`cluster verify --snapshot ${file}`)).json;
    await ctl('put a 1', 'put b 1', 'snapshot save old.db', 'put c 1', 'snapshot save new.db', 'del c');
    await compact();
    await ctl('del a');
    expect(await verify('old.db')).toMatchObject({ exitCode: 13, data: { missing: 1 } });

    await restore('old.db', 1_000_000_000);
    expect(await verify('old.db')).toMatchObject({ exitCode: 0, data: { equal: 2 } });
    expect(await verify('new.db')).toMatchObject({ exitCode: 13, data: { missing: 1 } });
    await ctl('put c 1', 'snapshot save second.db');
    expect(await verify('new.db')).toMatchObject({ exitCode: 13, data: { missing: 1 } });

    await restore('second.db', 60_000_000);
    await ctl('put a 2', 'del b');
    expect(await verify('second.db')).toMatchObject({ exitCode: 0, data: { writtenSince: 1, deletedSince: 1 } });
    await ctl('put a 3');
    await compact();
    expect(await verify('second.db')).toMatchObject({ exitCode: 12, data: { undecided: 2 } });
  });

  test('cluster verify --snapshot does not pass a wrong restore after a compaction has removed the proof', async () => {
    const { etcd, ctl, raftctl, restore, compact } = await start();
    const verify = async (file: string) => (await raftctl(`cluster verify --snapshot ${file}`)).json;
    await ctl('put a 1', 'put b 1', 'snapshot save old.db', 'put b 2', 'snapshot save new.db');
    await restore('old.db', 2_000_000_000);
    expect(await verify('new.db')).toMatchObject({ exitCode: 13, data: { changed: 1 } });
    await ctl('put b 3', 'put c 1');
    expect(await verify('old.db')).toMatchObject({ exitCode: 0, data: { writtenSince: 2 } });
    await compact();
    const late = await verify('new.db');
    expect(late).toMatchObject({ exitCode: 12, data: { same: false, writtenSince: 0, undecided: 2 } });
    expect(JSON.stringify(late)).toContain('2 keys: written or deleted since, and a compaction has removed');

    await ctl('snapshot save without.db');
    const [, lease] = words(await etcd.etcdctl(words('lease grant 600')));
    await ctl(`put d 1 --lease ${lease}`, 'snapshot save leased.db');
    await restore('without.db', 2_000_000_000);
    expect(await verify('leased.db')).toMatchObject({ exitCode: 13, data: { missing: 1 } });
    await ctl('put e 1', 'del e');
    await compact();
    expect(await verify('leased.db')).toMatchObject({ exitCode: 12, data: { undecided: 1 } });
  });

  test('a restore is credited to the series that it came from, also after compactions', async () => {
    const { ctl, save, wipe, restore, compact, watched } = await start();
    await ctl('put a good', 'put b 1', 'put lease 1');
    const good = await save();
    await wipe();
    await ctl('put lease 0');
    const emptied = await save();
    const saveAfterRestore = async (file: string, bump: number) => {
      await restore(file, bump);
      await ctl('put lease 2', 'put lease 3');
      await compact();
      return save();
    };
    const wrong = await saveAfterRestore(emptied.path, 1_000_000_000);
    expect(wrong.warning).toContain('nothing proves');
    expect(await watched()).toContain(good.path);

    const right = await saveAfterRestore(good.path, 2_000_000_000);
    expect(right.warning).toMatch(new RegExp(`restored since the backups of \\S+${good.series}`));
    expect(await watched()).toEqual([right.path]);
    // A minute later, the bump is only a little larger. That is no reason to expire the backups in between.
    const again = await saveAfterRestore(good.path, 2_060_000_000);
    expect(again.series).not.toBe(right.series);
    expect([await watched(), (await save()).warning]).toEqual([[again.path], undefined]);
  });

  test('an encrypted series goes on after all members were replaced', async () => {
    const { etcd, ctl, raftctl, compact } = await start();
    const recipient = await identityToRecipient(await generateIdentity());
    const save = async () => (await raftctl(`snapshot save --dir b --keep 1 --recipient ${recipient}`)).json;
    await ctl('put a 1');
    await save();
    const [old] = await etcd.memberList();
    const { peerUrl, clientUrl } = await etcd.reserve('infra2');
    await ctl(`member add infra2 --learner --peer-urls ${peerUrl}`);
    await etcd.join('infra2');
    const learner = (await etcd.memberList()).find(({ isLearner }) => isLearner);
    await waitUntil(async () => (await etcd.shell(`etcdctl member promote ${learner!.id}`)).exitCode === 0);
    // etcd refuses a removal in the first seconds of a connection.
    await waitUntil(async () => {
      await etcd.shell(`etcdctl member remove ${old!.id}`);
      return (await etcd.memberList().catch(() => [])).length === 1;
    });
    await etcd.kill('infra1');
    etcd.env['ETCDCTL_ENDPOINTS'] = clientUrl;
    await etcd.leader();
    await ctl('put a 2', 'put a 3');
    await compact();
    expect(await save()).toMatchObject({ exitCode: 0, warnings: [] });
    expect(readdirSync(join(etcd.home, 'b'))).toHaveLength(1);
  });
});
