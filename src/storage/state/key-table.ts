import { randomInt } from 'node:crypto';

/** Random, so that no caller can choose keys that collide. */
const seed = randomInt(2 ** 31);

/** A record of a `KeyTable`. */
export interface Keyed<Self> {
  /** The key, as `keyText`. */
  readonly text: string;
  /** The key's `hashOf`. */
  readonly hash: number;
  /** The table's link to another record with the same hash. */
  next: Self | undefined;
}

/**
 * Finds records by the bytes of their keys. A `Map` of texts would need a new string for each lookup. V8 also interns
 * those strings, and then only a full garbage collection frees them.
 */
export class KeyTable<Item extends Keyed<Item>> {
  readonly #byHash = new Map<number, Item>();

  get isEmpty(): boolean {
    return this.#byHash.size === 0;
  }

  find(key: Uint8Array, hash: number): Item | undefined {
    let item = this.#byHash.get(hash);
    while (item !== undefined && !isTextOf(key, item.text)) item = item.next;
    return item;
  }

  /** Adds a record whose key is not in the table. */
  add(item: Item): void {
    item.next = this.#byHash.get(item.hash);
    this.#byHash.set(item.hash, item);
  }

  /** Removes a record that is in the table. */
  remove(item: Item): void {
    let earlier = this.#byHash.get(item.hash);
    if (earlier === item) {
      if (item.next === undefined) this.#byHash.delete(item.hash);
      else this.#byHash.set(item.hash, item.next);
      return;
    }
    while (earlier !== undefined && earlier.next !== item) earlier = earlier.next;
    if (earlier !== undefined) earlier.next = item.next;
  }

  *[Symbol.iterator](): Generator<Item> {
    for (const first of this.#byHash.values()) {
      for (let item: Item | undefined = first; item !== undefined; item = item.next) yield item;
    }
  }
}

/** The hash differs between processes, so nothing that is stored or sent may depend on it. */
export function hashOf(key: Uint8Array): number {
  let hash = seed;
  for (let at = 0; at < key.length; at++) {
    hash = Math.imul(hash ^ (key[at] as number), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  return hash;
}

function isTextOf(key: Uint8Array, text: string): boolean {
  if (key.length !== text.length) return false;
  for (let at = 0; at < key.length; at++) if (key[at] !== text.charCodeAt(at)) return false;
  return true;
}
