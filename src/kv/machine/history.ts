import { KV_KEY_BYTES_MAX } from '../../base/kv-limits.js';
import { type Event, Event_EventType, type KeyValue } from '../../gen/etcdserverpb/etcd.js';
import { KvRefusal } from '../../gen/raftctl/v1/kv.js';
import { KvPosition, type KvRevisions, type KvVersion } from '../../gen/raftctl/v1/store.js';
import type { StateCount, StateRange, StateView } from '../../node/ports.js';
import {
  type Change,
  changeKey,
  decodeChange,
  decodeVersion,
  endedKey,
  readChange,
  readRevisions,
  readVersion,
  recordKey,
  restOfTable,
  Table,
} from './records.js';
import { KvError } from './refusals.js';

/** The keys in [key, rangeEnd). An empty `rangeEnd` means only `key`, and one zero byte means no end. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** A key in one of its versions. */
export interface Found {
  readonly key: Uint8Array;
  readonly at: KvVersion;
}

/** A key that may not exist. */
type Visited = Omit<Found, 'at'> & { readonly at: KvVersion | undefined };

type Read = (at: KvPosition) => Change;

/** With this many deleted keys in a range, a read of the past first searches the recent changes, within these limits. */
const MANY_DELETIONS = 64;
const RECENT_CHANGES_MAX = 256;
const RECENT_BYTES_MAX = 512 * 1024;

/** Whether a range contains a key. */
export function inRange({ key: start, rangeEnd }: KeyRange, key: Uint8Array): boolean {
  const order = Buffer.compare(key, start);
  if (rangeEnd.length === 0) return order === 0;
  return order >= 0 && (isOpen(rangeEnd) || Buffer.compare(key, rangeEnd) < 0);
}

