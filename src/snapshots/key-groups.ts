import { isUtf8 } from 'node:buffer';

/** Keys with further prefixes are counted in one group. */
const PREFIXES_MAX = 1000;
const SLASH = 0x2f;
/** These do not count as a part, because all keys of a store may begin with them, as under Kubernetes. */
const ROOTS = ['/registry/', '/'].map((root) => Buffer.from(root));

export interface KeyGroup {
  readonly type: string;
  /** For example `app/`. Empty for keys without a slash and for types other than `kv`. Null past `PREFIXES_MAX`. */
  readonly prefix: string | null;
  readonly keys: number;
  /** Size of keys and values. */
  readonly bytes: number;
}

type Totals = { keys: number; bytes: number };

/** Counts the records of a snapshot by type, and its current keys by prefix. */
export class KeyGroups {
  readonly #types = new Map<string, Totals>();
  readonly #prefixes = new Map<string | null, Totals>();
  #named = 0;

  /** @param depth how many slash-separated parts of a key form its prefix */
  constructor(private readonly depth: number) {}

  /** Adds records other than current keys. */
  add(type: string, bytes: number, keys = 1): void {
    if (keys > 0) count(this.#types, type, keys, bytes);
  }

  addKey(key: Uint8Array, bytes: number): void {
    const prefix = prefixOf(key, this.depth);
    const isListed = prefix === '' || this.#prefixes.has(prefix) || this.#named++ < PREFIXES_MAX;
    count(this.#prefixes, isListed ? prefix : null, 1, bytes);
  }

  /** By type, then by size. */
  sorted(): KeyGroup[] {
    return [
      ...this.#prefixes.entries().map(([prefix, totals]) => ({ type: 'kv', prefix, ...totals })),
      ...this.#types.entries().map(([type, totals]) => ({ type, prefix: '', ...totals })),
    ].sort((a, b) => a.type.localeCompare(b.type, 'en') || b.bytes - a.bytes);
  }
}

function count<Name>(groups: Map<Name, Totals>, name: Name, keys: number, bytes: number): void {
  const totals = groups.getOrInsert(name, { keys: 0, bytes: 0 });
  totals.keys += keys;
  totals.bytes += bytes;
}

/**
 * The prefix of `a/b/c` is `a/` at depth 1, and `a/b/` at any greater depth. A key that is not UTF-8 has no prefix.
 */
function prefixOf(key: Uint8Array, depth: number): string {
  let end = 0;
  const root = ROOTS.find((one) => one.every((byte, at) => key[at] === byte))?.length ?? 0;
  if (depth > 0) end = root;
  for (let at = root, parts = 0; at < key.length && parts < depth; at++) {
    if (key[at] === SLASH) [end, parts] = [at + 1, parts + 1];
  }
  return end > 0 && isUtf8(key) ? Buffer.from(key.buffer, key.byteOffset, end).toString() : '';
}

/** A key as text, or `0x` and its bytes if it is not UTF-8. */
export function recordName(key: Uint8Array): string {
  return isUtf8(key) ? Buffer.from(key).toString() : `0x${Buffer.from(key).toString('hex')}`;
}
