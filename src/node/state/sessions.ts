import { CLIENT_ID_BYTES_MAX, SESSION_RESULTS_MAX } from '../../base/limits.js';
import type { Session } from '../../gen/raftctl/v1/proposal.js';
import type { EntryId } from '../../gen/raftctl/v1/transport.js';
import type { ProposalResult } from '../api.js';
import type { StateTxn, StateView } from '../ports.js';
import { endOfPrefix, readU64, u64Bytes } from './keyspace.js';
import {
  BY_USE_PREFIX,
  batchKey,
  byUseKey,
  COUNT_KEY,
  readBatch,
  readResult,
  readSession,
  resultKey,
  resultPrefix,
  type SessionRecord,
  sessionKey,
  writeBatchResults,
  writeResult,
  writeSession,
} from './session-records.js';

/** Sessions kept; the least recently used is evicted first. Must be the same on all nodes. */
export const SESSIONS_MAX = 100_000;
/** Uses of a session within this many entries count as one for the eviction order. */
export const SESSION_USE_GRAIN_ENTRIES = 1024;
/** The digest of the proposals of data format 1, which kept none. It matches every retry. */
export const UNKNOWN_DIGEST = 0xffff_ffff;
/** Up to this many results are read by key, which is cheaper than a range scan. */
const POINT_READS_MAX = 32;
/** Spreads evictions over many new sessions after the limit is lowered. */
const EVICTIONS_PER_ENTRY_MAX = 2;

/**
 * A result, or why the proposal was not applied. `expired`: the session cannot tell whether it was applied before.
 * `reused`: a different proposal had the same sequence.
 */
export type SessionOutcome = ProposalResult | { readonly expired: string } | { readonly reused: string };

/** The proposals of a session that share an entry. */
interface SessionCommands<Pause> {
  /** A retry has the same digest as the first attempt. */
  readonly digest: (position: number) => number;
  /** Applies the command. Called at most once per position. Its pauses are passed on. */
  readonly execute: (position: number) => Generator<Pause, Uint8Array>;
}

/** Must be the same on all nodes, because it decides what is applied and stored. */
export interface SessionRules {
  readonly sessionsMax: number;
  /** Shortens a large result for storage. */
  readonly shorten: (result: Uint8Array) => Uint8Array;
}

/** Why a session is invalid, or undefined. */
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
 * Applies a proposal exactly once, however often and in whatever order it arrives (Thesis §6.3). A retry gets the
 * stored result, which may be shortened. A refused proposal changes nothing.
 *
 * A session begins with a proposal whose `lowestPending` is 0 or 1. An unknown client with a higher value was evicted.
 * Its proposal is refused as expired, because it might be a retry.
 * @param txn the sessions' keyspace
 */
export function* applyOnce<Pause>(
  txn: StateTxn,
  session: Session,
  rules: SessionRules,
  entry: EntryId,
  commands: SessionCommands<Pause>,
  position = 0,
): Generator<Pause, SessionOutcome> {
  const problem = sessionProblem(session);
  if (problem !== undefined) return { expired: problem };

  const client = Buffer.from(session.clientId);
  const known = readSession(txn, client);
  if (known === undefined && session.lowestPending > 1) {
    return { expired: `the session of client ${session.clientId} has expired` };
  }
  if (known !== undefined && session.sequence < known.lowestPending) {
    return {
      expired: `sequence ${session.sequence} of client ${session.clientId} is below ${known.lowestPending}, the lowest it may still ask for`,
    };
  }

  const isNew = known === undefined || session.sequence > known.highest;
  const before = isNew ? undefined : readResult(txn, client, session.sequence);
  const digest = commands.digest(position);
  if (before !== undefined && before.digest !== digest && before.digest !== UNKNOWN_DIGEST) {
    return {
      reused: `sequence ${session.sequence} of client ${session.clientId} was another proposal; its highest one so far is ${known?.highest}`,
    };
  }
  const { index, term } = before ?? entry;
  const result = before?.result ?? (yield* commands.execute(position));
  const isSingle = before === undefined;
  if (isSingle) writeResult(txn, client, session.sequence, { index, term, digest, result: rules.shorten(result) });

  const highest = Math.max(known?.highest ?? 0, session.sequence);
  const results = (known?.results ?? 0) + (isSingle ? 1 : 0);
  const { lowestPending = 1, batches = [] } = known ?? {};
  const kept = { lastUsed: entry.index, lowestPending, results, highest, batches };
  use(txn, client, known, forgetResults(txn, client, kept, Math.max(lowestPending, session.lowestPending)));
  if (known === undefined) evict(txn, rules.sessionsMax);
  return { index, term, result, duplicate: !isSingle };
}

