/** The products that only mocks stand for: OpenBao, and Consul with redundancy zones. */

import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { temporaryFolder } from '../harness/binary.js';
import { runInProcess } from '../harness/in-process-command.js';
import { type MockServer, mockConsul, mockVault } from './mock-servers.js';

function raftctl(kind: string, servers: readonly MockServer[], line: string) {
  const home = temporaryFolder();
  afterThisTest(home.remove);
  const flags = ['--kind', kind, '-e', servers.map(({ url }) => url).join(), '--dial-timeout', '20s'];
  return runInProcess([...line.split(' '), ...flags], home.path, { HOME: home.path, BAO_TOKEN: 'secret' });
}

test('OpenBao demotes and promotes, and a server without a vote is no shortage', async () => {
  const { servers } = await mockVault({ isOpenBao: true });
  const bao = (line: string) => raftctl('openbao', servers, line);
  expect(await bao('member demote v3 --yes')).toMatchObject({ exitCode: 0 });
  expect(servers.map(({ isVoter }) => isVoter)).toEqual([true, true, false]);
  expect((await bao('doctor'))?.stdout).not.toMatch(/vault |learner/);
  expect(await bao('member promote v3 --yes')).toMatchObject({ exitCode: 0 });
  expect(servers.map(({ isVoter }) => isVoter)).toEqual([true, true, true]);
});

test('Vault refuses a demotion', async () => {
  const { servers } = await mockVault();
  const stderr = expect.stringContaining('demote');
  expect(await raftctl('vault', servers, 'member demote v3 --yes')).toMatchObject({ exitCode: 2, stderr });
});

test('the word of a standby of OpenBao proves no leader, and gives no backup', async () => {
  const cluster = await mockVault({ isOpenBao: true });
  const bao = (line: string) => raftctl('openbao', cluster.servers, line);
  expect(await bao('node ok-to-stop v2')).toMatchObject({ exitCode: 0 });
  cluster.servers[0]?.stop();
  cluster.forwards = false;
  expect(await bao('node ok-to-stop v2')).toMatchObject({ exitCode: 5 });
  const stderr = expect.stringContaining('says that it is active');
  // The command waits this long for an active server.
  expect(await bao('snapshot save backup --timeout 2s')).toMatchObject({ exitCode: 6, stderr });
});

test('the standbys of the redundancy zones of Consul are no shortage, and are not promoted', async () => {
  const { servers } = await mockConsul(6);
  for (const standby of servers.slice(3)) standby.isVoter = false;
  expect(await raftctl('consul', servers, 'wait healthy')).toMatchObject({ exitCode: 0 });
  const stderr = expect.stringContaining('without a vote on purpose');
  expect(await raftctl('consul', servers, 'member promote c4 --yes')).toMatchObject({ exitCode: 2, stderr });
});
