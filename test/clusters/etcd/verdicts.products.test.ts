import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { CheckData } from '../../../src/cli/access/certificate-check.js';
import { probePort } from '../../../src/clusters/probing/port-probe.js';
import type { DoctorData } from '../../../src/diagnosis/assess.js';
import type { NotChecked } from '../../../src/model/observation.js';
import { afterThisTest } from '../../clean-up.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { type EtcdCluster, startEtcd } from './cluster.js';

const succeeded = { exitCode: 0 };
const helpOf = (...command: string[]) => spawnSync('sh', ['-c', `${command.join(' ')} --help 2>&1`]).stdout.toString();
const addressOf = (url: string) => ({ host: '127.0.0.1', port: Number(new URL(url).port) });
const opens = (url: string) =>
  waitUntil(async () => (await probePort(addressOf(url), { timeoutMs: 1000 })).state === 'open');

async function doctor(etcd: EtcdCluster, ...args: string[]) {
  const { stdout } = await etcd.raftctl(['doctor', '--json', ...args]);
  const { findings, notChecked } = JSON.parse(stdout).data as DoctorData & { notChecked: NotChecked[] };
  return { ids: findings.map(({ id }) => id), findings, unchecked: notChecked.map(({ check }) => check).join('; ') };
}

/** Puts keys until the returned function is called. */
function keepWriting(url: string): () => Promise<unknown> {
  let isStopped = false;
  const body = JSON.stringify({ key: btoa('busy'), value: '' });
  const writers = Array.from({ length: 4 }, async () => {
    while (!isStopped) await (await fetch(`${url}/v3/kv/put`, { method: 'POST', body })).text();
  });
  return () => {
    isStopped = true;
    return Promise.all(writers);
  };
}

