import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import CertsRenew from '../../commands/certs/renew.js';
import { isCertifiedBy } from '../../src/credentials/index.js';
import { createCerts, parseClientCertificate } from '../../src/operations/certificates/create.js';
import type { RenewalData } from '../../src/operations/certificates/renew.js';
import { documentOf, runCommand } from './run-command.js';

const dayMs = 86_400_000;
let dir: string;
beforeEach(() => {
  dir = join(mkdtempSync(join(tmpdir(), 'raftctl-certs-')), 'certs');
});
afterEach(() => rmSync(join(dir, '..'), { recursive: true }));

function create({ daysAgo = 360, days = 365, folder = dir } = {}): void {
  const nodes = [{ id: 1, hosts: ['db-1.example', '10.0.0.1', '::1'] }];
  const plan = { dir: folder, clusterId: undefined, nodes, clients: [parseClientCertificate('viewer:dana')], days };
  createCerts(plan, new Date(Date.now() - daysAgo * dayMs));
}

const run = (...argv: string[]) => runCommand(CertsRenew, 'certs:renew', ['--dir', dir, ...argv]);
async function renew(...argv: string[]) {
  const { renewed, skipped } = documentOf(await run(...argv, '--json')).data as RenewalData;
  return {
    renewed: renewed.map(({ cert }) => basename(cert)),
    skipped: Object.fromEntries(skipped.map(({ file, reason }) => [basename(file), reason])),
  };
}
const textOf = (file: string) => readFileSync(join(dir, file), 'utf8');
const certificateIn = (file: string) => new X509Certificate(textOf(file));
const daysLeft = (file: string) => Math.round((+certificateIn(file).validToDate - Date.now()) / dayMs);
const contents = () => Object.fromEntries(readdirSync(dir).map((file) => [file, textOf(file)]));

test('only the dates and the serial number change, and no key is touched', async () => {
  create();
  const before = contents();
  expect(await renew()).toEqual({ renewed: ['dana.pem', 'node-1.pem'], skipped: {} });
  expect(contents()).toEqual({ ...before, 'dana.pem': textOf('dana.pem'), 'node-1.pem': textOf('node-1.pem') });
  for (const name of ['dana', 'node-1']) {
    const [old, now] = [new X509Certificate(before[`${name}.pem`]!), certificateIn(`${name}.pem`)];
    const facts = ({ subject, issuer, subjectAltName, keyUsage, ca }: X509Certificate) => [
      subject,
      issuer,
      subjectAltName,
      keyUsage,
      ca,
    ];
    expect(facts(now)).toEqual(facts(old));
    expect(now.serialNumber).not.toBe(old.serialNumber);
    expect(now.checkPrivateKey(createPrivateKey(textOf(`${name}-key.pem`)))).toBe(true);
    expect(isCertifiedBy([certificateIn('ca.pem')], now)).toBe(true);
    expect(daysLeft(`${name}.pem`)).toBe(365);
  }
});

test('keeps the mode, the owner, and the rest of a file', async () => {
  create();
  const path = join(dir, 'node-1.pem');
  const rest = `# München\n${textOf('ca.pem')}`;
  appendFileSync(path, rest);
  chmodSync(path, 0o440);
  if (process.getuid?.() === 0) chownSync(path, 4321, 4322);
  const { mode, uid, gid } = statSync(path);
  await renew();
  expect(statSync(path)).toMatchObject({ mode, uid, gid });
  expect(textOf('node-1.pem')).toBe(`${certificateIn('node-1.pem')}${rest}`);
  expect(daysLeft('node-1.pem')).toBe(365);
});

test('--only and --days choose, and a dry run writes nothing', async () => {
  create();
  const before = contents();
  expect((await run('--dry-run', '--authority')).stdout).toContain('3 certificates would be renewed');
  expect(contents()).toEqual(before);
  expect((await renew('--only', 'node-1', '--days', '2')).renewed).toEqual(['node-1.pem']);
  expect(['node-1.pem', 'dana.pem'].map(daysLeft)).toEqual([2, 5]);
});

