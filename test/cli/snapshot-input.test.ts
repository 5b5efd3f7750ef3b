import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createZipArchive, gzipSync, ZipEntry, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { packTar } from 'modern-tar';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { openRestoreSource } from '../../src/input/restore-source.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { readRestorable } from '../../src/offline/restored-snapshot.js';
import { openKeyFile } from '../../src/snapshots/readers.js';
import { installSnapshotFile, withStore } from '../../src/storage/offline/index.js';
import { entriesOf, tarOf } from '../clusters/hashicorp/archive-bytes.js';
import { kvRecords } from '../kv/machine/kv-client.js';
import { etcdSnapshot as etcd, etcdDatabase, memberDatabase } from '../snapshots/etcd/database.js';
import { clusterSpec, snapshotFile } from '../storage/snapshot-bytes.js';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';

const commands = await allCommands();
const folder = mkdtempSync(join(tmpdir(), 'raftctl-snapshot-input-'));
const { stdin: ownStdin } = process;

afterEach(() => {
  Object.defineProperty(process, 'stdin', { value: ownStdin, configurable: true });
  vi.unstubAllEnvs();
});
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(content: string | Uint8Array, name = 'input'): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

/** Makes the content standard input, in pieces of a size. */
function pipeIn(content: Uint8Array, size = 100): string {
  const pieces = Array.from({ length: Math.ceil(content.length / size) }, (_, at) =>
    Buffer.from(content.subarray(at * size, (at + 1) * size)),
  );
  Object.defineProperty(process, 'stdin', { value: Readable.from(pieces), configurable: true });
  return '-';
}

const run = (verb: string, ...argv: string[]) =>
  runCommand(commands.get(`snapshot:${verb}`)!, `snapshot:${verb}`, argv);
const snapshotOf = (pairs: [string, string][]) => snapshotFile({ index: 50, term: 2 }, [kvRecords(pairs)]);
const own = snapshotOf([['app/colour', 'green'.repeat(200)]]);
const empty = fileWith(snapshotFile({}, []), 'empty.snap');

const hashicorp = gzipSync(await tarOf(entriesOf('state')));

test.each([
  ['verify', 'own', own, []],
  ['verify', 'etcd', etcd, []],
  ['verify', 'hashicorp', hashicorp, []],
  ['inspect', 'own', own, []],
  ['inspect', 'etcd', etcd, []],
  ['inspect', 'hashicorp', hashicorp, []],
  ['decode', 'own', own, []],
  ['decode', 'etcd', etcd, []],
  ['diff', 'own', own, [empty]],
  ['diff', 'etcd', etcd, [empty]],
])('%s gives the same result for gzip and standard input: %s', async (verb, _, bytes, more) => {
  const plain = await run(verb, fileWith(bytes), ...more);
  expect(plain).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/\w/) });
  expect(await run(verb, fileWith(gzipSync(bytes)), ...more)).toEqual(plain);
  const piped = { ...plain, stdout: plain.stdout.replace(fileWith(''), '-') };
  for (const content of [bytes, gzipSync(bytes)]) expect(await run(verb, pipeIn(content), ...more)).toEqual(piped);
});

test('a restore takes a gzip file for the same snapshot, and refuses a pipe', async () => {
  const facts = await readRestorable(fileWith(own));
  expect(await readRestorable(fileWith(gzipSync(own)))).toEqual(facts);
  await expect(readRestorable(pipeIn(own))).rejects.toThrow('reads the snapshot several times');
});

test('a recovery installs the snapshot inside a gzip file', async () => {
  await withStore(mkdtempSync(join(folder, 'node-')), { nodeId: 1, stateMachine: 'kv' }, async (store) => {
    await store.adopt(clusterSpec.clusterId, 'kv', 1);
    await installSnapshotFile(store, fileWith(gzipSync(own)));
    expect(store.lastIndex()).toBe(50);
  });
});

const archive = await packTar([{ header: { name: 'prod.snap', size: own.length }, body: own }]);

test.each([
  ['is compressed with zstd', zstdCompressSync(own)],
  ['is a tar archive', archive],
  ['is a tar archive (inside gzip)', gzipSync(archive)],
  ['is a restore plan', '{\n  "kind": "RestorePlan"\n}'],
  ['is text', '<html>403 Forbidden</html>'],
])('a file that %s is named, and not called damaged', async (sentence, content) => {
  const path = fileWith(content);
  for (const [verb = '', ...more] of [
    ['verify'],
    ['inspect'],
    ['decode'],
    ['diff', empty],
    ['restore:plan', '--dry-run'],
  ]) {
    const stderr = expect.stringContaining(`${sentence}, and not a snapshot`);
    expect(await run(verb, path, ...more)).toMatchObject({ exitCode: 2, stderr });
  }
});