/**
 * Like `applyOnce` for consecutive sequences. New results are stored together; possible retries go one by one.
 *
 * After a restart during a pause, it is called again. That takes the same branch, because a session is written only
 * after its command. The proposals that went one by one then count as retries, which changes nothing.
 */
export function* applyBatchOnce<Pause>(
  txn: StateTxn,
  first: Session,
  count: number,
  rules: SessionRules,
  entry: EntryId,
  commands: SessionCommands<Pause>,
): Generator<Pause, SessionOutcome[]> {
  const client = Buffer.from(first.clientId);
  const known = readSession(txn, client);
  const isNew = known === undefined ? first.lowestPending <= 1 : first.sequence > known.highest;
  const positions = [...Array(count).keys()];
  if (!isNew || sessionProblem(first) !== undefined) {
    const outcomes: SessionOutcome[] = [];
    for (const position of positions) {
      const session = { ...first, sequence: first.sequence + position };
      outcomes.push(yield* applyOnce(txn, session, rules, entry, commands, position));
    }
    return outcomes;
  }
  const results: Uint8Array[] = [];
  for (const position of positions) results.push(yield* commands.execute(position));
  const { index, term } = entry;
  const kept = { index, term, results: results.map(rules.shorten), digests: positions.map(commands.digest) };
  const written = writeBatchResults(txn, client, first.sequence, kept);
  const highest = first.sequence + count - 1;
  const { lowestPending = 1, results: singles = 0, batches = [] } = known ?? {};
  const session = { lastUsed: index, lowestPending, results: singles, highest, batches: [...batches, ...written] };
  // Keep as many sequences as for single results.
  const wanted = Math.max(lowestPending, first.lowestPending, highest - SESSION_RESULTS_MAX + 1);
  use(txn, client, known, forgetResults(txn, client, session, wanted));
  if (known === undefined) evict(txn, rules.sessionsMax);
  return results.map((result) => ({ index, term, result, duplicate: false }));
}

/** The number of stored sessions. */
export function countSessions(view: StateView): number {
  const count = view.get(COUNT_KEY);
  return count === undefined ? 0 : readU64(count, 0);
}

/** Deletes the results below `wanted`, and the lowest single one if there are too many. Returns the new session. */
function forgetResults(txn: StateTxn, client: Uint8Array, session: SessionRecord, wanted: number): SessionRecord {
  const singles = session.results === 0 ? [] : singlesBelow(txn, client, session, wanted);
  for (const key of singles) txn.delete(key);
  const batches = session.batches.filter((last) => last >= wanted);
  for (const last of session.batches) if (last < wanted) txn.delete(batchKey(client, last));
  const { lastUsed, results, highest } = session;
  const left = { lastUsed, lowestPending: wanted, results: results - singles.length, highest, batches };
  if (left.results <= SESSION_RESULTS_MAX) return left;
  const prefix = resultPrefix(client);
  const [lowest] = txn.range({ start: resultKey(client, wanted), end: endOfPrefix(prefix), limit: 1 });
  if (lowest === undefined) return left;
  txn.delete(lowest.key);
  const lowestPending = readU64(lowest.key, prefix.length) + 1;
  return forgetResults(txn, client, { ...left, results: left.results - 1 }, lowestPending);
}

/** Keys of the single results below `wanted`. It searches only between batches, because a miss is slow in LMDB. */
function singlesBelow(txn: StateTxn, client: Uint8Array, session: SessionRecord, wanted: number): Uint8Array[] {
  const keys: Uint8Array[] = [];
  let from = session.lowestPending;
  for (const last of session.batches) {
    if (from >= wanted || keys.length === session.results) return keys;
    const first = last + 1 - (readBatch(txn, client, last)?.results.length ?? 0);
    keys.push(...resultsBetween(txn, client, from, Math.min(first, wanted)));
    from = last + 1;
  }
  return keys.length === session.results ? keys : keys.concat(resultsBetween(txn, client, from, wanted));
}

/** Keys of the stored results in [from, to). */
function resultsBetween(txn: StateTxn, client: Uint8Array, from: number, to: number): Uint8Array[] {
  if (to - from > POINT_READS_MAX) {
    return Array.from(txn.range({ start: resultKey(client, from), end: resultKey(client, to) }), ({ key }) => key);
  }
  const keys: Uint8Array[] = [];
  for (let sequence = from; sequence < to; sequence++) keys.push(resultKey(client, sequence));
  return keys.filter((key) => txn.get(key) !== undefined);
}

/** Stores a session as recently used. One that was used just before keeps its place, which saves two writes. */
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
