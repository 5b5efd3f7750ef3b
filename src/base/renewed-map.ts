/** Minimum number of insertions between two renewals. */
const addedMin = 64;

/**
 * A map for short-lived values: calls, proposals, log entries. It lets V8 collect them young.
 *
 * When V8 rehashes a `Map`, the old table points to the new one. Once one table is in the old generation, that chain
 * keeps all later values alive until a full collection. Copying to a new `Map` now and then breaks the chain.
 */
export class RenewedMap<K, V> {
  #map = new Map<K, V>();
  #added = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    if (++this.#added > addedMin + 2 * this.#map.size) {
      this.#map = new Map(this.#map);
      this.#added = 0;
    }
    this.#map.set(key, value);
  }

  delete(key: K): boolean {
    return this.#map.delete(key);
  }

  /** Unlike `Map.clear`, allocates nothing if the map is empty. */
  clear(): void {
    if (this.#map.size === 0) return;
    this.#map = new Map();
    this.#added = 0;
  }

  /** In insertion order. The caller may delete while iterating, but must not set. */
  [Symbol.iterator](): IterableIterator<[K, V]> {
    return this.#map.entries();
  }

  values(): IterableIterator<V> {
    return this.#map.values();
  }
}
