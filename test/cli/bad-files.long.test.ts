import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import KvPut from '../../commands/kv/put.js';
import MemberApply from '../../commands/member/apply.js';
import MemberDiff from '../../commands/member/diff.js';
import Propose from '../../commands/propose.js';
import RecoverPlan from '../../commands/recover/plan.js';
import RestoreApply from '../../commands/snapshot/restore/apply.js';
import SnapshotVerify from '../../commands/snapshot/verify.js';
import Status from '../../commands/status.js';
import { RaftctlError } from '../../src/base/errors.js';
import { refuseOthersFile } from '../../src/clusters/choosing/contexts.js';
import { CertificateAuthority } from '../../src/credentials/index.js';
import { saveSnapshotFile } from '../../src/operations/backup/save.js';
import { snapshotFile } from '../storage/store-fixture.js';
import { type CommandRun, runCommand } from './run-command.js';

const nobody = ['-e', '127.0.0.1:1', '--timeout', '500ms'];
let folder: string;
const path = (name: string) => join(folder, name);
function file(name: string, content: string | Uint8Array, mode = 0o600): string {
  writeFileSync(path(name), content);
  chmodSync(path(name), mode);
  return path(name);
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-bad-files-'));
  mkdirSync(path('folder'));
  execFileSync('mkfifo', [path('pipe')]);
  file('100 MB', '');
  truncateSync(path('100 MB'), 100 * 1024 * 1024);
});
afterAll(() => rmSync(folder, { recursive: true }));
beforeEach(() => {
  for (const name of ['RAFTCTL_ENDPOINTS', 'RAFTCTL_CONTEXT', 'RAFTCTL_OUTPUT']) vi.stubEnv(name, undefined);
  vi.stubEnv('RAFTCTL_CONFIG', '/nowhere/config.yaml');
});
afterEach(() => vi.unstubAllEnvs());

function expectRefusal(run: CommandRun, sentence: string | RegExp, exitCode = 2): void {
  expect(run.stderr).toMatch(sentence);
  expect([run.exitCode, run.stdout]).toEqual([exitCode, '']);
  expect(run.stderr).toMatch(/^error: /);
  expect(run.stderr).not.toMatch(/\n {4}at |E_INTERNAL/);
}

/** Files that must not make any command hang or run out of memory. */
const notFiles = [
  ['nothing there', () => '/nowhere/file', /there is no such file/],
  ['a directory', () => path('folder'), /it is a directory/],
  ['a pipe that nobody writes to', () => path('pipe'), /./],
  ['a device that never ends', () => '/dev/zero', /has more than|can be (?:read|written) by/],
  ['a device with nothing in it', () => '/dev/null', /./],
  ['a file of 100 MB', () => path('100 MB'), /has more than/],
] as const;

describe('bad input: values to store', () => {
  const put = (value: string) => runCommand(KvPut, 'kv:put', ['key', value, ...nobody]);

  test.each(notFiles)('%s', async (_, name, sentence) => {
    expectRefusal(await put(`@${name()}`), sentence);
    expectRefusal(await runCommand(Propose, 'propose', [`@${name()}`, ...nobody]), sentence);
  });

  test.each([
    ['no UTF-8', Buffer.from('"\xff\xfe"', 'latin1')],
    ['a NUL in it', '["a\0b"]'],
    ['half a JSON value', '{"a":'],
    ['a byte order mark', '\ufeff"value"'],
    ['the line ends of Windows', '{"a":\r\n1}\r\n'],
  ])('%s is accepted', async (name, content) => {
    expect((await put(`@${file(name, content)}`)).stderr).toContain('E_CONN_REFUSED');
  });
});

