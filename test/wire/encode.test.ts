import { expect, test } from 'vitest';
import { KeyValue } from '../../src/gen/etcdserverpb/etcd.js';
import { KvRecord } from '../../src/gen/raftctl/v1/kv.js';
import { encode } from '../../src/wire/index.js';

const record = (value: string) => ({ value, version: 1, modifiedIndex: 7 });

test.each([1, 20, 62, 200, 5000])(
  'a value of %d bytes encodes as in the generated code, and later messages do not overwrite it',
  (bytes) => {
    const first = encode(KvRecord, record('a'.repeat(bytes)));
    for (const other of ['b', 'c']) encode(KvRecord, record(other.repeat(bytes)));
    expect([...first]).toEqual([...KvRecord.encode(record('a'.repeat(bytes))).finish()]);
  },
);

test.each([127, 128, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, -1])(
  '%d encodes as in the generated code',
  (number) => {
    const pair = KeyValue.create({ version: number, lease: String(number) });
    expect(encode(KeyValue, pair)).toEqual(KeyValue.encode(pair).finish());
    const unsigned = { ...record(''), version: Math.abs(number) };
    expect(encode(KvRecord, unsigned)).toEqual(KvRecord.encode(unsigned).finish());
  },
);

test('a failed encoding leaves no bytes in the next message', () => {
  const unreadable = { ...record('a'.repeat(100)), version: Number.NaN };
  expect(() => encode(KvRecord, unreadable)).toThrow();
  expect(KvRecord.decode(encode(KvRecord, record('b')))).toEqual(record('b'));
});
