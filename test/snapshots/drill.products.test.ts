import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { afterThisFile } from '../clean-up.js';
import { type EtcdCluster, startEtcd } from '../clusters/etcd/cluster.js';
import { ending } from '../harness/binary.js';
import { hasPrograms } from '../harness/environment.js';
import { waitUntil } from '../wait-until.js';

describe.runIf(hasPrograms('etcd', 'etcdutl', 'age'))('backups of etcd', () => {
  let started: Promise<EtcdCluster> | undefined;
  const cluster = () => {
    started ??= startEtcd({ members: 1 }, afterThisFile).then(async (etcd) => {
      mkdirSync(join(etcd.home, 't'));
      etcd.env['TMPDIR'] = join(etcd.home, 't');
      await etcd.shell(
        'raftctl snapshot save empty.db; age-keygen -o key; age-keygen -pq -o other; age-keygen -y key >recipients',
      );
      for (const key of ['a', 'b']) await etcd.etcdctl(['put', key, 'plain-secret']);
      await etcd.shell('raftctl snapshot save plain.db');
      return etcd;
    });
    return started;
  };
  const sh = async (script: string) => {
    const { stdout, stderr, exitCode } = await (await cluster()).shell(`set -eo pipefail; ${script}`);
    return `${exitCode} ${stdout}${stderr}`;
  };
  const leftovers = async () => readdirSync(join((await cluster()).home, 't'));

  test('age opens our files, and we open those of age', async () => {
    expect(
      await sh(
        'raftctl snapshot save one.age --recipients-file recipients -q; age -d -i key one.age | raftctl snapshot diff - plain.db -q',
      ),
    ).toBe('0 one.age\n');
    expect(
      await sh(
        'raftctl snapshot save - --gzip --recipient $(age-keygen -y other) 2>/dev/null | age -d -i other | gunzip | raftctl snapshot diff - plain.db -q',
      ),
    ).toBe('0 ');
    expect(
      await sh(
        'gzip <plain.db | age -R recipients >theirs; raftctl kv get a --snapshot theirs --identity <(cat other key)',
      ),
    ).toBe('0 plain-secret\n');
    expect(await sh('raftctl snapshot inspect theirs')).toMatch(/^2 .*is encrypted with age.*--identity/s);
    expect(await sh('raftctl snapshot inspect theirs --identity other')).toMatch(
      /^2 .*is not encrypted to the identity in other/,
    );
    expect(await sh('head -c -1 one.age | raftctl snapshot verify - --identity key')).toMatch(/^14 /);
    expect(await sh('raftctl snapshot save never --recipients-file key || ls never')).toMatch(
      /^2 (?!.*SECRET).*does not begin with age1.*No such file/s,
    );
  });

  test('rotation and --max-age need no identity, and say what they have not checked', async () => {
    const save = 'raftctl snapshot save --dir sealed --keep 2 -q';
    expect(
      await sh(
        `{ ${save}; for n in 1 2; do ${save} --recipients-file recipients; done; } >/dev/null; ls sealed; grep -rl plain-secret sealed t || true`,
      ),
    ).toMatch(/^0 (?:\S+\.snap\.age\n){2}$/);
    expect(await sh('raftctl snapshot verify sealed --max-age 1h')).toMatch(
      /^0 unchanged since it was saved .*not checked: that your identity opens it/s,
    );
    expect(await sh('raftctl snapshot verify sealed --max-age 1h --identity key')).toMatch(/^0 verified /);
    expect(await sh('cp -r sealed cut; truncate -s 100 cut/*; raftctl snapshot verify cut --max-age 1h')).toMatch(
      /^14 /,
    );
  });

  test("a drill proves a backup whatever etcd's variables say, and fails for a damaged or an empty one", async () => {
    expect(await sh('ETCD_NAME=prod raftctl snapshot drill sealed --identity key')).toMatch(
      /^0 restored and compared .*etcd 3\.\d.*2 keys as saved at revision 3/s,
    );
    expect(await sh('sed s/plain-secret/plain-secreT/ plain.db >bad.db; raftctl snapshot drill bad.db')).toMatch(
      /^14 /,
    );
    expect(await sh('raftctl snapshot drill empty.db')).toMatch(/^5 .*has no keys/s);
    expect(await sh('raftctl snapshot drill plain.db --bin-dir t')).toMatch(/^2 .*needs etcd and etcdutl/s);
    // This etcdutl restores nothing, so that etcd starts empty.
    expect(
      await sh(
        'mkdir idle; ln -s $(command -v etcd) idle; ln -s /bin/true idle/etcdutl; raftctl snapshot drill plain.db --bin-dir idle',
      ),
    ).toMatch(/^13 .*2 keys missing/s);
    expect(await leftovers()).toEqual([]);
  });

  test('a drill cleans up after Ctrl-C, and the next one after a kill', async () => {
    const etcd = await cluster();
    await sh('mkdir slow; ln -s $(command -v etcdutl) slow');
    writeFileSync(join(etcd.home, 'slow/etcd'), `#!/bin/sh\necho $$ >'${etcd.home}/pid'; exec sleep 600`, {
      mode: 0o755,
    });
    for (const signal of ['SIGINT', 'SIGKILL'] as const) {
      writeFileSync(join(etcd.home, 'pid'), '');
      const drill = etcd.startRaftctl(['snapshot', 'drill', 'plain.db', '--bin-dir', 'slow']);
      const pid = await waitUntil(() => readFileSync(join(etcd.home, 'pid'), 'utf8').trim());
      // The folder of a running drill is not a leftover.
      expect(await sh('raftctl snapshot drill plain.db -q; stat -c %a t/*')).toBe('0 plain.db\n700\n');
      drill.kill(signal);
      await (signal === 'SIGINT' ? ending(drill) : once(drill, 'exit'));
      await waitUntil(async () => !/^0 .*\) [RS] /.test(await sh(`cat /proc/${pid}/stat`)));
      expect(await leftovers()).toHaveLength(signal === 'SIGINT' ? 0 : 1);
    }
    expect(await sh('raftctl snapshot drill plain.db')).toMatch(/^0 .*removed the folder of a killed drill/s);
    expect(await leftovers()).toEqual([]);
  });

  test('the comparison after a restore fails for old data, and passes as saved', async () => {
    await (await cluster()).etcdctl(['put', 'a', 'later']);
    expect(await sh('raftctl cluster verify --snapshot plain.db')).toMatch(/^13 .*changed: a/s);
    expect(await sh('raftctl cluster verify --snapshot plain.db --as-saved')).toMatch(
      /^0 the cluster had the data.*1 later revision/s,
    );
  });

  test('a drill names what a login has kept it from reading', async () => {
    await sh('etcdctl user add root:pw; etcdctl auth enable; ETCDCTL_USER=root:pw raftctl snapshot save locked.db');
    expect(await sh('raftctl snapshot drill locked.db')).toMatch(
      /^12 restored, but not compared.*not checked: the keys.*login/s,
    );
    expect(await sh('echo pw | raftctl snapshot drill locked.db --user root --password-file -')).toMatch(
      /^0 restored and compared/,
    );
  });
});
