/** The objects of `kv get --manifest` and `kv list --manifest`. The commands load this file on demand. */
import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { counted } from '../../base/words.js';
import type { KvPair } from '../../client/index.js';
import type { EncryptionKeys } from '../../kubernetes/decryption.js';
import { readEncryptionFile } from '../../kubernetes/encryption-file.js';
import { isInternal, placeOf, type Selector } from '../../kubernetes/keys.js';
import { hasFinished, isMadeAgain } from '../../kubernetes/left-out.js';
import { dropServerFields, mayBeUnserved, rankOf, typeOf } from '../../kubernetes/manifests.js';
import { jsonText, partOf, readObject } from '../../kubernetes/objects.js';
import type { JsonObject } from '../../kubernetes/protobuf.js';
import { tableVersion } from '../../kubernetes/type-table.js';
import { manifestText } from '../../kubernetes/yaml-text.js';
import type { Warning } from '../../output/result.js';
import { RawJson } from '../command/documents.js';

export interface Manifest {
  readonly key: string;
  /** See `rankOf`. */
  readonly rank: number;
  /** For a JSON document. */
  data(): RawJson;
  /** One YAML document, with its `---`. */
  text(): string;
}

/** Counts objects by a reason, and keeps the first key of each. */
class Reasons extends Map<string, { count: number; key: string }> {
  add(reason: string, key: string): void {
    // Damaged values could each have another reason.
    this.getOrInsert(this.size < 100 || this.has(reason) ? reason : 'other reasons', { count: 0, key }).count++;
  }

  lines(): string[] {
    return Array.from(
      this,
      ([reason, { count, key }]) => `${reason}: ${key}${count > 1 ? ` and ${count - 1} more` : ''}`,
    );
  }
}

/** The reasons to leave an object out, and the words before their resources. */
const reasonWords = {
  event: '',
  controlled: 'created again by controllers: ',
  finished: 'finished, and would run again: ',
  internal: "the API server's own records: ",
};

interface LeftOut {
  readonly resource: string;
  readonly reason: keyof typeof reasonWords;
  objects: number;
}

/** The hint names this many volumes. */
const VOLUMES_NAMED_MAX = 50;

export const storedBytes = ({ rawValue, value }: KvPair) => rawValue ?? Buffer.from(value);

/** Turns pairs into manifests, and keeps count of all that it does not print. */
export class Manifests {
  #printed = 0;
  #needsKey = false;
  readonly #leftOut = new Map<string, LeftOut>();
  readonly #volumes: string[] = [];
  /** The API versions of the printed objects, by resource. */
  readonly #versions = new Map<string, Set<string>>();
  /** The roots of the printed custom resources. Only their definitions tell which versions are served. */
  readonly customRoots = new Set<string>();
  readonly #definitions = new Map<string, JsonObject>();
  /** Set by a list that has found its namespace half deleted. */
  halfDeleted: RaftctlError | undefined;
  /** Of a list. */
  selector: Selector | undefined;
  readonly #unreadable = new Reasons();
  readonly #incomplete = new Reasons();
  readonly #zeroFields = new Set<string>();

  private constructor(
    private readonly keys: EncryptionKeys,
    private readonly isFull: boolean,
  ) {}

  /** @throws RaftctlError E_USAGE */
  static async open(flags: { readonly full?: boolean; readonly 'encryption-config'?: string | undefined }) {
    const path = flags['encryption-config'];
    return new Manifests(path === undefined ? new Map() : await readEncryptionFile(path), flags.full ?? false);
  }

  /** @param isNamed whether the user has asked for this object or its resource, so that it is never left out */
  of(pair: KvPair, isNamed: boolean): Manifest | undefined {
    const { key, version } = pair;
    const keepsAll = isNamed || this.isFull;
    const resource = placeOf(key)?.resource ?? '';
    if (!isNamed && isInternal({ resource })) return this.#leaveOut(resource, 'internal');
    if (!keepsAll && resource === 'events') return this.#leaveOut(resource, 'event');
    const read = this.read(pair);
    if ('problem' in read) {
      this.#needsKey ||= read.needsKey === true;
      return void this.#unreadable.add(read.problem, key);
    }
    const { object, unknownFields } = read;
    const name = resource || typeOf(object);
    if (!keepsAll && isMadeAgain(object)) return this.#leaveOut(name, 'controlled');
    if (!keepsAll && hasFinished(object)) return this.#leaveOut(name, 'finished');
    this.#versions.getOrInsert(name, new Set()).add(String(object['apiVersion']));
    if (resource.includes('.')) this.customRoots.add(key.slice(0, key.indexOf('/', 1) + 1));
    const rank = rankOf(resource, object);
    const { volumeName } = partOf(object, 'spec');
    if (typeOf(object) === 'v1.PersistentVolumeClaim' && typeof volumeName === 'string' && !this.isFull)
      this.#volumes.push(volumeName);
    const missing = new Set(unknownFields.flatMap(({ name, isZero }) => (isZero ? [] : name)));
    for (const name of missing) this.#incomplete.add(`${name} is not in Kubernetes ${tableVersion}`, key);
    for (const { name, isZero } of unknownFields) if (isZero && this.#zeroFields.size < 10) this.#zeroFields.add(name);
    // The store keeps this field as the revision of the key.
    if (this.isFull) partOf(object, 'metadata')['resourceVersion'] = String(version);
    else dropServerFields(object);
    this.#printed++;
    return manifestOf(key, rank, object, missing);
  }

  read(pair: KvPair) {
    return readObject(pair.key, storedBytes(pair), this.keys);
  }

  #leaveOut(resource: string, reason: LeftOut['reason']): undefined {
    this.#leftOut.getOrInsert(`${reason} ${resource}`, { resource, reason, objects: 0 }).objects++;
  }

