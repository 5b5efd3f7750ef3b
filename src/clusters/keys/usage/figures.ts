/** The space that some keys take. Each size is that of keys and values, without the overhead of a database. */
export interface Figures {
  /** The keys that exist. */
  keys: number;
  liveBytes: number;
  /** Overwritten values and deletions that are still stored. */
  oldRevisions: number;
  historyBytes: number;
}

/** The figures of several keys. Here and below, a name has one character for each byte. */
export interface Group extends Figures {
  /** The longest prefix of all its keys. Undefined before the first one. */
  common: string | undefined;
}

export function emptyGroup(): Group {
  return { keys: 0, liveBytes: 0, oldRevisions: 0, historyBytes: 0, common: undefined };
}

export function addKey(group: Group, name: string, figures: Figures): void {
  addFigures(group, figures);
  let common = group.common ?? name;
  if (!name.startsWith(common)) {
    let length = 0;
    while (name[length] === common[length]) length++;
    common = common.slice(0, length);
  }
  group.common = common;
}

export function addFigures(sum: Figures, figures: Figures, sign: 1 | -1 = 1): void {
  sum.keys += sign * figures.keys;
  sum.liveBytes += sign * figures.liveBytes;
  sum.oldRevisions += sign * figures.oldRevisions;
  sum.historyBytes += sign * figures.historyBytes;
}

/** A copy without other fields. */
export function figuresOf({ keys, liveBytes, oldRevisions, historyBytes }: Figures): Figures {
  return { keys, liveBytes, oldRevisions, historyBytes };
}

export function totalBytes({ liveBytes, historyBytes }: Figures): number {
  return liveBytes + historyBytes;
}

/** The first items by a measure, largest first. Names decide a tie. */
export function topBy<Item extends { readonly name: string }>(
  items: readonly Item[],
  measure: (item: Item) => number,
  count: number,
): Item[] {
  return items.toSorted((a, b) => measure(b) - measure(a) || (a.name < b.name ? -1 : 1)).slice(0, count);
}
