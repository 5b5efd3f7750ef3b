import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { header, PageType } from '../../../src/snapshots/etcd/bolt-layout.js';
import { temporaryFolder } from '../../harness/binary.js';
import { comparable, readStore, writeEtcdFile, written } from './stores.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());
const path = join(folder.path, 'etcd.db');

test.each([1, 2, 3, 4, 5, 6, 7, 8])('the reader finds the keys and leases of a random store: seed %i', async (seed) => {
  const random = seededRandom(seed);
  const below = (bound: number) => Math.floor(random() * bound);
  const leases = ['1', '9223372036854775807', '-9223372036854775808', '-1'].map((id) => ({
    id,
    ttlSeconds: 1 + below(9e9),
  }));
  let revision = 2 + below(2 ** 50);
  const changes = Array.from({ length: below(800) }, (_, at) => {
    revision += below(2);
    const value = Buffer.alloc(below([1, 300, 5000, 40_000][below(4)]!), at);
    const more = { value, createRevision: 2, version: 1 + below(revision), lease: leases[below(8)]?.id ?? '0' };
    return written(Buffer.of(below(256), at >> 8, at), revision, more);
  });
  revision += below(2);
  await writeEtcdFile(path, { revision, leases, changes });
  expect(await readStore(path)).toEqual({
    revision,
    compactedRevision: revision,
    leases,
    changes: changes.map(comparable),
  });
});

test('of the history, only the deletions of the last revision stay', async () => {
  const deleted = (key: string, at: number) =>
    written(key, at, { value: Buffer.alloc(0), createRevision: 0, version: 0, isCurrent: false });
  const old = ['a', 'b', 'c'].map((key) => written(key, 2, { isCurrent: false }));
  const kept = [written('a', 4, { createRevision: 2, version: 2 }), deleted('c', 4)];
  await writeEtcdFile(path, { revision: 4, leases: [], changes: [...old, deleted('b', 3), ...kept] });
  expect((await readStore(path)).changes).toEqual(kept.map(comparable));
});

test('a store without writes is not compacted', async () => {
  await writeEtcdFile(path, { revision: 1, leases: [], changes: [] });
  expect(await readStore(path)).toEqual({ revision: 1, compactedRevision: 0, leases: [], changes: [] });
});

// A branch has room for 496 children, and each of these values fills a leaf.
test.each([
  [496, [496]],
  [497, [495, 2, 2]],
  [498, [495, 3, 2]],
])('no branch of a tree with %i leaves has only one child, at which bbolt would panic', async (count, children) => {
  const value = Buffer.alloc(8200);
  const changes = Array.from({ length: count }, (_, at) => written(`${at}`, at + 2, { value }));
  await writeEtcdFile(path, { revision: count + 1, leases: [], changes });
  expect((await readStore(path)).changes).toHaveLength(count);
  const [file, found] = [readFileSync(path), [] as number[]];
  for (let at = 0; at < file.length - 32; at += 4096 * (1 + file.readUInt32LE(at + header.overflow))) {
    if (file.readUInt16LE(at + header.type) === PageType.branch) found.push(file.readUInt16LE(at + header.count));
  }
  expect(found).toEqual(children);
});
