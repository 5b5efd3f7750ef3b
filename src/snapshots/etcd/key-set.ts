import { randomInt } from 'node:crypto';

/** A table for this many keys takes 128 MiB. */
export const COUNTED_KEYS_MAX = 12_000_000;

/**
 * Counts the keys that exist at the end of a history. A `Set` would hold every key, so this table holds only a hash of
 * 62 bits for each. Among a million keys, two share their hash in one run of ten million.
 */
export class KeySet implements Disposable {
  /** Two words for each slot. The lowest bit of the first marks it as taken, and that of the second as existing. */
  #slots = new Int32Array(2 * 1024);
  #taken = 0;
  #size = 0;
  /** A random seed keeps a crafted file from filling one run of slots. */
  readonly #seed = randomInt(2 ** 32) | 0;

  /** Undefined if the history has more than `COUNTED_KEYS_MAX` different keys. */
  get size(): number | undefined {
    return this.#taken > COUNTED_KEYS_MAX ? undefined : this.#size;
  }

  set(key: Uint8Array, exists: boolean): void {
    if (this.#taken > COUNTED_KEYS_MAX) return;
    let first = this.#seed;
    let second = ~first;
    for (const byte of key) {
      first = mix(first ^ byte, 0x85ebca6b);
      second = mix(second + byte, 0xc2b2ae35);
    }
    first = mix(first, 0x27d4eb2f) | 1;
    second = mix(second, 0x165667b1) & ~1;
    const at = this.#find(first, second);
    if (this.#slots[at] === 0) this.#taken++;
    this.#size += Number(exists) - (this.#slots[at + 1]! & 1);
    this.#slots[at] = first;
    this.#slots[at + 1] = second | Number(exists);
    if (this.#taken > (this.#slots.length / 2) * 0.75) this.#grow();
  }

  [Symbol.dispose](): void {
    free(this.#slots);
  }

  /** The slot of a hash, or the free one for it. */
  #find(first: number, second: number): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    let at = (first ^ second) & mask;
    while (slots[at] !== 0 && (slots[at] !== first || (slots[at + 1]! ^ second) >>> 1 !== 0)) at = (at + 2) & mask;
    return at;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(old.length * 2);
    for (let from = 0; from < old.length; from += 2) {
      if (old[from] === 0) continue;
      const at = this.#find(old[from]!, old[from + 1]!);
      this.#slots[at] = old[from]!;
      this.#slots[at + 1] = old[from + 1]!;
    }
    free(old);
  }
}

/** The garbage collector would free a large table only after the next one has grown beside it. */
function free(slots: Int32Array<ArrayBuffer>): void {
  slots.buffer.transfer(0);
}

function mix(word: number, oddFactor: number): number {
  const product = Math.imul(word, oddFactor);
  return product ^ (product >>> 15);
}