describe('bad input: configuration', () => {
  const status = (config: string, ...argv: string[]) => {
    vi.stubEnv('RAFTCTL_CONFIG', config);
    return runCommand(Status, 'status', ['--context', 'lab', '--timeout', '500ms', ...argv]);
  };

  test.each(notFiles.slice(1))('%s', async (_, name, sentence) => {
    expectRefusal(await status(name()), sentence);
  });

  test.each([
    ['empty', '', /there is no context "lab"/],
    ['no mapping', '- lab', /line 1: it must have the fields/],
    ['no YAML', 'contexts: {lab', /line 1: /],
    ['binary', Buffer.from('\xff\xd8\xff\xe0', 'latin1'), /is not valid UTF-8/],
    ['one key twice', 'contexts:\n  lab: {}\n  lab: {}', /line 3: keys must be unique: "lab" is repeated/],
    [
      'a key that there is not',
      'contexts:\n  lab:\n    endpoint: [127.0.0.1:1]',
      /line 3: there is no field "endpoint"/,
    ],
    ['__proto__', '__proto__: {contexts: {lab: {}}}', /there is no field "__proto__"/],
    ['a context called __proto__', 'contexts: {__proto__: {endpoints: ["127.0.0.1:1"]}}', /there is no context "lab"/],
    ['endpoints as one text', 'contexts:\n  lab:\n    endpoints: 127.0.0.1:1', /line 3: endpoints must be a list/],
    [
      'an endpoint that is none',
      'contexts:\n  lab:\n    endpoints:\n      - nowhere',
      /line 4: "nowhere" is not an address/,
    ],
    ['"yes" for true', 'contexts:\n  lab:\n    protected: yes', /line 3: protected must be true or false/],
    [
      'a mode of TLS that there is not',
      'contexts:\n  lab:\n    tls: {mode: maybe}',
      /line 3: mode must be auto, required or off/,
    ],
    ['a list for a name', 'currentContext: [5]', /currentContext must be a string/],
    ['another version', 'apiVersion: raftctl/v9', /there is no version raftctl\/v9/],
    ['a bomb of aliases', 'contexts: &a {lab: &b [1,1]}\nx: *a', /there is no field|alias/i],
    ['a value that holds itself', 'contexts: &a {lab: *a}', /alias/i],
    ['nested 100,000 deep', `contexts: ${'['.repeat(100_000)}`, /line 1: it is nested too deep/],
    ['a list of lists 100,000 deep', '- '.repeat(100_000), /line 1: it is nested too deep/],
    [
      'a thousand levels of indentation',
      Array.from({ length: 1000 }, (_, column) => `${' '.repeat(column)}a:`).join('\n'),
      /line \d+: it is nested too deep/,
    ],
  ])('%s', async (name, content, sentence) => {
    expectRefusal(await status(file(`${name.replace('/', '')}.yaml`, content)), sentence);
  });

  test('is refused if world-writable or owned by another user; links and files of root are accepted', async () => {
    const good = 'contexts: {lab: {endpoints: ["127.0.0.1:1"]}}';
    expectRefusal(await status(file('loose.yaml', good, 0o666)), /is writable by every user\nhint: chmod o-w/);
    expect(() => refuseOthersFile('x', { uid: 1001, mode: 0o100644 }, 1000)).toThrow('x belongs to another user');
    expect(() => refuseOthersFile('x', { uid: 0, mode: 0o100644 }, 1000)).not.toThrow();
    expect(() => refuseOthersFile('x', { uid: 1000, mode: 0o100664 }, 1000)).not.toThrow();
    symlinkSync(file('good.yaml', good), path('link.yaml'));
    expect((await status(path('link.yaml'))).stderr).toContain('E_CONN_REFUSED');
  });
});

