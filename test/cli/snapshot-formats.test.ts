import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { planEtcdSnapshot } from '../../src/snapshots/etcd/snapshot-writer.js';
import type { KeyPair, StoredLease } from '../../src/snapshots/key-file.js';
import { kvRecords } from '../kv/machine/kv-client.js';
import { etcdDatabase, etcdSnapshot, layoutOf, withHash } from '../snapshots/etcd/database.js';
import { snapshotFile, temporaryFolder } from '../storage/store-fixture.js';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';

const commands = await allCommands();

const run = (verb: string, ...argv: string[]) =>
  runCommand(commands.get(`snapshot:${verb}`)!, `snapshot:${verb}`, argv);
const dataOf = async (verb: string, ...argv: string[]) => JSON.parse((await run(verb, ...argv, '--json')).stdout).data;
const linesOf = async (path: string) =>
  (await run('decode', path)).stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

function fileWith(bytes: Uint8Array): string {
  const path = join(temporaryFolder(), 'made.snap');
  writeFileSync(path, bytes);
  return path;
}

/** One of our files after these puts, which get the revisions from 2 on. */
const ownFile = (puts: [string, string][]) =>
  fileWith(
    snapshotFile(
      { index: 50, term: 2 },
      kvRecords(puts).map((record) => [record]),
    ),
  );

function pair(key: string | Buffer, value: string, modRevision: number, more: Partial<KeyPair> = {}): KeyPair {
  const first = { createRevision: modRevision, modRevision, version: 1, lease: '0' };
  return { key: Buffer.from(key), value: Buffer.from(value), ...first, ...more };
}

async function etcdFile(pairs: readonly KeyPair[], leases: StoredLease[] = []): Promise<string> {
  const snapshot = await planEtcdSnapshot({
    revision: pairs.at(-1)?.modRevision ?? 1,
    async *leases() {
      yield leases;
    },
    async *changes() {
      yield pairs.map((one) => ({ ...one, isCurrent: true }));
    },
  });
  return fileWith(Buffer.concat(await Array.fromAsync(snapshot.chunks())));
}

describe("etcd's file", () => {
  test('inspect groups its current keys by prefix, apart from their history', async () => {
    expect((await dataOf('inspect', fileWith(etcdSnapshot))).groups).toEqual([
      { type: 'kv', prefix: '', keys: 3, bytes: 10_018 },
      { type: 'kv', prefix: 'app/', keys: 88, bytes: 1392 },
      { type: 'kv-change', prefix: '', keys: 125, bytes: 1852 },
      { type: 'kv-lease', prefix: '', keys: 1, bytes: 22 },
    ]);
    const deep = await etcdFile([pair('/registry/pods/a/b', '1', 2), pair('/registry/pods/c/d', '22', 3)]);
    expect((await dataOf('inspect', deep)).groups).toEqual([
      { type: 'kv', prefix: '/registry/pods/', keys: 2, bytes: 39 },
    ]);
  });

  test('decode prints its revision, leases, versions and members, and no user', async () => {
    const lines = await linesOf(fileWith(etcdSnapshot));
    const byType = Object.groupBy(lines, ({ type }) => type);
    const counts = Object.fromEntries(Object.entries(byType).map(([type, group]) => [type, group?.length]));
    expect(counts).toEqual({ 'kv-revisions': 1, 'kv-lease': 1, kv: 91, 'kv-change': 125, member: 2 });
    expect(lines[0]).toMatchObject({ revision: 9, compacted: 3 });
    expect(lines.filter(({ key }) => key === 'app/1')).toMatchObject([
      { type: 'kv-change', version: 4, puts: 1 },
      { type: 'kv-change', version: 5, puts: 2 },
      { type: 'kv-change', version: 6, deleted: true },
    ]);
  });

  test('decode gives a key the fields that it has in our file', async () => {
    const [, ours] = await linesOf(ownFile([['a', '1']]));
    const [, theirs] = await linesOf(await etcdFile([pair('a', '1', 2)]));
    expect(theirs).toEqual({ ...ours, bytes: 2, modifiedIndex: null });
  });

  test('decode and diff print nothing if its last page is damaged', async () => {
    const database = etcdDatabase();
    const at = layoutOf(database).leaves.at(-1)!;
    const damaged = fileWith(withHash(database.fill(0, at, at + 16)));
    expect(await run('decode', damaged)).toMatchObject({ exitCode: 14, stdout: '' });
    expect(await run('diff', ownFile([['a', '1']]), damaged)).toMatchObject({ exitCode: 14, stdout: '' });
  });
});

