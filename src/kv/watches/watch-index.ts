/** The keys in [start, end), as latin1 text, which sorts like the bytes. Without `end` there is no upper bound. */
export interface KeySpan {
  readonly start: string;
  readonly end: string | undefined;
}

export function contains({ start, end }: KeySpan, key: string): boolean {
  return key >= start && (end === undefined || key < end);
}

/**
 * Finds the watches that a key may concern. Each watch is filed under the prefix that all its keys share. A search costs
 * one lookup for each length of prefix in use, however many watches there are.
 */
export class WatchIndex<Watch extends KeySpan> {
  /** Length → prefix → watches. Watches of a single key have the length `Infinity`, so they match only whole keys. */
  readonly #groups = new Map<number, Map<string, Set<Watch>>>();

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  add(watch: Watch): void {
    const length = sharedLength(watch);
    const prefix = watch.start.slice(0, length);
    this.#groups.getOrInsert(length, new Map()).getOrInsert(prefix, new Set()).add(watch);
  }

  delete(watch: Watch): void {
    const length = sharedLength(watch);
    const prefix = watch.start.slice(0, length);
    const groups = this.#groups.get(length);
    const group = groups?.get(prefix);
    group?.delete(watch);
    if (group?.size === 0) groups?.delete(prefix);
    if (groups?.size === 0) this.#groups.delete(length);
  }

  all(): Watch[] {
    const all: Watch[] = [];
    for (const groups of this.#groups.values()) {
      for (const group of groups.values()) for (const watch of group) all.push(watch);
    }
    return all;
  }

  /** For each group of watches, the items that have its prefix, in order. The caller still checks `contains`. */
  match<Item extends { readonly key: string }>(items: readonly Item[]): Map<ReadonlySet<Watch>, Item[]> {
    const matches = new Map<ReadonlySet<Watch>, Item[]>();
    for (const item of items) {
      for (const [length, groups] of this.#groups) {
        const group = groups.get(item.key.slice(0, length));
        if (group === undefined) continue;
        const found = matches.get(group);
        if (found === undefined) matches.set(group, [item]);
        else found.push(item);
      }
    }
    return matches;
  }
}

function sharedLength({ start, end = '' }: KeySpan): number {
  if (end === `${start}\0`) return Infinity;
  let length = 0;
  while (length < start.length && start[length] === end[length]) length++;
  // The range of the prefix `a/` ends at `a0`.
  const isPrefix = end.length === length + 1 && end.charCodeAt(length) === start.charCodeAt(length) + 1;
  return isPrefix ? length + 1 : length;
}
