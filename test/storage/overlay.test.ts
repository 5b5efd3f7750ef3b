import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Overlay } from '../../src/storage/state/overlay.js';

type Values = Map<number, number | undefined>;
/** `database` begins a transaction, or ends the one that runs. */
type Step = { key: number; value: number | undefined } | 'mark' | 'database' | 'copy';

const keys = [1, 2, 3];
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ key: fc.constantFrom(...keys), value: fc.option(fc.nat(255), { nil: undefined }) }),
  fc.constantFrom('mark', 'database', 'copy'),
);

/** All keys, as a reader sees them: the overlay first, then the database. */
function read(overlay: Overlay, database: Values) {
  return keys.map((key) => {
    const entry = overlay.get(Uint8Array.of(key));
    return entry === undefined ? database.get(key) : entry.value?.[0];
  });
}

const listed = (values: Values) => keys.map((key) => values.get(key));

test('readers see the newest writes, and the database gets exactly those up to a mark', () => {
  const run = (steps: readonly Step[]) => {
    const overlay = new Overlay();
    const [database, newest]: [Values, Values] = [new Map(), new Map()];
    let marked = listed(newest);
    let transaction: { writes: ReturnType<Overlay['seal']>; expected: typeof marked } | undefined;
    let past: { copy: Overlay; database: Values; expected: typeof marked } | undefined;
    for (const next of steps) {
      if (typeof next === 'object') {
        overlay.set(Uint8Array.of(next.key), next.value === undefined ? undefined : Uint8Array.of(next.value));
        newest.set(next.key, next.value);
      } else if (next === 'mark') {
        overlay.mark();
        marked = listed(newest);
      } else if (next === 'copy') {
        past = { copy: overlay.copy(), database: new Map(database), expected: listed(newest) };
      } else if (transaction === undefined) {
        transaction = { writes: overlay.seal(), expected: marked };
      } else {
        for (const [text, { value }] of transaction.writes) database.set(text.charCodeAt(0), value?.[0]);
        overlay.onSettled();
        expect(listed(database)).toEqual(transaction.expected);
        transaction = undefined;
      }
      expect(read(overlay, database)).toEqual(listed(newest));
      if (past !== undefined) expect(read(past.copy, past.database)).toEqual(past.expected);
    }
  };
  fc.assert(fc.property(fc.array(step, { size: 'medium' }), run));
});
