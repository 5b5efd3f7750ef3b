import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { statusAt } from '../../src/client/node-calls.js';
import { Channel } from '../../src/clusters/etcd/channel.js';
import { fetchMetrics } from '../../src/clusters/etcd/metrics.js';
import { isCertifiedBy } from '../../src/credentials/index.js';
import { readTlsFiles } from '../../src/daemon/tls-files.js';
import { HealthService } from '../../src/gen/grpc/health/v1/health.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { testClusterId } from './test-certificates.js';

let folder: string;
const pem = (name: string) => readFileSync(join(folder, `${name}.pem`), 'utf8');
const keyOf = (name: string) => readFileSync(join(folder, `${name}.key`), 'utf8');
const filesOf = (name: string, ca: string) => ({
  ca: join(folder, `${ca}.pem`),
  cert: join(folder, `${name}.pem`),
  key: join(folder, `${name}.key`),
});

function issue(name: string, issuer: string | undefined, ...extensions: string[]): void {
  const signer = issuer === undefined ? '' : ` -CA ${issuer}.pem -CAkey ${issuer}.key`;
  const command = `req -x509 -config empty -newkey ed25519 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`;
  const argv = [...(command + signer).split(' '), ...extensions.flatMap((extension) => ['-addext', extension])];
  execFileSync('openssl', argv, { cwd: folder, stdio: 'pipe' });
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-anchors-'));
  writeFileSync(join(folder, 'empty'), '');
  const isCa = 'basicConstraints=critical,CA:true';
  const names = (holder: string) => `subjectAltName=IP:127.0.0.1,URI:spiffe://raftctl/${testClusterId}/${holder}`;
  issue('root', undefined, isCa);
  for (const name of ['ours', 'sibling']) issue(name, 'root', isCa);
  issue('servers', 'root', isCa, 'extendedKeyUsage=serverAuth');
  for (const id of [1, 2]) issue(`n${id}`, 'ours', names(`node/${id}`));
  issue('server-only', 'ours', names('node/1'), 'extendedKeyUsage=serverAuth');
  issue('of-servers', 'servers', names('node/1'));
  issue('ops', 'ours', names('admin/ops'));
  issue('stranger', 'sibling', names('admin/stranger'));
});
afterAll(() => rmSync(folder, { recursive: true }));

function connect(address: string, ca: string | undefined, name: string, chain = '') {
  const tls = { ...(ca && { ca: pem(ca) }), cert: pem(name) + chain, key: keyOf(name) };
  const adapter = openClient({ endpoints: [address], tls, dialTimeoutMs: 20_000, timeoutMs: 20_000 });
  afterThisTest(() => adapter.close());
  return adapter;
}

test('an intermediate authority without its root is enough for nodes and their clients, and its sibling is not trusted', async () => {
  const daemons = new InProcessCluster();
  afterThisTest(() => daemons.close());
  const nodes = await Promise.all([1, 2].map((id) => daemons.startNode(id, { tls: filesOf(`n${id}`, 'ours') })));
  const voters = nodes.map(({ address }, at) => ({ id: at + 1, address }));
  const { address } = nodes[0]!;
  const adapter = connect(address, 'ours', 'ops');
  await adapter.bootstrap({ name: 'test', voters, learners: [] });
  await adapter.kv.put('a', '1');

  const tls = { ca: pem('ours'), cert: pem('ops'), key: keyOf('ops') };
  const options = { endpoints: [], timeoutMs: 20_000, dialTimeoutMs: 20_000, discover: false, tls };
  const channel = new Channel(`https://${address}`, options);
  afterThisTest(() => channel.close());
  await channel.unary(HealthService.check, { service: '' }, options.timeoutMs);
  expect(await fetchMetrics(`https://${address}`, options)).toContain('belongs to a cluster of raftctl');

  const stranger = connect(address, 'ours', 'stranger', pem('sibling') + pem('root'));
  await expect(statusAt(stranger.context, address)).rejects.toThrow();
  expect(JSON.stringify(daemons.logger)).toContain('not signed by our CA');
  for (const ca of ['sibling', undefined]) {
    await expect(statusAt(connect(address, ca, 'ops').context, address)).rejects.toMatchObject({ code: 'E_TLS' });
  }
});

test.each([
  ['another authority', 'n1', 'sibling', 'no CA in'],
  ['a root without the intermediate', 'n1', 'root', 'no CA in'],
  ['a certificate that is only for servers', 'server-only', 'ours', 'as a client'],
  ['an authority that is only for servers', 'of-servers', 'servers', 'as a client'],
])('a node does not start with %s', async (_, name, ca, reason) => {
  await expect(readTlsFiles(filesOf(name, ca), 1)).rejects.toMatchObject({
    code: 'E_TLS',
    message: expect.stringContaining(reason),
  });
});

test('a certificate that a peer appends to its chain does not certify it', () => {
  const chain = (leaf: string, next: string) =>
    Object.defineProperty(new X509Certificate(pem(leaf)), 'issuerCertificate', {
      value: new X509Certificate(pem(next)),
    });
  expect(isCertifiedBy([new X509Certificate(pem('root'))], chain('ops', 'ours'))).toBe(true);
  expect(isCertifiedBy([new X509Certificate(pem('ours'))], chain('stranger', 'ours'))).toBe(false);
});
