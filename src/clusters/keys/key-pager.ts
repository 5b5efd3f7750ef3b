import { orError, RaftctlError } from '../../base/errors.js';
import { KV_LIST_BYTES_MAX, KV_LIST_LIMIT_MAX } from '../../base/kv-limits.js';
import type { KvListOptions, KvPair } from '../../client/index.js';
import { toPair, toRange } from '../../rpc/keys/messages.js';
import type { KeyPair } from '../../snapshots/key-file.js';
import type { RangePage, RangeQuery, ReadRange } from './keys.js';

/** This many of the largest usual values fit into one response. */
const firstLimit = 8;
const growthMax = 8;
/** A server builds the whole response in memory, and the next values may be far larger than the last ones. */
const limitMax = 2000;
const pageBytesWanted = 2 * 1024 * 1024;
/** A range with more keys is read in parts. */
const partKeysMax = 4 * limitMax;

/** Reads ranges in pages of about the same size. A request can limit only their keys, so that limit follows the values. */
export class KeyPager {
  #limit = firstLimit;

  constructor(private readonly read: ReadRange) {}

  /** The first keys of a range, at least one if it has any. */
  async page(query: RangeQuery, keysMax = Infinity): Promise<RangePage> {
    const limit = Math.min(this.#limit, keysMax);
    const page = await orError(this.read(query, limit));
    if (page instanceof RaftctlError) {
      if (page.code !== 'E_TOO_LARGE' || limit === 1) throw page;
      this.#limit = limit > firstLimit ? firstLimit : 1;
      return this.page(query, keysMax);
    }
    const bytes = page.kvs.reduce((sum, pair) => sum + bytesOf(pair), 0);
    const fitting = Math.ceil((pageBytesWanted * page.kvs.length) / bytes);
    if (bytes > 0) this.#limit = Math.min(fitting, Math.max(this.#limit, page.kvs.length * growthMax), limitMax);
    return page;
  }

  /**
   * All keys of a range. Without a revision in the query, each page shows the keys of its own time. A page may be empty,
   * and only the first one counts the whole range.
   *
   * etcd counts all keys up to the end of a request, whatever its limit. So a large range is read in parts that end
   * with a prefix of the last keys, or its cost would grow with the square of its size.
   */
  async *pages(query: RangeQuery): AsyncGenerator<RangePage> {
    // The nearest end comes last.
    const ends = [query.rangeEnd];
    for (let { key } = query; ends.length > 0;) {
      const page = await this.page({ ...query, key, rangeEnd: ends.at(-1)! });
      const last = page.more ? page.kvs.at(-1) : undefined;
      key = last === undefined ? ends.pop()! : keyAfter(last.key);
      if (last !== undefined && page.count > partKeysMax) {
        for (const end of endsAround(page.kvs[0]!.key, last.key)) if (isBefore(end, ends.at(-1)!)) ends.push(end);
      }
      yield { ...page, more: ends.length > 0 };
    }
  }
}

/** The ends of the longest prefixes that two keys share, the farthest first. */
function endsAround(first: Uint8Array, last: Uint8Array): Uint8Array[] {
  let shared = 0;
  while (shared < first.length && first[shared] === last[shared]) shared++;
  return [2, 1, 0].map((less) => toRange({ prefix: last.subarray(0, Math.max(0, shared - less)) }).rangeEnd);
}

function isBefore(end: Uint8Array, other: Uint8Array): boolean {
  const isOpen = (bytes: Uint8Array) => bytes.length === 1 && bytes[0] === 0;
  return !isOpen(end) && (isOpen(other) || Buffer.compare(end, other) < 0);
}

/** The size of a key and its value. */
export function bytesOf({ key, value }: KeyPair): number {
  return key.length + value.length;
}

/** The next possible key. */
export function keyAfter(key: string | Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(key), Uint8Array.of(0)]);
}

/** The keys that a list may show. The start may lie after the end. */
export function listedRange({ prefix = '', after = '' }: KvListOptions): Pick<RangeQuery, 'key' | 'rangeEnd'> {
  const { key, rangeEnd } = toRange({ prefix });
  return { key: after.length > 0 && Buffer.compare(keyAfter(after), key) > 0 ? keyAfter(after) : key, rangeEnd };
}

/** Collects one page of a list, and ends it where raftctl's own nodes do. */
export class ListPage {
  readonly pairs: KvPair[] = [];
  #bytes = 0;

  constructor(private readonly limit = KV_LIST_LIMIT_MAX) {}

  /** The number of pairs that may still be added. */
  get room(): number {
    return this.#bytes < KV_LIST_BYTES_MAX ? this.limit - this.pairs.length : 0;
  }

  /** @returns whether all pairs had room */
  add(pairs: readonly KeyPair[]): boolean {
    for (const pair of pairs) {
      if (this.room === 0) return false;
      this.pairs.push(toPair(pair));
      this.#bytes += bytesOf(pair);
    }
    return true;
  }
}
