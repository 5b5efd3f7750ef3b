import { networkOf } from './address.js';

/**
 * Tracks resources of unauthenticated callers: connections, calls, watches. At the limit, the network that holds the
 * most loses its oldest item, so one network cannot lock out the others.
 */
export class FairShare<T> {
  readonly #networkOf = new Map<T, string>();
  /** The items of each network, oldest first. */
  readonly #byNetwork = new Map<string, Set<T>>();

  get size(): number {
    return this.#networkOf.size;
  }

  /** @param host the caller's IP address */
  add(item: T, host: string): void {
    const network = networkOf(host);
    this.#networkOf.set(item, network);
    this.#byNetwork.getOrInsert(network, new Set()).add(item);
  }

  delete(item: T): boolean {
    const network = this.#networkOf.get(item);
    if (network === undefined) return false;
    this.#networkOf.delete(item);
    const items = this.#byNetwork.get(network);
    items?.delete(item);
    if (items?.size === 0) this.#byNetwork.delete(network);
    return true;
  }

  /** The item to evict: the oldest of the network of `host`, by default of the network that holds the most. */
  next(host?: string): T | undefined {
    let most = host === undefined ? undefined : this.#byNetwork.get(networkOf(host));
    if (host === undefined) {
      for (const items of this.#byNetwork.values()) if (items.size > (most?.size ?? 0)) most = items;
    }
    return most?.values().next().value;
  }

  /** Oldest first. */
  [Symbol.iterator](): IterableIterator<T> {
    return this.#networkOf.keys();
  }
}
