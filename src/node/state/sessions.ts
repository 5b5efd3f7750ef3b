import type { BatchResults, Session } from '../../gen/raftctl/v1/proposal.js';
import type { ProposalResult } from '../api.js';
import type { StateTxn, StateView } from '../ports.js';
import { endOfPrefix, readU64, u64Bytes } from './keyspace.js';
import {
  BY_USE_PREFIX,
  batchKey,
  byUseKey,
  COUNT_KEY,
  type KeptResult,
  readBatchedResult,
  readSession,
  readSingleResult,
  resultKey,
  resultPrefix,
  type SessionRecord,
  sessionKey,
  writeBatchResults,
  writeResult,
  writeSession,
} from './session-records.js';

/** Bytes of a client id, at most. */
export const CLIENT_ID_BYTES_MAX = 64;
/** Results kept of one session; one more makes the lowest sequence forgotten, as if the client had said that it has its answer. */
export const SESSION_RESULTS_MAX = 1024;
/** Sessions kept; the least recently used goes first. The same on all nodes, since it decides what is applied. */
export const SESSIONS_MAX = 100_000;
/** Entries within which two uses of a session count as one: so exact is "least recently". */
export const SESSION_USE_GRAIN_ENTRIES = 1024;
/** Bytes of results past which a batch goes on in another record: one that is too large would not fit a snapshot. The same on all nodes. */
const BATCH_RESULTS_BYTES = 256 * 1024;
/** Results that are looked for one by one rather than as a range. */
const POINT_READS_MAX = 32;
/** Sessions that one entry evicts at most, so that a lowered limit is reached in small steps. */
const EVICTIONS_PER_ENTRY_MAX = 2;

/**
 * The outcome of a proposal with a session: a result, now or from the first time, or a sentence why it was not applied. `expired`: the session cannot
 * tell whether it was applied before. `reused`: its sequence was that of another proposal.
 */
export type SessionOutcome = ProposalResult | { readonly expired: string } | { readonly reused: string };

/** The proposals of a session that share an entry. */
export interface SessionCommands {
  /** Tells the command at this position from others: a repetition has the same digest. */
  readonly digest: (position: number) => number;
  /** Applies the command; called once, or not at all. */
  readonly execute: (position: number) => Uint8Array;
}

/** What decides what is applied and kept, and is therefore the same on all nodes of a cluster. */
export interface SessionRules {
  /** Sessions kept. */
  readonly sessionsMax: number;
  /** A result as it is remembered: a session has many, and those of one client may each have a whole value in them. */
  readonly shorten: (result: Uint8Array) => Uint8Array;
}

/** Where in the log a proposal is applied. */
export interface Place {
  readonly index: number;
  readonly term: number;
}

/** Why a session cannot be one; undefined where it can. */
export function sessionProblem(session: Session): string | undefined {
  const length = Buffer.byteLength(session.clientId);
  if (length === 0) return 'the client id of the session is empty';
  if (length > CLIENT_ID_BYTES_MAX) {
    return `the client id of the session has ${length} bytes, more than ${CLIENT_ID_BYTES_MAX}`;
  }
  if (!Number.isSafeInteger(session.sequence) || session.sequence < 1) return 'sequences of a session start at 1';
  const isCount = Number.isSafeInteger(session.lowestPending) && session.lowestPending >= 0;
  if (!isCount || session.lowestPending > session.sequence) {
    return `the session waits for no answer below ${session.lowestPending}, but proposes ${session.sequence}`;
  }
  return undefined;
}

/**
 * Applies a proposal of a session once, however often and in whatever order its client sends it (Thesis §6.3). What is kept is a
 * function of the log alone, and small: who asks again for a large result gets its short form.
 *
 * A session begins with the first proposal of a client that has had no answer yet (`lowestPending` 0 or 1). Where a client says
 * that it had answers and nothing is known of it, its session was evicted: its proposal is refused as expired, because it might be
 * a repetition of one that was applied. An expired proposal changes nothing. Nor does one that has the sequence of another one: its client was
 * started again and counts from 1.
 *
 * @param txn the sessions' keyspace
 * @param position of the proposal in its entry
 */
