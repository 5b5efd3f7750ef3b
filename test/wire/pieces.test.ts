import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Entry } from '../../src/gen/raft/v1/raft.js';
import { buffersOf, copyBytes, crc32Of, encodeSharing, joined, Pieces, SharingReader } from '../../src/wire/index.js';
import { SHARED_BYTES_MIN } from '../../src/wire/pieces.js';

test('pieces have the length, the bytes and the checksum of the whole, even if some are empty', async () => {
  const property = fc.property(fc.array(fc.uint8Array()), (buffers) => {
    const [pieces, whole] = [new Pieces(buffers), Buffer.concat([Buffer.of(7), ...buffers])];
    const target = Buffer.alloc(1 + pieces.length, 7);
    expect(copyBytes(pieces, target, 1)).toBe(whole.length);
    expect(target).toEqual(whole);
    expect(joined(pieces)).toEqual(whole.subarray(1));
    expect(crc32Of(pieces, crc32(Buffer.of(7)))).toBe(crc32(whole));
  });
  await fc.assert(property);
});

test.each([
  [SHARED_BYTES_MIN - 1, 'copied'],
  [SHARED_BYTES_MIN, 'shared'],
])('a field of %d bytes is %s, and the message has its usual encoding', (length, fate) => {
  const entry = { ...Entry.create(), index: 2 ** 40, data: randomBytes(length), context: randomBytes(20) };
  const encoded = encodeSharing(Entry, entry, entry.data);
  expect(buffersOf(encoded).includes(entry.data)).toBe(fate === 'shared');
  expect(Buffer.compare(joined(encoded), Entry.encode(entry).finish())).toBe(0);
});

test.each([
  ['a byte order mark', 'shared', [0xef, 0xbb, 0xbf]],
  ['an emoji', 'shared', [0xf0, 0x9f, 0x8c, 0x8d]],
  ['an invalid byte', 'encoded again', [0xff]],
  ['half of a surrogate pair', 'encoded again', [0xed, 0xa0, 0x80]],
])('a large string that begins with %s is %s, so that all versions store the same bytes', (_, fate, start) => {
  const value = Buffer.concat([Buffer.from(start), Buffer.alloc(SHARED_BYTES_MIN, 'x')]);
  const input = new BinaryWriter().bytes(value).string('next').finish();
  const reader = new SharingReader(input);
  const [text, next] = [reader.string(), reader.string()];
  expect(Buffer.compare(reader.bytesOf(text), Buffer.from(text))).toBe(0);
  expect(reader.bytesOf(text).buffer === input.buffer).toBe(fate === 'shared');
  expect(reader.bytesOf(next)).toEqual(Buffer.from('next'));
});
