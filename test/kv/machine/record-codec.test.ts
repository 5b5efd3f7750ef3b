import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { KvChange, KvVersion } from '../../../src/gen/raftctl/v1/store.js';
import { decodeChange, decodeVersion } from '../../../src/kv/machine/record-codec.js';

const number = fc.oneof(fc.nat(300), fc.maxSafeNat());
const position = { revision: number, sub: fc.nat() };
const version = fc.record<KvVersion>({
  ...position,
  createRevision: number,
  version: number,
  lease: fc.oneof(fc.constant(0n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)).map(String),
  index: number,
  valueBytes: fc.nat(),
});
const change = fc.record<Required<KvChange>>({
  key: fc.uint8Array({ minLength: 1 }),
  at: version,
  prev: fc.option(fc.record(position), { nil: undefined }),
  value: fc.uint8Array({ maxLength: 300, size: 'max' }),
  oldJson: fc.option(fc.string(), { nil: undefined }),
});

it('decodes each version that the generated code encodes', async () => {
  await fc.assert(fc.property(version, (at) => void expect(decodeVersion(KvVersion.encode(at).finish())).toEqual(at)));
});

it('refuses a change that is cut short', () => {
  expect(() => decodeChange(Uint8Array.of(0x12, 0xff, 0xff, 0xff, 0x7f))).toThrow('within its record');
});

it('decodes each change that the generated code encodes', async () => {
  const property = fc.property(change, (stored) => {
    expect(decodeChange(KvChange.encode(stored).finish())).toEqual({ ...stored, oldJson: undefined });
  });
  await fc.assert(property);
});
