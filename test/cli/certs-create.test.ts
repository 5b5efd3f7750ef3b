import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import CertsCreate from '../../commands/certs/create.js';
import { identityIn } from '../../src/base/certificate-identity.js';
import { type CertsData, createCerts } from '../../src/operations/certificates/create.js';
import { documentOf, runCommand } from './run-command.js';

let dir: string;
beforeEach(() => {
  dir = join(mkdtempSync(join(tmpdir(), 'raftctl-certs-')), 'certs');
});
afterEach(() => rmSync(join(dir, '..'), { recursive: true }));

const create = (...argv: string[]) => runCommand(CertsCreate, 'certs:create', ['--dir', dir, ...argv]);
const certificateIn = (file: string) => new X509Certificate(readFileSync(join(dir, file)));

test('one command creates all files for a cluster, with private keys', async () => {
  const run = await create(
    '--node',
    '1=localhost,127.0.0.1',
    '--node',
    '2=10.0.0.2',
    '--client',
    'admin:ops',
    '--json',
  );
  expect(run.exitCode).toBe(0);
  const { clusterId, ca, files } = documentOf(run).data as CertsData;
  expect(ca).toBe(join(dir, 'ca.pem'));
  expect(files.map(({ identity }) => identity)).toEqual([
    `spiffe://raftctl/${clusterId}/node/1`,
    `spiffe://raftctl/${clusterId}/node/2`,
    `spiffe://raftctl/${clusterId}/admin/ops`,
  ]);
  expect(statSync(dir).mode & 0o777).toBe(0o700);
  for (const file of readdirSync(dir).filter((name) => name.endsWith('-key.pem'))) {
    expect([file, statSync(join(dir, file)).mode & 0o777]).toEqual([file, 0o600]);
  }
  expect(certificateIn('node-1.pem').checkHost('localhost')).toBe('localhost');
  expect(certificateIn('node-2.pem').checkIssued(certificateIn('ca.pem'))).toBe(true);
  expect(identityIn(certificateIn('ops.pem').subjectAltName)).toMatchObject({ role: 'admin', name: 'ops' });
});

test('prints the next step', async () => {
  const { stdout } = await create('--node', '1=localhost', '--cluster-id', 'ab'.repeat(16));
  expect(stdout).toContain(`cluster id  ${'ab'.repeat(16)}`);
});

test('refuses a certificate that would outlast its authority', async () => {
  createCerts(
    { dir, clusterId: undefined, nodes: [{ id: 1, hosts: ['h'] }], clients: [], days: 1 },
    new Date(Date.now() - 3640.5 * 86_400_000),
  );
  const refused = await create('--client', 'admin:ops');
  expect(refused).toMatchObject({ exitCode: 9, stderr: expect.stringContaining('or give --days 9') });
  expect((await create('--client', 'admin:ops', '--days', '9')).exitCode).toBe(0);
});

test('a second run reuses the CA and the cluster id', async () => {
  expect((await create('--node', '1=localhost')).stdout).toContain('ca.pem, which is new');
  const ca = readFileSync(join(dir, 'ca.pem'));
  const key = readFileSync(join(dir, 'node-1-key.pem'));
  const second = await create('--client', 'viewer:grafana', '--days', '30');
  expect(second).toMatchObject({ exitCode: 0, stdout: expect.not.stringContaining('which is new') });
  expect(readFileSync(join(dir, 'ca.pem'))).toEqual(ca);
  expect(certificateIn('grafana.pem').checkIssued(certificateIn('ca.pem'))).toBe(true);
  const [node, client] = ['node-1.pem', 'grafana.pem'].map((file) => identityIn(certificateIn(file).subjectAltName));
  expect(client?.clusterId).toBe(node?.clusterId);

  const again = await create('--client', 'viewer:other', '--node', '1=localhost');
  expect(again.exitCode).toBe(10);
  expect(readdirSync(dir)).not.toContain('other.pem');
  expect(readFileSync(join(dir, 'node-1-key.pem'))).toEqual(key);
  const ofOther = await create('--client', 'viewer:other', '--cluster-id', 'cd'.repeat(16));
  expect(ofOther).toMatchObject({ exitCode: 10, stderr: expect.stringContaining('is the CA of cluster') });
});

test.each([
  [[], 'nothing to make'],
  [['--node', '1=host:7400'], '"1=host:7400" must be ID=HOST'],
  [['--node', '0=host'], 'must be ID=HOST'],
  [['--client', 'root:eve'], 'there is no role "root"'],
  [['--client', 'admin'], 'is not a valid name'],
  [['--client', 'admin:a/b'], 'is not a valid name'],
  [['--client', 'admin:ca'], 'two files would be called ca.pem'],
  [['--client', 'admin:ca-key'], 'two files would be called ca-key.pem'],
  [['--client', 'admin:a', '--client', 'viewer:a'], 'two files would be called a.pem'],
  [['--client', 'admin:a', '--client', 'viewer:a-key'], 'two files would be called a-key.pem'],
  [['--node', '1=h', '--client', 'admin:node-1'], 'two files would be called node-1.pem'],
  [['--node', '1=h', '--cluster-id', 'abc'], 'must be 32 lower-case hex digits'],
])('%j creates nothing', async (argv, message) => {
  const { exitCode, stderr } = await create(...argv);
  expect(exitCode).toBe(2);
  expect(stderr).toContain(message);
});

test('a run that cannot write its last file leaves none, so that it can be repeated', async () => {
  mkdirSync(dir);
  symlinkSync('nowhere', join(dir, 'node-1.pem'));
  expect((await create('--node', '1=localhost')).exitCode).not.toBe(0);
  expect(readdirSync(dir)).toEqual(['node-1.pem']);
});

describe.runIf(process.getuid?.() === 0)('as root', () => {
  const other = 4321;
  afterEach(() => vi.unstubAllEnvs());

  test.each(['.', 'ca.pem', 'ca-key.pem'])('signs only for the caller of sudo if %s is theirs', async (file) => {
    await create('--node', '1=localhost');
    chownSync(join(dir, file), other, other);
    vi.stubEnv('SUDO_UID', String(other + 1));
    const { stderr } = await create('--node', '2=localhost');
    expect(stderr).toContain('belongs to another user');
    expect(readdirSync(dir)).not.toContain('node-2.pem');
    vi.stubEnv('SUDO_UID', String(other));
    expect((await create('--node', '2=localhost')).exitCode).toBe(0);
  });
});

test('does not sign with an authority that other users can change', async () => {
  await create('--node', '1=localhost');
  chmodSync(join(dir, 'ca.pem'), 0o666);
  expect((await create('--node', '2=localhost')).stderr).toContain('other users can change');
});