export function applyOnce(
  txn: StateTxn,
  session: Session,
  rules: SessionRules,
  entry: Place,
  commands: SessionCommands,
  position = 0,
): SessionOutcome {
  const problem = sessionProblem(session);
  if (problem !== undefined) return { expired: problem };

  const client = Buffer.from(session.clientId);
  const known = readSession(txn, client);
  if (known === undefined && session.lowestPending > 1) {
    return { expired: `the session of client ${session.clientId} is not kept any more` };
  }
  if (known !== undefined && session.sequence < known.lowestPending) {
    return {
      expired: `sequence ${session.sequence} of client ${session.clientId} is below ${known.lowestPending}, the lowest it may still ask for`,
    };
  }

  const isNew = known === undefined || session.sequence > known.highest;
  const before = isNew ? undefined : readResult(txn, client, session.sequence);
  const digest = commands.digest(position);
  if (before !== undefined && before.digest !== digest) {
    return {
      reused: `sequence ${session.sequence} of client ${session.clientId} was another proposal; its highest one so far is ${known?.highest}`,
    };
  }
  const { index, term } = before ?? entry;
  const result = before?.result ?? commands.execute(position);
  const isSingle = before === undefined;
  if (isSingle) writeResult(txn, client, session.sequence, { index, term, digest, result: rules.shorten(result) });

  const highest = Math.max(known?.highest ?? 0, session.sequence);
  const results = (known?.results ?? 0) + (isSingle ? 1 : 0);
  const kept = { lastUsed: entry.index, lowestPending: known?.lowestPending ?? 1, results, highest };
  const wanted = Math.max(kept.lowestPending, session.lowestPending);
  use(txn, client, known, forgetResults(txn, client, { ...kept, batches: known?.batches ?? [] }, wanted));
  evict(txn, rules.sessionsMax);
  return { index, term, result, duplicate: !isSingle };
}

/**
 * The same for proposals whose sequences count on from that of the first one. What new ones have come to is remembered together, which costs little
 * more than one; those that may be repetitions are applied one by one.
 */
export function applyBatchOnce(
  txn: StateTxn,
  first: Session,
  count: number,
  rules: SessionRules,
  entry: Place,
  commands: SessionCommands,
): SessionOutcome[] {
  const client = Buffer.from(first.clientId);
  const known = readSession(txn, client);
  const isNew = known === undefined ? first.lowestPending <= 1 : first.sequence > known.highest;
  const positions = Array.from({ length: count }, (_, position) => position);
  if (!isNew || sessionProblem(first) !== undefined) {
    return positions.map((position) => {
      const session = { ...first, sequence: first.sequence + position };
      return applyOnce(txn, session, rules, entry, commands, position);
    });
  }
  const results = positions.map(commands.execute);
  const kept = { results: results.map(rules.shorten), digests: positions.map(commands.digest) };
  const written = writeResults(txn, client, first.sequence, entry, kept);
  const { index, term } = entry;
  const highest = first.sequence + count - 1;
  const { lowestPending = 1, results: singles = 0, batches = [] } = known ?? {};
  const session = { lastUsed: index, lowestPending, results: singles, highest, batches: [...batches, ...written] };
  // So many of the last sequences may be asked for again, as where each is kept alone.
  const wanted = Math.max(lowestPending, first.lowestPending, highest - SESSION_RESULTS_MAX + 1);
  use(txn, client, known, forgetResults(txn, client, session, wanted));
  evict(txn, rules.sessionsMax);
  return results.map((result) => ({ index, term, result, duplicate: false }));
}

/** Writes results down in records of a bounded size. @returns the last sequence of each record */
function writeResults(
  txn: StateTxn,
  client: Uint8Array,
  first: number,
  { index, term }: Place,
  { results, digests }: Pick<BatchResults, 'results' | 'digests'>,
): number[] {
  const written: number[] = [];
  let start = 0;
  let bytes = 0;
  for (const [position, { length }] of results.entries()) {
    bytes += length;
    if (bytes < BATCH_RESULTS_BYTES && position < results.length - 1) continue;
    const last = first + position;
    const [from, to] = [start, position + 1];
    writeBatchResults(txn, client, last, {
      ...{ index, term, results: results.slice(from, to), digests: digests.slice(from, to) },
    });
    written.push(last);
    start = position + 1;
    bytes = 0;
  }
  return written;
}

