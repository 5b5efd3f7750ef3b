import { expect, test } from 'vitest';
import { KV_COMMAND_KEYS_BASIC_MAX } from '../../../src/base/kv-limits.js';
import { Compare, Compare_CompareTarget, type TxnRequest } from '../../../src/gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../../src/gen/raftctl/v1/kv.js';
import { Kv } from './kv-client.js';
import { bytes, nested, put, remove, txnCommand } from './kv-requests.js';

const kv = new Kv();
const KEYS = 300;
for (let at = 0; at < KEYS; at++) kv.put(`k${at}`, at === 0 ? 'x'.repeat(10 * 4096) : '');
const payloadOf = (txn: Partial<TxnRequest>) => KvCommand.encode({ op: txnCommand(txn) }).finish();
const compare = (target: Compare_CompareTarget) => [Compare.create({ key: bytes('k'), rangeEnd: bytes('l'), target })];

test.each<[string, Partial<TxnRequest>, number]>([
  ['a deletion', { success: [remove('k', 'l')] }, KEYS],
  ['a nested deletion', { failure: [nested({ success: [remove('k', '\0')] })] }, KEYS],
  [
    'a comparison and a deletion',
    { compare: compare(Compare_CompareTarget.MOD), success: [remove('k', 'l')] },
    2 * KEYS,
  ],
  ['a comparison of values', { compare: compare(Compare_CompareTarget.VALUE) }, KEYS + 10],
  ['a copied value', { success: [remove('a', 'b'), put('k0', '', { ignoreValue: true })] }, 11],
])('%s may be large if its keys and the puts ahead exceed the basic limit', (_, txn, keys) => {
  const mayBeLarge = (ahead: number) => kv.machine.estimate(kv.keyspace, ahead).mayBeLarge(payloadOf(txn));
  const room = KV_COMMAND_KEYS_BASIC_MAX - keys;
  expect([0, room, room + 1].map(mayBeLarge)).toEqual([false, false, true]);
});

test('a command on single keys is never large, and its puts count for later ones', () => {
  const estimate = kv.machine.estimate(kv.keyspace, KV_COMMAND_KEYS_BASIC_MAX);
  const payloads = [kv.putCommand('a', ''), payloadOf({ success: [put('a'), put('b'), remove('c')] })];
  expect(payloads.map((payload) => estimate.mayBeLarge(payload))).toEqual([false, false]);
  expect(estimate.puts).toBe(KV_COMMAND_KEYS_BASIC_MAX + 3);
});

test('the work of one turn is bounded, and a range that it does not reach may be large', () => {
  const estimate = kv.machine.estimate(kv.keyspace, 0);
  const payload = payloadOf({ compare: compare(Compare_CompareTarget.VALUE) });
  const answers = Array.from({ length: 50 }, () => estimate.mayBeLarge(payload));
  expect([answers[0], answers.at(-1)]).toEqual([false, true]);
});

test('bytes that are not a command are not large', () => {
  const whole = payloadOf({ success: [remove('k', 'l')] });
  const estimate = kv.machine.estimate(kv.keyspace, KV_COMMAND_KEYS_BASIC_MAX);
  for (let length = 0; length < whole.length; length++)
    expect(estimate.mayBeLarge(whole.subarray(0, length))).toBe(false);
});
