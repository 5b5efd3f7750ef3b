import { type Bytes, joined } from '../../wire/index.js';
import { countWhile, keyBytes, keyText } from '../database/sealed-record.js';
import { hashOf, type Keyed, KeyTable } from './key-table.js';

/** The newest value of a key; undefined if the key is deleted. */
export interface OverlayEntry {
  readonly value: Uint8Array | undefined;
}

/** A key, as `keyText`, and its value at the last `mark`. */
interface MarkedWrite {
  readonly text: string;
  readonly marked: Bytes | undefined;
}

/** A value stays in pieces until it is read. */
interface Held extends Keyed<Held>, MarkedWrite {
  value: Bytes | undefined;
  marked: Bytes | undefined;
  isOpen: boolean;
  isDue: boolean;
}

/**
 * Applied writes that the database does not have yet. Each key is held once, with its newest value, so a value that is
 * overwritten in time never reaches the disk.
 *
 * A write is *open* until `mark`, *due* until `seal`, and *settling* until `onSettled`.
 */
export class Overlay {
  #held = new KeyTable<Held>();
  /**
   * The keys of `#held` that have a prefix, sorted on demand, and the new ones that wait for the next range read. Most
   * keys are settled before a read needs their order.
   */
  readonly #orders = new Map<string, { readonly sorted: SortedKeys; readonly added: string[] }>();
  #open: Held[] = [];
  #due: Held[] = [];
  #settling: Held[] = [];

  /** Whether the database has every write. */
  get isEmpty(): boolean {
    return this.#held.isEmpty;
  }

  /** Whether something was set since the last `mark`. */
  get hasOpenWrites(): boolean {
    return this.#open.length > 0;
  }

  /** The number of keys that `seal` would return. */
  get dueKeys(): number {
    return this.#due.length;
  }

  /** The unsettled keys with a prefix, as `keyText`. Each further prefix slows down writes, so use only a few. */
  keysWith(prefix: string): SortedKeys {
    const { sorted, added } = this.#orders.get(prefix) ?? this.#newOrder(prefix);
    if (added.length > 0) for (const text of added.splice(0)) sorted.add(text);
    return sorted;
  }

  /** Returns undefined if the caller must ask the database. */
  get(key: Uint8Array): OverlayEntry | undefined {
    const held = this.isEmpty ? undefined : this.#held.find(key, hashOf(key));
    if (held === undefined) return undefined;
    const value = held.value && joined(held.value);
    if (held.marked === held.value) held.marked = value;
    held.value = value;
    return { value };
  }

  /** @param value undefined deletes the key */
  set(key: Uint8Array, value: Bytes | undefined): void {
    const hash = hashOf(key);
    const held = this.#held.find(key, hash) ?? this.#add(keyText(key), hash);
    held.value = value;
    if (!held.isOpen) this.#open.push(held);
    held.isOpen = true;
  }

  /** Marks the open writes as complete, so that they may go to the database. Returns their size in bytes. */
  mark(): number {
    let bytes = 0;
    for (const held of this.#open) {
      if (!held.isDue) this.#due.push(held);
      held.isOpen = false;
      held.isDue = true;
      held.marked = held.value;
      bytes += held.text.length + (held.value?.length ?? 0);
    }
    this.#open = [];
    return bytes;
  }

  /** Returns the writes for the next transaction: all up to the last `mark`. The next `mark` changes them. */
  seal(): readonly MarkedWrite[] {
    this.#settling = this.#due;
    this.#due = [];
    for (const held of this.#settling) held.isDue = false;
    return this.#settling;
  }

  /** The database has the sealed writes. Drops those that were not overwritten since. */
  onSettled(): void {
    for (const held of this.#settling) if (!held.isOpen && !held.isDue) this.#held.remove(held);
    this.#settling = [];
    this.#orders.clear();
  }

  /** Forgets everything, because a snapshot has replaced the keyspace. */
  clear(): void {
    this.#held = new KeyTable();
    this.#orders.clear();
    this.#open = [];
    this.#due = [];
    this.#settling = [];
  }

  /** A copy for reading, which later writes do not change. */
  copy(): Overlay {
    const copy = new Overlay();
    for (const { text, hash, value } of this.#held) copy.#add(text, hash).value = value;
    return copy;
  }

  /** All keys with their newest values, in key order. */
  changes(): (OverlayEntry & { key: Uint8Array })[] {
    const sorted = [...this.#held].sort((a, b) => (a.text < b.text ? -1 : 1));
    return sorted.map(({ text, value }) => ({ key: keyBytes(text), value: value && joined(value) }));
  }

  #add(text: string, hash: number): Held {
    const held = { text, hash, next: undefined, value: undefined, marked: undefined, isOpen: false, isDue: false };
    this.#held.add(held);
    if (this.#orders.size > 0)
      for (const [prefix, { added }] of this.#orders) if (text.startsWith(prefix)) added.push(text);
    return held;
  }

  #newOrder(prefix: string) {
    const texts = Array.from(this.#held, ({ text }) => text).filter((text) => text.startsWith(prefix));
    const order = { sorted: new SortedKeys(texts), added: [] };
    this.#orders.set(prefix, order);
    return order;
  }
}

const BLOCK_KEYS_MAX = 512;

/**
 * A sorted set of keys, split into blocks. With a single array, inserting many keys would take quadratic time.
 *
 * Invariant: no block is empty, and keys ascend within a block and from block to block.
 */
export class SortedKeys {
  readonly #blocks: string[][] = [];

  constructor(keys: readonly string[]) {
    const sorted = keys.toSorted();
    for (let at = 0; at < sorted.length; at += BLOCK_KEYS_MAX / 2) {
      this.#blocks.push(sorted.slice(at, at + BLOCK_KEYS_MAX / 2));
    }
  }

  /** Adds a key that is not in the set. */
  add(key: string): void {
    const at = this.#blockFor(key);
    const block = this.#blocks[at];
    if (block === undefined) {
      this.#blocks.push([key]);
      return;
    }
    const position = countWhile(block, (other) => other < key);
    block.splice(position, 0, key);
    if (block.length > BLOCK_KEYS_MAX) this.#blocks.splice(at + 1, 0, block.splice(BLOCK_KEYS_MAX / 2));
  }

  /** The lowest key >= `key`. */
  atOrAfter(key: string): string | undefined {
    const at = this.#blockFor(key);
    const block = this.#blocks[at] ?? [];
    return block[countWhile(block, (other) => other < key)] ?? this.#blocks[at + 1]?.[0];
  }

  /** The highest key < `key`. Without `key`, the highest of all. */
  before(key: string | undefined): string | undefined {
    if (key === undefined) return this.#blocks.at(-1)?.at(-1);
    const at = this.#blockFor(key);
    const block = this.#blocks[at] ?? [];
    return block[countWhile(block, (other) => other < key) - 1] ?? this.#blocks[at - 1]?.at(-1);
  }

  /** The last block that starts at or before `key`, or the first block. */
  #blockFor(key: string): number {
    return Math.max(0, countWhile(this.#blocks, (block) => (block[0] ?? '') <= key) - 1);
  }
}
