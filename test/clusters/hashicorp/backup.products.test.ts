import { hash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startConsul } from '../consul/cluster.js';
import { describeWith } from '../describe-with.js';
import { startNomad } from '../nomad/cluster.js';
import { startVault } from '../vault/cluster.js';
import type { Servers } from './servers.js';

/** Saves through a follower, to a file and to a pipe. The product's own `inspect` is the witness. */
async function expectBackups(servers: Servers, inspect: string, token = servers.token): Promise<void> {
  const [follower = ''] = await servers.followers();
  const { address, token: tokenVariable } = servers.variables;
  const env = { [address]: servers.member(follower).url, [tokenVariable]: token };
  const saved = await servers.raftctl(['snapshot', 'save', 'backup.snap', '--json'], env);
  expect(saved.exitCode, saved.stdout).toBe(0);
  const { data } = JSON.parse(saved.stdout);
  const path = join(servers.home, 'backup.snap');
  const file = readFileSync(path);
  expect(data).toMatchObject({ bytes: file.length, sha256: hash('sha256', file), verified: true, stale: false });
  expect(statSync(path).mode & 0o777).toBe(0o600);
  const ids = (list: { id: string }[]) => list.map(({ id }) => id).sort();
  expect(ids(data.members)).toEqual(ids(await servers.peers()));

  const rotate = async () => {
    const args = ['snapshot', 'save', '--dir', 'kept', '--gzip', '--keep', '1', '--json'];
    return JSON.parse((await servers.raftctl(args, env)).stdout).data;
  };
  const [first, second] = [await rotate(), await rotate()];
  expect(second).toMatchObject({
    path: expect.stringContaining(`kept/${inspect.split(' ')[0]}-`),
    removed: [first.path],
  });

  const theirs = await servers.shell(`set -e
    ${inspect} kept/* >/dev/null
    ${inspect} backup.snap
    raftctl snapshot save - >piped.snap
    ${inspect} piped.snap >/dev/null`);
  expect(theirs.exitCode, theirs.stderr).toBe(0);
  expect(theirs.stdout).toMatch(new RegExp(`Index\\W+${data.index}\\s+Term\\W+${data.term}\\b`));
}

async function expectRefusal(servers: Servers, flags: string[], exitCode: number, words: string, env = {}) {
  const refused = await servers.raftctl(['snapshot', 'save', 'refused.snap', ...flags], env);
  expect(refused).toMatchObject({ exitCode, stderr: expect.stringContaining(words) });
  expect(existsSync(join(servers.home, 'refused.snap'))).toBe(false);
}

describeWith('vault', 'a backup of Vault', () => {
  test('follows the redirect of a standby, needs one right, and has no stale form', async () => {
    const servers = await startVault({ members: 2 });
    await expectBackups(servers, 'vault operator raft snapshot inspect');
    const token = await servers.tokenWith('path "sys/storage/raft/snapshot" { capabilities = ["read"] }');
    const save = ['snapshot', 'save', 'one-right.snap', '-e', servers.endpoints];
    expect(await servers.raftctl(save, { VAULT_TOKEN: token })).toMatchObject({ exitCode: 0 });
    await expectRefusal(servers, ['--stale'], 2, 'there is no --stale');
    await expectRefusal(servers, ['--from', 'v2'], 2, 'there is no --from');
    const weak = await servers.tokenWith('path "secret/*" { capabilities = ["read"] }');
    await expectRefusal(servers, [], 4, 'sys/storage/raft/snapshot', { VAULT_TOKEN: weak });
  });
});

for (const [program, start, inspect, rule] of [
  ['nomad', startNomad, 'nomad operator snapshot inspect', 'operator { capabilities = ["snapshot-save"] }'],
  ['consul', startConsul, 'consul snapshot inspect', 'acl = "write"'],
] as const) {
  describeWith(program, `a backup of ${program}`, () => {
    test('comes from the leader, or with --stale from any server, also without a quorum', async () => {
      const servers = await start({ acl: true });
      await expectBackups(servers, inspect, await servers.tokenWith(rule));
      const [survivor = '', other = ''] = await servers.followers();
      const stale = async (...flags: string[]) => {
        const args = ['snapshot', 'save', 'last.snap', '--overwrite', '--stale', '--json', '-e', servers.endpoints];
        return JSON.parse((await servers.raftctl([...args, ...flags])).stdout);
      };
      await expectRefusal(servers, ['--from', other], 2, 'add --stale');
      expect(await stale('--from', other)).toMatchObject({ data: { from: other, stale: true } });

      await Promise.all([await servers.leader(), other].map((name) => servers.kill(name)));
      await expectRefusal(servers, ['-e', servers.endpoints, '--timeout', '2s'], 6, 'add --stale');
      expect(await stale()).toMatchObject({ data: { from: survivor, verified: true } });
    });
  });
}
