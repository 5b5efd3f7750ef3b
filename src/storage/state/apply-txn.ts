import { assert } from '../../base/assert.js';
import { RaftctlError } from '../../base/errors.js';
import type { HeldState, StateRange, StateRecord, StateTxn, StateView } from '../../node/ports.js';
import type { Environment } from '../database/environment.js';
import { keyBytes, keyText } from '../database/sealed-record.js';
import type { ReadTransaction, Table } from '../database/table.js';
import { STATE_KEY_BYTES_MAX } from '../limits.js';
import { KeyspaceReader } from './keyspace-reader.js';
import type { Overlay, OverlayEntry } from './overlay.js';

/** The keyspace as apply sees it: what the database has, under what it does not have yet. */
export class ApplyTxn implements StateTxn {
  constructor(
    private readonly overlay: Overlay,
    private readonly flushed: StateView,
  ) {}

  get(key: Uint8Array): Uint8Array | undefined {
    const over = this.overlay.get(key);
    return over === undefined ? this.flushed.get(key) : over.value;
  }

  range(range: StateRange): Iterable<StateRecord> {
    // What the overlay deletes must not count towards the limit.
    const { limit: _, ...unlimited } = range;
    return mergedRange(this.overlay, this.flushed.range(unlimited), range);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    assertKey(key);
    this.overlay.set(key, value);
  }

  delete(key: Uint8Array): void {
    assertKey(key);
    this.overlay.set(key, undefined);
  }
}

function assertKey(key: Uint8Array): void {
  assert(
    key.length > 0 && key.length <= STATE_KEY_BYTES_MAX,
    `a key has ${key.length} bytes, not 1 to ${STATE_KEY_BYTES_MAX}`,
  );
}

/**
 * The records of a range as apply sees them: those of the keyspace below, with what the overlay holds over them, in key order. The
 * overlay may be written to while this is read: the writes show, if they lie ahead.
 * @param below the range's records on disk, in its direction
 */
export function* mergedRange(
  overlay: Overlay,
  below: Iterable<StateRecord>,
  range: StateRange,
): Generator<StateRecord> {
  const next = range.reverse === true ? descending(overlay, range) : ascending(overlay, range);
  const ahead = range.reverse === true ? (a: string, b: string) => a > b : (a: string, b: string) => a < b;
  let left = range.limit ?? Number.POSITIVE_INFINITY;
  let passed: string | undefined;
  for (const record of below) {
    const text = keyText(record.key);
    let over = next(passed);
    while (over !== undefined && ahead(over[0], text) && left > 0) {
      passed = over[0];
      if (over[1].value !== undefined) {
        left--;
        yield { key: keyBytes(passed), value: over[1].value };
      }
      over = next(passed);
    }
    if (left <= 0) return;
    passed = text;
    const value = over?.[0] === text ? over[1].value : record.value;
    if (value === undefined) continue;
    left--;
    yield { key: record.key, value };
  }
  for (let over = next(passed); over !== undefined && left > 0; over = next(passed)) {
    passed = over[0];
    if (over[1].value === undefined) continue;
    left--;
    yield { key: keyBytes(passed), value: over[1].value };
  }
}

/** Finds the key that follows one that was passed, within the range. */
type Next = (passed: string | undefined) => [string, OverlayEntry] | undefined;

function ascending(overlay: Overlay, range: StateRange): Next {
  const start = keyText(range.start);
  const end = range.end === undefined ? undefined : keyText(range.end);
  return (passed) => {
    const over = overlay.atOrAfter(passed === undefined ? start : `${passed}\0`);
    return over !== undefined && (end === undefined || over[0] < end) ? over : undefined;
  };
}

function descending(overlay: Overlay, range: StateRange): Next {
  const start = keyText(range.start);
  const end = range.end === undefined ? undefined : keyText(range.end);
  return (passed) => {
    const over = overlay.before(passed ?? end);
    return over !== undefined && over[0] >= start ? over : undefined;
  };
}

/** What the database has, held in a read transaction, under a copy of what it does not have yet. */
export class HeldKeyspace implements HeldState, StateView {
  readonly #transaction: ReadTransaction;
  readonly #txn: ApplyTxn;
  #released = false;

  /**
   * @param overlay a copy that nobody else writes to
   * @param onReleased told once
   */
  constructor(
    environment: Environment,
    table: Table,
    overlay: Overlay,
    private readonly onReleased: (held: HeldKeyspace) => void,
  ) {
    this.#transaction = environment.hold();
    this.#txn = new ApplyTxn(overlay, new KeyspaceReader(() => table, this.#transaction));
  }

  get view(): StateView {
    return this;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    this.#requireHeld();
    return this.#txn.get(key);
  }

  *range(range: StateRange): Iterable<StateRecord> {
    this.#requireHeld();
    for (const record of this.#txn.range(range)) {
      yield record;
      this.#requireHeld();
    }
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.#transaction.done();
    this.onReleased(this);
  }

  #requireHeld(): void {
    if (this.#released) throw new RaftctlError('E_STOPPED', 'the state is not held any more');
  }
}
