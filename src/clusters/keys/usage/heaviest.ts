interface Entry<Item> {
  /** At least the true weight of its name, and at most `floor` more. */
  weight: number;
  readonly item: Item;
}

/**
 * Keeps an item for each of the heaviest names of a stream, in bounded memory. No name is lost that has more than
 * 1/capacity of the whole weight. Source: Metwally, Agrawal and El Abbadi, "Space-Saving", with evictions in batches.
 */
export class Heaviest<Item> {
  #entries = new Map<string, Entry<Item>>();
  /** The largest weight that was dropped. A new name may have had that much before. */
  #floor = 0;
  #state: 'complete' | 'lossy' | 'fixed' = 'complete';

  constructor(
    private readonly capacity: number,
    private readonly create: () => Item,
  ) {}

  /** Whether a name may have been dropped and added again, so that its item has missed a part of the stream. */
  get isLossy(): boolean {
    return this.#state === 'lossy';
  }

  /** Adds weight to a name, and returns its item. A name without weight gets none. */
  add(name: string, weight: number): Item | undefined {
    let entry = this.#entries.get(name);
    if (entry === undefined) {
      if (weight === 0 || this.#state === 'fixed') return undefined;
      entry = { weight: this.#floor, item: this.create() };
      this.#entries.set(name, entry);
    }
    entry.weight += weight;
    return entry.item;
  }

  /** Drops the lighter half if there are twice too many names. */
  trim(spared: readonly string[] = []): void {
    if (this.#entries.size < 2 * this.capacity || this.#state === 'fixed') return;
    const weights = Float64Array.from(this.#entries.values(), ({ weight }) => weight).sort();
    this.#floor = weights[weights.length - 1 - this.capacity]!;
    this.#state = 'lossy';
    for (const [name, entry] of this.#entries) {
      if (entry.weight > this.#floor) continue;
      if (spared.includes(name)) entry.weight = this.#floor;
      else this.#entries.delete(name);
    }
  }

  /** Empties the items and admits no more names. A second pass over the stream then gives each one whole figures. */
  restart(): void {
    this.#entries = new Map(this.#entries.keys().map((name) => [name, { weight: 0, item: this.create() }]));
    this.#state = 'fixed';
  }

  items(): [name: string, item: Item][] {
    return Array.from(this.#entries, ([name, { item }]) => [name, item]);
  }
}