  /** Takes a CustomResourceDefinition, after the objects. */
  addDefinition(pair: KvPair): void {
    const resource = placeOf(pair.key)?.name ?? '';
    const read = this.#versions.has(resource) ? this.read(pair) : undefined;
    if (read !== undefined && 'object' in read) this.#definitions.set(resource, read.object);
  }

  /** The fields of `data` beside the objects. */
  get data() {
    const resources = [...this.#leftOut.values()];
    const sum = (wanted: LeftOut['reason']) =>
      resources.reduce((all, { reason, objects }) => all + (reason === wanted ? objects : 0), 0);
    const unplaced = this.selector?.unplaced.count ?? 0;
    return {
      leftOut: { events: sum('event'), controlled: sum('controlled'), finished: sum('finished'), unplaced, resources },
    };
  }

  /** For people. Empty if nothing was left out. */
  get leftOutText(): string {
    const byReason = Map.groupBy(this.#leftOut.values(), ({ reason }): string => reason);
    const parts = Object.entries(reasonWords).flatMap(([reason, words]) => {
      const counts = byReason.get(reason)?.map(({ resource, objects }) => `${resource} (${objects})`);
      return counts === undefined ? [] : words + counts.join(', ');
    });
    return parts.length === 0 ? '' : `left out: ${parts.join('; ')}; to get them, name their --resource`;
  }

  get warnings(): Warning[] {
    const message = `empty fields that Kubernetes ${tableVersion} lacks are not printed: ${[...this.#zeroFields].join(', ')}`;
    const volumes = this.#volumes.length > VOLUMES_NAMED_MAX ? 'NAME' : this.#volumes.map(shellWord).join(' ');
    const patch = `kubectl patch pv ${volumes} -p '{"spec":{"claimRef":{"uid":null}}}'`;
    const released = `a claim that is created again stays Pending while its volume is Released; to bind it: ${patch}`;
    const old = [...this.#versions].flatMap(([resource, versions]) =>
      [...versions]
        .filter((version) => mayBeUnserved(resource, version, this.#definitions.get(resource)))
        .map((version) => `${resource} in ${version}`),
    );
    const unserved = `servers may not serve the stored version of ${old.join(', ')}; if kubectl refuses it, convert it to one of kubectl api-versions`;
    return [
      ...(this.#zeroFields.size === 0 ? [] : [{ code: 'W_UNKNOWN_FIELD', message } as const]),
      ...(old.length === 0 ? [] : [{ code: 'W_STORED_VERSION', message: unserved } as const]),
      ...(volumes === '' ? [] : [{ code: 'W_VOLUME', message: released } as const]),
      ...(this.selector?.warnings ?? []),
    ];
  }

  /** The error to end with, if the output is empty or lacks something. */
  get error(): RaftctlError | undefined {
    const unreadable = this.#unreadable.values().reduce((sum, { count }) => sum + count, 0);
    const facts = [...this.#unreadable.lines(), ...this.#incomplete.lines()];
    if (facts.length === 0) {
      const hint =
        'kv usage shows the resources and the namespaces; for one that is deleted, kv get /registry/namespaces/NAME --snapshot FILE names a --rev';
      return this.#printed > 0
        ? this.halfDeleted
        : new RaftctlError('E_NOT_FOUND', 'no object of Kubernetes matches', { hint });
    }
    const message = unreadable > 0 ? `${counted(unreadable, 'object')} cannot be read` : 'some fields cannot be read';
    const hint = this.#needsKey ? "add --encryption-config FILE, with the API server's file of that time" : undefined;
    return new RaftctlError(this.#printed > 0 ? 'E_PARTIAL' : 'E_REFUSED', message, { facts, hint });
  }
}

function manifestOf(key: string, rank: number, object: JsonObject, missing: ReadonlySet<string>): Manifest {
  const comments = Array.from(missing, (name) => `# not decoded: ${name}\n`).join('');
  return {
    key,
    rank,
    data: () => new RawJson(jsonText(object)),
    text: () => `---\n${comments}${manifestText(object).slice(0, -1)}`,
  };
}
