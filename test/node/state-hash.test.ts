import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { u64Bytes } from '../../src/node/state/keyspace.js';
import { StateHash } from '../../src/node/state/state-hash.js';
import { emptyConfState } from '../../src/raft/messages.js';

test('the state hash covers the lengths, key and value of each record, whatever their sizes', () => {
  const hash = new StateHash({ index: 7, term: 2, configIndex: 1, confState: emptyConfState() });
  const plain = createHash('sha256')
    .update('replicated state, form 1\n')
    .update(u64Bytes(7, 2, 1, 0, 0, 0, 0, 0));
  const sizes = [65_519, 0, 65_536, 1, 300_000, ...Array.from({ length: 1000 }, (_, size) => size)];
  for (const [at, size] of sizes.entries()) {
    const [key, value] = [Buffer.from(String(at)), Buffer.alloc(size, at)];
    hash.add({ key, value });
    plain.update(u64Bytes(key.length, value.length)).update(key).update(value);
  }
  expect(hash.digest()).toBe(plain.digest('hex'));
});