describe('bad input: certificates, keys and tokens', () => {
  const [day, now] = [86_400_000, Date.now()];
  const times = { notBefore: new Date(now - day), notAfter: new Date(now + day) };
  const authority = CertificateAuthority.create({ name: 'a', ...times });
  const issue = (more: Partial<typeof times> = {}) => authority.issue({ name: 'x', ...times, ...more });
  const [mine, other] = [issue(), issue()];
  const expired = issue({ notAfter: new Date(now - day / 2) });
  const early = issue({ notBefore: new Date(now + day / 2) });
  const encrypted = spawnSync('openssl', ['pkcs8', '-topk8', '-passout', 'pass:x'], { input: mine.key });
  const weak = spawnSync(
    'openssl',
    ['req', '-x509', '-newkey', 'rsa:1024', '-nodes', '-keyout', '-', '-out', '-', '-subj', '/CN=x', '-days', '2'],
    { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] },
  ).stdout;
  const der = (pem: string) => Buffer.from(pem.replace(/-----.*-----|\s/g, ''), 'base64');
  const status = (cert: string, key: string) =>
    runCommand(Status, 'status', ['--cacert', file('ca.pem', authority.cert), '--cert', cert, '--key', key, ...nobody]);

  test.each<[string, string | Uint8Array, string | Uint8Array, RegExp]>([
    ['swapped', mine.key, mine.cert, /cert\.pem holds no certificate\nhint: .*swapped/],
    ['an encrypted key', mine.cert, encrypted.stdout, /key\.pem is encrypted/],
    ['DER for a certificate', der(mine.cert), mine.key, /cert\.pem is not a certificate: it is not a PEM file/],
    ['DER for a key', mine.cert, der(mine.key), /key\.pem is not a private key: it is not a PEM file/],
    ['the key of another one', mine.cert, other.key, /cert\.pem does not match the key .*key\.pem/],
    ['a chain in the wrong order', authority.cert + mine.cert, mine.key, /must come first/],
    ['a certificate that is cut', mine.cert.slice(0, 200), mine.key, /cert\.pem is damaged/],
    ['an indented certificate', mine.cert.replace(/^/gm, '  '), mine.key, /its lines are indented/],
    ['a key on one line', mine.cert, mine.key.replaceAll('\n', ' '), /its lines are joined/],
    ['a key from a JSON string', mine.cert, mine.key.replaceAll('\n', '\\n'), /line ends are written as/],
    ['a certificate in base64', btoa(mine.cert), mine.key, /decode it with base64 -d/],
    ['carriage returns alone', mine.cert.replaceAll('\n', '\r'), mine.key, /a carriage return alone/],
    ['a key that is cut', mine.cert, mine.key.slice(0, 100), /key\.pem is damaged/],
    ['one that has expired', expired.cert, expired.key, /cert\.pem has expired on/],
    ['one that is not valid yet', early.cert, early.key, /cert\.pem is not valid before/],
    ['RSA of 1024 bits', weak, weak, /too weak: RSA of 1024 bits/],
    ['nothing', '', mine.key, /cert\.pem is not a certificate/],
  ])('%s', async (_, cert, key, sentence) => {
    expectRefusal(await status(file('cert.pem', cert), file('key.pem', key)), sentence, 3);
  });

  test('CRLF line endings and certificate chains are accepted', async () => {
    const windows = (pem: string) => pem.replaceAll('\n', '\r\n');
    const run = await status(file('cert.pem', windows(mine.cert + authority.cert)), file('key.pem', windows(mine.key)));
    expect(run.stderr).toContain('E_CONN_REFUSED');
  });

  test('a key that others can read is refused', async () => {
    const run = await status(file('cert.pem', mine.cert), file('key.pem', mine.key, 0o644));
    expectRefusal(run, /key\.pem is open to other users\n.*\nhint: chmod 600/);
  });

  test.each(notFiles)('%s', async (_, name, sentence) => {
    const key = file('key.pem', mine.key);
    expect((await status(name(), key)).stderr).toMatch(sentence);
    const statusWith = (flag: string) => runCommand(Status, 'status', [flag, name(), ...nobody]);
    // An empty file can be read, so its error is one of TLS.
    const isEmpty = [path('pipe'), '/dev/null'].includes(name());
    expectRefusal(await statusWith('--cacert'), isEmpty ? /is not a certificate/ : sentence, isEmpty ? 3 : 2);
    expectRefusal(await statusWith('--token-file'), name());
  });

  test.each(['', 'two words', 'line\nline', 'ü', 'x'.repeat(8192), 'nul\0'])('%j is not a token', async (token) => {
    const run = await runCommand(Status, 'status', ['--token-file', file('token', token), ...nobody]);
    expectRefusal(run, /token holds no token/);
  });
});

