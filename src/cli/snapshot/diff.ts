import { isUtf8 } from 'node:buffer';
import { RaftctlError } from '../../base/errors.js';
import { counted } from '../../base/words.js';
import { placeOf, type Selection, Selector } from '../../kubernetes/keys.js';
import type { Warning } from '../../output/result.js';
import { toRange } from '../../rpc/keys/messages.js';
import { reportingPairs, unequalLeases, unequalPairs } from '../../snapshots/key-differences.js';
import type { KeyFile, KeyPair, OnProgress } from '../../snapshots/key-file.js';
import { recordName } from '../../snapshots/key-groups.js';
import type { diffSnapshots, KeyDifference as RecordDifference } from '../../snapshots/raftctl/contents.js';
import { leaseText, storedText } from '../kv/values.js';
import type { CompareValues, ObjectDifference } from './object-diff.js';

/** A document lists this many differences, and only counts the rest. */
const LISTED_MAX = 1000;

/** A compared file. Only a comparison of two of our own snapshots knows the cluster and the log. */
type Compared =
  | { readonly clusterId: string; readonly index: number; readonly term: number }
  | ({ readonly clusterId: null; readonly index: null; readonly term: null } & Pick<KeyFile, 'format' | 'revision'>);

export type KeyDifference = RecordDifference & { readonly object?: ObjectDifference };

/** The keys to compare. */
export interface Filter extends Selection {
  readonly prefix?: string | undefined;
}

export function isFiltered({ prefix, namespace, resource }: Filter): boolean {
  return (prefix ?? namespace ?? resource) !== undefined;
}

function objectAt(key: string | Uint8Array): Pick<KeyDifference, 'object'> {
  const place = placeOf(key);
  return place === undefined
    ? {}
    : { object: { resource: place.resource, namespace: place.namespace, name: place.name } };
}

/** Yields the differences, and returns what was compared. */
export type Differences = AsyncGenerator<KeyDifference, Record<'before' | 'after', Compared>>;

/** All records in which two of our own snapshots differ. */
export async function* recordDifferences(found: ReturnType<typeof diffSnapshots>): Differences {
  await using differences = found;
  let step = await differences.next();
  for (; step.done !== true; step = await differences.next()) {
    yield { ...step.value, ...(step.value.type === 'kv' && objectAt(step.value.name)) };
  }
  const summaries = step.value;
  const compared = (side: 'before' | 'after') => {
    const { header, info } = summaries[side];
    return { clusterId: header.clusterId, index: info.index, term: info.term };
  };
  return { before: compared('before'), after: compared('after') };
}

