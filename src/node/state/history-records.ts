import { crc32 } from 'node:zlib';
import type { ErrorCode } from '../../base/error-codes.js';
import { EventType, HistoryEvent } from '../../gen/raftctl/v1/history.js';
import type { StateRecord, StateTxn, StateView } from '../ports.js';
import { concatBytes, KeyspacePrefix, readU64, scopedTxn, scopedView, u64Bytes } from './keyspace.js';

/** Events kept. The same on all nodes, since it decides what the keyspace holds. */
export const HISTORY_EVENTS_MAX = 2000;
/** So many more are kept until the history is cut back: all of it has to be looked at for that. */
const SPARE_EVENTS = 100;

/**
 * Layout of the history's keyspace:
 *
 * ```
 *  0        number of events, and the sequence number of the newest one that was deleted
 *  1 seq    type (1 byte), group (8 bytes), event
 * ```
 *
 * A group has what may come in any number without being worth as many records: the events of one type, and the audit records of one caller for one command.
 */
const Table = { summary: 0, event: 1 } as const;
const SUMMARY_KEY = Uint8Array.of(Table.summary);
const FIRST_EVENT = Uint8Array.of(Table.event);
/** Bytes in front of an event. */
const HEAD_BYTES = 9;

/** An event that is about to be written down: what is left out is empty. */
export type NewEvent = Partial<Omit<HistoryEvent, 'seq' | 'type' | 'cause'>> & Pick<HistoryEvent, 'type' | 'cause'>;

/**
 * Writes an event down, while the entry at `index` is applied. Every replica does the same, with the same outcome.
 *
 * Its sequence number is `index`; of an entry that makes several, each later one gets the number after the one before. An entry that
 * finds its index taken thus takes the next number that is free. Hence numbers are unique, ascend in the order of what happened, are the
 * same on all nodes, and none is below its entry's index.
 *
 * @param txn the node's whole keyspace
 * @param index of the entry that is applied
 * @returns its sequence number
 */
export function appendEvent(txn: StateTxn, index: number, event: NewEvent): number {
  const table = scopedTxn(txn, KeyspacePrefix.history);
  const { count, forgotten } = readSummary(table);
  const seq = Math.max(index, newestSeq(table) + 1);
  table.put(eventKey(seq), encodeEvent(HistoryEvent.create({ ...event, seq })));
  const cut = count + 1 > HISTORY_EVENTS_MAX + SPARE_EVENTS ? cutBack(table) : [];
  table.put(SUMMARY_KEY, u64Bytes(count + 1 - cut.length, Math.max(forgotten, ...cut)));
  return seq;
}

/**
 * Deletes the events over the limit: always the oldest event in the largest group of the largest source. Each node is
 * the source of its audit records. So neither a caller nor a node can push out the records of others by making many.
 * @returns sequence numbers of the deleted events
 */