describeWith('etcd', 'the verdict on etcd', () => {
  test('names a diverged member, also under writes, and keeps it from leading', async () => {
    const etcd = await startEtcd();
    let stop = keepWriting(etcd.member('infra2').clientUrl);
    expect((await doctor(etcd)).ids).not.toContain('diverged');
    await stop();
    for (const name of ['old', 'new']) {
      await etcd.etcdctl(['put', name, 'written']);
      await etcd.etcdctl(['snapshot', 'save', `${name}.db`]);
    }
    await etcd.restore(['new.db', 'new.db', 'old.db']);
    expect(await etcd.raftctl(['leader', 'transfer', 'infra1', '--yes'])).toMatchObject(succeeded);

    stop = keepWriting(etcd.member('infra2').clientUrl);
    const { findings } = await doctor(etcd);
    await stop();
    expect(findings).toMatchObject([{ id: 'diverged', what: expect.stringMatching(/^infra3 /) }]);
    expect((await etcd.raftctl(['cluster', 'health'])).exitCode).toBe(5);
    expect((await etcd.raftctl(['leader', 'transfer', 'infra3', '--yes'])).stderr).toContain('infra3 lacks writes');
    expect((await etcd.raftctl(['cluster', 'maintain', '--yes'])).stderr).toContain('E_DIVERGED');

    await etcd.shell(`etcdctl move-leader ${findings[0]?.nodes[0]}`);
    const steps = (await doctor(etcd)).findings[0]?.next.filter((step) => step.startsWith('raftctl ')) ?? [];
    expect(steps).toEqual(['raftctl leader transfer', 'raftctl member remove infra3']);
    for (const step of steps) expect(await etcd.shell(`${step} --yes`)).toMatchObject(succeeded);
    expect((await doctor(etcd)).ids).not.toContain('diverged');
  });

  test('includes the peer certificates, which only a restart needs', async () => {
    const etcd = await startEtcd({ tls: true, peerTls: true });
    expect(await doctor(etcd)).toMatchObject({ ids: [], unchecked: '' });
    for (const [from, to, problem] of [
      [-1, -0.5, 'has expired'],
      [1, 100, 'is not valid yet'],
    ] as const) {
      etcd.issue('peer', from, to);
      expect(new Set((await doctor(etcd)).ids)).toEqual(new Set(['certificate']));
      const { exitCode, stdout, stderr } = await etcd.raftctl(['node', 'ok-to-stop', 'infra3']);
      expect([exitCode, (stdout + stderr).replace(/\s+/g, ' ')]).toEqual([5, expect.stringContaining(problem)]);
    }
    const unprobed = await doctor(etcd, '--no-discover');
    expect(unprobed).toMatchObject({ ids: [], unchecked: expect.stringContaining('peer URL and certificate') });

    const check = async (...flags: string[]) => {
      const { exitCode, json } = await etcd.raftctl<CheckData>(['certs', 'check', '--json', ...flags]);
      const due = json.data?.certificates.filter(({ state }) => state !== 'ok');
      return [exitCode, ...new Set(due?.map(({ uses, state }) => `${uses} ${state}`))];
    };
    etcd.issue('peer', -1, -0.5);
    expect(await check()).toEqual([5, 'peer expired']);
    expect(await check('--no-discover')).toEqual([12]);
    expect((await etcd.raftctl(['cluster', 'health'])).exitCode).toBe(5);
    etcd.issue('client', -1, -0.5);
    expect(await check()).toEqual([5, 'client expired']);
  });

  test('takes a member that waits for a quorum to check a password for one that answers', async () => {
    const etcd = await startEtcd({ members: 2, password: 'secret' });
    await etcd.kill('infra2');
    const stderr = expect.not.stringContaining('answers nothing');
    expect(await etcd.raftctl(['status'])).toMatchObject({ exitCode: 6, stderr });
  });

  test('is degraded if the followers reach only the leader', async () => {
    const etcd = await startEtcd();
    for (const name of await etcd.followers()) {
      await etcd.restart(name, ['--listen-peer-urls', (await etcd.reserve(`${name}-moved`)).peerUrl]);
    }
    await expect.poll(async () => (await doctor(etcd)).ids.sort()).toEqual(['broken-link', 'peer-url', 'peer-url']);
    expect((await etcd.raftctl(['status', '--json'])).data).toMatchObject({ health: 'degraded' });
    expect((await etcd.raftctl(['what-if', '--leader-lost'])).exitCode).toBe(5);
  });

  test.runIf(helpOf('etcd').includes('--listen-client-http-urls'))(
    'rests on a read if there are no metrics',
    async () => {
      const etcd = await startEtcd({ tls: true, peerTls: true });
      for (const name of ['infra1', 'infra2', 'infra3']) {
        await etcd.restart(name, ['--listen-client-http-urls', (await etcd.reserve(`${name}-http`)).clientUrl]);
      }
      expect(await etcd.raftctl(['wait', 'healthy'])).toMatchObject(succeeded);
      expect(await doctor(etcd)).toMatchObject({ ids: [], unchecked: expect.stringContaining('links') });
      for (const name of [await etcd.leader(), (await etcd.followers())[0]!]) {
        const one = ['-e', etcd.member(name).clientUrl, '--no-discover'];
        const status = await etcd.raftctl(['status', ...one]);
        expect(status).toMatchObject({ exitCode: 0, stdout: expect.not.stringMatching(/stopped|restore/) });
        expect((await etcd.raftctl(['node', 'ok-to-stop', name, ...one])).exitCode).toBe(5);
      }
    },
  );

  test('takes no leader from a learner, and saves data before it restores', async () => {
    const etcd = await startEtcd({ members: 2 });
    const add = ['member', 'add', 'infra3', '--learner', '--peer-urls', (await etcd.reserve('infra3')).peerUrl];
    // etcd refuses additions until its members have been connected for 5 s.
    await waitUntil(() => etcd.etcdctl(add).catch(() => false), { interval: 500 });
    await etcd.join('infra3');
    const leader = await etcd.leader();
    await etcd.kill(leader);
    await expect.poll(async () => (await doctor(etcd)).ids[0]).toBe('no-quorum');
    expect((await etcd.raftctl(['wait', 'leader', '--timeout', '0'])).exitCode).toBe(8);
    expect((await doctor(etcd)).findings[0]?.next.join('\n')).toMatch(
      /^start .*raftctl recover plan --lost infra[12]$/s,
    );
  });

  test('explains a survivor that was restarted without a quorum', async () => {
    const etcd = await startEtcd({ members: 2 });
    await etcd.etcdctl(['put', 'colour', 'green']);
    for (const name of ['infra2', 'infra1']) await etcd.kill(name);
    etcd.launch('infra1');
    await opens(etcd.member('infra1').clientUrl);
    for (const args of [['doctor'], ['snapshot', 'save', 'last.db', '--stale']]) {
      expect((await etcd.raftctl([...args, '--dial-timeout=500ms'])).stderr).toMatch(/quorum.*member\/snap\/db/s);
    }
    const typed = ['doctor', '--dial-timeout=500ms', '-e', etcd.member('infra1').clientUrl];
    const noVariables = { ETCDCTL_ENDPOINTS: undefined };
    expect((await etcd.raftctl(typed, noVariables)).stderr).toContain('add --kind etcd');
    expect((await etcd.raftctl([...typed, '--kind', 'etcd'], noVariables)).stderr).toContain('member/snap/db');
  });
});

