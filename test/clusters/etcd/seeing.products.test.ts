import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { EtcdConnection } from '../../../src/clusters/etcd/connection.js';
import type { DoctorData } from '../../../src/diagnosis/assess.js';
import { afterThisFile } from '../../clean-up.js';
import { onTerminal } from '../../end-to-end/terminal.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { type EtcdCluster, startEtcd } from './cluster.js';

const noEndpoints = { ETCDCTL_ENDPOINTS: undefined };

async function findingsOf(etcd: EtcdCluster) {
  const { stdout } = await etcd.raftctl(['doctor', '--json']);
  return (JSON.parse(stdout).data as DoctorData).findings;
}

describeWith('etcd', 'a healthy etcd cluster', () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await startEtcd({ quotaBytes: 16_000_000 }, afterThisFile);
  });

  test('has the same members and leader as in etcdctl', async () => {
    const members = (await etcd.memberList()).sort((a, b) => a.name.localeCompare(b.name));
    expect((await etcd.raftctl(['status', '--json'])).data).toMatchObject({
      health: 'healthy',
      quorum: { tolerates: 1 },
      nodes: members.map(({ id, name }) => ({ id, name, quotaBytes: 16_000_000 })),
    });
    expect((await etcd.raftctl(['leader', 'show'])).stdout).toContain(`leader ${await etcd.leader()} `);
  });

  test('takes names and hexadecimal ids, and prints no other ids', async () => {
    const ids = (await etcd.memberList()).map(({ id }) => id);
    const run = await etcd.shell(`set -e
      raftctl member list; raftctl member show ${ids[0]} -o yaml; raftctl member export; raftctl cluster health
      raftctl what-if --down infra2 --matrix --json; raftctl node ok-to-stop ${ids[1]}
      raftctl wait leader node=${ids[2]}:caught-up node=infra1:ready
      raftctl doctor --out case.tgz; tar -xvzOf case.tgz 2>&1`);
    expect(run).toMatchObject({ exitCode: 0, stderr: '' });
    const clusterId = /clusterId: "?(\w+)/.exec(run.stdout)?.[1];
    expect(new Set(run.stdout.match(/(?<!\.)\b[0-9a-f]{14,}\b/g))).toEqual(
      new Set([...ids, clusterId].filter((id = '') => id.length >= 14)),
    );
    expect((await etcd.raftctl(['node', 'ok-to-stop', 'infra1', 'infra2'])).exitCode).toBe(5);
  });

  test('is recognized at a typed endpoint', async () => {
    const url = etcd.member('infra1').clientUrl;
    const shown = await etcd.raftctl(['member', 'show', 'infra2', '-e', `127.0.0.1:1,${url.slice(7)}`], noEndpoints);
    expect(shown.stdout).toContain(etcd.member('infra2').peerUrl);
    const refused = await etcd.raftctl(['propose', 'a', '-e', url], noEndpoints);
    expect(refused).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('hint: raftctl kv put KEY VALUE') });
    const watch = etcd.startRaftctl(['status', '--watch', '-e', url], noEndpoints);
    expect(String(await once(watch.stdout ?? watch, 'data'))).toContain('HEALTH  healthy');
    watch.kill();
  });

  test('is refused by a context of another cluster', async () => {
    const file = join(etcd.home, 'config.yaml');
    const kube = { kind: 'etcd', endpoints: [etcd.member('infra1').clientUrl], clusterId: 'abc' };
    writeFileSync(file, JSON.stringify({ contexts: { kube } }));
    const run = await etcd.raftctl(['status', '--context', 'kube'], { RAFTCTL_CONFIG: file });
    expect(run.stderr).toContain('E_WRONG_CLUSTER');
  });

  test('plans nothing for a mistyped name, or with an endpoint of another cluster', async () => {
    expect(await etcd.raftctl(['member', 'remove', 'infra22', '--yes'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('there is no member infra22'),
    });
    expect(await etcd.raftctl(['member', 'remove', 'infra22', '--ignore-missing'])).toMatchObject({
      exitCode: 0,
      stderr: '',
    });
    const both = [etcd, await startEtcd({ members: 1 })].map((cluster) => cluster.member('infra1').clientUrl).join();
    for (const line of ['member remove infra2 --dry-run', 'node ok-to-stop infra2']) {
      const run = await etcd.raftctl([...line.split(' '), '-e', both]);
      expect(run).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('two clusters') });
    }
  });

  test('warns of a new peer URL with another scheme', async () => {
    const { stdout } = await etcd.raftctl(['member', 'add', 'new=https://127.0.0.1:1', '--dry-run']);
    expect(stdout).toContain('new would use https, but its peers use http');
  });

  test('differs from a file with another name, which only a restart can change', async () => {
    const run = await etcd.shell(`raftctl member export | sed 's/name: infra1/name: first/' >renamed.yaml
      raftctl member diff -f renamed.yaml --detailed-exitcode`);
    expect(run).toMatchObject({ exitCode: 13, stdout: expect.stringContaining('restart infra1 with --name first') });
    expect(run.stdout).not.toContain('member update');
  });

  test('is not told to demote a voter, which it cannot do', async () => {
    const { stdout } = await etcd.shell(`raftctl member export |
      awk '/^  - id:/ && ++seen == 3 { print "learners:" } !/^learners:/' >demoted.yaml
      raftctl member diff -f demoted.yaml`);
    expect(stdout).toMatch(/cannot demote infra\d: remove it/);
    expect(stdout).not.toContain('member change');
  });

  test('matches its export, and a new member in the file leads to a plan', async () => {
    expect((await etcd.shell('raftctl member export m.yaml && raftctl member diff -f m.yaml')).stdout).toContain(
      'is as the file',
    );
    const { stdout } = await etcd.shell(`sed '/^voters:/a\\
  - { name: infra4, address: "http://127.0.0.1:1" }' m.yaml >new.yaml; raftctl member diff -f new.yaml`);
    const change = /raftctl member apply .*/.exec(stdout)?.[0];
    const run = await etcd.shell(
      `${change} --dry-run --json >plan.json && raftctl what-if --during plan.json --down infra1`,
    );
    expect(run.stdout + run.stderr).toMatch(/promote infra4 +3\/4 +3 +yes/);
  });

  test.each([
    ['infra3', 'http://127.0.0.1:1', 2, 'member infra3 is listed twice'],
    ['infra4', 'http://0.0.0.0:1', 2, 'the address must be one that other members can dial'],
    ['infra4', '127.0.0.1:1', 2, 'an address is a peer URL'],
    ['infra4', 'http://127.0.0.1:1,http://127.0.0.1:2', 0, 'to add infra4, give it one peer URL'],
    ['a,b', 'http://127.0.0.1:1', 0, 'a name of letters, digits'],
  ])('gets no commands from a file that adds %s at %s', async (name, address, exitCode, reason) => {
    const run = await etcd.shell(`raftctl member export | sed '/^voters:/a\\
  - { name: "${name}", address: "${address}" }' >bad.yaml; raftctl member diff -f bad.yaml`);
    expect(run.stdout + run.stderr).toContain(reason);
    expect(run).toMatchObject({ exitCode, stdout: expect.not.stringContaining('raftctl member') });
  });
});

