import { hash } from 'node:crypto';
import { Readable } from 'node:stream';
import { createGzip, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { recogniseSnapshot } from '../../../src/input/snapshot-input.js';
import { verifySnapshot } from '../../../src/snapshots/readers.js';
import { type Entries, entriesOf, tarOf } from './archive-bytes.js';

const read = async (stream: Readable) => verifySnapshot(await recogniseSnapshot('x', stream[Symbol.asyncIterator]()));
const verify = (...chunks: Buffer[]) => read(Readable.from(chunks));
const damage = (words = '') => ({ code: 'E_CORRUPT', message: expect.stringContaining(words) });

const entries = entriesOf('a secret');
const [meta, state, sums] = entries as [Entries[0], Entries[0], Entries[0]];
const tar = await tarOf(entries);
const archive = gzipSync(tar);

test('size and hash are those of the saved file, also inside a second gzip', async () => {
  const verified = await verify(archive);
  expect(verified).toMatchObject({ format: 'hashicorp', index: 44, term: 3, details: { stateBytes: 8 } });
  expect(verified).toMatchObject({ bytes: archive.length, sha256: hash('sha256', archive) });
  expect(verified.members?.map(({ id, role }) => `${id} ${role}`)).toEqual(['v1 voter', 'v2 learner']);
  expect(JSON.stringify(verified)).not.toContain('secret');
  expect(await verify(gzipSync(archive))).toEqual(verified);
});

test("Vault's sealed sums are listed as not checked", async () => {
  const { notChecked } = await verify(gzipSync(await tarOf([...entries, ['SHA256SUMS.sealed', 'x']])));
  expect(notChecked.map(({ check }) => check)).toEqual(['the records in state.bin', 'SHA256SUMS.sealed']);
});

test('a state that is larger than the limit of the other entries is read', async () => {
  const large = gzipSync(await tarOf(entriesOf(Buffer.alloc(40 * 1024 * 1024))), { level: 1 });
  expect(await verify(large)).toMatchObject({ details: { stateBytes: 40 * 1024 * 1024 } });
});

test.each<[string, Entries]>([
  ['state.bin does not match', [meta, ['state.bin', 'A secret'], sums]],
  ['meta.json does not match', [entriesOf('a secret', { Index: 45 })[0]!, state, sums]],
  ['state.bin has the wrong size', entriesOf('a secret', { Size: 9 })],
  ['meta.json does not decode', entriesOf('', { Index: -1 })],
  ['meta.json does not decode', entriesOf('', { Configuration: { Servers: [null] } })],
  ['meta.json has the wrong size', entriesOf('', { Padding: ' '.repeat(2 ** 20) })],
  ['SHA256SUMS.sealed has the wrong size', [...entries, ['SHA256SUMS.sealed', '']]],
  ['lacks state.bin', [meta, sums]],
  ['lacks SHA256SUMS', [meta, state]],
  ['lists further files', [meta, state, ['SHA256SUMS', `${sums[1]}00  other\n`]]],
  ['unexpected entry "state.bin"', [meta, state, state, sums]],
  ['unexpected entry "../other"', [...entries, ['../other', 'x']]],
])('it is damaged if %s', async (words, wrong) => {
  await expect(verify(gzipSync(await tarOf(wrong)))).rejects.toMatchObject(damage(words));
});

test('it is damaged if its tar is cut short, or bytes follow the tar or the gzip', async () => {
  for (const length of [1024, 1540, tar.length - 1024, tar.length - 1]) {
    await expect(verify(gzipSync(tar.subarray(0, length)))).rejects.toMatchObject(damage());
  }
  for (const more of [Buffer.from('more'), archive]) {
    await expect(verify(gzipSync(Buffer.concat([tar, more])))).rejects.toMatchObject(damage());
    await expect(verify(archive, more)).rejects.toMatchObject(damage());
  }
});

test('endless zeros after the entries are not unpacked to their end', async () => {
  function* endless() {
    for (yield tar; ;) yield Buffer.alloc(1024 * 1024);
  }
  const bomb = Readable.from(endless()).compose(createGzip({ level: 1 }));
  await expect(read(bomb)).rejects.toMatchObject(damage('larger than its entries'));
});

test('a file that is cut anywhere, or has a flipped bit in its data, is refused', async () => {
  const gzipHeaderBytes = 10;
  await fc.assert(
    fc.asyncProperty(fc.integer({ min: gzipHeaderBytes, max: archive.length - 1 }), async (at) => {
      await expect(verify(archive.subarray(0, at))).rejects.toMatchObject(damage());
      const flipped = Buffer.from(archive).fill(archive[at]! ^ 1, at, at + 1);
      await expect(verify(flipped)).rejects.toMatchObject(damage());
    }),
    { numRuns: 200 },
  );
});
