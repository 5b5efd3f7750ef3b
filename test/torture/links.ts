import { type Random, randomInt } from '../../src/base/random.js';

/** The properties of a slow link. */
export interface LinkProfile {
  readonly delayMs: number;
  /** Maximum random extra delay. Bytes stay in order, as with TCP. */
  readonly jitterMs: number;
  readonly bytesPerSecond: number;
}

/** All traffic from one node to another, regardless of which one opened the connection. */
export class Link {
  #isCut = false;
  #isRefusing = false;
  #profile: LinkProfile | undefined;
  readonly #resets = new Set<() => void>();
  readonly #waiting = new Set<() => void>();

  constructor(private readonly random: Random) {}

  get isCut(): boolean {
    return this.#isCut;
  }

  /** Holds back bytes and connection closes until `heal`. */
  cut(): void {
    this.#isCut = true;
  }

  /** Resets the connections that were dialled in this direction, and new ones until `heal`. */
  refuse(): void {
    this.#isRefusing = true;
    for (const reset of this.#resets) reset();
  }

  /** Registers how to reset a connection. Returns a function that removes it. */
  onRefusal(reset: () => void): () => void {
    if (this.#isRefusing) reset();
    else this.#resets.add(reset);
    return () => this.#resets.delete(reset);
  }

  /** Delays each chunk by a random time. */
  slow(profile: LinkProfile): void {
    this.#profile = profile;
  }

  heal(): void {
    this.#isCut = false;
    this.#isRefusing = false;
    this.#profile = undefined;
    for (const go of this.#waiting) go();
  }

  /** Registers a listener for `heal`. Returns a function that removes it. */
  onHeal(go: () => void): () => void {
    this.#waiting.add(go);
    return () => this.#waiting.delete(go);
  }

  /** Returns the latency and the transmission time of a chunk. */
  timeOf(bytes: number): { readonly latencyMs: number; readonly busyMs: number } {
    if (this.#profile === undefined) return { latencyMs: 0, busyMs: 0 };
    const { delayMs, jitterMs, bytesPerSecond } = this.#profile;
    return { latencyMs: delayMs + randomInt(this.random, 0, jitterMs + 1), busyMs: (bytes / bytesPerSecond) * 1000 };
  }
}

/** All links between some nodes. */
export class Links {
  readonly #links = new Map<string, Link>();

  constructor(
    readonly ids: readonly number[],
    random: Random,
  ) {
    for (const from of ids) for (const to of ids) this.#links.set(`${from} ${to}`, new Link(random));
  }

  between(from: number, to: number): Link {
    const link = this.#links.get(`${from} ${to}`);
    if (link === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return link;
  }

  /** Cuts the links from the group to the other nodes. */
  cutFrom(group: readonly number[]): void {
    this.#acrossBorder(group, (inside, outside) => this.between(inside, outside).cut());
  }

  /** Cuts the links from the other nodes to the group. */
  cutTo(group: readonly number[]): void {
    this.#acrossBorder(group, (inside, outside) => this.between(outside, inside).cut());
  }

  /** Acts like a firewall around the group that rejects connections. */
  refuse(group: readonly number[]): void {
    this.#acrossBorder(group, (inside, outside) => {
      this.between(inside, outside).refuse();
      this.between(outside, inside).refuse();
    });
  }

  heal(): void {
    for (const link of this.#links.values()) link.heal();
  }

  #acrossBorder(group: readonly number[], cut: (inside: number, outside: number) => void): void {
    const others = this.ids.filter((id) => !group.includes(id));
    for (const inside of group) for (const outside of others) cut(inside, outside);
  }
}
