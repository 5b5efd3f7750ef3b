/** The cases of the `kv` commands that only etcd has. `test/clusters/contract/keys.ts` has the shared ones. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { EtcdConnection } from '../../../src/clusters/etcd/connection.js';
import { EtcdKeys } from '../../../src/clusters/etcd/keys.js';
import { afterThisFile } from '../../clean-up.js';
import { waitUntil } from '../../wait-until.js';
import { describeWith } from '../describe-with.js';
import { type EtcdCluster, startEtcd } from './cluster.js';

describeWith('etcd', 'keys on etcd', () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await startEtcd({ flags: ['--unsafe-no-fsync'] }, afterThisFile);
  });

  function openKeys(): EtcdKeys {
    const endpoints = etcd.env['ETCDCTL_ENDPOINTS']!.split(',');
    const connection = new EtcdConnection({ endpoints, timeoutMs: 30_000, dialTimeoutMs: 5000, discover: true });
    onTestFinished(() => connection.close());
    return new EtcdKeys(connection);
  }

  const stored = async (key: string) => JSON.parse(await etcd.etcdctl(['get', key, '-w', 'json']));
  const megabyte = 'x'.repeat(1024 * 1024);

  test('a write whose answer is lost is not sent again', async () => {
    const port = Number(new URL(etcd.member(await etcd.leader()).clientUrl).port);
    let sent = 0;
    const proxy = createServer((client) => {
      const server = connect(port, '127.0.0.1');
      for (const socket of [client, server]) socket.on('error', () => {});
      client.pipe(server).pipe(client);
      client.on('data', async (bytes) => {
        if (!bytes.includes('only-once')) return;
        sent++;
        server.unpipe(client);
        await waitUntil(async () => (await stored('lost')).kvs);
        for (const socket of [client, server]) socket.destroy();
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const endpoint = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    const args = ['kv', 'put', 'lost', 'only-once', '-e', endpoint, '--no-discover', '--json'];
    const { json } = await etcd.raftctl(args, { ETCDCTL_ENDPOINTS: undefined });
    expect(json).toMatchObject({ exitCode: 7, errors: [{ code: 'E_OUTCOME_UNKNOWN', changed: 'unknown' }] });
    expect([sent, (await stored('lost')).kvs[0].version]).toEqual([1, 1]);
  });

  test('a failed compare-and-set leaves no lease', async () => {
    expect(await openKeys().cas('lost', { absent: true }, 'x', 3600)).toMatchObject({ swapped: false });
    expect(await etcd.etcdctl(['lease', 'list'])).toContain('found 0 leases');
  });

  test('a list shows one revision, although a key moves between its requests', async () => {
    const keys = openKeys();
    const names = Array.from({ length: 20 }, (_, at) => `moving/${at + 10}`);
    const { revision } = await keys.txn({ success: names.map((key) => ({ op: 'put', key, value: '' })) });
    const range = keys.range.bind(keys);
    vi.spyOn(keys, 'range').mockImplementationOnce(async (...request) => {
      const page = await range(...request);
      await keys.delete('moving/29');
      return page;
    });
    const list = await keys.list({ prefix: 'moving/' });
    expect({ ...list, pairs: list.pairs.map(({ key }) => key) }).toEqual({ pairs: names, more: false, revision });
  });

  test('a transaction whose answer is too large does not claim that nothing was changed', async () => {
    await openKeys().put('hot', megabyte);
    const script = String.raw`printf '\nput seen 1\nget hot\n' | ETCDCTL_MAX_RECV_BYTES=100000 raftctl kv txn --json`;
    const { errors } = JSON.parse((await etcd.shell(script)).stdout);
    expect(errors).toMatchObject([{ code: 'E_TOO_LARGE', changed: 'unknown' }]);
  });

  test('a transaction that deletes a range names the cluster and the keys, and needs a confirmation', async () => {
    await openKeys().txn({ success: ['r/1', 'r/2', 's'].map((key) => ({ op: 'put', key, value: '' })) });
    const run = (text: string, flags = '') => etcd.shell(`printf '${text}' | raftctl kv txn ${flags}`);
    const unconfirmed = await Promise.all([
      run(String.raw`\ndel r/ --prefix\n`),
      run(String.raw`mod("s") = "0"\n\n\ndel r/1 r/3\n`),
    ]);
    const stderr = expect.stringMatching(/up to 2 keys of cluster [\da-f]+ \(from ETCDCTL_ENDPOINTS\).*add --yes/s);
    for (const result of unconfirmed) expect(result).toMatchObject({ exitCode: 11, stderr });
    const done = await Promise.all([run(String.raw`\ndel r/ --prefix\n`, '--yes'), run(String.raw`\ndel s\n`)]);
    expect(done.map(({ stdout }) => stdout)).toEqual(['SUCCESS\n\n2\n', 'SUCCESS\n\n1\n']);
  });

  test('usage names the key whose history fills the database, and counts only what a compaction has left', async () => {
    const keys = openKeys();
    const { version } = await keys.put('hot', megabyte);
    await etcd.etcdctl(['compact', String(version), '--physical']);
    for (let count = 0; count < 5; count++) await keys.put('hot', megabyte);
    const { stdout } = await etcd.raftctl(['kv', 'usage']);
    expect(stdout).toContain(`history   ~5.0 MiB in 5 old revisions, since revision ${version}\n`);
    expect(stdout).toContain('are old revisions of one key: hot\nTo free them: raftctl cluster maintain\n');
  });

  test('a watch reports a compaction, and continues on another member without a gap or a repeat', async () => {
    const compacted = await etcd.raftctl(['kv', 'watch', '--rev', '2']);
    expect(compacted).toMatchObject({ exitCode: 9, stderr: expect.stringContaining('revision 2 has been compacted') });

    const watch = etcd.startRaftctl(['kv', 'watch', 'w/', '-o', 'name']);
    const lines = createInterface({ input: watch.stdout! })[Symbol.asyncIterator]();
    const [started] = await once(createInterface({ input: watch.stderr! }), 'line');
    const serving = ['infra1', 'infra2', 'infra3'].find((name) => started.endsWith(etcd.member(name).clientUrl));
    await etcd.etcdctl(['put', 'w/1', '']);
    expect((await lines.next()).value).toBe('key/w/1');
    // The watch is stopped, so that it must fetch these changes from the history.
    watch.kill('SIGSTOP');
    await etcd.kill(serving!);
    await etcd.leader();
    for (const key of ['w/2', 'w/3']) await etcd.etcdctl(['put', key, '']);
    watch.kill('SIGCONT');
    await etcd.etcdctl(['put', 'w/4', '']);
    for (const key of ['w/2', 'w/3', 'w/4']) expect((await lines.next()).value).toBe(`key/${key}`);
    watch.kill();
  });
});
