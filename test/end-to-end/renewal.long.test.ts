/** The cases share one cluster, whose nodes never restart, and run in order. */
import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseAddress } from '../../src/base/address.js';
import type { CheckData } from '../../src/cli/access/certificate-check.js';
import { createClient } from '../../src/client/index.js';
import { probePort } from '../../src/clusters/probing/port-probe.js';
import { readAuthority } from '../../src/operations/certificates/authority-folder.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { raftctl } from '../harness/raftctl.js';
import { waitUntil } from '../wait-until.js';

const dayMs = 86_400_000;
const ids = [1, 2, 3];
let cluster: InProcessCluster;

const file = (name: string) => join(cluster.folder, 'certs', `${name}.pem`);
const as = (name: string) => ['--cacert', file('ca'), '--cert', file(name), '--key', file(`${name}-key`)];
const exitOf = async (...args: string[]) => (await cluster.run([...args, ...as('ops')], ids)).exitCode;
const certs = async (verb: string, ...flags: string[]) =>
  expect(await raftctl(['certs', verb, '--dir', 'certs', ...flags], cluster.folder)).toMatchObject({ exitCode: 0 });

async function check(flags = as('ops'), via = ids) {
  const { exitCode, json } = await cluster.run<CheckData>(['certs', 'check', ...flags], via);
  const rows = json.data?.certificates.map(
    ({ holders, uses, state, leftMs }) =>
      `${holders} ${uses} ${state === 'expired' ? state : Math.round(leftMs / dayMs)}`,
  );
  return { exitCode, rows, notChecked: json.data?.notChecked.map(({ check }) => check) };
}

const allLasting = (days: number, authorityDays = 3650) => [
  ...ids.map((id) => `n${id} server,peer ${days}`),
  `this client client ${days}`,
  `n1,n2,n3,this client authority ${authorityDays}`,
];
const untilLasting = (days: number) =>
  expect.poll(() => check(), { timeout: 30_000 }).toEqual({ exitCode: 0, rows: allLasting(days), notChecked: [] });

/** Lets files end soon. A node takes up only files that are still valid, so this repeats until it has them. */
async function letExpire(names: readonly string[], nodes: readonly number[] = []): Promise<void> {
  const authority = readAuthority(join(cluster.folder, 'certs'));
  const showsExpired = async (id: number) => {
    const { certificates } = await probePort(parseAddress(cluster.address(id))!, { timeoutMs: 2000, tls: {} });
    return (certificates[0]?.endsMs ?? Infinity) < Date.now();
  };
  do {
    const notAfter = new Date(Date.now() + (nodes.length > 0 ? 2000 : -2000));
    const dates = { notBefore: new Date(Date.now() - dayMs), notAfter };
    for (const name of [...names, ...nodes.map((id) => `node-${id}`)]) {
      writeFileSync(file(name), authority.renew(new X509Certificate(readFileSync(file(name))), dates));
    }
    await waitUntil(() => Date.now() > +notAfter + 1000);
  } while ((await Promise.all(nodes.map(showsExpired))).includes(false));
}

beforeAll(async () => {
  cluster = await InProcessCluster.prepare({ ids });
  await certs('create', ...ids.flatMap((id) => ['--node', `${id}=127.0.0.1`]), '--client', 'admin:ops', '--days', '5');
  const tlsOf = (id: number) => ({ ca: file('ca'), cert: file(`node-${id}`), key: file(`node-${id}-key`) });
  await Promise.all(ids.map((id) => cluster.startNode(id, { tls: tlsOf(id), credentialsPollMs: 50 })));
  const peers = ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);
  await cluster.succeed(['cluster', 'bootstrap', ...peers, ...as('ops')]);
  expect(await exitOf('wait', 'healthy', '--timeout', '30s')).toBe(0);
});
afterAll(() => cluster.close());

test('certificates that end soon fail the check, and not the health', async () => {
  expect(await check(as('ops'), [2])).toEqual({ exitCode: 5, rows: allLasting(5), notChecked: [] });
  expect((await check([...as('ops'), '--within', '4d'])).exitCode).toBe(0);
  expect((await check([...as('ops'), '--within', '90d'])).exitCode).toBe(5);
  const doctor = await cluster.run(['doctor', ...as('ops')], ids);
  expect([doctor.exitCode, JSON.stringify(doctor.json)]).toEqual([
    0,
    expect.stringContaining('your client certificate'),
  ]);
  expect(await exitOf('cluster', 'health')).toBe(0);
});

test('running nodes take up new certificates and a renewed authority, and no write fails', async () => {
  const [ca, cert, key] = ['ca', 'ops', 'ops-key'].map((name) => readFileSync(file(name), 'utf8')) as [
    string,
    string,
    string,
  ];
  const client = createClient({ endpoints: ids.map((id) => cluster.address(id)), tls: { ca, cert, key } });
  let [writes, isDone] = [0, false];
  const writer = (async () => {
    while (!isDone) await client.kv.put('count', String(++writes));
  })();
  const renewal = (async () => {
    await certs('renew', '--days', '90');
    await untilLasting(90);
    await certs('renew', '--authority', '--days', '365');
    await untilLasting(365);
  })().finally(() => (isDone = true));
  try {
    await Promise.all([writer, renewal]);
    expect(await client.kv.get('count')).toMatchObject({ value: String(writes) });
  } finally {
    await client.close();
  }
});

test('an expired certificate of the caller is listed beside those of the endpoints', async () => {
  for (const end of ['', '-key']) copyFileSync(file(`ops${end}`), file(`old${end}`));
  await letExpire(['old']);
  expect(await check(as('old'), [1])).toEqual({
    exitCode: 5,
    rows: [
      `${cluster.address(1)} server 365`,
      'this client client expired',
      `${cluster.address(1)},this client authority 3650`,
    ],
    notChecked: ['other members, and the ports for peers'],
  });
});

test('a node whose certificate has expired is named, and fails the health', async () => {
  await letExpire([], [3]);
  expect(await check()).toEqual({
    exitCode: 5,
    rows: allLasting(365).with(2, 'n3 server,peer expired'),
    notChecked: [],
  });
  expect(await exitOf('cluster', 'health')).not.toBe(0);
  expect(await exitOf('wait', 'healthy', '--timeout', '0s')).toBe(8);
});

test('after all certificates and the authority have expired, a renewal brings the cluster back', async () => {
  await letExpire(['ops', 'ca'], ids);
  const { exitCode, rows } = await check();
  expect([exitCode, rows?.map((row) => row.replace(/^.* (?=\S+ \S+$)/, ''))]).toEqual([
    5,
    [...ids.map(() => 'server expired'), 'client expired', 'authority expired'],
  ]);
  await certs('renew', '--authority', '--days', '365');
  await certs('renew', '--only', 'ops', '--days', '365');
  await untilLasting(365);
  expect(await exitOf('wait', 'healthy', '--timeout', '30s')).toBe(0);
  expect(await exitOf('kv', 'put', 'colour', 'green')).toBe(0);
});

test('a member that is down never counts as fine', async () => {
  await cluster.stop(3);
  expect(await check()).toMatchObject({ exitCode: 12, notChecked: ['server certificate of n3'] });
  await cluster.stop(1, 2);
  expect((await check()).exitCode).toBe(3);
});
