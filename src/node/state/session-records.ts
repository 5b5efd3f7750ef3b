import { BatchResults } from '../../gen/raftctl/v1/proposal.js';
import { encode, stateMemory } from '../../wire/index.js';
import type { ProposalResult } from '../api.js';
import type { StateRecord, StateTxn, StateView } from '../ports.js';
import { concatBytes, readU64, u64Bytes } from './keyspace.js';

/**
 * Layout of the sessions' keyspace:
 *
 * ```
 *  0                              number of sessions
 *  1 lastUsed                     client id: sessions in the order of their last use, by log index
 *  2 client id                    lastUsed, lowestPending, number of results, highest sequence so far, last sequences of the batches
 *  3 length, client id, sequence  index, term, digest of the proposal, result
 *  4 length, client id, sequence  results of a batch with their digests, under the last of its sequences (BatchResults)
 * ```
 */
const Table = { count: 0, byUse: 1, session: 2, result: 3, batch: 4 } as const;
export const COUNT_KEY = Uint8Array.of(Table.count);
export const BY_USE_PREFIX = Uint8Array.of(Table.byUse);

/** A session as it is kept. Invariant: no result, and no last one of a batch, has a sequence below `lowestPending`. */
export interface SessionRecord {
  readonly lastUsed: number;
  readonly lowestPending: number;
  /** Kept one by one. */
  readonly results: number;
  /** Of a higher sequence there is no result: it need not be looked for, and that would be the dearest part of most proposals. */
  readonly highest: number;
  /** Last sequences of the batches whose results are kept, ascending. */
  readonly batches: readonly number[];
}

const sessionNumbers = 4;

export function readSession(view: StateView, client: Uint8Array): SessionRecord | undefined {
  const bytes = view.get(sessionKey(client));
  if (bytes === undefined) return undefined;
  const batches: number[] = [];
  for (let at = sessionNumbers * 8; at < bytes.length; at += 8) batches.push(readU64(bytes, at));
  return {
    lastUsed: readU64(bytes, 0),
    lowestPending: readU64(bytes, 8),
    results: readU64(bytes, 16),
    highest: readU64(bytes, 24),
    batches,
  };
}

export function writeSession(txn: StateTxn, client: Uint8Array, session: SessionRecord): void {
  const { lastUsed, lowestPending, results, highest, batches } = session;
  txn.put(sessionKey(client), u64Bytes(lastUsed, lowestPending, results, highest, ...batches));
}

/** A result as a session remembers it. */
export interface KeptResult extends Omit<ProposalResult, 'duplicate'> {
  /** CRC-32 of the proposal that it is of. */
  readonly digest: number;
}

export function writeResult(
  txn: StateTxn,
  client: Uint8Array,
  sequence: number,
  { index, term, digest, result }: KeptResult,
): void {
  txn.put(resultKey(client, sequence), concatBytes(u64Bytes(index, term, digest), result));
}

/** @param last sequence of the last one of the batch */
export function writeBatchResults(txn: StateTxn, client: Uint8Array, last: number, results: BatchResults): void {
  txn.put(batchKey(client, last), encode(BatchResults, results, stateMemory));
}

/** The result of a proposal that was applied alone. */
export function readSingleResult(view: StateView, client: Uint8Array, sequence: number): KeptResult | undefined {
  const bytes = view.get(resultKey(client, sequence));
  return bytes === undefined ? undefined : decodeResult(bytes);
}

const resultNumbers = 3;

function decodeResult(bytes: Uint8Array): KeptResult {
  const [index, term, digest] = [readU64(bytes, 0), readU64(bytes, 8), readU64(bytes, 16)];
  return { index, term, digest, result: bytes.subarray(resultNumbers * 8) };
}

/** The result of a proposal that was applied in the batch whose last sequence is this one; undefined where it was in none. */
export function readBatchedResult(
  view: StateView,
  client: Uint8Array,
  last: number,
  sequence: number,
): KeptResult | undefined {
  const bytes = view.get(batchKey(client, last));
  if (bytes === undefined) return undefined;
  const { index, term, results, digests } = BatchResults.decode(bytes);
  const position = sequence - last + results.length - 1;
  const [result, digest] = [results[position], digests[position]];
  return result === undefined || digest === undefined ? undefined : { index, term, digest, result };
}

/** What stands under one key of the sessions' keyspace. */
export type StoredSession =
  | { readonly type: 'session-count'; readonly sessions: number }
  | { readonly type: 'session-use'; readonly clientId: string; readonly lastUsed: number }
  | {
      readonly type: 'session';
      readonly clientId: string;
      readonly lastUsed: number;
      readonly lowestPending: number;
      readonly results: number;
    }
  | {
      readonly type: 'session-result';
      readonly clientId: string;
      readonly sequence: number;
      readonly index: number;
      readonly term: number;
      readonly digest: number;
      readonly result: Uint8Array;
    }
  | {
      readonly type: 'session-batch';
      readonly clientId: string;
      /** Of the first proposal and of the last one. */
      readonly firstSequence: number;
      readonly sequence: number;
      readonly index: number;
      readonly term: number;
    };

/** Takes a record of the sessions' keyspace apart; undefined where it is none of these. @throws RangeError where it is cut short */
export function decodeSessionRecord({ key, value }: StateRecord): StoredSession | undefined {
  const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  const end = 2 + (key[1] ?? 0);
  const named = () => ({ clientId: text(key.subarray(2, end)), sequence: readU64(key, end) });
  switch (key[0]) {
    case Table.count:
      return { type: 'session-count', sessions: readU64(value, 0) };
    case Table.byUse:
      return { type: 'session-use', clientId: text(value), lastUsed: readU64(key, 1) };
    case Table.session: {
      const [lastUsed, lowestPending, results] = [readU64(value, 0), readU64(value, 8), readU64(value, 16)];
      return { type: 'session', clientId: text(key.subarray(1)), lastUsed, lowestPending, results };
    }
    case Table.result:
      return {
        type: 'session-result',
        ...named(),
        ...decodeResult(value),
      };
    case Table.batch: {
      const { index, term, results } = BatchResults.decode(value);
      const { clientId, sequence } = named();
      return { type: 'session-batch', clientId, firstSequence: sequence - results.length + 1, sequence, index, term };
    }
    default:
      return undefined;
  }
}

export const byUseKey = (lastUsed: number) => concatBytes(BY_USE_PREFIX, u64Bytes(lastUsed));
export const sessionKey = (client: Uint8Array) => concatBytes(Uint8Array.of(Table.session), client);
export const resultPrefix = (client: Uint8Array) => concatBytes(Uint8Array.of(Table.result, client.length), client);
export const resultKey = (client: Uint8Array, sequence: number) =>
  concatBytes(resultPrefix(client), u64Bytes(sequence));
export const batchKey = (client: Uint8Array, last: number) =>
  concatBytes(Uint8Array.of(Table.batch, client.length), client, u64Bytes(last));
