/** Adds up the objects of each namespace, and counts Secrets by the key that encrypts them. It keeps no value. */
import { encryptionOf } from './encryption.js';
import { placeOf } from './keys.js';

/** Further namespaces or encryption keys are counted in one row. */
export const CENSUS_ROWS_MAX = 20_000;
const OTHERS = '(others)';

export interface NamespaceTotals {
  keys: number;
  liveBytes: number;
  oldRevisions: number;
  historyBytes: number;
}

export interface SecretCount {
  /** Such as `aescbc:key1`. Null for the Secrets that are not encrypted. */
  readonly encryptionKey: string | null;
  secrets: number;
  /** Overwritten values that are still stored. Only a snapshot file tells them. */
  oldRevisions: number;
}

export class Census {
  readonly #namespaces = new Map<string | null, NamespaceTotals>();
  readonly #secrets = new Map<string | null, SecretCount>();

  /** Adds the current value of a key if `figures` counts a key, and otherwise an old one. */
  add({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }, figures: NamespaceTotals): void {
    const place = placeOf(key);
    if (place === undefined) return;
    const totals = rowOf(this.#namespaces, place.namespace, () => ({
      keys: 0,
      liveBytes: 0,
      oldRevisions: 0,
      historyBytes: 0,
    }));
    totals.keys += figures.keys;
    totals.liveBytes += figures.liveBytes;
    totals.oldRevisions += figures.oldRevisions;
    totals.historyBytes += figures.historyBytes;
    // A deletion has no value.
    if (place.resource !== 'secrets' || value.length === 0) return;
    const label = encryptionOf(value)?.label ?? null;
    const count = rowOf(this.#secrets, label, (encryptionKey) => ({ encryptionKey, secrets: 0, oldRevisions: 0 }));
    count[figures.keys > 0 ? 'secrets' : 'oldRevisions']++;
  }

  /** Null if no key held an object. The largest namespace comes first, and so do the Secrets that are not encrypted. */
  result() {
    if (this.#namespaces.size === 0) return null;
    const size = ({ liveBytes, historyBytes }: NamespaceTotals) => liveBytes + historyBytes;
    const namespaces = Array.from(this.#namespaces, ([namespace, totals]) => ({ namespace, ...totals }));
    return {
      namespaces: namespaces.sort((a, b) => size(b) - size(a)),
      secrets: [...this.#secrets.values()].sort((a, b) =>
        (a.encryptionKey ?? '').localeCompare(b.encryptionKey ?? '', 'en'),
      ),
    };
  }
}

export type CensusResult = NonNullable<ReturnType<Census['result']>>;

function rowOf<Row>(rows: Map<string | null, Row>, name: string | null, make: (name: string | null) => Row): Row {
  const hasRoom = name === null || rows.has(name) || rows.size < CENSUS_ROWS_MAX;
  return rows.getOrInsertComputed(hasRoom ? name : OTHERS, make);
}

/** Rewrites every Secret with the first key of the API server's encryption file. */
export const REWRITE_SECRETS = 'kubectl get secrets -A -o json | kubectl replace -f -';