describeWith('etcd', 'etcd behind another program', () => {
  test('is not judged through a gRPC proxy', async () => {
    const etcd = await startEtcd({ members: 1 });
    const [member, proxy] = [etcd.member('infra1').clientUrl, (await etcd.reserve('proxy')).clientUrl];
    etcd.startTool(['grpc-proxy', 'start', '--endpoints', member, '--listen-addr', new URL(proxy).host]);
    await opens(proxy);
    const status = await etcd.raftctl(['status'], { ETCDCTL_ENDPOINTS: proxy });
    expect(status).toMatchObject({ exitCode: 3, stderr: expect.stringMatching(/gRPC proxy.*URL of a member/s) });
    expect(await etcd.raftctl(['cluster', 'health'], { ETCDCTL_ENDPOINTS: `${proxy},${member}` })).toMatchObject(
      succeeded,
    );
  });

  test('is not mistaken for one member at a URL that all advertise', async () => {
    const etcd = await startEtcd();
    const names = ['infra1', 'infra2', 'infra3'];
    let turn = 0;
    const balancer = createServer((client) => {
      const server = connect(addressOf(etcd.member(names[turn++ % 3]!).clientUrl));
      client
        .on('error', () => server.destroy())
        .pipe(server.on('error', () => client.destroy()))
        .pipe(client);
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    afterThisTest(() => void balancer.close());
    const url = `http://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
    for (const [at, name] of names.entries()) {
      await etcd.restart(name, [`--advertise-client-urls=${url}`, `--quota-backend-bytes=${at + 1}0000000`]);
    }
    const quotas = names.map((name, at) => ({ name, quotaBytes: (at + 1) * 1e7 }));
    expect(await etcd.raftctl(['wait', 'healthy'])).toMatchObject(succeeded);
    expect((await etcd.raftctl(['status', '--json'])).data).toMatchObject({ nodes: quotas });

    const shared = { ETCDCTL_ENDPOINTS: url };
    const { nodes } = (await etcd.raftctl<{ nodes: typeof quotas }>(['status', '--json'], shared)).data;
    for (const [at, { quotaBytes }] of nodes.entries()) expect([null, quotas[at]?.quotaBytes]).toContain(quotaBytes);
    const verified = await etcd.raftctl(['cluster', 'verify'], shared);
    expect(verified).toMatchObject({ exitCode: 12, stdout: expect.stringContaining('1 of 3') });
    expect(await etcd.raftctl(['snapshot', 'save', 'any.db'], shared)).toMatchObject(succeeded);
    expect(readFileSync(join(etcd.home, 'any.db')).includes('infra3')).toBe(true);
  });
});

describeWith('etcd', 'unusual states of etcd', () => {
  test('a quota of 63 bits is read, and the error of a disk is shown', async () => {
    const etcd = await startEtcd({ members: 1, flags: [`--quota-backend-bytes=${2n ** 63n - 1n}`] });
    expect(await etcd.raftctl(['status'])).toMatchObject(succeeded);
    const folder = join(etcd.member('infra1').dataDir, 'member/snap');
    renameSync(folder, `${folder}.gone`);
    const { stderr } = await etcd.raftctl(['cluster', 'maintain', '--yes', '--defragment-all']);
    expect(stderr).toMatch(/no such file or directory.*E_DISK/s);
    expect(stderr).not.toContain('safe to run');
  });

  test.runIf(helpOf('etcdutl snapshot restore').includes('--bump-revision'))(
    'a revision of 63 bits is exact',
    async () => {
      const etcd = await startEtcd({ members: 1 });
      await etcd.etcdctl(['put', 'colour', 'green']);
      await etcd.etcdctl(['snapshot', 'save', 'old.db']);
      await etcd.restore([`old.db --mark-compacted --bump-revision ${2n ** 62n}`]);
      for (const value of ['red', 'blue']) await etcd.etcdctl(['put', 'colour', value]);
      expect((await etcd.raftctl(['cluster', 'verify'])).stdout).toContain(`revision ${2n ** 62n + 4n} `);
      expect(await etcd.raftctl(['cluster', 'maintain', '--yes', '--keep-revisions=1'])).toMatchObject(succeeded);
      expect(await etcd.etcdctl(['get', 'colour', `--rev=${2n ** 62n + 3n}`])).toContain('red');
    },
  );

  test.runIf(helpOf('etcdctl').includes('downgrade'))('an enabled downgrade is a finding', async () => {
    const etcd = await startEtcd({ members: 1 });
    const minor = Number(/Version: 3\.(\d+)/.exec((await etcd.shell('etcd --version')).stdout)?.[1]);
    await waitUntil(() => etcd.etcdctl(['downgrade', 'enable', `3.${minor - 1}`]).catch(() => false), {
      interval: 500,
    });
    expect((await doctor(etcd)).ids).toEqual(['downgrade']);
  });
});
