import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type KeyValue, RangeResponse } from '../../../src/gen/etcdserverpb/etcd.js';
import { headerOf } from '../../../src/kv/machine/index.js';
import { encodeRange } from '../../../src/server/etcd/range-codec.js';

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

it('encodes each response as the generated code does', async () => {
  const property = fc.property(response, (one) => {
    expect(encodeRange(one).toString('hex')).toBe(Buffer.from(RangeResponse.encode(one).finish()).toString('hex'));
  });
  await fc.assert(property);
});
