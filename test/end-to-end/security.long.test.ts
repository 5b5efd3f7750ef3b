import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

interface AuditList {
  readonly records: readonly {
    readonly seq: number;
    readonly who: string;
    readonly verb: string;
    readonly result: string;
  }[];
}

describe('a cluster with mutual TLS', () => {
  let cluster: InProcessCluster;
  let clusterId: string;
  const ids = [1, 2, 3] as const;

  const certificate = (name: string, dir = 'certs') => join(cluster.folder, dir, `${name}.pem`);
  const asClient = (name: string) => [
    ...['--cacert', certificate('ca'), '--cert', certificate(name), '--key', certificate(`${name}-key`)],
  ];
  const asNode = (id: number, dir?: string) => ({
    tls: { ca: certificate('ca'), cert: certificate(`node-${id}`, dir), key: certificate(`node-${id}-key`, dir) },
  });
  const run = <Data>(name: string, ...args: string[]) => cluster.run<Data>([...args, ...asClient(name)], ids);

  beforeAll(async () => {
    cluster = await InProcessCluster.prepare({ ids: [1, 2, 3, 4] });
    const nodes = [1, 2, 3, 4].flatMap((id) => ['--node', `${id}=127.0.0.1`]);
    const clients = ['admin:ops', 'operator:ci', 'viewer:grafana'].flatMap((client) => ['--client', client]);
    const certs = ['certs', 'create', '--dir', 'certs', ...nodes, ...clients, '--json'];
    ({ clusterId } = (await raftctl<{ clusterId: string }>(certs, cluster.folder)).data);
    await Promise.all(ids.map((id) => cluster.startNode(id, asNode(id))));
    const members = ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);
    const bootstrap = ['cluster', 'bootstrap', ...members, ...asClient('ops'), '--json'];
    expect((await raftctl(bootstrap, cluster.folder)).exitCode).toBe(0);
    expect((await run('grafana', 'wait', 'leader', '--timeout', '30s')).exitCode).toBe(0);
  });
  afterAll(() => cluster.close());

  test('each client has the permissions of its role, and a refusal names the missing role', async () => {
    expect((await run('ci', 'kv', 'put', 'colour', 'green')).exitCode).toBe(0);
    expect((await run('grafana', 'kv', 'get', 'colour')).exitCode).toBe(0);
    const denied = await run('grafana', 'kv', 'put', 'colour', 'red');
    expect(denied.exitCode).toBe(4);
    expect(denied.json.errors[0]).toMatchObject({
      code: 'E_PERMISSION',
      message: 'grafana may not write keys: that needs the role operator, and grafana has the role viewer',
    });
    expect((await run('grafana', 'member', 'remove', '3', '--dry-run')).exitCode).toBe(0);
    expect((await run('grafana', 'member', 'plan', '--remove', '3')).exitCode).toBe(0);
    expect((await run('ci', 'member', 'remove', '3', '--yes')).exitCode).toBe(4);
    const { data } = await run<{ pair: unknown }>('grafana', 'kv', 'get', 'colour');
    expect(JSON.stringify(data)).toContain('green');

    const whoami = await run<{ name: string; role: string }>('ci', 'auth', 'whoami');
    expect(whoami.data).toMatchObject({ name: 'ci', role: 'operator', via: 'certificate' });
    expect((await run('ci', 'auth', 'can-i', 'node', 'drain')).exitCode).toBe(0);
    expect((await run('ci', 'auth', 'can-i', 'member', 'change')).exitCode).toBe(4);
  });

  test('a support bundle has the log of every node, and no private key', async () => {
    const file = join(cluster.folder, 'case.tar.gz');
    await run('ci', 'doctor', '--out', file);
    const archive = gunzipSync(readFileSync(file)).toString();
    for (const id of ids) {
      expect(archive).toContain(`node-${id}/log.txt`);
      expect(archive).not.toContain(readFileSync(certificate(`node-${id}-key`), 'utf8').split('\n')[1]);
    }
  });

  test('the audit trail records the caller on any node, and can be read from a sequence number', async () => {
    const status = (await run<ClusterStatus>('grafana', 'status')).data;
    const follower = ids.find((id) => id !== status.leader?.id) ?? 1;
    expect((await run('ci', 'node', 'drain', String(follower))).exitCode).toBe(0);
    expect((await run('ci', 'node', 'undrain', String(follower))).exitCode).toBe(0);
    const list = async (...args: string[]) => (await run<AuditList>('grafana', 'audit', 'list', ...args)).data.records;
    const records = await cluster.until(
      'written down',
      () => list('--who', 'ci'),
      (found) => found.length >= 2,
    );
    expect(records.map(({ verb, result }) => [verb, result])).toEqual([
      ['node drain', 'ok'],
      ['node undrain', 'ok'],
    ]);
    expect(await list('--since', String(records[0]?.seq), '--who', 'ci')).toEqual(records.slice(1));
    // There was no leader during the bootstrap, so each node sends its record in a later attempt.
    const bootstraps = await cluster.until(
      'the records of the bootstrap',
      () => list('--verb', 'cluster bootstrap'),
      (found) => found.length >= 3,
    );
    expect(bootstraps).toHaveLength(3);
  });

  test('untrusted clients and nodes are refused, and the log gives the reason', async () => {
    const [bare, plain] = await Promise.all([
      cluster.run(['kv', 'put', 'colour', 'red', '--cacert', certificate('ca')], ids),
      cluster.run(['kv', 'put', 'colour', 'red'], ids),
    ]);
    expect([bare.exitCode, plain.exitCode]).toEqual([3, 3]);

    const strange = ['certs', 'create', '--dir', 'strange', '--node', '4=127.0.0.1', '--cluster-id', clusterId];
    expect((await raftctl(strange, cluster.folder)).exitCode).toBe(0);
    const joining = { join: [cluster.address(1)] };
    // Node 4 trusts the cluster, but the cluster does not trust node 4.
    const ca = certificate('both');
    writeFileSync(ca, `${readFileSync(certificate('ca'))}${readFileSync(certificate('ca', 'strange'))}`);
    await cluster.startNode(4, { tls: { ...asNode(4, 'strange').tls, ca }, ...joining });
    await vi.waitUntil(
      () => /connection refused.*not signed by our CA/.test(JSON.stringify(cluster.logger.warnings)),
      45_000,
    );
    await cluster.stop(4);
    const announced = async () => (await run<{ announced: unknown[] }>('grafana', 'member', 'list')).stdout;
    expect(await announced()).not.toContain(cluster.address(4));

    cluster.wipe(4);
    await cluster.startNode(4, { ...asNode(4), ...joining });
    await cluster.until('announced', announced, (text) => text.includes(cluster.address(4)));
  });
});
