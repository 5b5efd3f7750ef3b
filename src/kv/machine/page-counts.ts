import { KV_KEY_BYTES_MAX } from '../../base/kv-limits.js';
import type { KvPosition } from '../../gen/raftctl/v1/store.js';
import type { KeyRange } from './history.js';

/** An entry takes at most about 2 KiB. */
const ENTRIES_MAX = 1024;

/**
 * Cache of the number of keys that follow a page. The next page takes its count from here, so a whole list is linear
 * in its keys.
 *
 * The past of a store never changes, so no entry becomes wrong. A compaction or a snapshot only makes its revision
 * unreadable, which a read checks first. A restore starts a new node, with a new cache.
 */
export class PageCounts {
  /** Oldest first. */
  readonly #counts = new Map<string, number>();

  /** @param range begins with a key that exists at the position, so it does not matter how a client asks for it */
  get(range: KeyRange, position: KvPosition): number | undefined {
    return this.#counts.get(nameOf(range, position));
  }

  set(range: KeyRange, position: KvPosition, count: number): void {
    this.#counts.set(nameOf(range, position), count);
    const [oldest] = this.#counts.keys();
    if (oldest !== undefined && this.#counts.size > ENTRIES_MAX) this.#counts.delete(oldest);
  }
}

function nameOf({ key, rangeEnd }: KeyRange, { revision, sub }: KvPosition): string {
  // One byte more than the longest key selects the same keys.
  const bounds = Buffer.concat([key, rangeEnd.subarray(0, KV_KEY_BYTES_MAX + 1)]);
  return `${revision} ${sub} ${key.length} ${bounds.toString('latin1')}`;
}