describe('bad input: files of plans and backups', () => {
  const readers = [
    ['member apply', MemberApply, (name: string) => [name, ...nobody]],
    ['member diff', MemberDiff, (name: string) => ['-f', name, ...nobody]],
    ['recover plan', RecoverPlan, (name: string) => [name, '--dry-run']],
    ['snapshot restore apply', RestoreApply, (name: string) => [name, '--snapshot', name, '--data-dir', path('data')]],
    ['snapshot verify', SnapshotVerify, (name: string) => [name]],
  ] as const;
  const contents: readonly (readonly [string, string | Uint8Array])[] = [
    ['nothing', ''],
    ['null', 'null'],
    ['another JSON', '{"kind":5,"__proto__":{"kind":"ChangePlanFile"}}'],
    ['a plan that is cut', '{"apiVersion":"raftctl/v1","kind":"ChangePlanFile","req'],
    ['a plan without content', '{"apiVersion":"raftctl/v1","kind":"ChangePlanFile","sha256":""}'],
    [
      'JSON nested 200,000 deep',
      `{"apiVersion":"raftctl/v1","kind":"ChangePlanFile","a":${'['.repeat(200_000)}${']'.repeat(200_000)}}`,
    ],
    ['bytes', Buffer.from(Array.from({ length: 4096 }, (_, at) => (at * 7) % 256))],
  ];

  // Both refusals are right: 2 if a file is not recognised as a plan or a backup, and 14 if it is one, but damaged.
  test.each(readers)('%s refuses them all before anything is done', async (id, command, argv) => {
    for (const [name, content] of contents) {
      const run = await runCommand(command, id, argv(file('document', content)));
      expect([2, 14], `${name}: ${run.stderr}`).toContain(run.exitCode);
      expect(run.stderr, name).not.toMatch(/E_INTERNAL|\n {4}at /);
    }
    for (const [name, at] of notFiles) {
      const run = await runCommand(command, id, argv(at()));
      expect([2, 14], `${name}: ${run.stderr}`).toContain(run.exitCode);
    }
  });

  test('a truncated snapshot or a flipped bit is detected', async () => {
    const whole = snapshotFile({ index: 50, term: 2 }, []);
    const verify = async (bytes: Uint8Array) => (await runCommand(SnapshotVerify, 'v', [file('snap', bytes)])).exitCode;
    expect(await verify(whole)).toBe(0);
    for (let at = 0; at < whole.length; at += 7) {
      const damaged = Buffer.from(whole);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << (at % 8));
      expect([2, 14], `byte ${at}`).toContain(await verify(damaged));
      expect([2, 14], `cut at ${at}`).toContain(await verify(whole.subarray(0, at)));
    }
  });

  test('an incomplete or endless backup leaves no new file, and keeps the old one', async () => {
    const target = file('backup.snap', 'of before');
    const save = (chunks: AsyncIterable<Buffer>) => saveSnapshotFile(target, { bytes: 10, chunks, cancel() {} });
    async function* sent(count: number, error?: Error) {
      for (let at = 0; at < count; at++) yield Buffer.alloc(8);
      if (error) throw error;
    }
    const lost = new RaftctlError('E_CONN_REFUSED', 'the connection was lost');
    await expect(save(sent(1, lost))).rejects.toBe(lost);
    await expect(save(sent(1))).rejects.toThrow('has 8 bytes, and 10 were announced');
    await expect(save(sent(Infinity))).rejects.toThrow('more than the 10 bytes');
    expect(
      execFileSync('sh', ['-c', 'cat backup.snap; ls *.partial 2>/dev/null || true'], {
        cwd: folder,
        encoding: 'utf8',
      }),
    ).toBe('of before');
  });
});

test.each([
  [['--cacert=-----BEGIN PRIVATE KEY-----\nsecret', ...nobody], /instead of the name of its file/],
  [['--endpoints=https://root:secret@db1:7400'], /is not an address/],
])('a secret in the wrong place is not repeated in the error: %j', async (args, sentence) => {
  const run = await runCommand(Status, 'status', args);
  expectRefusal(run, sentence);
  expect(run.stderr).not.toContain('secret');
});