test('a zip file with one snapshot is read, as k3s and RKE2 write it', async () => {
  const zipOf = async (...entries: Buffer[]) => {
    const files = entries.map((bytes, at) => ZipEntry.createSync(`etcd-snapshot-${at}`, bytes));
    return buffer(createZipArchive(files));
  };
  const zip = await zipOf(etcd);
  expect(await run('verify', fileWith(zip))).toMatchObject({ exitCode: 0 });
  expect(await run('verify', fileWith(zip.subarray(0, -30)))).toMatchObject({ exitCode: 14 });
  expect(await run('verify', fileWith(await zipOf(etcd.subarray(0, -1))))).toMatchObject({ exitCode: 14 });
  const stderr = expect.stringContaining('is a zip archive, and not a');
  expect(await run('verify', fileWith(await zipOf(etcd, etcd)))).toMatchObject({ exitCode: 2, stderr });
  expect(await run('verify', pipeIn(zip))).toMatchObject({ exitCode: 2, stderr });
});

test('commands that cannot read a snapshot of Vault, Nomad or Consul name it', async () => {
  for (const [verb = '', ...more] of [['decode'], ['diff', empty], ['restore:plan', '--dry-run']]) {
    const stderr = expect.stringContaining('is a snapshot of Vault, Nomad or Consul, which this command cannot');
    expect(await run(verb, fileWith(hashicorp), ...more)).toMatchObject({ exitCode: 2, stderr });
  }
});

test('a recovery names a snapshot of etcd, which it cannot install', async () => {
  await withStore(mkdtempSync(join(folder, 'node-')), { nodeId: 1, stateMachine: 'kv' }, async (store) => {
    await expect(installSnapshotFile(store, fileWith(etcd))).rejects.toThrow('is a snapshot of etcd');
  });
});

test('the database of an etcd member is verified without a hash, and a part of it is damaged', async () => {
  const stdout = expect.stringContaining('not checked: the SHA-256');
  expect(await run('verify', fileWith(memberDatabase()))).toMatchObject({ exitCode: 0, stdout });
  const stderr = expect.stringContaining('has lost its SHA-256');
  expect(await run('verify', fileWith(etcdDatabase()))).toMatchObject({ exitCode: 14, stderr });
  expect(await run('verify', fileWith(etcdDatabase().subarray(0, 8192)))).toMatchObject({ exitCode: 14 });
});

test('the source of a restore may be a database in the form of a snapshot, or with one meta page', async () => {
  const revisionOf = async (path: string) => {
    await using file = await openKeyFile(await openRestoreSource(path));
    return file.revision;
  };
  const revision = await revisionOf(fileWith(etcd));
  expect(await revisionOf(fileWith(etcdDatabase(), 'db'))).toBe(revision);
  expect(await revisionOf(fileWith(Buffer.from(etcdDatabase()).fill(0, 0, 4096), 'db'))).toBe(revision);
  await expect(revisionOf(fileWith(etcdDatabase()))).rejects.toThrow('has lost its SHA-256');
});

test('a pipe with a database needs a temporary folder', async () => {
  vi.stubEnv('TMPDIR', join(folder, 'missing'));
  expect(await run('verify', pipeIn(etcd))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('set TMPDIR'),
  });
});

test('a gzip file that is cut anywhere is damaged, and no record of it is printed', async () => {
  const packed = gzipSync(own);
  await fc.assert(
    fc.asyncProperty(fc.nat(packed.length - 1), fc.integer({ min: 1, max: 600 }), async (length, size) => {
      expect(await run('decode', pipeIn(packed.subarray(0, length), size))).toMatchObject({ exitCode: 14, stdout: '' });
    }),
    {
      numRuns: 50,
      examples: [
        [packed.length - 1, 1],
        [2, 1],
      ],
    },
  );
});

test('gzip is unpacked only as far as it is read', async () => {
  const member = gzipSync(Buffer.concat([own, Buffer.alloc(1024 * 1024)]));
  let sent = 0;
  function* endless() {
    for (; ; sent++) yield member;
  }
  Object.defineProperty(process, 'stdin', { value: Readable.from(endless()), configurable: true });
  for await (const _ of (await openSnapshot('-')).chunks) break;
  expect(sent).toBeLessThan(1000);
});

test('diff tells a newline from a backslash', async () => {
  const path = fileWith(
    snapshotOf([
      ['a\nb', ''],
      ['a\\nb', ''],
    ]),
  );
  expect((await run('diff', empty, path, '-q')).stdout).toContain('a\\nb\na\\\\nb\n');
});
