/** Finds the objects of `kv list --manifest`, and puts them in order. The command loads this file on demand. */
import { RaftctlError } from '../../base/errors.js';
import type { KvListOptions, KvPair } from '../../client/index.js';
import type { KeyReader } from '../../clusters/keys/keys.js';
import { isTerminating, lastWholeRevision } from '../../clusters/keys/namespaces.js';
import { Spill } from '../../input/temporary-file.js';
import { encodingOf } from '../../kubernetes/encodings.js';
import { placeOf, ROOTS, type Selection, Selector } from '../../kubernetes/keys.js';
import { partOf } from '../../kubernetes/objects.js';
import { pagesOf } from './listing.js';
import { type Manifest, type Manifests, storedBytes } from './manifests.js';

/**
 * Yields the texts of the manifests by their rank, several at a time and separated by line ends. Until the last one is
 * read, they wait in a temporary file.
 */
export async function* inOrder(
  batches: AsyncIterable<readonly Manifest[]>,
  textOf: (manifest: Manifest) => string,
): AsyncGenerator<string> {
  await using spill = new Spill();
  const parts: { rank: number; position: number; length: number }[] = [];
  for await (const batch of batches) {
    for (const [rank, manifests] of Map.groupBy(batch, ({ rank }) => rank)) {
      const bytes = Buffer.from(manifests.map(textOf).join('\n'));
      parts.push({ rank, position: await spill.append(bytes), length: bytes.length });
    }
  }
  for (const { position, length } of parts.sort((a, b) => a.rank - b.rank))
    yield spill.read(position, length).toString();
}

type Query = KvListOptions & Selection;

/** The manifests of the selected objects, at one revision. */
export async function* listManifests(
  reader: KeyReader,
  query: Query,
  manifests: Manifests,
): AsyncGenerator<Manifest[]> {
  const { prefix = '', resource, namespace, revision, consistency } = query;
  const isNamed = resource !== undefined || [`${prefix}x`, `${prefix}/x`].some((key) => placeOf(key) !== undefined);
  const selector = new Selector(query);
  manifests.selector = selector;
  // Objects outside the roots may be those of another cluster, so the user must name their prefix.
  const isElsewhere = !ROOTS.some((root) => root.startsWith(prefix) || prefix.startsWith(root));

  /** If the key does not tell the namespace of an object, the object itself does. */
  function isWantedByValue(pair: KvPair): boolean {
    if (encodingOf(storedBytes(pair)) === undefined) return false;
    const read = manifests.read(pair);
    if (namespace !== undefined && 'object' in read) {
      const metadata = partOf(read.object, 'metadata');
      if (metadata[read.object['kind'] === 'Namespace' ? 'name' : 'namespace'] !== namespace) return false;
    }
    if (resource === undefined && (isElsewhere || ROOTS.some((root) => pair.key.startsWith(root)))) return true;
    selector.skip(pair.key, storedBytes(pair));
    return false;
  }
  function isWanted(pair: KvPair): boolean {
    const place = placeOf(pair.key);
    return place === undefined ? isWantedByValue(pair) : selector.has(place);
  }

  let terminating: KvPair | undefined;
  // Each list of a file is a pass over it.
  for await (const pairs of reader.listAll?.(query) ?? selectedPairs(reader, query, selector)) {
    const wanted = pairs.filter(isWanted);
    if (namespace !== undefined) terminating ??= wanted.find(isTerminating);
    yield wanted.flatMap((pair) => manifests.of(pair, isNamed) ?? []);
  }
  for (const root of manifests.customRoots) {
    for await (const pairs of pairsOf(reader, { prefix: `${root}apiextensions.k8s.io/`, revision, consistency }))
      for (const pair of pairs) manifests.addDefinition(pair);
  }
  if (terminating === undefined) return;
  const whole = await lastWholeRevision(reader, terminating.key, terminating.version - 1);
  const hint = whole === undefined ? 'read an older snapshot' : `to read it as it was before, use --rev ${whole}`;
  const message = `the namespace ${namespace} is being deleted, so its objects may be gone`;
  manifests.halfDeleted = new RaftctlError('E_PARTIAL', message, { hint });
}

async function* pairsOf(reader: KeyReader, query: KvListOptions): AsyncGenerator<KvPair[]> {
  if (reader.listAll !== undefined) return yield* reader.listAll(query);
  for await (const { pairs } of pagesOf(reader, query)) yield pairs;
}

/** The size of a page among keys without a place. */
const UNPLACED_PAGE_KEYS = 500;

/**
 * Yields the keys without a place, and jumps from resource to resource, so that a cluster sends hardly any values of
 * other namespaces.
 */
async function* selectedPairs(reader: KeyReader, query: Query, selector: Selector): AsyncGenerator<KvPair[]> {
  const { prefix: start = '', namespace, consistency } = query;
  let { revision } = query;
  for (let after: string | Uint8Array = '', limit = 1; ;) {
    const page = await reader.list({ prefix: start, after, limit, revision, consistency });
    const [first] = page.pairs;
    revision ??= page.revision;
    if (first === undefined) return;
    const place = placeOf(first.key);
    if (place === undefined) {
      const unplaced = page.pairs.slice(0, placedAt(page.pairs));
      yield unplaced;
      const last = unplaced.at(-1)!;
      [after, limit] = [last.rawKey ?? last.key, Math.min(2 * unplaced.length, UNPLACED_PAGE_KEYS)];
      continue;
    }
    [after, limit] = [Buffer.concat([Buffer.from(place.prefix), Buffer.of(0xff)]), 1];
    if (!selector.hasResource(place)) continue;
    const part = namespace === undefined ? '' : place.resource === 'namespaces' ? namespace : `${namespace}/`;
    const own = place.prefix + part;
    if (!start.startsWith(own) && !own.startsWith(start)) continue;
    // The keys without a place before the first one have had their turn.
    for await (const pairs of pairsOf(reader, { prefix: start.startsWith(own) ? start : own, revision, consistency }))
      yield pairs.filter(({ key }) => placeOf(key) !== undefined || key > first.key);
  }
}

function placedAt(pairs: readonly KvPair[]): number {
  const at = pairs.findIndex(({ key }) => placeOf(key) !== undefined);
  return at === -1 ? pairs.length : at;
}