function cutBack(table: StateTxn): number[] {
  const sources = new Map<string, { length: number; groups: Map<number, number[]> }>();
  let count = 0;
  for (const { key, value } of table.range({ start: FIRST_EVENT })) {
    const name = value[0] === EventType.AUDIT ? `node ${decodeEvent(value).node}` : `type ${value[0]}`;
    const source = sources.get(name) ?? { length: 0, groups: new Map<number, number[]>() };
    const group = readU64(value, 1);
    const seqs = source.groups.get(group) ?? [];
    seqs.push(seqOf(key));
    source.groups.set(group, seqs);
    sources.set(name, source);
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

/** In a tie the first one wins, which is the same on all nodes. */
function longest<T extends { length: number }>(all: Iterable<T>): T {
  return [...all].reduce((most, next) => (next.length > most.length ? next : most));
}

function encodeEvent(event: HistoryEvent): Uint8Array {
  const { type, cause, audit } = event;
  const group = audit === undefined ? type : crc32(`${audit.identity}\n${cause}`);
  return concatBytes(Uint8Array.of(type), u64Bytes(group), HistoryEvent.encode(event).finish());
}

function decodeEvent(value: Uint8Array): HistoryEvent {
  return HistoryEvent.decode(value.subarray(HEAD_BYTES));
}

/** What the history holds. */
export interface HistoryBounds {
  /** Sequence number of the oldest event; 0 where there is none. */
  readonly oldest: number;
  /** Sequence number of the newest event; 0 where there is none. */
  readonly newest: number;
  /** Sequence number of the newest event that is not kept any more; 0 where all are. */
  readonly forgotten: number;
}

/** @param view a node's whole keyspace */
export function historyBounds(view: StateView): HistoryBounds {
  const table = scopedView(view, KeyspacePrefix.history);
  const [first] = [...table.range({ start: FIRST_EVENT, limit: 1 })];
  return {
    oldest: first === undefined ? 0 : seqOf(first.key),
    newest: newestSeq(table),
    forgotten: readSummary(table).forgotten,
  };
}

/**
 * Events after `since`, oldest first.
 * @param view a node's whole keyspace
 * @param types of which there are to be any; empty: all but audit records
 */
export function* eventsAfter(view: StateView, since: number, types: readonly EventType[]): Iterable<HistoryEvent> {
  for (const value of recordsAfter(view, since)) {
    if (isOfTypes({ type: value[0] as EventType }, types)) yield decodeEvent(value);
  }
}

/** As `eventsAfter`, the newest first. */
export function* latestEvents(view: StateView, since: number, types: readonly EventType[]): Iterable<HistoryEvent> {
  for (const value of recordsAfter(view, since, true)) {
    if (isOfTypes({ type: value[0] as EventType }, types)) yield decodeEvent(value);
  }
}

/** Events after `since` of every type, oldest first. @param view a node's whole keyspace */
export function* allEventsAfter(view: StateView, since: number): Iterable<HistoryEvent> {
  for (const value of recordsAfter(view, since)) yield decodeEvent(value);
}

function* recordsAfter(view: StateView, since: number, reverse = false): Iterable<Uint8Array> {
  if (since >= Number.MAX_SAFE_INTEGER) return;
  const table = scopedView(view, KeyspacePrefix.history);
  for (const { value } of table.range({ start: eventKey(since + 1), reverse })) yield value;
}

/** Whether somebody wants an event who asks for these types; empty: all but audit records. */
export function isOfTypes({ type }: Pick<HistoryEvent, 'type'>, types: readonly EventType[]): boolean {
  return types.length === 0 ? type !== EventType.AUDIT : types.includes(type);
}

/** Newest events, the newest first. @param txn a node's whole keyspace */
export function* newestEvents(view: StateView, limit: number): Iterable<HistoryEvent> {
  const table = scopedView(view, KeyspacePrefix.history);
  for (const { value } of table.range({ start: FIRST_EVENT, limit, reverse: true })) yield decodeEvent(value);
}

/** What stands under one key of the history's keyspace. */
export type StoredHistory =
  | { readonly type: 'event-summary'; readonly events: number; readonly forgotten: number }
  | { readonly type: 'event'; readonly event: HistoryEvent };

/** Takes a record of the history's keyspace apart; undefined where it is none of these. @throws Error where it makes no sense */
export function decodeHistoryRecord({ key, value }: StateRecord): StoredHistory | undefined {
  if (key[0] === Table.event) return { type: 'event', event: decodeEvent(value) };
  if (key[0] !== Table.summary) return undefined;
  return { type: 'event-summary', events: readU64(value, 0), forgotten: readU64(value, 8) };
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

/** Events among which a record is looked for that may have been written down before. */
const REPEATED_WITHIN_EVENTS = 256;

/**
 * Writes an event down, while its entry is applied. An audit record that its node has sent twice, because the answer was lost, is written down
 * once.
 *
 * @param txn the node's whole keyspace
 */
export function recordEvent(txn: StateTxn, index: number, event: HistoryEvent): void {
  const id = event.audit?.requestId ?? '';
  // Callers choose the ids of their requests: another record under the same one is no repetition.
  const isRepeated = ({ node, atMs, cause, audit }: HistoryEvent) =>
    audit?.requestId === id && node === event.node && atMs === event.atMs && cause === event.cause;
  if (id !== '' && [...newestEvents(txn, REPEATED_WITHIN_EVENTS)].some(isRepeated)) return;
  appendEvent(txn, index, event);
}

/** What a change that was begun ends with. Other errors say nothing of what became of an earlier attempt. */
const outcomes: ReadonlySet<string> = new Set<'ok' | ErrorCode>([
  'ok',
  'E_ABORTED',
  'E_CHANGE_FAILED',
  'E_CONFLICT',
  'E_PENDING',
]);

/**
 * Which events are to be told: all but audit records of an unknown outcome that another record knows. A leader that leaves does not see the end
 * of the change; its caller sends the same request to the next leader, whose record says what came of it. Either may be written down first.
 *
 * @param view the node's whole keyspace
 */
export function tellable(view: StateView): (event: HistoryEvent) => boolean {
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

/** The same for all attempts of one caller at one request. */
function requestOf({ cause, by, audit }: HistoryEvent): string {
  return JSON.stringify([audit?.requestId, cause, audit?.target, by, audit?.identity]);
}
