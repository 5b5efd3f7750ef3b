import type { StateCount, StateRange, StateRecord, StateTxn } from '../../src/node/ports.js';
import { type Bytes, joined } from '../../src/wire/index.js';

/** An in-memory keyspace in byte order. It copies keys and values, so that code cannot rely on shared buffers. */
export class MemoryKeyspace implements StateTxn {
  readonly #records = new Map<string, Uint8Array>();

  constructor(records: Iterable<StateRecord> = []) {
    for (const { key, value } of records) this.put(key, value);
  }

  get size(): number {
    return this.#records.size;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#records.get(hex(key))?.slice();
  }

  put(key: Uint8Array, value: Bytes): void {
    if (key.length < 1 || key.length > 1900) throw new RangeError(`a key of ${key.length} bytes`);
    this.#records.set(hex(key), joined(value).slice());
  }

  delete(key: Uint8Array): void {
    this.#records.delete(hex(key));
  }

  *range({ start, end, limit, reverse = false }: StateRange): Iterable<StateRecord> {
    const [from, to] = [hex(start), end && hex(end)];
    const keys = [...this.#records.keys()].filter((key) => key >= from && (to === undefined || key < to)).sort();
    if (reverse) keys.reverse();
    for (const key of keys.slice(0, limit)) {
      const value = this.#records.get(key);
      if (value !== undefined) yield { key: Buffer.from(key, 'hex'), value: value.slice() };
    }
  }

  count(range: StateRange, effort: number): StateCount {
    const records = [...this.range({ ...range, limit: effort + 1 })];
    return { count: Math.min(records.length, effort), next: records[effort]?.key };
  }

  /** All records as text: equal dumps are equal states. */
  dump(): string {
    return Array.from(this.range({ start: new Uint8Array() }), ({ key, value }) => `${hex(key)}=${hex(value)}`).join(
      '\n',
    );
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