/** The current keys and the leases in which two files of any format differ. */
export async function* keyDifferences(
  before: KeyFile,
  after: KeyFile,
  {
    compareValues,
    onProgress,
    warn,
    ...filter
  }: Filter & { compareValues: CompareValues; onProgress: OnProgress; warn(warning: Warning): void },
): Differences {
  const selector = new Selector(filter);
  const changeOf = (old: unknown, now: unknown) => (old ? (now ? 'changed' : 'removed') : 'added');
  const sizeOf = (pair: KeyPair | undefined) => (pair ? pair.key.length + pair.value.length : null);
  const { key: start, rangeEnd: end } = toRange({ prefix: filter.prefix ?? '' });
  const bounds = filter.prefix ? { start, end } : {};
  // A resource without a difference exists all the same.
  async function* noting(batches: AsyncIterable<KeyPair[]>) {
    for await (const pairs of batches) {
      if (selector.unmatched.size > 0) for (const { key } of pairs) selector.has(placeOf(key));
      yield pairs;
    }
  }
  const right = reportingPairs(after.pairs(bounds), (done) => onProgress(done, after.keys));
  for await (const { before: old, after: now, fields } of unequalPairs(noting(before.pairs(bounds)), noting(right))) {
    const { key, value } = (old ?? now)!;
    const place = placeOf(key);
    if (!selector.has(place)) {
      if (place === undefined) selector.skip(key, value);
      continue;
    }
    const { object } = objectAt(key);
    const values = object && old && now && fields.includes('value') ? await compareValues(old, now) : {};
    const name = { name: recordName(key), ...(!isUtf8(key) && { nameEncoding: 'hex' as const }) };
    const names = fields.map((field) => (field === 'version' ? 'puts' : field));
    const sizes = { bytesBefore: sizeOf(old), bytesAfter: sizeOf(now) };
    yield {
      change: changeOf(old, now),
      type: 'kv',
      ...name,
      ...sizes,
      fields: names,
      ...(object && { object: { ...object, ...values } }),
    };
  }
  if (filter.resource?.every((word) => selector.unmatched.has(word))) {
    const message = `neither file has a key of the resource ${filter.resource.join(', ')}`;
    throw new RaftctlError('E_NOT_FOUND', message, { hint: 'kv usage --snapshot FILE lists the resources' });
  }
  for (const warning of selector.warnings) warn(warning);
  for await (const { before: old, after: now, fields } of isFiltered(filter) ? [] : unequalLeases(before, after)) {
    const name = (old ?? now)!.id;
    yield { change: changeOf(old, now), type: 'kv-lease', name, bytesBefore: null, bytesAfter: null, fields };
  }
  const compared = ({ format, revision }: KeyFile) => ({ format, revision, clusterId: null, index: null, term: null });
  return { before: compared(before), after: compared(after) };
}

type SnapshotDiffData = Awaited<ReturnType<typeof collectDifferences>>;

/** Builds `data` of `snapshot diff`. @param each awaited for every difference, listed or not */
export async function collectDifferences(
  paths: { readonly before: string; readonly after: string },
  found: Differences,
  each: (difference: KeyDifference) => Promise<void>,
) {
  const counts = { added: 0, removed: 0, changed: 0 };
  const differences: KeyDifference[] = [];
  let step = await found.next();
  for (; step.done !== true; step = await found.next()) {
    const difference = step.value;
    counts[difference.change]++;
    if (differences.length < LISTED_MAX) differences.push(difference);
    await each(difference);
  }
  const compared = step.value;
  const file = (side: 'before' | 'after') => ({ path: paths[side], ...compared[side] });
  const total = counts.added + counts.removed + counts.changed;
  const truncated = total > differences.length;
  return { same: total === 0, ...counts, differences, truncated, before: file('before'), after: file('after') };
}

/** The name of a record, as `kv list` shows a key. */
export function nameText({ type, name, nameEncoding }: KeyDifference): string {
  if (type === 'kv-lease') return leaseText(name);
  return storedText(nameEncoding === 'hex' ? Buffer.from(name.slice(2), 'hex') : name);
}

/** `+ kv app/colour  12 -> 14 bytes`. */
export function differenceLine(difference: KeyDifference): string {
  const { change, type, bytesBefore, bytesAfter, fields = [] } = difference;
  const sign = { added: '+', removed: '-', changed: '~' }[change];
  const bytes = [bytesBefore, bytesAfter].filter((size) => size !== null).join(' -> ');
  const parts = [`${sign} ${type}`, nameText(difference), bytes && `${bytes} bytes`, fields.join(', ')];
  return parts.filter((part) => part !== '').join('  ');
}

/** The counts, in one line. */
export function diffSummary({ same, added, removed, changed, before, after }: SnapshotDiffData): string {
  const between =
    before.index === null && after.index === null
      ? `revision ${before.revision} -> ${after.revision}`
      : `index ${before.index} -> ${after.index}`;
  const strangers =
    before.clusterId === after.clusterId ? '' : `   of two clusters: ${before.clusterId}, ${after.clusterId}`;
  if (same) return `no differences   ${between}${strangers}`;
  return `${counted(added, 'record')} added, ${removed} removed, ${changed} changed   ${between}${strangers}`;
}
