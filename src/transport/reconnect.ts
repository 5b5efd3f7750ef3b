import { parseAddress } from '../base/address.js';
import type { Random } from '../base/random.js';

/**
 * Chooses the address to dial for a peer. The listed address comes first. If it fails, the peer may have moved, so all
 * other candidates are tried in turn.
 */
export class PeerAddresses {
  #listed: string | undefined;
  /** The address in the peer's last hello. */
  #advertised: string | undefined;
  /** The address at which another member is connected to it. */
  #seen: string | undefined;
  /** Attempts that failed since the peer last answered at its address in the member list. */
  #failures = 0;

  constructor(listed: string | undefined) {
    this.#listed = listed;
  }

  /** The address in the member list; undefined if the peer is not a member. */
  get listed(): string | undefined {
    return this.#listed;
  }

  /** The member list has another address now. */
  list(address: string): void {
    this.#listed = address;
    this.#failures = 0;
  }

  /** The advertised address, if it differs from the listed one. */
  get elsewhere(): string | undefined {
    return this.listed === undefined || this.#advertised === this.listed ? undefined : this.#advertised;
  }

  /** The most likely address of the peer. */
  get present(): string | undefined {
    return this.#advertised ?? this.listed;
  }

  /** The address for a second connection to a connected peer. */
  get forConnection(): string | undefined {
    return this.#failures > 0 ? this.present : this.listed;
  }

  /** The address for the next attempt. @param seeds addresses at which any member may listen */
  next(seeds: readonly string[]): string | undefined {
    if (this.#failures === 0) return this.listed;
    const all = [this.listed, this.#advertised, this.#seen, ...seeds].filter((address) => address !== undefined);
    return [...new Set(all)][this.#failures % new Set(all).size];
  }

  /** The peer has answered. @param at the address that was dialled; undefined if the peer dialled */
  answered(at: string | undefined, advertised: string): void {
    this.#advertised = parseAddress(advertised) === undefined ? undefined : advertised;
    if (at !== undefined && at === this.listed) this.#failures = 0;
  }

  failed(): void {
    this.#failures++;
  }

  seenAt(address: string): void {
    this.#seen = address;
  }
}

/** Exponential backoff. The jitter keeps two peers from redialling each other at the same moment. */
export class BackOff {
  private failures = 0;

  constructor(
    private readonly minMs: number,
    private readonly maxMs: number,
    private readonly random: Random,
  ) {}

  /** Milliseconds until the next attempt, from [minMs, maxMs]; grows with each call. */
  next(): number {
    this.failures += 1;
    const highest = Math.min(this.maxMs, this.minMs * 2 ** this.failures);
    return this.minMs + this.random() * (highest - this.minMs);
  }

  /** An attempt succeeded. */
  reset(): void {
    this.failures = 0;
  }
}
