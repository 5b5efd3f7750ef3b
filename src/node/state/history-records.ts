import { crc32 } from 'node:zlib';
import type { ErrorCode } from '../../base/error-codes.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import type { StateRange, StateRecord, StateTxn, StateView } from '../ports.js';
import { concatBytes, KeyspacePrefix, readU64, scopedTxn, scopedView, u64Bytes } from './keyspace.js';
import { readOldFormat } from './revision.js';

/** Events kept. Must be the same on all nodes. */
export const HISTORY_EVENTS_MAX = 2000;
/** Trimming scans the whole history, so it waits until there are this many extra events. */
const SPARE_EVENTS = 100;

/**
 * Layout of the history's keyspace:
 *
 * ```
 *  0        number of events, and the sequence number of the newest one that was deleted
 *  1 seq    type (1 byte), group (8 bytes), event
 * ```
 *
 * A group is the events of one type, or the audit records of one caller for one command.
 */
const Table = { summary: 0, event: 1 } as const;
const SUMMARY_KEY = Uint8Array.of(Table.summary);
const FIRST_EVENT = Uint8Array.of(Table.event);
/** Bytes in front of an event. */
const HEAD_BYTES = 9;

/** An event to append. Omitted fields are empty. */
export type NewEvent = Partial<Omit<HistoryEvent, 'seq' | 'type' | 'cause'>> & Pick<HistoryEvent, 'type' | 'cause'>;

/**
 * Appends an event while the entry at `index` is applied, and returns its sequence number. That is `index`, or the next
 * free number if it is taken. So numbers are unique, ascending, and the same on all nodes.
 */
export function appendEvent(txn: StateTxn, index: number, event: NewEvent): number {
  const table = scopedTxn(txn, KeyspacePrefix.history);
  const { count, forgotten } = readSummary(table);
  const seq = Math.max(index, newestSeq(table) + 1);
  table.put(eventKey(seq), encodeEvent(HistoryEvent.create({ ...event, seq })));
  const [spare, drop] = hasOldRules(txn) ? [0, dropOldest] : [SPARE_EVENTS, trim];
  const cut = count + 1 > HISTORY_EVENTS_MAX + spare ? drop(table) : [];
  table.put(SUMMARY_KEY, u64Bytes(count + 1 - cut.length, Math.max(forgotten, ...cut)));
  return seq;
}

/**
 * Deletes the events over the limit: always the oldest event in the largest group of the largest source. Each node is
 * the source of its audit records. So neither a caller nor a node can push out the records of others by making many.
 * @returns sequence numbers of the deleted events
 */
function trim(table: StateTxn): number[] {
  const sources = new Map<string, { length: number; groups: Map<number, number[]> }>();
  let count = 0;
  for (const { key, value } of table.range({ start: FIRST_EVENT })) {
    const name = value[0] === EventType.AUDIT ? `node ${decodeEvent(value).node}` : `type ${value[0]}`;
    const source = sources.getOrInsert(name, { length: 0, groups: new Map() });
    const group = readU64(value, 1);
    source.groups.getOrInsert(group, []).push(seqOf(key));
    source.length++;
    count++;
  }
  const deleted: number[] = [];
  for (; count > HISTORY_EVENTS_MAX; count--) {
    const source = longest(sources.values());
    const seq = longest(source.groups.values()).shift() ?? 0;
    source.length--;
    table.delete(eventKey(seq));
    deleted.push(seq);
  }
  return deleted;
}

/** Formats 1 and 2 dropped the oldest event, and recognized a repeated audit record by its node and id alone. */
function hasOldRules(view: StateView): boolean {
  const oldFormat = readOldFormat(view);
  return oldFormat !== undefined && oldFormat < 3;
}

function dropOldest(table: StateTxn): number[] {
  const oldest = [...table.range({ start: FIRST_EVENT, limit: 1 })];
  for (const { key } of oldest) table.delete(key);
  return oldest.map(({ key }) => seqOf(key));
}

/** In a tie the first one wins, which is the same on all nodes. */
function longest<T extends { length: number }>(all: Iterable<T>): T {
  return [...all].reduce((most, next) => (next.length > most.length ? next : most));
}

/** The stored form of an event. */
export function encodeEvent(event: HistoryEvent): Uint8Array {
  const { type, cause, audit } = event;
  const group = audit === undefined ? type : crc32(`${audit.identity}\n${cause}`);
  return concatBytes(Uint8Array.of(type), u64Bytes(group), HistoryEvent.encode(event).finish());
}

