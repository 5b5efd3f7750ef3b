import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { KeyValue } from '../../../src/gen/etcdserverpb/etcd.js';
import { openSnapshot } from '../../../src/input/snapshot-input.js';
import { KeySet } from '../../../src/snapshots/etcd/key-set.js';
import { decodeChange } from '../../../src/snapshots/etcd/records.js';
import { verifySnapshot } from '../../../src/snapshots/readers.js';
import { temporaryFolder } from '../../harness/binary.js';
import { elementsAt, etcdDatabase, etcdSnapshot, layoutOf, PAGE, recordAt, sealMeta, withHash } from './database.js';

const folder = temporaryFolder();
afterAll(() => folder.remove());

async function verify(bytes: Buffer) {
  const path = join(folder.path, 'backup.db');
  writeFileSync(path, bytes);
  return verifySnapshot(await openSnapshot(path));
}

/** Verifies the database after a change, with a hash that fits. */
function verifyChanged(change: (database: Buffer) => unknown) {
  const database = etcdDatabase();
  change(database);
  return verify(withHash(database));
}

const damage = (words = '') => ({ code: 'E_CORRUPT', message: expect.stringContaining(words) });
const sound = etcdDatabase();
const { root, buckets, branch, leaves } = layoutOf(sound);
const [leaf = 0, nextLeaf = 0] = leaves;
const firstOf = (bucket: string) => recordAt(sound, buckets.get(bucket)!.node + 16);
const change = recordAt(sound, leaf + 16);
const pagesOf = (node: number) =>
  Array.from({ length: 1 + sound.readUInt32LE(node + 12) }, (_, at) => node / PAGE + at);
const usedPages = [root, branch, ...leaves].flatMap(pagesOf);

test('a real snapshot has the revision and the keys that etcdutl reports', async () => {
  expect(await verify(etcdSnapshot)).toMatchObject({
    bytes: etcdSnapshot.length,
    details: { revision: 9, keys: 91, compactRevision: 3, leases: 1, clusterVersion: '3.7.0', authEnabled: true },
    members: expect.arrayContaining([
      expect.objectContaining({ name: 'infra1', role: 'voter' }),
      expect.objectContaining({ name: null, role: 'learner' }),
    ]),
    checked: ['the SHA-256', `the ${usedPages.length + 2} pages in use`, expect.stringMatching(/^\d+ records$/)],
    notChecked: [{ check: 'the bytes of keys and values' }],
  });
});

test("a member's database has no hash and spare pages, and the result says so", async () => {
  const { checked, notChecked, details } = await verify(Buffer.concat([sound, Buffer.alloc(8 * PAGE)]));
  expect([details['keys'], notChecked[0]?.check]).toEqual([91, 'the SHA-256']);
  expect(checked).not.toContain('the SHA-256');
});

test.each<[string, string, (database: Buffer) => unknown]>([
  ['the first meta page', 'meta page 0 is invalid', (db) => db.writeUInt8(99, 56)],
  ['the second meta page', 'meta page 1 is invalid', (db) => db.fill(0, PAGE, 2 * PAGE)],
  ['the id of a page', 'has the id 0', (db) => db.fill(0, leaf, leaf + PAGE)],
  ['the type of a page', 'is not a branch or a leaf', (db) => db.writeUInt16LE(16, leaf + 8)],
  ['the count of a page', 'wrong position or size', (db) => db.writeUInt16LE(1, branch + 10)],
  ['a count beyond its page', 'too small for its elements', (db) => db.writeUInt16LE(60_000, leaf + 10)],
  ['a leaf without records', 'is empty', (db) => db.writeUInt16LE(0, leaf + 10)],
  ['an overflow beyond the file', 'overflows the database', (db) => db.writeUInt32LE(2 ** 32 - 1, leaf + 12)],
  ['a value beyond its page', 'too small for its content', (db) => db.writeUInt32LE(2 ** 31, leaf + 16 + 12)],
  ['a child beyond the file', 'holds no data', (db) => db.writeBigUInt64LE(2n ** 63n, branch + 16 + 8)],
  ['a cycle', 'is used twice', (db) => db.writeUInt32LE(branch / PAGE, branch + 16 + 8)],
  ['a leaf with two parents', 'is used twice', (db) => db.writeUInt32LE(leaf / PAGE, branch + 32 + 8)],
  ["a leaf above its parent's range", 'out of order', (db) => db.writeUInt32LE(nextLeaf / PAGE, branch + 16 + 8)],
  [
    "a leaf below its parent's range",
    'out of order',
    (db) => db.writeUInt8(1, branch + 16 + db.readUInt32LE(branch + 16) + 16),
  ],
  ['the order in a leaf', 'out of order', (db) => db.writeUInt8(0, recordAt(db, leaf + 48).key + 16)],
  ['a bucket inside a bucket', 'wrong flags', (db) => db.writeUInt32LE(1, leaf + 16)],
  ['an inline bucket', 'inline bucket is not a leaf', (db) => db.writeUInt16LE(1, buckets.get('lease')!.node + 8)],
  ['the name of a bucket', 'lacks the bucket key', (db) => db.write('z', buckets.get('key')!.header - 1)],
  ['a zeroed record', 'bucket key does not decode', (db) => db.fill(0, change.value, change.value + 4)],
  ['the type of a field', 'a field has a wrong type', (db) => db.writeUInt8(0x08, change.value)],
  [
    'the revision in a record',
    'another revision',
    (db) => db.writeUInt8(7, db.indexOf('1803', change.value, 'hex') + 1),
  ],
  ['a lease', 'bucket lease does not decode', (db) => db.writeUInt8(1, firstOf('lease').key)],
  ['a member', 'bucket members does not decode', (db) => db.write('[', firstOf('members').value)],
  ['a user', 'bucket authUsers does not decode', (db) => db.write('b', firstOf('authUsers').key)],
  ['a role', 'bucket authRoles does not decode', (db) => db.writeUInt8(0, firstOf('authRoles').value + 10)],
  ['the version', 'bucket cluster does not decode', (db) => db.write('x', firstOf('cluster').value)],
])('damage to %s is found although the hash fits', async (_, words, damaging) => {
  await expect(verifyChanged(damaging)).rejects.toMatchObject(damage(words));
});

