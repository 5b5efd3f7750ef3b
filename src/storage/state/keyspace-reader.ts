import type { StateCount, StateRange, StateView } from '../../node/ports.js';
import { damagedRecord } from '../damage.js';
import { type CarriedRecord, checksumOf, compareKeys, keyText, unsealRecord } from '../database/sealed-record.js';
import type { HeldTransaction, Table, TableRange } from '../database/table.js';
import { SNAPSHOT_CHUNK_BYTES, STATE_KEY_BYTES_MAX } from '../limits.js';

/** From this size on, verifying a record costs more than looking its key up first. */
const LARGE_RECORD_BYTES = 16 * 1024;
const LARGE_NEIGHBOURS_MAX = 64;
/** Reading a record takes about as long as counting this many keys. */
export const EFFORT_OF_READ = 32;

/** Reads a keyspace from the database and verifies each record. Reads throw RaftctlError E_CORRUPT. */
export class KeyspaceReader implements StateView {
  /** The keys of large records that were verified as neighbours. Each new highest key may have the same neighbour. */
  readonly #largeNeighbours = new Set<string>();

  /**
   * @param table called for each read, because the live keyspace can change
   * @param held reads this past state instead of the current one
   */
  constructor(
    private readonly table: () => Table,
    private readonly held?: HeldTransaction,
  ) {}

  get(key: Uint8Array): Uint8Array | undefined {
    // LMDB throws on such keys.
    if (key.length === 0 || key.length > STATE_KEY_BYTES_MAX) return undefined;
    const sealed = this.table().get(key, this.held);
    if (sealed !== undefined) return unseal(key, sealed);
    this.#verifyNeighbour(key, 'before');
    // A search for a range goes on into the next leaf, so it can find the key that the lookup has missed.
    const next = this.#verifyNeighbour(key, 'after');
    if (next !== undefined && compareKeys(next, key) === 0) throw damagedRecord('state', key, 'a lookup misses it');
    return undefined;
  }

  *range({ start, end, limit = Number.POSITIVE_INFINITY, reverse = false }: StateRange): Generator<CarriedRecord> {
    if (limit === 0) return;
    // The search must end between a record outside the range and its first one.
    const bound = reverse ? end : start;
    const isSearched = bound !== undefined && bound.length > 0;
    if (isSearched) this.#verifyNeighbour(bound, reverse ? 'after' : 'before');
    const range: TableRange = reverse
      ? { limit, reverse, end: start, inclusiveEnd: true, ...(end && { start: end, exclusiveStart: true }) }
      : { limit, start, ...(end && { end }) };
    let previous: Uint8Array | undefined;
    for (const { key, value } of this.table().range(range, this.held)) {
      const record = { key, value: unseal(key, value), checksum: checksumOf(value) };
      if (previous !== undefined) checkOrder(previous, key, reverse);
      else if (isSearched && compareKeys(bound, key) !== 0) checkOrder(bound, key, reverse);
      previous = key;
      yield record;
    }
  }

  /**
   * LMDB counts, and only the records at both ends are verified. Damage to a key between them either leaves the count
   * right, or ends it at that record.
   */
  count({ start, end }: StateRange, effort: number): StateCount {
    const table = this.table();
    const bounds = { start, ...(end && { end }) };
    // The guard must see each step of the cursor.
    if (table.guard !== undefined) {
      const limit = Math.ceil(effort / EFFORT_OF_READ);
      const keys = Array.from(this.range({ ...bounds, limit: limit + 1 }), ({ key }) => key);
      return { count: Math.min(keys.length, limit), next: keys[limit] };
    }
    if (start.length > 0) for (const side of ['before', 'after'] as const) this.#verifyNeighbour(start, side);
    for (const { key, value } of table.range({ ...bounds, offset: effort, limit: 1 }, this.held)) {
      unseal(key, value);
      checkOrder(start, key, false);
      return { count: effort, next: key };
    }
    const count = table.count(bounds, this.held);
    this.#verifyNeighbour(start, 'after', count);
    return { count };
  }

  /**
   * Verifies the record next to a key. A damaged key or page can misdirect LMDB's search and hide a record. Such a
   * search ends next to the damage, or between records that are out of order.
   * @param offset skips this many records
   * @returns the key of that record
   */
  #verifyNeighbour(start: Uint8Array, side: 'before' | 'after', offset = 0): Uint8Array | undefined {
    const reverse = side === 'before';
    const next = { start, reverse, offset, limit: 1 };
    const known = this.#largeNeighbours;
    if (known.size > 0) {
      const [key] = [...this.table().keys(next, this.held)];
      if (key !== undefined && known.has(keyText(key))) {
        this.#checkNeighbour(start, key, reverse);
        return key;
      }
    }
    for (const { key, value } of this.table().range(next, this.held)) {
      unseal(key, value);
      this.#checkNeighbour(start, key, reverse);
      if (value.length >= LARGE_RECORD_BYTES) {
        if (known.size >= LARGE_NEIGHBOURS_MAX) known.clear();
        known.add(keyText(key));
      }
      return key;
    }
    return undefined;
  }

  /** The backward search may return `start` itself. Then a forward search must find it too, or a page is damaged. */
  #checkNeighbour(start: Uint8Array, key: Uint8Array, reverse: boolean): void {
    if (Buffer.compare(start, key) !== 0) {
      checkOrder(start, key, reverse);
      return;
    }
    const [found] = [...this.table().keys({ start, limit: 1 }, this.held)];
    if (found === undefined || Buffer.compare(found, key) !== 0)
      throw damagedRecord('state', key, 'a search misses it');
  }
}

function unseal(key: Uint8Array, sealed: Uint8Array): Uint8Array {
  const value = unsealRecord(key, sealed);
  if (value === undefined) throw damagedRecord('state', key);
  return value;
}

function checkOrder(previous: Uint8Array, key: Uint8Array, reverse: boolean): void {
  if (compareKeys(previous, key) !== (reverse ? 1 : -1)) throw damagedRecord('state', key, 'it is out of order');
}

/** Reads a whole keyspace in chunks of about the size of a snapshot frame. No cursor stays open between two chunks. */
export function* chunksOf(view: StateView): Generator<CarriedRecord[]> {
  for (let start: Uint8Array = new Uint8Array(); ;) {
    const chunk: CarriedRecord[] = [];
    let bytes = 0;
    for (const record of view.range({ start })) {
      chunk.push(record);
      bytes += record.key.length + record.value.length;
      if (bytes >= SNAPSHOT_CHUNK_BYTES) break;
    }
    const last = chunk.at(-1);
    if (last === undefined) return;
    start = Buffer.concat([last.key, Buffer.of(0)]);
    yield chunk;
  }
}