describeWith('etcd', 'an etcd cluster whose members freeze', () => {
  test('lets no other one stop, and serves no reads without a quorum', async () => {
    const etcd = await startEtcd();
    const leader = await etcd.leader();
    const [first, second] = await etcd.followers();
    etcd.freeze(first!);
    expect((await etcd.raftctl(['node', 'ok-to-stop', second!])).exitCode).toBe(5);
    etcd.freeze(second!);
    const connection = new EtcdConnection({ endpoints: [], timeoutMs: 500, dialTimeoutMs: 500, discover: false });
    onTestFinished(() => connection.close());
    expect(await connection.servesReads(etcd.member(leader).clientUrl)).toBe(false);
  });
});

describeWith('etcd', 'an etcd cluster whose advertised URLs are out of reach', () => {
  test('is seen through its endpoints, and through one of them', async () => {
    const etcd = await startEtcd();
    for (const name of ['infra2', 'infra3']) await etcd.restart(name, ['--advertise-client-urls=http://127.0.0.1:1']);
    expect((await etcd.raftctl(['wait', 'healthy'])).exitCode).toBe(0);
    const one = { ETCDCTL_ENDPOINTS: etcd.member('infra1').clientUrl };
    expect((await etcd.raftctl(['wait', 'leader', 'tolerance=1'], one)).exitCode).toBe(0);
    expect((await etcd.raftctl(['doctor'], one)).stdout).toContain('infra2 runs, but does not serve this client');
    expect((await etcd.raftctl(['what-if', '--leader-lost'], one)).exitCode).toBe(0);
  });
});

