import { RenewedMap } from '../../base/renewed-map.js';
import { keyText } from '../byte-order.js';
import { RECENT_STATE_BYTES } from '../limits.js';
import { RecentMap } from '../recent-map.js';
import { SortedKeys } from '../sorted-keys.js';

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
