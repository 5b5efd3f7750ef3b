import { expect, test } from 'vitest';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { isRetainDue, readRevisions } from '../../../src/kv/machine/index.js';
import { Kv } from './kv-client.js';

/** Does what a leader does each minute, with an hour of history. Returns whether it took a log entry. */
function check(kv: Kv, minute: number): boolean {
  const value = { timeMs: minute * 60_000, historyMs: 3_600_000 };
  const isDue = isRetainDue(kv.keyspace, value);
  if (isDue) kv.applyBytes(KvCommand.encode({ op: { $case: 'retain', value } }).finish());
  return isDue;
}

test('with a write each minute, the store keeps an hour, and at most a tenth more', () => {
  const kv = new Kv();
  const kept = Array.from({ length: 200 }, (_, minute) => {
    kv.put('a', '');
    check(kv, minute);
    const { revision, compacted } = readRevisions(kv.keyspace);
    return revision - compacted;
  }).slice(60);
  expect([Math.min(...kept), Math.max(...kept)]).toEqual([60, 65]);
});

test('an idle store needs no entries, and keeps its current values', () => {
  const kv = new Kv();
  expect(check(kv, 0)).toBe(false);
  kv.put('a', 'kept');
  expect([1, 30, 61, 62, 900].map((minute) => check(kv, minute))).toEqual([true, false, true, false, false]);
  expect(readRevisions(kv.keyspace).compacted).toBe(2);
  expect(kv.get('a')?.value).toBe('kept');
});

test('neither a compaction by a client nor a leader with a clock in the future stops it', () => {
  const kv = new Kv();
  kv.put('a', '');
  check(kv, 0);
  kv.applyBytes(KvCommand.encode({ op: { $case: 'compact', value: 2 } }).finish());
  kv.put('a', '');
  for (const minute of [1_000_000, 1, 61]) check(kv, minute);
  expect(readRevisions(kv.keyspace).compacted).toBe(3);
});