test.each([1, 480, 512, PAGE - 32, PAGE])('%i bytes after the hash are damage', async (bytes) => {
  await expect(verify(Buffer.concat([etcdSnapshot, Buffer.alloc(bytes)]))).rejects.toMatchObject(damage());
});

test('the meta page with the later transaction counts', async () => {
  const verifyWithTxId = (txId: bigint) =>
    verifyChanged((db) => {
      db.writeUInt32LE(1, PAGE + 32);
      db.writeBigUInt64LE(txId, PAGE + 64);
      sealMeta(db);
    });
  await expect(verifyWithTxId(0n)).resolves.toMatchObject({ format: 'etcd' });
  await expect(verifyWithTxId(1000n)).rejects.toMatchObject(damage('refers to page 1'));
});

test('records of an unknown type are listed as not checked', async () => {
  const { notChecked } = await verifyChanged((db) => db.write('x', buckets.get('lease')!.header - 1));
  expect(notChecked).toContainEqual({ check: '1 record', reason: 'their type is not known' });
});

test("another program's database is named, and not called damaged", async () => {
  const database = etcdDatabase();
  for (const name of ['key', 'meta']) database.write('z', buckets.get(name)!.header - 1);
  await expect(verify(database)).rejects.toMatchObject({
    code: 'E_USAGE',
    message: expect.stringMatching("not etcd's"),
  });
});

test('a revision without a key, as a restore with a bump leaves it, is sound', () => {
  const record = { key: Buffer.from('000000003b9aca095f0000000000000000', 'hex'), value: Buffer.alloc(0) };
  expect(decodeChange({ ...record, valueAt: 0 })).toMatchObject({ key: Buffer.alloc(0), modRevision: 1_000_000_009 });
});

describe('a record of a key', () => {
  const key = Buffer.from('00000000000000095f0000000000000000', 'hex');
  const decode = (value: Uint8Array) => decodeChange({ key, value: Buffer.from(value), valueAt: 0 });

  test('decodes as the generated codec has encoded it, and says where its value is', () => {
    const pair = fc.record({
      key: fc.uint8Array({ minLength: 1 }).map((bytes) => Buffer.from(bytes)),
      value: fc.uint8Array({ minLength: 1, maxLength: 300, size: 'max' }).map((bytes) => Buffer.from(bytes)),
      createRevision: fc.integer({ min: 1, max: 9 }),
      modRevision: fc.constant(9),
      version: fc.maxSafeNat().filter(Boolean),
      lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String),
    });
    const property = fc.property(pair, (expected) => {
      const encoded = Buffer.from(KeyValue.encode(expected).finish());
      const { valueAt = 0, ...decoded } = decode(encoded);
      expect(decoded).toEqual({ ...expected });
      expect(encoded.subarray(valueAt, valueAt + expected.value.length)).toEqual(expected.value);
    });
    return fc.assert(property);
  });

  const sound = '0a0161100918092001';

  test.each(['3801', '3a0100', '3d00000000', '390000000000000000'])('may have the unknown field %s', (hex) => {
    expect(decode(Buffer.from(sound + hex, 'hex'))).toMatchObject({ version: 1 });
  });

  test.each([
    ['38', 'does not end'],
    [`38${'ff'.repeat(10)}01`, 'does not end'],
    ['2a0500', 'longer than its record'],
    [`2a${'ff'.repeat(9)}01`, 'longer than its record'],
    ['3b', 'wrong type'],
    ['0000', 'has no number'],
    [`20${'ff'.repeat(9)}01`, 'version is impossible'],
  ])('must not end with %s', (hex, words) => expect(() => decode(Buffer.from(sound + hex, 'hex'))).toThrow(words));
});

