import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { describe, expect, test } from 'vitest';
import { PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { decode, LightReader } from '../../src/wire/index.js';

type Read = (reader: BinaryReader) => unknown;

/** The result or error of both readers for the same bytes. */
function bothRead(bytes: Uint8Array, read: Read) {
  return [new BinaryReader(bytes), new LightReader(bytes)].map((reader) => {
    try {
      return { value: read(reader), pos: reader.pos };
    } catch (error) {
      return { error: String(error) };
    }
  });
}

const written = (write: (writer: BinaryWriter) => BinaryWriter) => write(new BinaryWriter()).finish();

describe('it reads each type of field as the library does', () => {
  const number: Read = (reader) => Number(reader.uint64());
  const cases: [string, Uint8Array, Read][] = [
    ['uint32', written((w) => w.uint32(4_000_000_000)), (r) => r.uint32()],
    ['int32', written((w) => w.int32(-7)), (r) => r.int32()],
    ['int64', written((w) => w.int64(-(2n ** 60n))), (r) => r.int64()],
    ['uint64, small', written((w) => w.uint64(300)), number],
    ['uint64, the largest exact', written((w) => w.uint64(Number.MAX_SAFE_INTEGER)), number],
    ['uint64, the largest', written((w) => w.uint64(2n ** 64n - 1n)), (r) => String(r.uint64())],
    ['bool', written((w) => w.bool(true)), (r) => r.bool()],
    ['double', written((w) => w.double(0.1)), (r) => r.double()],
    ['fixed32', written((w) => w.fixed32(77)), (r) => r.fixed32()],
    ['bytes', written((w) => w.bytes(Uint8Array.of(1, 2))), (r) => [...r.bytes()]],
    ['string, short', written((w) => w.string('green')), (r) => r.string()],
    ['string, long, not ASCII', written((w) => w.string('grün'.repeat(50))), (r) => r.string()],
    ['string that is no UTF-8', Uint8Array.of(2, 0xff, 0xfe), (r) => r.string()],
  ];
  test.each(cases)('%s', (_, bytes, read) => {
    const [library, ours] = bothRead(Buffer.from(bytes), read);
    expect(ours).toEqual(library);
    expect(ours).toHaveProperty('value');
  });

  test.each(cases)('%s, truncated', (_, bytes, read) => {
    const [library, ours] = bothRead(Buffer.from(bytes.subarray(0, bytes.length - 1)), read);
    expect(ours).toEqual(library);
  });
});

test('an unterminated varint is rejected', () => {
  const [library, ours] = bothRead(Buffer.alloc(20, 0xff), (reader) => reader.uint64());
  expect(ours).toEqual(library);
  expect(ours).toHaveProperty('error');
});

test('pass agrees with skip for all wire types', () => {
  const fields = written((w) =>
    w
      .tag(1, 0)
      .uint64(2n ** 63n)
      .tag(2, 1)
      .fixed64(1)
      .tag(3, 2)
      .string('past')
      .tag(4, 5)
      .fixed32(1),
  );
  const reader = new LightReader(Buffer.from(fields));
  const passed: number[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    passed.push(tag >>> 3);
    reader.pass(tag);
  }
  expect(passed).toEqual([1, 2, 3, 4]);
  const cut = new LightReader(Buffer.from(fields.subarray(0, fields.length - 7)));
  cut.pos = fields.length - 10;
  expect(() => cut.pass(2)).toThrow('premature EOF');
});

test('generated decoders accept the reader', () => {
  const request = PutRequest.create({ key: 'colour', value: '"green"', omitPrev: true });
  expect(decode(PutRequest, PutRequest.encode(request).finish())).toEqual(request);
});
