/** The backups and folders that 0.2.0 has written still verify and rotate. `record.sh` has made them. */
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeEach, describe, expect, test } from 'vitest';
import { listBackups } from '../../../src/operations/backup/backup-folder.js';
import { addBackup, removeExpired } from '../../../src/operations/backup/rotation.js';
import { afterThisTest } from '../../clean-up.js';
import { temporaryFolder } from '../../harness/binary.js';
import { runInProcess } from '../../harness/in-process-command.js';
import { toResult } from '../../harness/raftctl.js';

let home: string;
beforeEach(() => {
  const folder = temporaryFolder();
  afterThisTest(folder.remove);
  home = folder.path;
  cpSync(join(import.meta.dirname, '0.2.0'), home, { recursive: true });
});

async function raftctl<Data>(line: string) {
  const args = [...line.split(' '), '--json'];
  return toResult<Data>(args, (await runInProcess(args, home, {}))!);
}

const verify = (line: string) =>
  raftctl<{ files: { verified: boolean; replaced: boolean }[] }>(`snapshot verify ${line} --max-age 5000w`);

/** As `snapshot save --dir --keep 1`, from a cluster that sends a recorded snapshot. */
async function save(name: string, recorded: string) {
  const folder = join(home, name);
  const before = await listBackups(folder);
  const [product = '', id] = before[0]!.cluster.split('-');
  async function* chunks() {
    yield gunzipSync(readFileSync(join(home, recorded)));
  }
  const run = { product, id, timeMs: before[0]!.timeMs + 1, isStale: false, before };
  const added = await addBackup(folder, run, { chunks: chunks(), cancel() {} }, {});
  await removeExpired(folder, added, { last: 1, daily: 0, weekly: 0 });
  return { warning: added.warning?.message, left: readdirSync(folder).filter((file) => file !== basename(added.path)) };
}

describe.each(['own', 'etcd'])('the backups of %s', (name) => {
  test('verify', async () => {
    for (const line of [name, `${name}-sealed --identity identity.txt`])
      expect((await verify(line)).json).toMatchObject({
        exitCode: 0,
        warnings: [],
        data: { files: [{ verified: true }] },
      });
  });

  test('say that damage stays unseen without the identity', async () => {
    expect((await verify(`${name}-sealed`)).json).toMatchObject({
      exitCode: 0,
      warnings: [{ code: 'W_NOT_PROVEN' }],
      data: { files: [{ verified: false, notChecked: [{ check: 'its content' }] }] },
    });
  });

  test.each([name, `${name}-sealed`])('expire in %s', async (folder) => {
    expect(await save(folder, `${name}-next.gz`)).toEqual({ warning: undefined, left: [] });
  });
});

test('a drill proves a backup of our own nodes', async () => {
  const { data } = await raftctl('snapshot drill own-sealed --identity identity.txt');
  expect(data).toMatchObject({ drills: [{ proven: true, comparison: { equal: 2 } }] });
});

test('a series of etcd goes on after all members were replaced', async () => {
  expect(await save('etcd', 'etcd-replaced.gz')).toEqual({ warning: undefined, left: [] });
});

test('a series of etcd stays after a restore with a small bump, and counts as replaced', async () => {
  const left = readdirSync(join(home, 'etcd'));
  expect(await save('etcd', 'etcd-restored.gz')).toEqual({ warning: expect.stringContaining('restored since'), left });
  expect((await verify('etcd')).data.files).toMatchObject([{ replaced: false }, { replaced: true }]);
});

test.each(['etcd-replaced.gz', 'etcd-restored.gz'])(
  'an encrypted series cannot be tied to %s, and stays',
  async (file) => {
    const left = readdirSync(join(home, 'etcd-sealed'));
    expect(await save('etcd-sealed', file)).toEqual({ warning: expect.stringContaining('starts a new series'), left });
  },
);