describeWith('etcd', 'a frozen member of etcd', () => {
  test('counts as failed while its connections are still open', async () => {
    const etcd = await startEtcd();
    const [frozen = '', other = ''] = await etcd.followers();
    // Without the wait for its status, the command ends before etcd drops the connections.
    const endpoints = [await etcd.leader(), other].map((name) => etcd.member(name).clientUrl).join();
    const whatIf = () => etcd.raftctl(['what-if', '--down', other, '--no-discover', '-e', endpoints]);
    expect((await whatIf()).exitCode).toBe(0);
    etcd.freeze(frozen);
    expect((await whatIf()).exitCode).toBe(5);
  });
});

describeWith('etcd', 'a secured etcd cluster', () => {
  test('is reached with the certificates of etcdctl, or with flags', async () => {
    const etcd = await startEtcd({ members: 1, tls: true });
    const nodes = [{ quotaBytes: 2 * 1024 ** 3, certificateEndsAt: expect.any(String) }];
    expect((await etcd.raftctl(['status', '--json'])).data).toMatchObject({ nodes });
    const noAuthority = { ETCDCTL_CACERT: undefined };
    expect((await etcd.raftctl(['status'], noAuthority)).stderr).toContain('E_TLS');
    const unverified = await etcd.raftctl(['status'], { ...noAuthority, ETCDCTL_INSECURE_SKIP_TLS_VERIFY: 'true' });
    expect(unverified).toMatchObject({ exitCode: 0, stderr: '' });
    const flags = ['-e', etcd.member('infra1').clientUrl, '--cacert=ca.crt', '--cert=client.crt', '--key=client.key'];
    expect(await etcd.raftctl(['status', ...flags], noEndpoints)).toMatchObject({ exitCode: 0, stderr: '' });

    chmodSync(join(etcd.home, 'client.key'), 0o644);
    const warned = { exitCode: 0, stderr: expect.stringMatching(/^warning: \S+ is open to other users\n$/) };
    expect(await etcd.raftctl(['status'])).toMatchObject(warned);
    expect(await etcd.raftctl(['status', ...flags], noEndpoints)).toMatchObject(warned);
  });

  test('logs in although the leader has just died', async () => {
    const etcd = await startEtcd({ password: 'secret' });
    await etcd.kill(await etcd.leader());
    expect(await etcd.raftctl(['leader', 'show', '--timeout=20s'])).toMatchObject({ exitCode: 0, stderr: '' });
  });

  test('takes the right password only', async () => {
    const etcd = await startEtcd({ members: 1, password: 'a:b' });
    const save = (env: NodeJS.ProcessEnv) => etcd.raftctl(['snapshot', 'save', 'backup.db'], env);
    expect((await etcd.raftctl(['cluster', 'health'])).exitCode).toBe(0);
    expect(await save({ ETCDCTL_USER: 'root:wrong' })).toMatchObject({ exitCode: 4 });
    expect((await save({ ETCDCTL_USER: undefined })).stderr).toContain('set ETCDCTL_USER');
    expect(await save({ ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'a:b' })).toMatchObject({ exitCode: 0 });

    const noPassword = { ...etcd.env, ETCDCTL_USER: 'root' };
    expect((await etcd.raftctl(['status'], noPassword)).stderr).toContain('ETCDCTL_USER has no password');
    const typed = [{ once: /Password: /, keys: 'a:b\r' }];
    const shown = await onTerminal(['snapshot', 'save', 'asked.db'], etcd.home, typed, noPassword);
    expect(shown).toContain('saved and verified');
    expect(shown).not.toContain('a:b');
  });
});

