import { deserialize, serialize } from 'node:v8';
import { expect, test } from 'vitest';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { encodeCommands } from '../../src/node/loop/proposals.js';
import { ReplicatedState } from '../../src/node/state/replicated-state.js';
import { skipRevisions } from '../../src/node/state/revision.js';
import { CustomMachine } from '../../src/state-machine/index.js';
import { txnWithTables } from '../../src/state-machine/tables.js';
import { applyWhole } from '../node/whole-entry.js';
import { MemoryKeyspace } from './memory-keyspace.js';

function recorder() {
  const seen: number[][] = [];
  const machine = new CustomMachine({
    name: 'recorder',
    codec: 'json',
    apply: (_, { revision, timeMs }) => seen.push([revision, timeMs]),
    read: () => undefined,
  });
  const keyspace = new MemoryKeyspace();
  const at = { index: 2, term: 1, configIndex: 1, confState: ConfState.create() };
  const apply = (text: string, timeMs: number) => {
    const data = encodeCommands([{ kind: CommandKind.RAW, payload: Buffer.from(text) }], timeMs);
    applyWhole(new ReplicatedState(machine, 10), keyspace, at, data);
  };
  return { seen, machine, keyspace, apply };
}

test('numbers rise and time never decreases, under a slower clock and after a restore', () => {
  const { seen, keyspace, apply } = recorder();
  apply('1', 2000);
  apply('1', 1000);
  skipRevisions(keyspace, 100);
  apply('1', 1500);
  apply('1', 3000);
  expect(seen.join(' ')).toBe('1,2000 2,2000 103,2000 104,3000');
});

test.each(['', 'null', '{oops'])('%j is ignored as raw bytes, and refused as a command', (text) => {
  const { seen, machine, apply } = recorder();
  apply(text, 1);
  expect(seen).toEqual([]);
  expect(machine.problemOf('raw', Buffer.from(text))).toBeUndefined();
  expect(machine.problemOf('machine', Buffer.from(text))).toContain('refuses the command');
});

test('a table sorts numbers and strings, and is separate from other tables', () => {
  const txn = txnWithTables(new MemoryKeyspace(), { encode: serialize, decode: deserialize });
  const keys = [-Infinity, -10, -0.5, 0, 2, 10, 2 ** 53, '', '10', '2', 'ü'];
  for (const key of keys.toReversed()) txn.table('a').put(key, new Set([key]));
  txn.table('ab').put(1, 1);
  expect([...txn.table('a').entries()]).toEqual(keys.map((key) => [key, new Set([key])]));
  txn.table('a').delete('2');
  expect(Array.from(txn.table('a').entries('1'), ([key]) => key)).toEqual(['10', 'ü']);
});

test('a promise is refused as a result', () => {
  const machine = new CustomMachine({ name: 'late', codec: 'json', apply: () => 1, read: () => Promise.resolve(1) });
  expect(() => machine.read(new MemoryKeyspace(), new Uint8Array())).toThrow('must be synchronous');
});

test('JSON that is too deep to encode again is refused before it enters the log', () => {
  const nested = (depth: number) => Buffer.from('['.repeat(depth) + ']'.repeat(depth));
  const { machine } = recorder();
  expect(machine.problemOf('raw', nested(256))).toBeUndefined();
  expect(machine.problemOf('raw', nested(10_000))).toContain('more than 256 levels deep');
});

test('a program can neither store a string as bytes, nor change a stored value in place', () => {
  const txn = txnWithTables(new MemoryKeyspace(), { encode: serialize, decode: deserialize });
  const [key, value] = [Buffer.from('count'), Buffer.of(1)];
  expect(() => txn.put(key, 'one' as never)).toThrow('a value must be a Uint8Array');
  expect(() => txn.get('count' as never)).toThrow('a key must be a Uint8Array');
  txn.put(key, value);
  for (const bytes of [value, txn.get(key), ...Array.from(txn.range({ start: key }), (one) => one.value)])
    bytes?.fill(9);
  expect(txn.get(key)).toEqual(Buffer.of(1));
});

test('a program that changes its input in place changes neither the log entry nor the stored result', () => {
  const clear = (bytes: unknown) => (bytes as Uint8Array).fill(0);
  const machine = new CustomMachine({
    name: 'eraser',
    validate: (payload) => clear(payload).length > 0,
    apply: (_, { payload }) => clear(payload),
    shorten: clear,
    read: (_, query) => clear(query),
    describe: (_, payload) => clear(payload).join(),
  });
  const payload = Buffer.from('kept');
  const position = { index: 2, term: 1, revision: 1, timeMs: 0 };

  machine.problemOf('machine', payload);
  machine.apply(new MemoryKeyspace(), { ...position, kind: 'machine', payload, resultBytesMax: 100 });
  machine.shorten(payload);
  machine.read(new MemoryKeyspace(), payload);
  machine.describe('machine', payload);

  expect(payload.toString()).toBe('kept');
});
