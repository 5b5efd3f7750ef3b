import { X509Certificate } from 'node:crypto';
import { chmodSync, copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { CertificateAuthority, newToken, tokenLine } from '../../src/credentials/index.js';
import { Credentials } from '../../src/daemon/credentials.js';
import type { TlsFiles } from '../../src/daemon/index.js';
import { TokenTable } from '../../src/server/callers/tokens.js';
import { RecordingLogger } from '../server/control-server.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

const authority = new TestAuthority();
const node = { kind: 'node', clusterId: testClusterId, nodeId: 1 } as const;
let folder: string;
let tls: TlsFiles;
let tokens: string;
let logger: RecordingLogger;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-credentials-'));
  tls = authority.issue(join(folder, 'tls'), node);
  tokens = join(folder, 'tokens');
  writeFileSync(tokens, '', { mode: 0o600 });
  logger = new RecordingLogger();
});
afterEach(() => rmSync(folder, { recursive: true }));

const open = () => Credentials.open({ nodeId: 1, tls, tokens, logger });

/** Replaces the files of the node. */
function put(identity: Parameters<TestAuthority['issue']>[1], validDays: number): void {
  const fresh = authority.issue(join(folder, 'fresh'), identity, validDays);
  copyFileSync(fresh.cert, tls.cert);
  copyFileSync(fresh.key, tls.key);
}

function putExpiredAuthority(): void {
  const [notBefore, notAfter] = [-2, -1].map((days) => new Date(Date.now() + days * 86_400_000)) as [Date, Date];
  const expired = CertificateAuthority.create({ name: 'expired', notBefore, notAfter });
  const tomorrow = new Date(Date.now() + 86_400_000);
  const { cert, key } = expired.issue({ name: 'n1', identity: node, hosts: [], notBefore, notAfter: tomorrow });
  writeFileSync(tls.ca, expired.cert);
  writeFileSync(tls.cert, cert);
  writeFileSync(tls.key, key);
}

