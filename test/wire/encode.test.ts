import { expect, test } from 'vitest';
import { KvRecord } from '../../src/gen/raftctl/v1/kv.js';
import { encode, entryMemory, stateMemory } from '../../src/wire/index.js';

const record = (value: string) => ({ value, version: 1, modifiedIndex: 7 });

test.each([1, 20, 62, 200, 5000])(
  'a value of %d bytes encodes as in the generated code, and later messages do not overwrite it',
  (bytes) => {
    const first = encode(KvRecord, record('a'.repeat(bytes)));
    for (const other of ['b', 'c']) encode(KvRecord, record(other.repeat(bytes)));
    expect([...first]).toEqual([...KvRecord.encode(record('a'.repeat(bytes))).finish()]);
  },
);

test('encoded messages share pooled memory', () => {
  const [first, second] = [1, 2].map(() => encode(KvRecord, record('a'.repeat(200))));
  expect(first?.buffer.byteLength).toBeGreaterThan(200 * 2);
  expect(second?.buffer.byteLength).toBeGreaterThan(200 * 2);
});

test('long-lived data shares no slab with short-lived data', () => {
  const memories = [undefined, entryMemory, stateMemory].map(
    (memory) => encode(KvRecord, record('a'.repeat(200)), memory).buffer,
  );
  expect(new Set(memories).size).toBe(3);
  // Earlier tests have used a part of the slab, so it may end between two of these messages.
  const slabs = [1, 2, 3].map(() => encode(KvRecord, record('a'.repeat(200)), entryMemory).buffer);
  expect(new Set(slabs).size).toBeLessThan(3);
  expect(encode(KvRecord, record('a'.repeat(5000)), entryMemory).buffer.byteLength).toBeLessThan(6000);
});

test('a failed encoding leaves no bytes in the next message', () => {
  const unreadable = { ...record('a'.repeat(100)), version: Number.NaN };
  expect(() => encode(KvRecord, unreadable)).toThrow();
  expect(KvRecord.decode(encode(KvRecord, record('b')))).toEqual(record('b'));
});
