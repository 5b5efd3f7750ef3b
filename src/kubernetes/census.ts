/** Adds up the objects of each namespace, and counts them by the key that encrypts them. It keeps no value. */
import { encodingOf } from './encodings.js';
import { encryptionOf, wholeLabels } from './encryption.js';
import { isSecretKey, placeOf } from './keys.js';

/** Further namespaces, resources or encryption keys are counted in one row. */
export const CENSUS_ROWS_MAX = 20_000;
const OTHERS = '(others)';

export interface NamespaceTotals {
  keys: number;
  liveBytes: number;
  oldRevisions: number;
  historyBytes: number;
}

export interface EncryptionCount {
  /** Such as `aescbc:key1`. Null for the objects that are not encrypted. */
  readonly encryptionKey: string | null;
  readonly resource: string;
  objects: number;
  /** Overwritten values that are still stored. Only a snapshot file tells them. */
  oldRevisions: number;
}

export class Census {
  readonly #namespaces = new Map<string | null, NamespaceTotals>();
  /** By the longest label of the encryption key, and then by resource. */
  readonly #counts = new Map<string | null, Map<string | null, EncryptionCount>>();

  /** Adds the current value of a key if `figures` counts a key, and otherwise an old one. */
  add({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }, figures: NamespaceTotals): void {
    const place = placeOf(key);
    if (place !== undefined) this.#addToNamespace(place.namespace, figures);
    // A deletion has no value. An object under an unknown prefix needs its encryption key all the same.
    if (value.length === 0 || (place === undefined && encodingOf(value) === undefined)) return;
    const label = encryptionOf(value)?.longestLabel ?? null;
    const resource = place?.resource ?? (isSecretKey(key) ? 'secrets' : OTHERS);
    if (label === null && resource === OTHERS) return;
    const encryptionKey = nameIn(this.#counts, label);
    const rows = this.#counts.getOrInsertComputed(encryptionKey, () => new Map());
    const name = resource === 'secrets' ? resource : nameIn(rows, resource);
    const count = rows.getOrInsertComputed(name, () => ({
      encryptionKey,
      resource: name,
      objects: 0,
      oldRevisions: 0,
    }));
    count[figures.keys > 0 ? 'objects' : 'oldRevisions']++;
  }

  #addToNamespace(namespace: string | null, figures: NamespaceTotals): void {
    const empty = () => ({ keys: 0, liveBytes: 0, oldRevisions: 0, historyBytes: 0 });
    const totals = this.#namespaces.getOrInsertComputed(nameIn(this.#namespaces, namespace), empty);
    totals.keys += figures.keys;
    totals.liveBytes += figures.liveBytes;
    totals.oldRevisions += figures.oldRevisions;
    totals.historyBytes += figures.historyBytes;
  }

  /**
   * Null if no key held an object. The largest namespace comes first, and so do the objects that are not encrypted.
   * `encryption` has the Secrets, and each resource of which some value is encrypted.
   */
  result() {
    if (this.#namespaces.size + this.#counts.size === 0) return null;
    const size = ({ liveBytes, historyBytes }: NamespaceTotals) => liveBytes + historyBytes;
    const namespaces = Array.from(this.#namespaces, ([namespace, totals]) => ({ namespace, ...totals }));
    const counts = withWholeLabels([...this.#counts.values()].flatMap((rows) => [...rows.values()]));
    const shown = new Set([
      'secrets',
      ...counts.flatMap(({ encryptionKey, resource }) => (encryptionKey ? resource : [])),
    ]);
    const order = ({ encryptionKey, resource }: EncryptionCount) => `${encryptionKey ?? ''} ${resource}`;
    const encryption = counts.filter(({ resource }) => shown.has(resource));
    encryption.sort((a, b) => order(a).localeCompare(order(b), 'en'));
    return {
      namespaces: namespaces.sort((a, b) => size(b) - size(a)),
      encryption,
      secrets: encryption
        .filter(({ resource }) => resource === 'secrets')
        .map(({ encryptionKey, objects, oldRevisions }) => ({ encryptionKey, secrets: objects, oldRevisions })),
    };
  }
}

export type CensusResult = NonNullable<ReturnType<Census['result']>>;

/** Joins the rows whose labels differ only by random bytes. */
function withWholeLabels(counts: readonly EncryptionCount[]): EncryptionCount[] {
  const values = new Map<string, number>();
  for (const { encryptionKey, objects, oldRevisions } of counts)
    if (encryptionKey !== null) values.set(encryptionKey, (values.get(encryptionKey) ?? 0) + objects + oldRevisions);
  const labels = wholeLabels(values);
  const rows = new Map<string, EncryptionCount>();
  for (const { encryptionKey: longest, resource, objects, oldRevisions } of counts) {
    const encryptionKey = longest === null ? null : labels.get(longest)!;
    const row = rows.getOrInsert(`${encryptionKey} ${resource}`, {
      encryptionKey,
      resource,
      objects: 0,
      oldRevisions: 0,
    });
    row.objects += objects;
    row.oldRevisions += oldRevisions;
  }
  return [...rows.values()];
}

/** The name of the row that counts a name. */
function nameIn<Name extends string | null>(
  rows: ReadonlyMap<string | null, unknown>,
  name: Name,
): Name | typeof OTHERS {
  return name === null || rows.has(name) || rows.size < CENSUS_ROWS_MAX ? name : OTHERS;
}

/** The steps that rid etcd of plain Secrets, in their order. Each leaves them in the place that the next one clears. */
export const encryptionSteps = {
  rewrite: 'kubectl get secrets -A -o json | kubectl replace -f -',
  compact: 'wait 10 minutes, until the API server has compacted',
  defragment: 'raftctl cluster maintain --defragment-all',
};
