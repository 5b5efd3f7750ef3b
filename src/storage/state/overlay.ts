import { type Bytes, joined, Pieces } from '../../wire/index.js';
import { countWhile, keyText } from '../database/sealed-record.js';
import { RECENT_STATE_BYTES } from '../limits.js';

/** The newest value of a key; undefined if the key is deleted. */
export interface OverlayEntry {
  readonly value: Uint8Array | undefined;
}

/** A value stays in pieces until it is read. */
interface Held {
  value: Bytes | undefined;
}

/**
 * Applied writes that the database does not have yet. Each key is held once, with its newest value, so a value that is
 * overwritten in time never reaches the disk.
 *
 * A write is *open* until `mark`, *due* until `seal`, and *settling* until `onSettled`.
 */
export class Overlay {
  readonly #held = new Map<string, Held>();
  /** The keys of `#held`, sorted on demand. Most keys are settled before a range read needs them. */
  #order: SortedKeys | undefined;
  /** New keys that `#order` lacks until the next range read. */
  #unordered: string[] = [];
  #open = new Map<string, Held>();
  #due = new Map<string, Held>();
  #settling: ReadonlyMap<string, Held> = new Map();
  /** Cache of recently settled values. Most writes read the old value first, which is slow in LMDB. */
  readonly #settled = new RecentMap<Held>(RECENT_STATE_BYTES);

  /** Whether the database has every write. */
  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Whether something was set since the last `mark`. */
  get hasOpenWrites(): boolean {
    return this.#open.size > 0;
  }

  /** The number of keys that `seal` would return. */
  get dueKeys(): number {
    return this.#due.size;
  }

  /** The unsettled keys, as `keyText`. */
  get keys(): SortedKeys {
    this.#order ??= new SortedKeys(Array.from(this.#held, ([text]) => text));
    if (this.#unordered.length > 0) for (const text of this.#unordered.splice(0)) this.#order.add(text);
    return this.#order;
  }

  /** Returns undefined if the caller must ask the database. */
  get(key: Uint8Array): OverlayEntry | undefined {
    const text = keyText(key);
    const held = this.#held.get(text) ?? this.#settled.get(text);
    if (held === undefined) return undefined;
    const value = held.value && joined(held.value);
    held.value = value;
    return { value };
  }

  /** @param value undefined deletes the key */
  set(key: Uint8Array, value: Bytes | undefined): void {
    const text = keyText(key);
    const held: Held = { value };
    if (this.#order !== undefined && !this.#held.has(text)) this.#unordered.push(text);
    this.#held.set(text, held);
    this.#open.set(text, held);
  }

  /** Marks the open writes as complete, so that they may go to the database. Returns their size in bytes. */
  mark(): number {
    let bytes = 0;
    for (const [text, held] of this.#open) {
      this.#due.set(text, held);
      bytes += bytesOf(text, held);
    }
    this.#open = new Map();
    return bytes;
  }

  /** Returns the writes for the next transaction: all up to the last `mark`. */
  seal(): ReadonlyMap<string, Held> {
    this.#settling = this.#due;
    this.#due = new Map();
    return this.#settling;
  }

  /** The database has the sealed writes. Drops those that were not overwritten since. */
  onSettled(): void {
    for (const [text, held] of this.#settling) {
      if (this.#held.get(text) !== held) continue;
      this.#held.delete(text);
      // A piece is a view of a larger message. Caching it would keep that message in memory.
      if (held.value instanceof Pieces) this.#settled.delete(text);
      else this.#settled.set(text, held, bytesOf(text, held));
    }
    this.#settling = new Map();
    this.#dropOrder();
  }

  /** Forgets everything, because a snapshot has replaced the keyspace. */
  clear(): void {
    this.#held.clear();
    this.#dropOrder();
    this.#open.clear();
    this.#due.clear();
    this.#settled.clear();
  }

  /** A copy for reading, which later writes do not change. */
  copy(): Overlay {
    const copy = new Overlay();
    for (const [text, held] of this.#held) copy.#held.set(text, held);
    return copy;
  }

  #dropOrder(): void {
    this.#order = undefined;
    this.#unordered = [];
  }
}

function bytesOf(text: string, { value }: Held): number {
  return text.length + (value?.length ?? 0);
}

/** A cache in two generations. It keeps at least the last `bytesMin` bytes, and at most about twice as many. */
export class RecentMap<V> {
  #young = new Map<string, V>();
  #old = new Map<string, V>();
  #youngBytes = 0;

  constructor(private readonly bytesMin: number) {}

  get(key: string): V | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  set(key: string, value: V, bytes: number): void {
    if (this.#youngBytes >= this.bytesMin) this.#rotate();
    this.#young.set(key, value);
    this.#youngBytes += bytes;
  }

  delete(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  clear(): void {
    this.#rotate();
    this.#old = new Map();
  }

  #rotate(): void {
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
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
