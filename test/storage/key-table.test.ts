import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyText } from '../../src/storage/database/sealed-record.js';
import { type Keyed, KeyTable } from '../../src/storage/state/key-table.js';

interface Item extends Keyed<Item> {}

test('keys with the same hash are found, removed and listed each by itself', async () => {
  const key = fc.array(fc.constantFrom(0, 1, 255), { minLength: 1, maxLength: 2 }).map((bytes) => Buffer.from(bytes));
  const property = fc.property(fc.array(key, { maxLength: 100, size: 'max' }), (keys) => {
    const table = new KeyTable<Item>();
    const expected = new Set<string>();
    for (const bytes of keys) {
      const [text, hash] = [keyText(bytes), bytes.length];
      const found = table.find(bytes, hash);
      expect(found?.text).toBe(expected.delete(text) ? text : undefined);
      if (found !== undefined) table.remove(found);
      else {
        table.add({ text, hash, next: undefined });
        expected.add(text);
      }
      expect(Array.from(table, (item) => item.text).sort()).toEqual([...expected].sort());
      expect(table.isEmpty).toBe(expected.size === 0);
    }
  });
  await fc.assert(property);
});