function isOpen(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** The position after all changes of a revision. */
export function endOf(revision: number): KvPosition {
  return { revision: revision + 1, sub: 0 };
}

function isBefore(a: KvPosition, b: KvPosition): boolean {
  return a.revision < b.revision || (a.revision === b.revision && a.sub < b.sub);
}

/** A revision of 0 or less means the current one. @throws KvError if the revision cannot be read */
export function checkRevision({ revision, compacted }: KvRevisions, wanted: number): void {
  if (wanted > revision) throw new KvError(KvRefusal.FUTURE_REVISION);
  if (wanted > 0 && wanted < compacted) throw new KvError(KvRefusal.COMPACTED);
}

/** The keys of a range that exist now, in order. It reads no value. */
export function* liveKeys(view: StateView, range: KeyRange): Generator<Found, undefined> {
  if (range.rangeEnd.length === 0) {
    const at = readVersion(view, range.key);
    if (at !== undefined) yield { key: range.key, at };
    return;
  }
  for (const { key, value } of recordsIn(view, Table.live, range)) {
    yield { key: key.subarray(1), at: decodeVersion(value) };
  }
}

function recordsIn(view: StateView, table: number, keys: KeyRange) {
  const range = recordRange(table, keys);
  return range === undefined ? [] : view.range(range);
}

/** Counts the first keys that exist now in a range with an end. See `StateView.count`. */
export function countLive(view: StateView, keys: KeyRange, effort: number): StateCount {
  const range = recordRange(Table.live, keys);
  if (range === undefined) return { count: 0 };
  const { count, next } = view.count(range, effort);
  return { count, next: next?.subarray(1) };
}

/** Undefined if the range is empty. */
function recordRange(table: number, { key, rangeEnd }: KeyRange): StateRange | undefined {
  // The database refuses long bounds. One byte more than the longest key selects the same keys.
  const bound = (bytes: Uint8Array) => recordKey(table, bytes.subarray(0, KV_KEY_BYTES_MAX + 1));
  const range: StateRange = isOpen(rangeEnd) ? restOfTable(bound(key)) : { start: bound(key), end: bound(rangeEnd) };
  return range.end !== undefined && Buffer.compare(range.start, range.end) >= 0 ? undefined : range;
}

/**
 * The keys of a range as they were just before a position, in order. It also yields keys that did not exist then, so
 * that the caller can limit its work.
 * @param read gets each change on the way back, with its whole value
 */
export function* keysBefore(
  view: StateView,
  range: KeyRange,
  position: KvPosition,
  read: Read,
  present = readRevisions(view),
): Generator<Visited> {
  if (position.revision > present.revision) return yield* liveKeys(view, range);
  const past = (now: Visited) => ({ key: now.key, at: versionBefore(view, now, position, read) });
  if (range.rangeEnd.length === 0) {
    if (range.key.length <= KV_KEY_BYTES_MAX) yield past({ key: range.key, at: readVersion(view, range.key) });
    return;
  }
  const live = liveKeys(view, range);
  try {
    let next = live.next().value;
    let deletions = 0;
    for (const record of recordsIn(view, Table.deleted, range)) {
      // Each holder of a lock leaves a deleted key. Only keys that were deleted after the position matter.
      if (++deletions === MANY_DELETIONS && !mayHaveDeleted(view, range, position)) break;
      const gone = { key: record.key.subarray(1), at: undefined };
      for (; next !== undefined && Buffer.compare(next.key, gone.key) < 0; next = live.next().value) yield past(next);
      if (next !== undefined && Buffer.compare(next.key, gone.key) === 0) continue;
      yield isBefore(KvPosition.decode(record.value), position) ? gone : past(gone);
    }
    for (; next !== undefined; next = live.next().value) yield past(next);
  } finally {
    live.return(undefined);
  }
}

/** Whether a key of the range was deleted at or after the position. Also true if that would take long to find out. */
function mayHaveDeleted(view: StateView, range: KeyRange, position: KvPosition): boolean {
  let [changes, bytes] = [0, 0];
  for (const { key, at, value } of changesBetween(view, position, endOf(Infinity))) {
    bytes += value.length;
    if (++changes > RECENT_CHANGES_MAX || bytes > RECENT_BYTES_MAX) return true;
    if (at.version === 0 && inRange(range, key)) return true;
  }
  return false;
}

/** The changes at the positions [from, to), in order. */
export function* changesBetween(view: StateView, from: KvPosition, to: KvPosition): Generator<Change> {
  if (!isBefore(from, to)) return;
  for (const { value } of view.range({ start: changeKey(from), end: changeKey(to) })) yield decodeChange(value);
}

/** Follows the links of a key backwards, from the first entry point at or after the position. */
function versionBefore(view: StateView, { key, at: live }: Visited, position: KvPosition, read: Read) {
  if (live !== undefined && isBefore(live, position)) return live;
  const [ended] = view.range({ start: endedKey(key, position), end: endedKey(key, endOf(Infinity)), limit: 1 });
  const entry = ended === undefined ? live : decodeVersion(ended.value);
  if (entry === undefined || isBefore(entry, position)) return entry;
  if (entry.createRevision > position.revision) return undefined;
  let change: Change | undefined = read(entry);
  while (change !== undefined && !isBefore(change.at, position)) change = change.prev && read(change.prev);
  return change?.at;
}

/** A change as etcd's API shows it. */
export function keyValueOf({ key, value, at }: Found & Pick<Change, 'value'>): KeyValue {
  const { createRevision, revision: modRevision, version, lease } = at;
  return { key, createRevision, modRevision, version, value, lease };
}

/** A change, for a watch. */
export interface StoredEvent extends KvPosition {
  /** Without `prevKv`. */
  readonly event: Event & { readonly kv: KeyValue };
  /** Reads the key as it was before. Undefined if it did not exist, or if that revision is compacted. */
  prevKv(): KeyValue | undefined;
}

/**
 * The events of the revisions [from, to], in order. They are complete if `from` is at least the compacted revision.
 * @param sub how many events of the revision `from` to skip
 */
export function* readEvents(view: StateView, from: number, to: number, sub = 0): Generator<StoredEvent> {
  for (const change of changesBetween(view, { revision: Math.max(from, 0), sub }, endOf(to))) {
    const { at, prev } = change;
    const type = at.version === 0 ? Event_EventType.DELETE : Event_EventType.PUT;
    const prevKv = () =>
      prev !== undefined && at.revision > readRevisions(view).compacted
        ? keyValueOf(readChange(view, prev))
        : undefined;
    yield { revision: at.revision, sub: at.sub, event: { type, kv: keyValueOf(change) }, prevKv };
  }
}
