import { createReadStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createBrotliDecompress, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { unpackTar } from 'modern-tar/fs';
import { describe, expect, test } from 'vitest';
import { KvRevisions } from '../../src/gen/raftctl/v1/store.js';
import { openSnapshot } from '../../src/input/snapshot-input.js';
import { compact, sweep } from '../../src/kv/machine/compaction.js';
import { Table } from '../../src/kv/machine/records.js';
import { KeyspacePrefix, prefixed } from '../../src/node/state/keyspace.js';
import type { KeyPair } from '../../src/snapshots/key-file.js';
import { openKeyFile, verifySnapshot } from '../../src/snapshots/readers.js';
import { Kv, kvRecords } from '../kv/machine/kv-client.js';
import { etcdDatabase, etcdSnapshot, layoutOf, memberDatabase, withHash } from '../snapshots/etcd/database.js';
import { canListOpenFiles, openFiles } from '../storage/open-files.js';
import { snapshotFile, temporaryFolder } from '../storage/store-fixture.js';

function fileWith(bytes: Uint8Array): string {
  const path = join(temporaryFolder(), 'made.snap');
  writeFileSync(path, bytes);
  return path;
}

const open = async (path: string) => openKeyFile(await openSnapshot(path));
const all = async <Item>(batches: AsyncIterable<Item[]>) => (await Array.fromAsync(batches)).flat();
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const plain = ({ key, value, createRevision, modRevision, version }: KeyPair) => {
  return { key: text(key), value: text(value), createRevision, modRevision, version };
};
const only = (key: string) => ({ start: Buffer.from(key), end: Buffer.from(`${key}\0`) });

describe("a snapshot of raftctl's nodes", () => {
  test('has the keys of a model at each revision that is not compacted, and within any bounds', async () => {
    const key = fc.stringMatching(/^[a-c]{1,2}$/);
    const value = fc.option(fc.constantFrom('', 'x', 'y'.repeat(256), 'z'.repeat(257)), { freq: 3 });
    const writes = fc.array(fc.tuple(key, value), { size: 'medium' });
    const property = fc.asyncProperty(writes, fc.nat(), fc.nat(), key, key, async (steps, cut, wanted, start, end) => {
      const kv = new Kv();
      const state = new Map<string, ReturnType<typeof plain>>();
      const states: ReturnType<typeof plain>[][] = [[], []];
      for (const [name, content] of steps) {
        const { createRevision = states.length, version = 0 } = state.get(name) ?? {};
        if (content === null && !state.delete(name)) continue;
        if (content === null) kv.delete(name);
        else {
          kv.put(name, content);
          state.set(name, {
            key: name,
            value: content,
            createRevision,
            modRevision: states.length,
            version: version + 1,
          });
        }
        states.push([...state.values()].sort((a, b) => (a.key < b.key ? -1 : 1)));
      }
      const compactedRevision = cut % states.length;
      compact(kv.keyspace, compactedRevision);
      sweep(kv.keyspace, compactedRevision - (cut % 2));
      const chunks = Array.from(kv.keyspace.range({ start: new Uint8Array() }), (record) => [
        { key: prefixed(KeyspacePrefix.machine, record.key), value: record.value },
      ]);

      await using file = await open(fileWith(snapshotFile({ index: 5, term: 1 }, chunks)));
      expect(file).toMatchObject({
        format: 'raftctl',
        revision: states.length - 1,
        compactedRevision,
        keys: state.size,
      });
      expect((await all(file.pairs())).map(plain)).toEqual(states.at(-1));
      const current = (await all(file.changes())).filter(({ isCurrent }) => isCurrent);
      expect(current.map(plain)).toEqual([...state.values()].sort((a, b) => a.modRevision - b.modRevision));
      const revision = 1 + (wanted % (states.length - 1));
      const past = all(file.pairs({ start: Buffer.from(start), end: Buffer.from(end) }, revision));
      if (revision < compactedRevision)
        return void (await expect(past).rejects.toMatchObject({ code: 'E_NO_REVISION' }));
      expect((await past).map(plain)).toEqual(states[revision]!.filter((pair) => pair.key >= start && pair.key < end));
    });
    await fc.assert(property, { numRuns: 60 });
  });

  test.each([1, 4])('of format %i has its keys, and no history', async (format) => {
    const folder = temporaryFolder();
    const packed = createReadStream(`test/testdata/upgrade/${format}-kv.tar.br`);
    await pipeline(packed, createBrotliDecompress(), unpackTar(folder));
    await using file = await open(join(folder, 'saved.snap'));
    const pairs = await all(file.pairs());
    expect(pairs.map(({ key }) => text(key))).toContain('plumless');
    expect(file).toMatchObject({ keys: pairs.length, compactedRevision: file.revision });
    expect((await all(file.changes())).map(({ isCurrent }) => isCurrent)).toEqual(pairs.map(() => true));
    const { details, members } = await verifySnapshot(await openSnapshot(join(folder, 'saved.snap')));
    expect([details, members]).toEqual([{ revision: null, keys: pairs.length }, file.members]);
  });

  test('of another state machine is refused', async () => {
    await expect(open(fileWith(snapshotFile({ stateMachine: 'register' }, [])))).rejects.toMatchObject({
      code: 'E_USAGE',
      message: expect.stringContaining('the state machine register'),
    });
  });

  test('is damaged if a change does not decode, although its checksum fits', async () => {
    const records = kvRecords([['a', '1']]).map((record) =>
      record.key[1] === Table.changes ? { ...record, value: Uint8Array.of(0x0a, 0x7f) } : record,
    );
    await using file = await open(fileWith(snapshotFile({}, [records])));
    await expect(all(file.pairs())).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });

  test('is damaged if it is compacted beyond its last revision', async () => {
    const value = KvRevisions.encode(KvRevisions.create({ revision: 2, compacted: 3 })).finish();
    const records = kvRecords([['a', '1']]).map((record) =>
      record.key[1] === Table.revisions ? { ...record, value } : record,
    );
    await expect(open(fileWith(snapshotFile({}, [records])))).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

describe("etcd's file", () => {
  test.each([
    ['a snapshot', etcdSnapshot],
    ['a compressed snapshot', gzipSync(etcdSnapshot)],
    ["a member's database", memberDatabase()],
  ])('%s has its keys, leases and history', async (_, bytes) => {
    await using file = await open(fileWith(bytes));
    expect(file).toMatchObject({ format: 'etcd', revision: 9, compactedRevision: 3, keys: 91 });
    const [pairs, changes, leases] = [await all(file.pairs()), await all(file.changes()), await all(file.leases())];
    expect(leases).toEqual([{ id: '534418686173544971', ttlSeconds: 100_000 }]);
    expect(pairs.filter(({ lease }) => lease === leases[0]!.id).map(({ key }) => text(key))).toEqual(['leased']);
    const current = changes.filter(({ isCurrent }) => isCurrent).sort((a, b) => Buffer.compare(a.key, b.key));
    expect([pairs.length, pairs.map(plain)]).toEqual([91, current.map(plain)]);
  });

  test('has a deleted key at an earlier revision', async () => {
    await using file = await open(fileWith(etcdSnapshot));
    const versionsAt = async (revision: number) =>
      (await all(file.pairs(only('app/1'), revision))).map((pair) => pair.version);
    expect([await versionsAt(3), await versionsAt(4), await versionsAt(5), await versionsAt(9)]).toEqual([
      [],
      [1],
      [2],
      [],
    ]);
    for (const revision of [2, 10]) {
      const refusal = { code: 'E_NO_REVISION', hint: expect.stringContaining('from 3 to 9') };
      await expect(versionsAt(revision)).rejects.toMatchObject(refusal);
    }
  });
});

test('no key comes from a damaged file, and the file is closed', async () => {
  const database = etcdDatabase();
  const own = snapshotFile({}, [kvRecords([['a', '1']])]);
  const lastLeaf = layoutOf(database).leaves.at(-1)!;
  for (const bytes of [withHash(database.fill(0, lastLeaf, lastLeaf + 16)), own.subarray(0, -1)]) {
    const path = fileWith(bytes);
    await expect(open(path)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    if (canListOpenFiles) expect(openFiles()).not.toContain(path);
  }
});

test.each([
  ['etcd', etcdSnapshot],
  ['raftctl', snapshotFile({}, [kvRecords([['a', '1']])])],
])('the progress of a file of %s stays within its size', async (_, bytes) => {
  const reports: [number, number | undefined][] = [];
  const report = (done: number, total?: number) => void reports.push([done, total]);
  await verifySnapshot(await openSnapshot(fileWith(bytes)), report);
  await using file = await openKeyFile(await openSnapshot(fileWith(bytes)), report);
  await all(file.pairs());
  expect(reports.length).toBeGreaterThan(2);
  expect(reports.filter(([done, total = 0]) => done > total || total > bytes.length)).toEqual([]);
});
