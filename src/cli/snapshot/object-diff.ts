/** The part of `snapshot diff` that speaks of the objects of Kubernetes. */
import { counted } from '../../base/words.js';
import type { FieldChange } from '../../kubernetes/changes.js';
import { isChatter, type Place } from '../../kubernetes/keys.js';
import { escapeControl } from '../../output/style.js';
import { renderColumns, type TableOptions } from '../../output/table.js';
import type { KeyPair } from '../../snapshots/key-file.js';
import { RawJson } from '../command/documents.js';

/** The object in a key that differs. */
export interface ObjectDifference extends Omit<Place, 'prefix'> {
  /** For a changed value that can be read. */
  readonly changes?: readonly (Omit<FieldChange, 'before' | 'after'> & Partial<Record<'before' | 'after', RawJson>>)[];
  /** Why it cannot be read. */
  readonly problem?: string;
}

export type CompareValues = (before: KeyPair, after: KeyPair) => Promise<Pick<ObjectDifference, 'changes' | 'problem'>>;

/** The decoder is loaded for the first object that has changed. @throws RaftctlError E_USAGE for a bad file */
export async function valueComparer(encryptionFile: string | undefined, showsSecrets: boolean): Promise<CompareValues> {
  const reader = () => import('../../kubernetes/encryption-file.js');
  const keys = encryptionFile === undefined ? new Map() : await (await reader()).readEncryptionFile(encryptionFile);
  const load = () => Promise.all([import('../../kubernetes/objects.js'), import('../../kubernetes/changes.js')]);
  let loaded: ReturnType<typeof load> | undefined;
  return async (before, after) => {
    loaded ??= load();
    const [{ jsonText, readObject }, { fieldChanges }] = await loaded;
    const key = Buffer.from(before.key).toString();
    const [old, now] = [readObject(key, before.value, keys), readObject(key, after.value, keys)];
    if ('problem' in old) return { problem: old.problem };
    if ('problem' in now) return { problem: now.problem };
    const changes = fieldChanges(old, now, showsSecrets).map(({ before, after, ...change }) => ({
      ...change,
      ...(before !== undefined && { before: new RawJson(jsonText(before)) }),
      ...(after !== undefined && { after: new RawJson(jsonText(after)) }),
    }));
    const unknown = [old, now].flatMap(({ unknownFields }) => unknownFields).find(({ isZero }) => !isZero);
    return { changes, ...(unknown && { problem: `${unknown.name} is not known` }) };
  };
}

const FIELDS_SHOWN = 8;
const VALUE_CHARS_SHOWN = 40;

/** The lines below that of the key. @param isWhole whether to show all fields, and cut no value */
export function changeLines({ changes = [], problem }: ObjectDifference, isWhole: boolean): string[] {
  const valueText = (value: RawJson | undefined) => {
    const text = value?.text ?? '(none)';
    return isWhole || text.length <= VALUE_CHARS_SHOWN
      ? text
      : `${text.slice(0, VALUE_CHARS_SHOWN - 3).toWellFormed()}...`;
  };
  const shown = isWhole ? changes : changes.slice(0, FIELDS_SHOWN);
  return [
    ...shown.map(({ path, change, hidden, before, after }) =>
      hidden ? `${path}: ${change}, value hidden` : `${path}: ${valueText(before)} -> ${valueText(after)}`,
    ),
    ...(shown.length < changes.length ? [`and ${counted(changes.length - shown.length, 'more field')}: -o wide`] : []),
    ...(problem === undefined ? [] : [`not compared: ${problem}`]),
  ].map((line) => `    ${escapeControl(line)}`);
}

/** Further resources are counted in one row. */
const RESOURCES_MAX = 10_000;

/** Counts the differences of each resource. */
export class ResourceCounts {
  readonly #rows = new Map<string, { resource: string; added: number; removed: number; changed: number }>();
  /** The differences that the text has no line for. */
  #unlisted = 0;

  /** @param listsAll whether the text also lists Events and heartbeats */
  constructor(private readonly listsAll: boolean) {}

  /** Returns whether the text lists the difference. */
  add(place: Pick<Place, 'resource'>, change: 'added' | 'removed' | 'changed'): boolean {
    const resource = this.#rows.size < RESOURCES_MAX || this.#rows.has(place.resource) ? place.resource : '(others)';
    this.#rows.getOrInsert(resource, { resource, added: 0, removed: 0, changed: 0 })[change]++;
    const isListed = this.listsAll || !isChatter(place);
    if (!isListed) this.#unlisted++;
    return isListed;
  }

  get rows() {
    return [...this.#rows.values()].sort((a, b) => a.resource.localeCompare(b.resource, 'en'));
  }

  /** Empty if no object differs. */
  async text(options: TableOptions): Promise<string> {
    if (this.#rows.size === 0) return '';
    const table = await renderColumns(
      {
        RESOURCE: (row) => row.resource,
        ADDED: (row) => row.added,
        REMOVED: (row) => row.removed,
        CHANGED: (row) => row.changed,
      },
      this.rows,
      options,
    );
    const rest =
      this.#unlisted === 0
        ? ''
        : `\nnot listed: ${this.#unlisted} of Events and heartbeats; name their --resource, or add -o wide`;
    return `\n${table}\n${rest}\n`;
  }
}
