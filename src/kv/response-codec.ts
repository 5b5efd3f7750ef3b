/**
 * Encoders for the responses that hold many pairs. They give the bytes of the generated code, but copy each key and
 * value only once, into a buffer of the right size.
 */
import { type Event, KeyValue, RangeResponse, type RangeStreamResponse } from '../gen/etcdserverpb/etcd.js';
import { copyBytes, encode, fieldBytes, fieldHeadBytes, writeFieldHead } from '../wire/index.js';

/** Field numbers and wire types. */
const PairTag = { key: 0x0a, createRevision: 0x10, modRevision: 0x18, version: 0x20, value: 0x2a } as const;
const EventTag = { type: 0x08, kv: 0x12, prevKv: 0x1a } as const;
const RANGE_KVS_TAG = 0x12;
const STREAM_RANGE_TAG = 0x0a;
const WATCH_EVENTS_TAG = 0x5a;
const NOTHING = new Uint8Array();

export function encodeRange({ header, kvs, more, count }: RangeResponse): Buffer {
  const head = encode(RangeResponse, { header, kvs: [], more: false, count: 0 });
  const tail = encode(RangeResponse, { kvs: [], more, count });
  const pairs = kvs.map(measured);
  const target = Buffer.allocUnsafe(
    pairs.reduce((sum, { bytes }) => sum + fieldBytes(bytes), head.length + tail.length),
  );
  let at = copyBytes(head, target, 0);
  for (const pair of pairs) at = writePair(target, at, RANGE_KVS_TAG, pair);
  copyBytes(tail, target, at);
  return target;
}

export function encodeRangeChunk({ rangeResponse }: RangeStreamResponse): Buffer {
  if (rangeResponse === undefined) return Buffer.alloc(0);
  const range = encodeRange(rangeResponse);
  const target = Buffer.allocUnsafe(fieldBytes(range.length));
  copyBytes(range, target, writeFieldHead(target, 0, STREAM_RANGE_TAG, range.length));
  return target;
}

/** Encodes a `WatchResponse` with only this event. Joined, such responses encode one with all their events. */
export function encodeEvent({ type, kv, prevKv }: Event & { readonly kv: KeyValue }): Buffer {
  const pair = measured(kv);
  const prev = prevKv && measured(prevKv);
  const bytes = numberBytes(type) + fieldBytes(pair.bytes) + (prev ? fieldBytes(prev.bytes) : 0);
  const target = Buffer.allocUnsafe(fieldBytes(bytes));
  let at = writeFieldHead(target, 0, WATCH_EVENTS_TAG, bytes);
  at = writeNumber(target, at, EventTag.type, type);
  at = writePair(target, at, EventTag.kv, pair);
  if (prev) writePair(target, at, EventTag.prevKv, prev);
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

/** Writes a field that holds a pair. Returns the offset after it. */
function writePair(target: Buffer, start: number, tag: number, { pair, lease, bytes }: ReturnType<typeof measured>) {
  let at = writeFieldHead(target, start, tag, bytes);
  at = copyBytes(pair.key, target, writeNumber(target, at, PairTag.key, pair.key.length));
  at = writeNumber(target, at, PairTag.createRevision, pair.createRevision);
  at = writeNumber(target, at, PairTag.modRevision, pair.modRevision);
  at = writeNumber(target, at, PairTag.version, pair.version);
  at = copyBytes(pair.value, target, writeNumber(target, at, PairTag.value, pair.value.length));
  return lease.length > 0 ? copyBytes(lease, target, at) : at;
}

/** Writes a tag and a number or a length. A field that is 0 or empty is left out. */
function writeNumber(target: Buffer, at: number, tag: number, number: number): number {
  return number === 0 ? at : writeFieldHead(target, at, tag, number);
}

function numberBytes(number: number): number {
  return number === 0 ? 0 : fieldHeadBytes(number);
}