function decodeEvent(value: Uint8Array): HistoryEvent {
  return HistoryEvent.decode(value.subarray(HEAD_BYTES));
}

/** Sequence numbers of the oldest event, the newest event and the newest deleted event; 0 if there is none. */
export function historyBounds(view: StateView): { oldest: number; newest: number; forgotten: number } {
  const table = scopedView(view, KeyspacePrefix.history);
  const [first] = [...table.range({ start: FIRST_EVENT, limit: 1 })];
  return {
    oldest: first === undefined ? 0 : seqOf(first.key),
    newest: newestSeq(table),
    forgotten: readSummary(table).forgotten,
  };
}

/** Events after `since`, oldest first unless reversed. Without `types` it returns all; see `isOfTypes` otherwise. */
export function* eventsAfter(
  view: StateView,
  since: number,
  types?: readonly EventType[],
  scan?: Pick<StateRange, 'limit' | 'reverse'>,
): Iterable<HistoryEvent> {
  if (since >= Number.MAX_SAFE_INTEGER) return;
  for (const { value } of scopedView(view, KeyspacePrefix.history).range({ start: eventKey(since + 1), ...scan })) {
    if (types === undefined || isOfTypes(value[0] as EventType, types)) yield decodeEvent(value);
  }
}

/** Whether a type passes a filter. An empty filter passes everything but audit records. */
export function isOfTypes(type: EventType, types: readonly EventType[]): boolean {
  return types.length === 0 ? type !== EventType.AUDIT : types.includes(type);
}

/** Decodes a history record for display. Undefined for an unknown key; throws if the record is malformed. */
export function decodeHistoryRecord({ key, value }: StateRecord) {
  if (key[0] === Table.event) return { type: 'event', event: decodeEvent(value) } as const;
  if (key[0] !== Table.summary) return undefined;
  return { type: 'event-summary', events: readU64(value, 0), forgotten: readU64(value, 8) } as const;
}

function newestSeq(table: StateView): number {
  const [last] = [...table.range({ start: FIRST_EVENT, limit: 1, reverse: true })];
  return last === undefined ? 0 : seqOf(last.key);
}

function readSummary(table: StateView): { readonly count: number; readonly forgotten: number } {
  const bytes = table.get(SUMMARY_KEY);
  return bytes === undefined ? { count: 0, forgotten: 0 } : { count: readU64(bytes, 0), forgotten: readU64(bytes, 8) };
}

const eventKey = (seq: number) => concatBytes(FIRST_EVENT, u64Bytes(seq));
const seqOf = (key: Uint8Array) => readU64(key, 1);

/** How many recent events are searched for a duplicate. */
const REPEATED_WITHIN_EVENTS = 256;

/** Appends an event, unless it is an audit record that its node has already sent. */
export function recordEvent(txn: StateTxn, index: number, event: HistoryEvent): void {
  const id = event.audit?.requestId ?? '';
  // Callers choose request ids, so the id alone does not identify a duplicate.
  const isRepeated = ({ node, atMs, cause, audit }: HistoryEvent) =>
    audit?.requestId === id &&
    node === event.node &&
    ((atMs === event.atMs && cause === event.cause) || hasOldRules(txn));
  const recent = eventsAfter(txn, 0, undefined, { limit: REPEATED_WITHIN_EVENTS, reverse: true });
  if (id !== '' && [...recent].some(isRepeated)) return;
  appendEvent(txn, index, event);
}

/** Final results of a change. Other errors say nothing about an earlier attempt. */
const outcomes = new Set(['ok', 'E_ABORTED', 'E_CHANGE_FAILED', 'E_CONFLICT', 'E_PENDING']);

/**
 * Returns a filter that hides an audit record with an unknown outcome if another record has the outcome. That happens
 * when the leader changes and the caller retries. The two records may be in either order.
 */
export function visibleEvents(view: StateView): (event: HistoryEvent) => boolean {
  let known: ReadonlySet<string> | undefined;
  return (event) => {
    if (event.audit?.result !== ('E_OUTCOME_UNKNOWN' satisfies ErrorCode)) return true;
    known ??= new Set(
      Array.from(eventsAfter(view, 0, [EventType.AUDIT]))
        .filter(({ audit }) => outcomes.has(audit?.result ?? ''))
        .map(requestOf),
    );
    return !known.has(requestOf(event));
  };
}

/** A key shared by all attempts at one request. */
function requestOf({ cause, by, audit }: HistoryEvent): string {
  return JSON.stringify([audit?.requestId, cause, audit?.target, by, audit?.identity]);
}
