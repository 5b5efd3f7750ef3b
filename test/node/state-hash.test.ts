import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { u64Bytes } from '../../src/node/state/keyspace.js';
import { StateHash } from '../../src/node/state/state-hash.js';
import { emptyConfState } from '../../src/raft/messages.js';
import { located } from '../../src/storage/scan/located.js';
import { layouts, runsOf } from '../../src/storage/scan/runs.js';

test('the state hash covers the lengths, key and value of each record, whatever their sizes', () => {
  const hash = new StateHash({ index: 7, term: 2, configIndex: 1, confState: emptyConfState() });
  const plain = createHash('sha256')
    .update('replicated state, form 1\n')
    .update(u64Bytes(7, 2, 1, 0, 0, 0, 0, 0));
  const sizes = [65_519, 0, 65_536, 1, 300_000, ...Array.from({ length: 1000 }, (_, size) => size)];
  const records = sizes.map((size, at) => ({ key: Buffer.from(String(at)), value: Buffer.alloc(size, at) }));
  for (const run of runsOf(records.map(located), layouts.hash)) hash.add(run);
  for (const { key, value } of records) plain.update(u64Bytes(key.length, value.length)).update(key).update(value);
  expect(hash.digest()).toBe(plain.digest('hex'));
});
