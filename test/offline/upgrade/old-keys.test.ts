import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ApplyTxn } from '../../../src/storage/state/apply-txn.js';
import { Overlay } from '../../../src/storage/state/overlay.js';
import { isJson } from '../../../src/upgrade/old-json.js';
import { OldKeys } from '../../../src/upgrade/old-keys.js';

function emptyStore() {
  const txn = new ApplyTxn(new Overlay(), { get: () => undefined, range: () => [], count: () => ({ count: 0 }) });
  return { keys: new OldKeys(txn), records: () => [...txn.range({ start: new Uint8Array() })] };
}

test('an old value is read back exactly as it was written', async () => {
  const strings = fc.constantFrom('"1"', ' "a" ', '"\\u0061"', '"\\ud800"', '"\ufeffa"', '""');
  const property = fc.property(fc.oneof(fc.json(), strings), (value) => {
    const { keys } = emptyStore();
    const record = { value, version: 7, modifiedIndex: 9 };
    keys.add(Buffer.from('key'), record);
    expect(keys.get(Buffer.from('key'))).toEqual(record);
  });
  await fc.assert(property);
});

test('keys with the same version and hash give the same records, in whatever order they came and went', async () => {
  const twins = ['plumless', 'buckeroo'];
  const names = twins.flatMap((first) => twins.map((second) => first + second));
  const record = { value: '1', version: 1, modifiedIndex: 2 };
  const property = fc.property(fc.array(fc.constantFrom(...names)), (toggled) => {
    const [replayed, converted] = [emptyStore(), emptyStore()];
    const present = new Set<string>();
    for (const name of toggled) {
      replayed.keys.delete(Buffer.from(name));
      if (present.delete(name)) continue;
      present.add(name);
      replayed.keys.add(Buffer.from(name), record);
    }
    for (const name of [...present].sort()) converted.keys.add(Buffer.from(name), record);
    expect(replayed.records()).toEqual(converted.records());
    expect(replayed.records()).toHaveLength(2 * present.size);
  });
  await fc.assert(property);
});

test('old values were nested at most 128 deep, not counting brackets in strings', () => {
  const nested = (depth: number) => `${'['.repeat(depth)}"\\"["${']'.repeat(depth)}`;
  expect([nested(128), nested(129), '', 'green'].map(isJson)).toEqual([true, false, false, false]);
});
