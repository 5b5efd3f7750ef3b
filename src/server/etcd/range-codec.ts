import { KeyValue, RangeResponse } from '../../gen/etcdserverpb/etcd.js';
import { copyBytes, encode, fieldBytes, fieldHeadBytes, writeFieldHead } from '../../wire/index.js';

/** Field number and wire type of `RangeResponse.kvs`, and of the fields of `KeyValue`. */
const Tag = { kvs: 0x12, key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a } as const;
const NOTHING = new Uint8Array();

/** Gives the bytes of the generated encoder, but copies each key and value only once, into a buffer of the right size. */
export function encodeRange({ header, kvs, more, count }: RangeResponse): Buffer {
  const head = encode(RangeResponse, { header, kvs: [], more: false, count: 0 });
  const tail = encode(RangeResponse, { kvs: [], more, count });
  const pairs = kvs.map(measured);
  const target = Buffer.allocUnsafe(
    pairs.reduce((sum, { bytes }) => sum + fieldBytes(bytes), head.length + tail.length),
  );
  let at = copyBytes(head, target, 0);
  for (const { pair, lease, bytes } of pairs) {
    at = writeFieldHead(target, at, Tag.kvs, bytes);
    at = copyBytes(pair.key, target, writeNumber(target, at, Tag.key, pair.key.length));
    at = writeNumber(target, at, Tag.createRevision, pair.createRevision);
    at = writeNumber(target, at, Tag.modRevision, pair.modRevision);
    at = writeNumber(target, at, Tag.version, pair.version);
    at = copyBytes(pair.value, target, writeNumber(target, at, Tag.value, pair.value.length));
    if (lease.length > 0) at = copyBytes(lease, target, at);
  }
  copyBytes(tail, target, at);
  return target;
}

/** A pair, with its encoded size. The id of a lease may need all 64 bits, so the generated code encodes it. */
function measured(pair: KeyValue) {
  const { key, createRevision, modRevision, version, value } = pair;
  const lease = pair.lease === '0' ? NOTHING : encode(KeyValue, KeyValue.create({ lease: pair.lease }));
  const lengths = numberBytes(key.length) + numberBytes(value.length);
  const numbers = numberBytes(createRevision) + numberBytes(modRevision) + numberBytes(version);
  return { pair, lease, bytes: lengths + numbers + key.length + value.length + lease.length };
}

/** Writes a tag and a number or a length. A field that is 0 or empty is left out. */
function writeNumber(target: Buffer, at: number, tag: number, number: number): number {
  return number === 0 ? at : writeFieldHead(target, at, tag, number);
}

function numberBytes(number: number): number {
  return number === 0 ? 0 : fieldHeadBytes(number);
}
