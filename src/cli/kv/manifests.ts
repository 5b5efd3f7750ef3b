/** `kv get --manifest` and `kv list --manifest`. The commands load this file on demand. */
import { RaftctlError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { counted } from '../../base/words.js';
import type { KvListOptions, KvPair } from '../../client/index.js';
import type { KeyReader } from '../../clusters/keys/keys.js';
import { isTerminating, lastWholeRevision } from '../../clusters/keys/namespaces.js';
import { Spill } from '../../input/temporary-file.js';
import { type EncryptionKeys, readEncryptionFile } from '../../kubernetes/decryption.js';
import { isInternal, placeOf, ROOTS, type Selection, Selector } from '../../kubernetes/keys.js';
import { dropServerFields, hasFinished, isMadeByController, typeOf } from '../../kubernetes/manifests.js';
import { jsonText, partOf, readObject } from '../../kubernetes/objects.js';
import type { JsonObject } from '../../kubernetes/protobuf.js';
import { tableVersion } from '../../kubernetes/type-table.js';
import { manifestText } from '../../kubernetes/yaml-text.js';
import { LineWriter } from '../../output/interrupted.js';
import type { Warning } from '../../output/result.js';
import { RawJson } from '../command/documents.js';
import { pagesOf } from './listing.js';

export interface Manifest {
  readonly key: string;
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

/** Turns pairs into manifests, and keeps count of all that it could not print. */
export class Manifests {
  #printed = 0;
  #needsKey = false;
  readonly #leftOut = { events: 0, controlled: 0, finished: 0 };
  readonly #volumes: string[] = [];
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
    if (!keepsAll && placeOf(key)?.resource === 'events') return void this.#leftOut.events++;
    const read = readObject(key, pair.rawValue ?? Buffer.from(pair.value), this.keys);
    if ('problem' in read) {
      this.#needsKey ||= read.needsKey === true;
      return void this.#unreadable.add(read.problem, key);
    }
    const { object, unknownFields } = read;
    if (!keepsAll && isMadeByController(object)) return void this.#leftOut.controlled++;
    if (!keepsAll && hasFinished(object)) return void this.#leftOut.finished++;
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
    return manifestOf(key, object, missing);
  }

  /** The fields of `data` beside the objects. */
  get data() {
    return { leftOut: this.#leftOut };
  }

  /** For people. Empty if nothing was left out. */
  get leftOutText(): string {
    const { events, controlled, finished } = this.#leftOut;
    const parts = [
      events > 0 && counted(events, 'Event'),
      controlled > 0 && `${counted(controlled, 'object')} that controllers create`,
      finished > 0 && `${finished} of the Jobs and Pods, which would run again`,
    ];
    return events + controlled + finished === 0
      ? ''
      : `left out: ${parts.filter(Boolean).join(' and ')}; to get them, name their --resource`;
  }

  get warnings(): Warning[] {
    const message = `empty fields that Kubernetes ${tableVersion} lacks are not printed: ${[...this.#zeroFields].join(', ')}`;
    const [volume, ...others] = this.#volumes;
    const patch = `kubectl patch pv ${others.length > 0 ? 'NAME' : shellWord(volume ?? '')} -p '{"spec":{"claimRef":{"uid":null}}}'`;
    const released = `a claim that is created again stays Pending while its volume is Released; to bind it: ${patch}`;
    return [
      ...(this.#zeroFields.size === 0 ? [] : [{ code: 'W_UNKNOWN_FIELD', message } as const]),
      ...(volume === undefined ? [] : [{ code: 'W_VOLUME', message: released } as const]),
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

function manifestOf(key: string, object: JsonObject, missing: ReadonlySet<string>): Manifest {
  const comments = Array.from(missing, (name) => `# not decoded: ${name}\n`).join('');
  return {
    key,
    data: () => new RawJson(jsonText(object)),
    text: () => `---\n${comments}${manifestText(object).slice(0, -1)}`,
  };
}

/**
 * Prints the manifests in an order that `kubectl apply` can follow: a namespace before its objects, and Pods after
 * their ServiceAccounts. Until the last one is read, they wait in a temporary file.
 */
export async function printInOrder(batches: AsyncIterable<readonly Manifest[]>): Promise<void> {
  await using spill = new Spill();
  const ranks = new Map([
    ['namespaces', 0],
    ['customresourcedefinitions.apiextensions.k8s.io', 0],
    ['pods', 2],
  ]);
  const parts: { rank: number; position: number; length: number }[] = [];
  for await (const batch of batches) {
    for (const [rank, manifests] of Map.groupBy(batch, ({ key }) => ranks.get(placeOf(key)?.resource ?? '') ?? 1)) {
      const bytes = Buffer.from(manifests.map(({ text }) => text()).join('\n'));
      parts.push({ rank, position: await spill.append(bytes), length: bytes.length });
    }
  }
  const lines = new LineWriter();
  for (const { position, length } of parts.sort((a, b) => a.rank - b.rank)) {
    await lines.write(spill.read(position, length).toString());
  }
}

type Query = KvListOptions & Selection;

/** The manifests of the selected objects, at one revision. */
export async function* listManifests(
  reader: KeyReader,
  query: Query,
  manifests: Manifests,
): AsyncGenerator<Manifest[]> {
  const { prefix = '', resource } = query;
  // The user may know another root, such as /openshift.io/.
  const isElsewhere = rootsOf(prefix).length === 0;
  const isNamed = resource !== undefined || [`${prefix}x`, `${prefix}/x`].some((key) => placeOf(key) !== undefined);
  const selector = new Selector(query);
  manifests.selector = selector;
  const isWanted = ({ key }: KvPair) => {
    const place = placeOf(key);
    return key.startsWith(prefix) && selector.has(place) && (place ? isNamed || !isInternal(place) : isElsewhere);
  };
  // Each list of a file is a pass over it.
  const pages =
    reader.listAll?.(query) ?? (isElsewhere ? pairsOf(reader, query) : selectedPairs(reader, query, selector));
  let terminating: KvPair | undefined;
  for await (const pairs of pages) {
    const wanted = pairs.filter(isWanted);
    if (query.namespace !== undefined) terminating ??= wanted.find(isTerminating);
    yield wanted.flatMap((pair) => manifests.of(pair, isNamed) ?? []);
  }
  if (terminating === undefined) return;
  const whole = await lastWholeRevision(reader, terminating.key, terminating.version - 1);
  const hint = whole === undefined ? 'read an older snapshot' : `to read it as it was before, use --rev ${whole}`;
  const message = `the namespace ${query.namespace} is being deleted, so its objects may be gone`;
  manifests.halfDeleted = new RaftctlError('E_PARTIAL', message, { hint });
}

/** The parts of the roots that have a prefix. */
function rootsOf(prefix: string): string[] {
  return ROOTS.flatMap((root) => (prefix.startsWith(root) ? prefix : root.startsWith(prefix) ? root : []));
}

async function* pairsOf(reader: KeyReader, query: KvListOptions): AsyncGenerator<KvPair[]> {
  for await (const { pairs } of pagesOf(reader, query)) yield pairs;
}

/** Jumps from resource to resource, so that a cluster sends hardly any values of other namespaces. */
async function* selectedPairs(reader: KeyReader, query: Query, selector: Selector): AsyncGenerator<KvPair[]> {
  const { namespace, consistency } = query;
  let { revision } = query;
  for (const root of rootsOf(query.prefix ?? '')) {
    for (let after: string | Uint8Array = ''; ;) {
      const page = await reader.list({ prefix: root, after, limit: 1, revision, consistency });
      const [first] = page.pairs;
      revision ??= page.revision;
      if (first === undefined) break;
      const place = placeOf(first.key);
      after = place ? Buffer.concat([Buffer.from(place.prefix), Buffer.of(0xff)]) : (first.rawKey ?? first.key);
      if (place === undefined || !selector.hasResource(place)) continue;
      const part = namespace === undefined ? '' : place.resource === 'namespaces' ? namespace : `${namespace}/`;
      const prefix = root.startsWith(place.prefix + part) ? root : place.prefix + part;
      yield* pairsOf(reader, { prefix, revision, consistency });
    }
  }
}
