import { RenewedMap } from '../../base/renewed-map.js';
import { keyText } from '../database/sealed-record.js';
import { RECENT_STATE_BYTES } from '../limits.js';

/** What is known of a key: its value, or that it is deleted. */
export interface OverlayEntry {
  readonly value: Uint8Array | undefined;
}

/**
 * Writes of apply that are not in the database yet, in key order. A key is held once, with its newest value, until the database has this value.
 * What was overwritten before it came there never goes to the disk.
 */
export class Overlay {
  readonly #held = new RenewedMap<string, OverlayEntry>();
  /** The keys of `#held`, where somebody has asked for their order since the database last followed: most are gone before anybody does. */
  #order: SortedKeys | undefined;
  /** Set since the last mark, between the last mark and the last transaction, and in the transaction that runs. */
  #open = new Map<string, OverlayEntry>();
  #due = new Map<string, OverlayEntry>();
  #settling: ReadonlyMap<string, OverlayEntry> = new Map();
  /** What the database has had last: who writes a key asks what it held, which takes LMDB longer than all the rest of a write to the state. */
  readonly #settled = new RecentMap<OverlayEntry>(RECENT_STATE_BYTES);

  /** Whether something was set since the last `mark`. */
  get hasOpenWrites(): boolean {
    return this.#open.size > 0;
  }

  /** Undefined where only the database knows. */
  get(key: Uint8Array): OverlayEntry | undefined {
    const text = keyText(key);
    return this.#held.get(text) ?? this.#settled.get(text);
  }

  /** @param value undefined deletes the key */
  set(key: Uint8Array, value: Uint8Array | undefined): void {
    const text = keyText(key);
    const held: OverlayEntry = { value };
    if (!this.#held.has(text)) this.#order?.add(text);
    this.#held.set(text, held);
    this.#open.set(text, held);
  }

  /** What was set so far belongs together, and may go to the database. @returns the bytes of what was set since the last time */
  mark(): number {
    let bytes = 0;
    for (const [text, held] of this.#open) {
      this.#due.set(text, held);
      bytes += bytesOf(text, held);
    }
    this.#open = new Map();
    return bytes;
  }

  /** Gives out what the next transaction has to write: all up to the last mark. */
  seal(): ReadonlyMap<string, OverlayEntry> {
    this.#settling = this.#due;
    this.#due = new Map();
    return this.#settling;
  }

  /** The database has what was sealed last: it is read from there, unless it was overwritten since. */
  onSettled(): void {
    for (const [text, held] of this.#settling) {
      if (this.#held.get(text) !== held) continue;
      this.#held.delete(text);
      this.#settled.set(text, held, bytesOf(text, held));
    }
    this.#settling = new Map();
    this.#order = undefined;
  }

  /** Forgets everything: the keyspace below is another one. */
  clear(): void {
    this.#held.clear();
    this.#order = undefined;
    this.#open.clear();
    this.#due.clear();
    this.#settled.clear();
  }

  /** What is held now, for somebody who goes on reading it while this changes. */
  copy(): Overlay {
    const copy = new Overlay();
    for (const [text, held] of this.#held) copy.#held.set(text, held);
    return copy;
  }

  /** The lowest key >= `text`, with what is known of it. */
  atOrAfter(text: string): [string, OverlayEntry] | undefined {
    return this.#entryOf(this.#sorted().atOrAfter(text));
  }

  /** The highest key < `text`, or of all. */
  before(text: string | undefined): [string, OverlayEntry] | undefined {
    return this.#entryOf(this.#sorted().before(text));
  }

  #sorted(): SortedKeys {
    this.#order ??= new SortedKeys(Array.from(this.#held, ([text]) => text));
    return this.#order;
  }

  #entryOf(text: string | undefined): [string, OverlayEntry] | undefined {
    const held = text === undefined ? undefined : this.#held.get(text);
    return text === undefined || held === undefined ? undefined : [text, held];
  }
}

function bytesOf(text: string, { value }: OverlayEntry): number {
  return text.length + (value?.length ?? 0);
}

/** Remembers what was set last: at least so many bytes of it, and about twice as many at the most. */
export class RecentMap<V> {
  #young = new Map<string, V>();
  #old: ReadonlyMap<string, V> = new Map();
  #youngBytes = 0;

  constructor(private readonly bytesMin: number) {}

  get(key: string): V | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  /** @param bytes that the value takes */
  set(key: string, value: V, bytes: number): void {
    if (this.#youngBytes >= this.bytesMin) this.#turnOver();
    this.#young.set(key, value);
    this.#youngBytes += bytes;
  }

  clear(): void {
    this.#turnOver();
    this.#old = new Map();
  }

  #turnOver(): void {
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
  }
}

/** Keys in one block, at most: so much is moved to make room for one more. */
const BLOCK_KEYS_MAX = 512;

/**
 * A set of keys in their order. The keys lie in blocks, so that adding one costs about the same however many there are: in one
 * array, a turn that applies many small writes would take seconds.
 *
 * Invariant: no block is empty, keys ascend within a block and from block to block.
 */
export class SortedKeys {
  readonly #blocks: string[][] = [];

  constructor(keys: readonly string[]) {
    const sorted = keys.toSorted();
    for (let at = 0; at < sorted.length; at += BLOCK_KEYS_MAX / 2) {
      this.#blocks.push(sorted.slice(at, at + BLOCK_KEYS_MAX / 2));
    }
  }

  /** The lowest. */
  get first(): string | undefined {
    return this.#blocks[0]?.[0];
  }

  removeFirst(): void {
    this.#blocks[0]?.shift();
    if (this.#blocks[0]?.length === 0) this.#blocks.shift();
  }

  /** Adds a key that is not there. */
  add(key: string): void {
    const at = this.#blockFor(key);
    const block = this.#blocks[at];
    if (block === undefined) {
      this.#blocks.push([key]);
      return;
    }
    block.splice(positionIn(block, key), 0, key);
    if (block.length > BLOCK_KEYS_MAX) this.#blocks.splice(at + 1, 0, block.splice(BLOCK_KEYS_MAX / 2));
  }

  /** The lowest key >= `key`. */
  atOrAfter(key: string): string | undefined {
    const at = this.#blockFor(key);
    const block = this.#blocks[at];
    if (block === undefined) return undefined;
    return block[positionIn(block, key)] ?? this.#blocks[at + 1]?.[0];
  }

  /** The highest key < `key`, or of all. */
  before(key: string | undefined): string | undefined {
    if (key === undefined) return this.#blocks.at(-1)?.at(-1);
    const at = this.#blockFor(key);
    const block = this.#blocks[at];
    if (block === undefined) return undefined;
    const position = positionIn(block, key);
    return position > 0 ? block[position - 1] : this.#blocks[at - 1]?.at(-1);
  }

  /** Where `key` belongs: the last block that does not begin behind it, or the first one. */
  #blockFor(key: string): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#blocks[middle]?.[0] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}

/** Number of keys of a block below `key`. */
function positionIn(block: readonly string[], key: string): number {
  let low = 0;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((block[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