/** Sessions that are kept. */
export function countSessions(view: StateView): number {
  const count = view.get(COUNT_KEY);
  return count === undefined ? 0 : readU64(count, 0);
}

function readResult(txn: StateTxn, client: Uint8Array, sequence: number): KeptResult | undefined {
  const single = readSingleResult(txn, client, sequence);
  if (single !== undefined) return single;
  const last = readSession(txn, client)?.batches.find((batch) => batch >= sequence);
  return last === undefined ? undefined : readBatchedResult(txn, client, last, sequence);
}

/**
 * Removes the results below `wanted`, and the lowest one of those that are kept alone where there is one too many.
 * @returns the session without them
 */
function forgetResults(txn: StateTxn, client: Uint8Array, session: SessionRecord, wanted: number): SessionRecord {
  const batches = session.batches.filter((last) => last >= wanted);
  for (const last of session.batches) if (last < wanted) txn.delete(batchKey(client, last));
  const singles = session.results === 0 ? [] : resultsBetween(txn, client, session.lowestPending, wanted);
  for (const key of singles) txn.delete(key);
  const left = { ...session, lowestPending: wanted, results: session.results - singles.length, batches };
  if (left.results <= SESSION_RESULTS_MAX) return left;
  const prefix = resultPrefix(client);
  const [lowest] = txn.range({ start: resultKey(client, wanted), end: endOfPrefix(prefix), limit: 1 });
  if (lowest === undefined) return left;
  txn.delete(lowest.key);
  const lowestPending = readU64(lowest.key, prefix.length) + 1;
  return forgetResults(txn, client, { ...left, results: left.results - 1 }, lowestPending);
}

/** Keys of the results that are there in [from, to). Mostly that is none or a few, which are asked for one by one: a range costs more. */
function resultsBetween(txn: StateTxn, client: Uint8Array, from: number, to: number): Uint8Array[] {
  if (to - from > POINT_READS_MAX) {
    return Array.from(txn.range({ start: resultKey(client, from), end: resultKey(client, to) }), ({ key }) => key);
  }
  const keys = Array.from({ length: to - from }, (_, offset) => resultKey(client, from + offset));
  return keys.filter((key) => txn.get(key) !== undefined);
}

/** Writes a session down as one of the most recently used; one that was so a moment ago keeps its place, which saves two writes an entry. */
function use(txn: StateTxn, client: Uint8Array, before: SessionRecord | undefined, after: SessionRecord): void {
  const keepsPlace = before !== undefined && after.lastUsed - before.lastUsed < SESSION_USE_GRAIN_ENTRIES;
  const lastUsed = keepsPlace ? before.lastUsed : after.lastUsed;
  if (!keepsPlace) {
    if (before === undefined) txn.put(COUNT_KEY, u64Bytes(countSessions(txn) + 1));
    else txn.delete(byUseKey(before.lastUsed));
    txn.put(byUseKey(lastUsed), client);
  }
  writeSession(txn, client, { ...after, lastUsed });
}

/** Removes the least recently used sessions past the limit, with their results. */
function evict(txn: StateTxn, sessionsMax: number): void {
  const excess = Math.min(countSessions(txn) - sessionsMax, EVICTIONS_PER_ENTRY_MAX);
  if (excess <= 0) return;
  const oldest = [...txn.range({ start: BY_USE_PREFIX, end: endOfPrefix(BY_USE_PREFIX), limit: excess })];
  for (const { key, value: client } of oldest) {
    for (const last of readSession(txn, client)?.batches ?? []) txn.delete(batchKey(client, last));
    const prefix = resultPrefix(client);
    for (const result of [...txn.range({ start: prefix, end: endOfPrefix(prefix) })]) txn.delete(result.key);
    txn.delete(sessionKey(client));
    txn.delete(key);
  }
  txn.put(COUNT_KEY, u64Bytes(countSessions(txn) - oldest.length));
}