test.each([1, 30, 1000])('a certificate of %i days keeps that lifetime', async (days) => {
  create({ daysAgo: 0.5, days });
  expect((await renew()).renewed).toEqual(['dana.pem', 'node-1.pem']);
  expect(['node-1.pem', 'dana.pem'].map(daysLeft)).toEqual([days, days]);
});

test('a certificate that lasts as long as its authority does not stop the renewal of the others', async () => {
  create({ daysAgo: 5, days: 3650 });
  await renew('--only', 'node-1', '--days', '30');
  const skipped = { 'dana.pem': expect.stringContaining('would outlast ca.pem') };
  expect(await renew()).toEqual({ renewed: ['node-1.pem'], skipped });
});

test('`changed` says whether a file was renewed', async () => {
  create({ days: 7 });
  expect(documentOf(await run('--json')).changed).toBe(true);
  rmSync(join(dir, 'node-1.pem'));
  expect(documentOf(await run('--json'))).toMatchObject({ ok: true, changed: false, data: { renewed: [] } });
});

test('an expired node is renewed, and an expired client only by name', async () => {
  create({ days: 7 });
  expect(await renew()).toEqual({
    renewed: ['node-1.pem'],
    skipped: { 'dana.pem': expect.stringContaining(`raftctl certs renew --dir ${dir} --only dana`) },
  });
  expect((await renew('--only', 'dana')).renewed).toEqual(['dana.pem']);
});

test('skips what its authority has not signed, and refuses such a file by name', async () => {
  create();
  const other = join(dir, '..', 'other');
  create({ folder: other });
  copyFileSync(join(other, 'node-1.pem'), join(dir, 'foreign.pem'));
  copyFileSync(join(dir, 'ca.pem'), join(dir, 'copy.pem'));
  symlinkSync('dana.pem', join(dir, 'link.pem'));
  writeFileSync(join(dir, 'notes.pem'), 'hello');
  const before = contents();
  for (const name of ['foreign', 'nobody']) expect((await run('--only', `dana,${name}`)).exitCode).toBe(2);
  expect(contents()).toEqual(before);
  expect((await renew()).skipped).toEqual({
    'copy.pem': 'it is a CA',
    'foreign.pem': 'another CA has signed it',
    'link.pem': 'it is a link, or not a regular file',
    'notes.pem': 'it holds no certificate',
  });
  expect(textOf('foreign.pem')).toBe(before['foreign.pem']);
});

test.each([
  [3600, 'not for 3650 days'],
  [3700, 'has expired'],
])('an authority of %i days must be renewed too, and old and new files then work together', async (daysAgo, words) => {
  create({ daysAgo, days: 3650 });
  const before = contents();
  const refused = await run();
  expect(refused).toMatchObject({ exitCode: 9, stderr: expect.stringContaining(words) });
  expect(refused.stderr).toContain(`raftctl certs renew --dir ${dir} --authority`);
  expect(contents()).toEqual(before);

  expect((await renew('--authority')).renewed[0]).toBe('ca.pem');
  expect(['ca.pem', 'node-1.pem'].map(daysLeft)).toEqual([3650, 3650]);
  expect(textOf('ca-key.pem')).toBe(before['ca-key.pem']);
  expect(isCertifiedBy([certificateIn('ca.pem')], new X509Certificate(before['node-1.pem']!))).toBe(true);
  expect(isCertifiedBy([new X509Certificate(before['ca.pem']!)], certificateIn('node-1.pem'))).toBe(true);
});

test('a file that cannot be written stays whole, and the error names those that are renewed', async () => {
  create();
  // The name of its temporary file is too long.
  const long = `${'n'.repeat(245)}.pem`;
  renameSync(join(dir, 'node-1.pem'), join(dir, long));
  const before = contents();
  expect(await run()).toMatchObject({ exitCode: 12, stderr: expect.stringContaining('dana.pem is renewed') });
  expect(contents()).toEqual({ ...before, 'dana.pem': textOf('dana.pem') });
});

test('a folder without the key of the authority is refused', async () => {
  create();
  rmSync(join(dir, 'ca-key.pem'));
  expect(await run()).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('there is no') });
});