describe('a stored free list', () => {
  const unused = Array.from({ length: sound.length / PAGE - 2 }, (_, at) => at + 2).filter(
    (id) => !usedPages.includes(id),
  );
  const [listPage = 0, ...free] = unused;
  const verifyWith = (ids: number[], count = ids.length) =>
    verifyChanged((db) => {
      const at = listPage * PAGE;
      db.fill(0, at, at + PAGE).writeUInt32LE(listPage, at);
      db.writeUInt16LE(16, at + 8);
      db.writeUInt16LE(count, at + 10);
      for (const [place, id] of ids.entries()) db.writeUInt32LE(id, at + 16 + place * 8);
      db.writeBigUInt64LE(BigInt(listPage), 48);
      sealMeta(db);
    });

  test('is read in its short and its long form', async () => {
    await expect(verifyWith(free)).resolves.toMatchObject({ details: { keys: 91 } });
    await expect(verifyWith([free.length, ...free], 0xffff)).resolves.toMatchObject({ details: { keys: 91 } });
  });

  test('must name exactly the pages that are not in use', async () => {
    await expect(verifyWith(free.slice(1))).rejects.toMatchObject(damage('are free'));
    for (const id of [leaf / PAGE, 1, 1000]) {
      await expect(verifyWith([id, ...free.slice(1)])).rejects.toMatchObject(damage(`wrongly names page ${id}`));
    }
  });
});

test('a file of a big-endian machine has the same content', async () => {
  const swapped = await verifyChanged((db) => {
    const swap = (at: number, ...sizes: number[]) =>
      sizes.reduce((from, size) => from + db.subarray(from, from + size).reverse().length, at);
    for (const at of [0, PAGE]) swap(at, 8, 2, 2, 4, 4, 4, 4, 4, 8, 8, 8, 8, 8);
    for (const { header } of buckets.values()) swap(header, 8, 8);
    for (const node of [root, ...leaves, ...buckets.values().map((bucket) => bucket.node)]) {
      swap(node, 8, 2, 2, 4);
      for (const at of elementsAt(sound, node)) swap(at, 4, 4, ...(node === branch ? [8] : [4, 4]));
    }
    sealMeta(db, 'writeBigUInt64BE');
  });
  expect(swapped.details).toEqual((await verify(etcdSnapshot)).details);
});

describe('with seeded damage', () => {
  const holds = <Values extends [unknown, ...unknown[]]>(property: fc.Property<Values>) =>
    fc.assert(property, { numRuns: 200 });
  const place = fc.noBias(fc.nat(etcdSnapshot.length - 1));
  const usedPlace = fc
    .tuple(fc.constantFrom(...usedPages), fc.noBias(fc.nat(PAGE - 1)))
    .map(([id, at]) => id * PAGE + at);
  const flip = (bytes: Buffer, at: number, bit: number) => bytes.fill(bytes[at]! ^ (1 << bit), at, at + 1);

  test('any flipped bit after the hash was made is found', () =>
    holds(
      fc.asyncProperty(place, fc.nat(7), async (at, bit) => {
        await expect(verify(flip(Buffer.from(etcdSnapshot), at, bit))).rejects.toMatchObject(damage());
      }),
    ));

  test('a database that is cut anywhere is damaged, with or without a new hash', () =>
    holds(
      fc.asyncProperty(
        fc.oneof(
          fc.nat(sound.length - 1),
          fc.nat(sound.length / PAGE - 1).map((id) => id * PAGE),
        ),
        async (length) => {
          const cut = sound.subarray(0, length);
          for (const file of [cut, withHash(cut)]) await expect(verify(file)).rejects.toMatchObject(damage());
        },
      ),
    ));

  test('a zeroed range that includes the start of a node is found', () =>
    holds(
      fc.asyncProperty(
        fc.constantFrom(root, branch, ...leaves),
        fc.nat(2 * PAGE),
        fc.nat(2 * PAGE),
        async (at, before, after) => {
          const zeroed = verifyChanged((db) => db.fill(0, at - before, Math.min(db.length, at + 1 + after)));
          await expect(zeroed).rejects.toMatchObject(damage());
        },
      ),
    ));

  test('a flipped bit under a new hash is found, or loses no record', async () => {
    const { checked } = await verify(etcdSnapshot);
    await holds(
      fc.asyncProperty(usedPlace, fc.nat(7), (at, bit) =>
        verifyChanged((db) => flip(db, at, bit)).then(
          (result) => void expect(result.notChecked.length > 1 || result.checked[2] === checked[2]).toBe(true),
          (error) => void expect(error).toMatchObject(damage()),
        ),
      ),
    );
  });
});

test('the set of keys counts like a Set, also after it has grown', async () => {
  const [keys, model] = [new KeySet(), new Set<string>()];
  const steps = await fc.sample(fc.tuple(fc.noBias(fc.nat(20_000)), fc.boolean()), { numRuns: 50_000 });
  for (const [number, exists] of steps) {
    keys.set(Buffer.from(`key/${number}`), exists);
    model[exists ? 'add' : 'delete'](`key/${number}`);
  }
  expect(keys.size).toBe(model.size);
});
