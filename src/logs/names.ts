/** Finds out which ids, addresses and log files mean the same member, and gives each member one name. */

/** A higher rank wins. */
export const ranks = { file: 1, address: 2, host: 3, name: 4 } as const;

const sortOf = (word: string) => (word.includes(':') ? 'address' : /^[\da-f-]{12,36}$/.test(word) ? 'id' : 'name');

export class Names {
  readonly #parents = new Map<string, string>();
  readonly #labels = new Map<string, { readonly label: string; readonly rank: number }>();
  readonly #addresses = new Map<string, string>();

  get size(): number {
    return this.#parents.size + this.#labels.size + this.#addresses.size;
  }

  /** The first word stays the name of both, unless one has a label. */
  link(word: string, other: string): void {
    const [root, otherRoot] = [this.rootOf(word), this.rootOf(other)];
    if (word !== '' && other !== '' && root !== otherRoot) this.#parents.set(otherRoot, root);
  }

  label(word: string, label: string, rank: number): void {
    if (label !== '' && rank > (this.#labels.get(word)?.rank ?? 0)) this.#labels.set(word, { label, rank });
  }

  /** The member gets the name of this address, if it has no better one. */
  locate(word: string, address: string): void {
    this.#addresses.set(word, address);
  }

  /** Call it once all logs are read. Two members never get the same name. */
  resolver(): (word: string) => string {
    const byAddress = this.#addresses.entries().map(([word, address]) => {
      const known = this.#labels.get(address);
      return [
        word,
        { label: known?.label ?? address.replace(/^\w+:\/\//, ''), rank: known ? ranks.host : ranks.address },
      ] as const;
    });
    const best = [...this.#labels, ...byAddress].sort(([, a], [, b]) => b.rank - a.rank);
    const [names, taken] = [new Map<string, string>(), new Set<string>()];
    const owners = new Map<string, Set<string>>();
    for (const [word, { label }] of best) {
      const root = this.rootOf(word);
      if (!root.startsWith('#') && !word.includes('://')) owners.getOrInsert(label, new Set()).add(root);
    }
    for (const [word, { label }] of best) {
      const root = this.rootOf(word);
      // An address of etcd only lends its name.
      if (names.has(root) || word.includes('://')) continue;
      // A process without an id may be either of two members that have had its name.
      if (root.startsWith('#') && (owners.get(label)?.size ?? 0) > 1) {
        names.set(root, `${label}/?`);
        continue;
      }
      const isNamesake = taken.has(label) && !root.startsWith('#');
      names.set(root, isNamesake ? `${label}/${root.slice(0, 4)}` : label);
      taken.add(label);
    }
    return (word) => names.get(this.rootOf(word)) ?? this.rootOf(word);
  }

  /** The sorts of words by which the logs know each member. A log that has told no identity has none. */
  sorts(nameOf: (word: string) => string): (name: string) => ReadonlySet<string> {
    const words = [...this.#parents].flat();
    const byName = new Map<string, Set<string>>();
    for (const word of [...words, ...this.#labels.keys(), ...this.#addresses.keys()]) {
      const sorts = byName.getOrInsert(nameOf(word), new Set());
      if (!word.startsWith('#')) sorts.add(sortOf(word));
    }
    return (name) => byName.get(name) ?? new Set([sortOf(name)]);
  }

  /** The same word for all words of a member, until the next link. */
  rootOf(word: string): string {
    let root = word;
    while (this.#parents.has(root)) root = this.#parents.get(root)!;
    if (root !== word) this.#parents.set(word, root);
    return root;
  }
}