describe('diff across formats', () => {
  test('finds no difference between the same keys, whatever their history', async () => {
    const ours = ownFile([
      ['a', 'old'],
      ['a', 'new'],
    ]);
    const theirs = await etcdFile([pair('a', 'new', 3, { createRevision: 2, version: 2 })]);
    const same = { exitCode: 0, stdout: 'no differences   revision 3 -> 3\n' };
    expect(await run('diff', ours, theirs, '--detailed-exitcode')).toMatchObject(same);
    expect(await dataOf('diff', theirs, ours)).toMatchObject({
      before: { format: 'etcd', revision: 3, index: null },
      after: { format: 'raftctl', revision: 3, index: null },
    });
  });

  test('names each field that differs', async () => {
    const ours = ownFile([...'abcdef'].map((key) => [key, '1']));
    const pairs = [
      pair('a', '2', 2),
      pair('b', '1', 3, { createRevision: 2 }),
      pair('c', '1', 4, { version: 7 }),
      pair('d', '1', 5, { lease: '-5' }),
      pair('e', '1', 8, { createRevision: 6 }),
      pair(Buffer.of(0xff), '', 9),
    ];
    const theirs = await etcdFile(pairs, [{ id: '-5', ttlSeconds: 60 }]);
    const { exitCode, stdout } = await run('diff', ours, theirs, '--detailed-exitcode');
    expect([exitCode, ...stdout.trimEnd().split('\n')]).toEqual([
      13,
      '~ kv  a  2 -> 2 bytes  value',
      '~ kv  b  2 -> 2 bytes  createRevision',
      '~ kv  c  2 -> 2 bytes  puts',
      '~ kv  d  2 -> 2 bytes  lease',
      '~ kv  e  2 -> 2 bytes  modRevision',
      '- kv  f  2 bytes',
      '+ kv  \\xff  1 bytes',
      '+ kv-lease  fffffffffffffffb',
      '2 records added, 1 removed, 5 changed   revision 7 -> 9',
    ]);
  });

  test('compares leases by their TTL, also those with negative ids', async () => {
    const leases = (...all: [string, number][]) => all.map(([id, ttlSeconds]) => ({ id, ttlSeconds }));
    const before = await etcdFile([], leases(['1', 5], ['2', 5], ['-1', 5]));
    const after = await etcdFile([], leases(['2', 6], ['-1', 5]));
    expect((await run('diff', before, after)).stdout).toMatch(
      /^- kv-lease {2}0{15}1\n~ kv-lease {2}0{15}2 {2}ttlSeconds\n0 /,
    );
  });

  test('agrees with a comparison in memory, over many batches', async () => {
    const value = fc.constantFrom('1', 'x'.repeat(400_000), 'y'.repeat(400_000));
    const state = fc.dictionary(fc.stringMatching(/^[a-f]$/), value, { noNullPrototype: true });
    const property = fc.asyncProperty(state, state, async (before, after) => {
      const expected = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort().flatMap((name) => {
        const isSameRevision = Object.keys(before).indexOf(name) === Object.keys(after).indexOf(name);
        if (before[name] === after[name] && isSameRevision) return [];
        return [{ name, change: name in before ? (name in after ? 'changed' : 'removed') : 'added' }];
      });
      const theirs = await etcdFile(Object.entries(after).map(([key, text], at) => pair(key, text, at + 2)));
      expect((await dataOf('diff', ownFile(Object.entries(before)), theirs)).differences).toMatchObject(expected);
    });
    await fc.assert(property, { numRuns: 15 });
  });

  test('refuses another state machine', async () => {
    const register = fileWith(snapshotFile({ stateMachine: 'register' }, []));
    const stderr = expect.stringContaining('the state machine register, which has no keys');
    expect(await run('diff', register, fileWith(etcdSnapshot))).toMatchObject({ exitCode: 2, stderr });
  });
});

test('verify prints the revision, the keys and the members of our file, and no keys for another machine', async () => {
  const ours = ownFile([...'aba'].map((key) => [key, '1']));
  expect((await run('verify', ours)).stdout).toMatch(/ revision 4 {2}2 keys {2}index 50 {2}term 2\n {2}members 1\n/);
  const [register] = (await dataOf('verify', fileWith(snapshotFile({ stateMachine: 'register' }, [])))).files;
  expect([register.keys, register.members]).toMatchObject([undefined, [{ id: '1', role: 'voter' }]]);
});
