import { assert } from '../../base/assert.js';
import type { StateCount, StateRange, StateRecord, StateTxn, StateView } from '../../node/ports.js';
import type { Bytes } from '../../wire/index.js';
import { keyBytes, keyText } from '../database/sealed-record.js';
import { STATE_KEY_BYTES_MAX } from '../limits.js';
import { EFFORT_OF_READ } from './keyspace-reader.js';
import type { Overlay, OverlayEntry } from './overlay.js';

/** The keyspace as the state machine sees it: the overlay on top of the records in the database. */
export class ApplyTxn implements StateTxn {
  constructor(
    private readonly overlay: Overlay,
    private readonly flushed: StateView,
  ) {}

  get(key: Uint8Array): Uint8Array | undefined {
    const over = this.overlay.get(key);
    return over === undefined ? this.flushed.get(key) : over.value;
  }

  /** The caller may write during the iteration. It sees its writes to keys that the iteration has not yet reached. */
  *range({ limit = Number.POSITIVE_INFINITY, ...range }: StateRange): Generator<StateRecord> {
    if (limit <= 0) return;
    let count = 0;
    for (const { key, value } of this.#merge(range)) {
      if (value === undefined) continue;
      yield { key, value };
      if (++count >= limit) return;
    }
  }

  /** The database's count, corrected for each key of the overlay. A slice has a limited number of those keys. */
  count(range: StateRange, effort: number): StateCount {
    const nextKey = this.#overlayCursor(range);
    const keys: Uint8Array[] = [];
    let over = nextKey(undefined);
    for (; over !== undefined && keys.length * EFFORT_OF_READ < effort; over = nextKey(over)) keys.push(keyBytes(over));
    const end = over === undefined ? undefined : keyBytes(over);
    let { count, next = end } = this.flushed.count(end ? { start: range.start, end } : range, effort);
    for (const key of keys) {
      if (next !== undefined && Buffer.compare(key, next) >= 0) break;
      if (this.get(key) !== undefined) count++;
      if (this.flushed.get(key) !== undefined) count--;
    }
    return { count, next };
  }

  put(key: Uint8Array, value: Bytes): void {
    assertKey(key);
    this.overlay.set(key, value);
  }

  delete(key: Uint8Array): void {
    assertKey(key);
    this.overlay.set(key, undefined);
  }

  /** Merges overlay and database in the direction of the range. Deleted keys come without a value. */
  *#merge(range: StateRange): Generator<OverlayEntry & { key: Uint8Array }> {
    const next = this.#overlayCursor(range);
    const fromOverlay = (key: Uint8Array) => ({ key, value: this.overlay.get(key)?.value });
    let passed: string | undefined;
    for (const record of this.flushed.range(range)) {
      if (this.overlay.isEmpty) {
        yield record;
        if (!this.overlay.isEmpty) passed = keyText(record.key);
        continue;
      }
      const text = keyText(record.key);
      let over = next(passed);
      while (over !== undefined && (range.reverse === true ? over > text : over < text)) {
        yield fromOverlay(keyBytes(over));
        over = next(over);
      }
      yield over === text ? fromOverlay(record.key) : record;
      passed = text;
    }
    for (let over = next(passed); over !== undefined; over = next(over)) yield fromOverlay(keyBytes(over));
  }

  /** Returns a function that finds the overlay's next key in the range after `passed`. */
  #overlayCursor(range: StateRange): (passed: string | undefined) => string | undefined {
    const start = keyText(range.start);
    const end = range.end && keyText(range.end);
    const table = tableOf(start, end);
    return (passed) => {
      const keys = this.overlay.keysWith(table);
      const key = range.reverse ? keys.before(passed ?? end) : keys.atOrAfter(passed ? `${passed}\0` : start);
      return key !== undefined && key >= start && (end === undefined || key < end) ? key : undefined;
    };
  }
}

/** The key-value store numbers its tables in the second byte of a key. Other keys may have any byte there. */
const TABLES_MAX = 16;

/** The prefix of the table that contains a range, or else the empty one. A write to another table then needs no order. */
function tableOf(start: string, end: string | undefined): string {
  const table = start.charCodeAt(1);
  const isWithin = table < TABLES_MAX && end !== undefined && end <= start.charAt(0) + String.fromCharCode(table + 1);
  return isWithin ? start.slice(0, 2) : '';
}

function assertKey({ length }: Uint8Array): void {
  assert(length > 0 && length <= STATE_KEY_BYTES_MAX, `a key has ${length} bytes, not 1 to ${STATE_KEY_BYTES_MAX}`);
}