describeWith('etcd', 'an etcd cluster with a dead member, one that never started, and NOSPACE', () => {
  const startBroken = async (members: number) => {
    const etcd = await startEtcd({ members, quotaBytes: 4_000_000 });
    const add = ['member', 'add', 'ghost', '--peer-urls', (await etcd.reserve('ghost')).peerUrl];
    await etcd.fill();
    // etcd refuses additions until its members have been connected for 5 s.
    await waitUntil(() => etcd.etcdctl(add).catch(() => false), { interval: 500 });
    const [dead = ''] = await etcd.followers();
    await etcd.kill(dead);
    return etcd;
  };

  test('is mended by the commands of doctor', async () => {
    const etcd = await startBroken(5);
    const findings = await findingsOf(etcd);
    expect(findings.map(({ id }) => id)).toEqual(['not-started', 'unreachable-node', 'alarm']);
    for (const { next } of findings) {
      // The first command that needs no new machine.
      const run = await etcd.shell(`${/raftctl (?!member replace).*/.exec(next.join('\n'))?.[0]} --yes`);
      expect(run.exitCode, run.stderr).toBe(0);
    }
    expect(await etcd.etcdctl(['put', 'a', 'b'])).toBe('OK\n');
    expect((await findingsOf(etcd)).map(({ id }) => id)).toEqual(['even-voters']);
  });

  test('is explained without a quorum too', async () => {
    const etcd = await startBroken(3);
    expect((await findingsOf(etcd)).map(({ id }) => id)).toEqual([
      'no-quorum',
      'not-started',
      'unreachable-node',
      'alarm',
    ]);
    const status = await etcd.raftctl(['status']);
    expect(status).toMatchObject({ exitCode: 6, stdout: expect.stringContaining('needs 3 of 4, live 2') });
    expect(status.stderr).toContain('hint: raftctl doctor\n');
    expect((await etcd.raftctl(['member', 'list'])).stdout).toMatch(/voter +not started/);

    const advice = (await findingsOf(etcd)).find(({ id }) => id === 'not-started')?.next ?? [];
    await etcd.restart(
      'ghost',
      advice.filter((line) => line.startsWith('--')).flatMap((line) => line.split(' ')),
    );
    expect((await etcd.raftctl(['wait', 'leader'])).exitCode).toBe(0);
  });

  test('with a member that was forced into a cluster of its own has a split brain', async () => {
    const etcd = await startEtcd();
    await etcd.restart('infra1', ['--force-new-cluster', '--listen-peer-urls', (await etcd.reserve('spare')).peerUrl]);
    const found = async () => (await findingsOf(etcd)).map(({ what }) => what).join();
    await expect.poll(found).toContain('split brain');
    expect((await etcd.raftctl(['snapshot', 'save', 'backup.db'])).stderr).toContain('with the same id');
    expect((await etcd.raftctl(['wait', 'healthy', '--timeout', '0'])).exitCode).toBe(8);
    expect((await etcd.raftctl(['status'])).stdout).toContain('degraded');
  });
});
