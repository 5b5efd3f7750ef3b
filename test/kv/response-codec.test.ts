import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  Event_EventType,
  type KeyValue,
  RangeResponse,
  RangeStreamResponse,
  WatchResponse,
} from '../../src/gen/etcdserverpb/etcd.js';
import { headerOf } from '../../src/kv/machine/index.js';
import { encodeEvent, encodeRange, encodeRangeChunk } from '../../src/kv/response-codec.js';

const number = fc.oneof(fc.nat(300), fc.maxSafeNat());
const bytes = fc.uint8Array({ maxLength: 300, size: 'max' });
const pair = fc.record<KeyValue>({
  key: bytes,
  createRevision: number,
  modRevision: number,
  version: number,
  value: bytes,
  lease: fc.oneof(fc.constant(0n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)).map(String),
});
const response = fc.record({ header: number.map(headerOf), kvs: fc.array(pair), more: fc.boolean(), count: number });
const event = fc.record({
  type: fc.constantFrom(Event_EventType.PUT, Event_EventType.DELETE),
  kv: pair,
  prevKv: fc.option(pair, { nil: undefined }),
});
const hex = (encoded: Uint8Array) => Buffer.from(encoded).toString('hex');

it('encodes a range as the generated code does', async () => {
  const property = fc.property(response, (one) => {
    expect(hex(encodeRange(one))).toBe(hex(RangeResponse.encode(one).finish()));
    const chunk = { rangeResponse: one };
    expect(hex(encodeRangeChunk(chunk))).toBe(hex(RangeStreamResponse.encode(chunk).finish()));
  });
  await fc.assert(property);
});

it('encodes events that join into the response of the generated code', async () => {
  const property = fc.property(fc.array(event), (events) => {
    const whole = WatchResponse.encode({ ...WatchResponse.create(), events }).finish();
    expect(hex(Buffer.concat(events.map(encodeEvent)))).toBe(hex(whole));
  });
  await fc.assert(property);
});
