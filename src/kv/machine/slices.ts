import type { Slice } from '../../node/ports.js';
import type { Found } from './history.js';

/** The cost of a key, in the units of `Slice`. */
export const Work = { read: 1, write: 4 } as const;
/** Reading a record takes about as long as counting this many keys. */
export const COUNTED_PER_READ = 32;

/** Work that yields when its slice is used up, and continues in the next one. No cursor is open during a pause. */
export type Paused<Result = void> = Generator<undefined, Result>;

/**
 * Visits keys in order, and pauses before a key if the slice is used up.
 * @param keysFrom the keys, beginning with the given one
 * @param visit charges the slice, and returns whether to go on
 */
export function* visitKeys(
  keysFrom: (key: Uint8Array) => Iterable<Found>,
  first: Uint8Array,
  slice: Slice,
  visit: (found: Found) => boolean,
): Paused {
  for (let from = first; ;) {
    let next: Uint8Array | undefined;
    for (const found of keysFrom(from)) {
      if (slice.workLeft <= 0) {
        next = found.key;
        break;
      }
      if (!visit(found)) return;
    }
    if (next === undefined) return;
    from = next;
    yield;
  }
}
