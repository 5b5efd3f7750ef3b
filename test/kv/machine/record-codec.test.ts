import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { KvChange, KvPosition, KvRevisions, KvVersion } from '../../../src/gen/raftctl/v1/store.js';
import {
  type Change,
  decodeChange,
  decodeRevisions,
  decodeVersion,
  encodeChange,
  encodePosition,
  encodeRevisions,
  encodeVersion,
} from '../../../src/kv/machine/record-codec.js';
import { joined, SHARED_BYTES_MIN } from '../../../src/wire/index.js';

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

it('encodes changes and versions as the generated code does, and later records leave them intact', async () => {
  const length = fc.oneof(fc.nat(300), fc.integer({ min: SHARED_BYTES_MIN - 2, max: SHARED_BYTES_MIN + 2 }));
  const sized = fc
    .tuple(change, length, fc.oneof(length, fc.constant(70_000)))
    .map(([stored, valueBytes, keyBytes]) => ({
      ...stored,
      key: Buffer.alloc(keyBytes, stored.key),
      value: Buffer.alloc(valueBytes, valueBytes),
      oldJson: undefined,
    }));
  const property = fc.property(fc.array(sized), (changes) => {
    for (const { stored, change, version } of changes.map((stored) => ({
      stored,
      ...encodeChange(stored as Change),
    }))) {
      expect(Buffer.compare(joined(change), KvChange.encode(stored).finish())).toBe(0);
      expect(version).toEqual(KvVersion.encode(stored.at as KvVersion).finish());
    }
  });
  await fc.assert(property);
});

it('encodes a version and its position as the generated code does', async () => {
  const property = fc.property(version, (at) => {
    expect(encodeVersion(at)).toEqual(KvVersion.encode(at).finish());
    expect(encodePosition(at)).toEqual(KvPosition.encode(at).finish());
  });
  await fc.assert(property);
});

it('encodes and decodes the counters as the generated code does', async () => {
  const sweepNext = fc.option(fc.record(position), { nil: undefined });
  const counters = fc.record({ revision: number, compacted: number, leaseChanges: number, swept: number, sweepNext });
  const property = fc.property(counters, (revisions) => {
    const bytes = KvRevisions.encode(revisions).finish();
    expect(encodeRevisions(revisions)).toEqual(bytes);
    expect(decodeRevisions(bytes)).toEqual(revisions);
  });
  await fc.assert(property);
});
