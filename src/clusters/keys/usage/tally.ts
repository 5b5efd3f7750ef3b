/** Adds up what keys take. It is pure, and its memory is bounded whatever the keys are. */
import { addFigures, addKey, emptyGroup, type Figures, figuresOf, topBy } from './figures.js';
import { Heaviest } from './heaviest.js';
import { type PrefixRow, prefixesOf, prefixRows } from './prefix-tree.js';

/** Keys that agree in this many bytes count as one in the lists. */
export const USAGE_NAME_BYTES_MAX = 1024;
/** The prefixes, the rewritten keys and the leases that are followed. Each table may grow to twice this size. */
export const USAGE_NAMES_MAX = 20_000;

/** The weight of an old revision besides its bytes, so that a small key with many of them is followed too. */
const revisionWeight = 256;

export interface TallyOptions {
  /** All keys begin with it. */
  readonly prefix: string;
  /** The length of each list. */
  readonly top: number;
  /** See `prefixRows`. */
  readonly depth?: number | undefined;
  /** Each key is added once, in order. A prefix that is dropped then never returns, so no figure is too low. */
  readonly isSorted?: boolean;
  readonly namesMax?: number;
}

interface Named extends Figures {
  /** One character for each byte. */
  readonly name: string;
}

export interface Usage {
  readonly total: Figures;
  readonly prefixes: readonly PrefixRow[];
  readonly largest: readonly Named[];
  /** The keys with the most bytes in old revisions, then those with the most old revisions. */
  readonly rewritten: readonly Named[];
  readonly leased: Figures;
  /** By the number of keys. `name` is the decimal id, and `common` the prefix of its keys. */
  readonly leases: readonly (Named & { readonly common: string })[];
  /** Whether some figures of prefixes, keys or leases may be too low. Totals are always whole. */
  readonly isPartial: boolean;
}

export class Tally {
  #total: Figures = emptyGroup();
  #leased: Figures = emptyGroup();
  #largest: Named[] = [];
  /** A smaller key cannot be among the largest. */
  #largeBytesMin = 1;
  readonly #root: string;
  readonly #prefixes;
  readonly #rewritten;
  readonly #leases;

  constructor(private readonly options: TallyOptions) {
    const { prefix, namesMax = USAGE_NAMES_MAX } = options;
    this.#root = nameOf(Buffer.from(prefix));
    this.#prefixes = new Heaviest(namesMax, emptyGroup);
    this.#rewritten = new Heaviest(namesMax, emptyGroup);
    this.#leases = new Heaviest(namesMax, emptyGroup);
  }

  get isPartial(): boolean {
    return this.#leases.isLossy || (!this.options.isSorted && (this.#prefixes.isLossy || this.#rewritten.isLossy));
  }

  /** Adds a key, or some of its revisions. The current one must come last. @param lease of the current revision */
  add(key: Uint8Array, figures: Figures, lease = '0'): void {
    const name = nameOf(key);
    const { keys, liveBytes, oldRevisions, historyBytes } = figures;
    addFigures(this.#total, figures);

    const prefixes = prefixesOf(name, this.#root.length);
    for (const prefix of prefixes) {
      const group = this.#prefixes.add(prefix, liveBytes + historyBytes);
      if (group) addKey(group, name, figures);
    }
    this.#prefixes.trim(prefixes);

    const rewritten = this.#rewritten.add(name, historyBytes + oldRevisions * revisionWeight);
    if (rewritten) addFigures(rewritten, figures);
    this.#rewritten.trim();

    if (liveBytes >= this.#largeBytesMin) this.#addLarge({ name, ...figures });
    if (lease === '0') return;
    addFigures(this.#leased, figures);
    const leased = this.#leases.add(lease, keys);
    if (leased) addKey(leased, name, figures);
    this.#leases.trim();
  }

  /** Begins a second pass over the same keys. It counts only the names that the first one has kept, and misses nothing. */
  restart(): void {
    [this.#total, this.#leased, this.#largest] = [emptyGroup(), emptyGroup(), []];
    for (const table of [this.#prefixes, this.#rewritten, this.#leases]) table.restart();
  }

  usage(): Usage {
    const { top, depth } = this.options;
    const keys = this.#rewritten.items().map(([name, figures]) => ({ name, ...figuresOf(figures) }));
    const heavy = topBy(keys, ({ historyBytes }) => historyBytes, top);
    const fewest = Math.min(...heavy.map(({ oldRevisions }) => oldRevisions));
    const frequent = topBy(keys, ({ oldRevisions }) => oldRevisions, top).filter((key) => key.oldRevisions > fewest);
    const leases = this.#leases.items().map(([name, group]) => ({ name, ...group, common: group.common ?? '' }));
    return {
      total: figuresOf(this.#total),
      prefixes: prefixRows(this.#root, this.#total, this.#prefixes.items(), depth),
      largest: topBy(this.#largest, ({ liveBytes }) => liveBytes, top),
      rewritten: [...new Set([...heavy, ...frequent])],
      leased: figuresOf(this.#leased),
      leases: topBy(leases, ({ keys }) => keys, top),
      isPartial: this.isPartial,
    };
  }

  #addLarge(key: Named): void {
    const { top } = this.options;
    if (this.#largest.push(key) < 2 * top) return;
    this.#largest = topBy(this.#largest, ({ liveBytes }) => liveBytes, top);
    this.#largeBytesMin = this.#largest.at(-1)!.liveBytes;
  }
}

function nameOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, Math.min(length, USAGE_NAME_BYTES_MAX)).toString('latin1');
}