describe('credentials', () => {
  test('are read only up to a limit', async () => {
    writeFileSync(tokens, '#'.repeat(2 ** 20 + 1));
    await expect(open()).rejects.toThrow('tokens has more than 1.0 MiB');
    writeFileSync(tls.ca, '#'.repeat(2 ** 20 + 1));
    await expect(open()).rejects.toThrow(`${tls.ca} has more than 1.0 MiB`);
  });

  test('are reloaded only when their files change', async () => {
    const credentials = await open();
    const given: unknown[] = [];
    credentials.watch({ onTls: (now) => given.push(now), onPoll: () => {} });
    const before = credentials.tls;
    await credentials.refresh();
    expect(credentials.tls).toBe(before);
    put(node, 20);
    await credentials.refresh();
    credentials.stop();
    expect(given).toEqual([credentials.tls]);
    expect(credentials.tls?.cert).not.toEqual(before?.cert);
    const day = 86_400_000;
    expect(credentials.status()).toMatchObject({ credentialsProblem: undefined });
    expect((credentials.certificate?.endsMs ?? 0) - Date.now()).toBeGreaterThan(19 * day);
  });

  test('can be read again although no file has changed', async () => {
    const credentials = await open();
    const before = credentials.tls;
    await credentials.reload();
    expect(credentials.tls).not.toBe(before);
  });

  test.each([
    ['not there', () => rmSync(tls.cert), 'cannot read'],
    ['half written', () => writeFileSync(tls.cert, '-----BEGIN CERT'), 'holds no certificate'],
    [
      'of another key',
      () => authority.issue(join(folder, 'x'), node) && copyFileSync(join(folder, 'x/cert.pem'), tls.cert),
      'does not match the key',
    ],
    ['of an expired authority', putExpiredAuthority, 'TLS refuses the certificate'],
    ['readable by others', () => chmodSync(tls.key, 0o604), 'is open to other users'],
    ['of another node', () => put({ ...node, nodeId: 2 }, 1), 'is that of node 2, not of node 1'],
    [
      'of another cluster',
      () => put({ ...node, clusterId: 'ee'.repeat(16) }, 1),
      'the certificate is for cluster eeee',
    ],
    [
      'of a client',
      () => put({ kind: 'client', clusterId: testClusterId, role: 'admin', name: 'x' }, 1),
      'not that of a node',
    ],
    ['expired', () => put(node, -0.5), 'has expired'],
    [
      'of an authority that has not signed the certificate',
      () => writeFileSync(tls.ca, new TestAuthority().cert),
      'no CA in',
    ],
    [
      'damaged in their second authority',
      () => writeFileSync(tls.ca, authority.cert + authority.cert.replace(/\n.*/, '')),
      'certificate 2 in',
    ],
  ])('that are %s are ignored and reported until they are fixed', async (_, spoil, reason) => {
    const credentials = await open();
    const before = credentials.tls;
    spoil();
    await credentials.refresh();
    expect(credentials.tls).toBe(before);
    expect(credentials.status().credentialsProblem).toContain(reason);
    await credentials.refresh();
    expect(logger.warnings).toHaveLength(1);
    writeFileSync(tls.ca, authority.cert);
    chmodSync(tls.key, 0o600);
    put(node, 1);
    await credentials.refresh();
    expect(credentials.status().credentialsProblem).toBeUndefined();
    expect(credentials.tls).not.toBe(before);
  });

  test('a certificate for another address is ignored, because clients would refuse it', async () => {
    const credentials = await open();
    credentials.watch({ address: () => '127.0.0.1:7400', onTls: () => {}, onPoll: () => {} });
    const { cert, key } = authority.certify(node, 1, ['10.0.0.1']);
    writeFileSync(tls.cert, cert);
    writeFileSync(tls.key, key);
    await credentials.refresh();
    credentials.stop();
    expect(credentials.status().credentialsProblem).toContain('127.0.0.1:7400');
    expect(credentials.certificate?.names).toContain('IP Address:127.0.0.1');
  });

  test('a node that starts with a certificate for another address warns', async () => {
    const credentials = await open();
    credentials.watch({ address: () => '10.0.0.1:7400', onTls: () => {}, onPoll: () => {} });
    credentials.stop();
    expect(logger.warnings).toMatchObject([{ message: expect.stringContaining('does not name') }]);
  });

  test('are summed up so that nodes can be compared', async () => {
    const lines = [tokenLine('admin', 'ops', newToken()), tokenLine('viewer', 'dana', newToken())];
    const other = new TestAuthority();
    writeFileSync(tls.ca, other.cert + authority.cert);
    const summary = async (...written: string[]) => {
      writeFileSync(tokens, written.join('\n'));
      return (await open()).status().credentials;
    };
    const idOf = ({ cert }: TestAuthority) => new X509Certificate(cert).fingerprint256.slice(0, 11).replaceAll(':', '');
    const both = await summary(...lines);
    expect(both).toMatchObject({ authorities: [authority, other].map(idOf).sort(), issuers: [idOf(authority)] });
    expect(await summary('# reversed', ...lines.toReversed())).toEqual(both);
    expect(await summary(lines[0]!)).not.toEqual(both);
  });

  test('a bad token file does not block a new certificate', async () => {
    const credentials = await open();
    const before = { tls: credentials.tls };
    writeFileSync(tokens, 'root eve 00\n');
    put(node, 20);
    await credentials.refresh();
    expect(credentials.status().credentialsProblem).toContain('line 1: must be a role');
    expect(credentials.tls?.cert).not.toEqual(before.tls?.cert);
  });

  test('a token file with a bad line revokes tokens, but grants none', async () => {
    const [ops, dana, eve, bob] = [newToken(), newToken(), newToken(), newToken()];
    const kept = tokenLine('admin', 'ops', ops);
    writeFileSync(tokens, [kept, tokenLine('admin', 'dana', dana), tokenLine('admin', 'eve', eve)].join('\n'));
    const credentials = await open();
    const lines = [`${kept} # a comment`, tokenLine('viewer', 'eve', eve), tokenLine('viewer', 'bob', bob)];
    writeFileSync(tokens, lines.join('\n'));
    await credentials.refresh();
    const roles = () => [ops, dana, eve, bob].map((token) => credentials.tokens?.ownerOf(token)?.role);
    expect(roles()).toEqual(['admin', undefined, undefined, undefined]);
    writeFileSync(tokens, lines.join('\n').replace(' # a comment', ''));
    await credentials.refresh();
    expect(roles()).toEqual(['admin', undefined, 'viewer', 'viewer']);
  });

  test('a certificate that came too early is used once it is valid', async () => {
    const credentials = await open();
    put(node, 20);
    const clock = vi.spyOn(Date, 'now').mockReturnValue(0);
    await credentials.refresh().finally(() => clock.mockRestore());
    expect(credentials.status().credentialsProblem).toContain('is not valid before');
    await credentials.refresh();
    expect(credentials.status().credentialsProblem).toBeUndefined();
  });

  test('a removed token is no longer valid, even while the certificate is unusable', async () => {
    const token = newToken();
    writeFileSync(tokens, tokenLine('admin', 'ops', token));
    const credentials = await open();
    expect(credentials.tokens?.ownerOf(token)).toMatchObject({ name: 'ops' });
    writeFileSync(tokens, '# nobody\n');
    rmSync(tls.cert);
    await credentials.refresh();
    expect(credentials.tokens?.ownerOf(token)).toBeUndefined();
  });
});

test('no token is valid after its file has been missing for a minute, and all are again when it returns', async () => {
  const token = newToken();
  const write = () => writeFileSync(tokens, tokenLine('admin', 'ci', token), { mode: 0o600 });
  write();
  const credentials = await open();
  const loaded = credentials.tokens?.digest;
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  rmSync(tokens);
  const tableAt = async (ms: number) => {
    now.mockReturnValue(ms);
    await credentials.refresh();
    return credentials.tokens;
  };
  for (const ms of [0, 59_999]) expect((await tableAt(ms))?.digest).toBe(loaded);
  expect(await tableAt(60_000)).toBe(TokenTable.unavailable);
  expect(credentials.status().credentialsProblem).toContain('no token is valid');
  write();
  expect((await tableAt(61_000))?.digest).toBe(loaded);
});
