import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Event_EventType, type KeyValue, WatchResponse } from '../../src/gen/etcdserverpb/etcd.js';
import { encodeEvent } from '../../src/kv/watches/events.js';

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
const event = fc.record({
  type: fc.constantFrom(Event_EventType.PUT, Event_EventType.DELETE),
  kv: pair,
  prevKv: fc.option(pair, { nil: undefined }),
});
const hex = (encoded: Uint8Array) => Buffer.from(encoded).toString('hex');

it('encodes events that join into the response of the generated code', async () => {
  const property = fc.property(fc.array(event), (events) => {
    const whole = WatchResponse.encode({ ...WatchResponse.create(), events }).finish();
    expect(hex(Buffer.concat(events.map(encodeEvent)))).toBe(hex(whole));
  });
  await fc.assert(property);
});
