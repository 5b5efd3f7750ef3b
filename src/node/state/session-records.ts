import { BatchResults } from '../../gen/raftctl/v1/proposal.js';
import { encode } from '../../wire/index.js';
import type { ProposalResult } from '../api.js';
import type { StateRecord, StateTxn, StateView } from '../ports.js';
import { concatBytes, prefixed, readU64, u64Bytes } from './keyspace.js';

/**
 * Layout of the sessions' keyspace:
 *
 * ```
 *  0                              number of sessions
 *  1 lastUsed                     client id: sessions in the order of their last use, by log index
 *  2 client id                    a SessionRecord
 *  3 length, client id, sequence  index, term, digest of the proposal, result
 *  4 length, client id, sequence  results and digests of a batch, under its last sequence (BatchResults)
 * ```
 */
const Table = { count: 0, byUse: 1, session: 2, result: 3, batch: 4 } as const;
export const COUNT_KEY = Uint8Array.of(Table.count);
export const BY_USE_PREFIX = Uint8Array.of(Table.byUse);

/** A stored session. Invariant: no single result and no end of a batch has a sequence below `lowestPending`. */
export interface SessionRecord {
  readonly lastUsed: number;
  readonly lowestPending: number;
  /** The number of results that are stored singly. */
  readonly results: number;
  /** The highest sequence so far. It saves new proposals the costly search for an earlier result. */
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

/** A stored result, with the CRC-32 of its proposal. */
interface KeptResult extends Omit<ProposalResult, 'duplicate'> {
  readonly digest: number;
}

export function writeResult(txn: StateTxn, client: Uint8Array, sequence: number, kept: KeptResult): void {
  txn.put(resultKey(client, sequence), concatBytes(u64Bytes(kept.index, kept.term, kept.digest), kept.result));
}

/** Result bytes per batch record, so that each record fits into a snapshot. Must be the same on all nodes. */
const BATCH_RESULTS_BYTES = 256 * 1024;

/** Stores the results of the sequences from `first` on. Returns the last sequence of each record written. */
export function writeBatchResults(txn: StateTxn, client: Uint8Array, first: number, batch: BatchResults): number[] {
  const { index, term, results, digests } = batch;
  const written: number[] = [];
  let start = 0;
  let bytes = 0;
  for (const [position, { length }] of results.entries()) {
    const end = position + 1;
    bytes += length;
    if (bytes < BATCH_RESULTS_BYTES && end < results.length) continue;
    const part = { index, term, results: results.slice(start, end), digests: digests.slice(start, end) };
    txn.put(batchKey(client, first + position), encode(BatchResults, part));
    written.push(first + position);
    start = end;
    bytes = 0;
  }
  return written;
}

/** The results of the batch that ends with this sequence. */
export function readBatch(view: StateView, client: Uint8Array, last: number): BatchResults | undefined {
  const bytes = view.get(batchKey(client, last));
  return bytes && BatchResults.decode(bytes);
}

/** The stored result of a sequence, whether it was applied alone or in a batch. */
export function readResult(view: StateView, client: Uint8Array, sequence: number): KeptResult | undefined {
  const single = view.get(resultKey(client, sequence));
  if (single !== undefined) return decodeResult(single);
  const last = readSession(view, client)?.batches.find((batch) => batch >= sequence);
  const batch = last && readBatch(view, client, last);
  if (!batch) return undefined;
  const { index, term, results, digests } = batch;
  const position = sequence - last + results.length - 1;
  const [result, digest] = [results[position], digests[position]];
  return result === undefined || digest === undefined ? undefined : { index, term, digest, result };
}

function decodeResult(bytes: Uint8Array): KeptResult {
  return { index: readU64(bytes, 0), term: readU64(bytes, 8), digest: readU64(bytes, 16), result: bytes.subarray(24) };
}

/** Decodes a session record for display. Undefined for an unknown key; throws if the record is truncated. */
export function decodeSessionRecord({ key, value }: StateRecord) {
  const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  const end = 2 + (key[1] ?? 0);
  const named = () => ({ clientId: text(key.subarray(2, end)), sequence: readU64(key, end) });
  switch (key[0]) {
    case Table.count:
      return { type: 'session-count', sessions: readU64(value, 0) } as const;
    case Table.byUse:
      return { type: 'session-use', clientId: text(value), lastUsed: readU64(key, 1) } as const;
    case Table.session: {
      const [lastUsed, lowestPending, results] = [readU64(value, 0), readU64(value, 8), readU64(value, 16)];
      return { type: 'session', clientId: text(key.subarray(1)), lastUsed, lowestPending, results } as const;
    }
    case Table.result:
      return { type: 'session-result', ...named(), ...decodeResult(value) } as const;
    case Table.batch: {
      const { index, term, results } = BatchResults.decode(value);
      const { clientId, sequence } = named();
      const firstSequence = sequence - results.length + 1;
      return { type: 'session-batch', clientId, firstSequence, sequence, index, term } as const;
    }
    default:
      return undefined;
  }
}

export const byUseKey = (lastUsed: number) => concatBytes(BY_USE_PREFIX, u64Bytes(lastUsed));
export const sessionKey = (client: Uint8Array) => prefixed(Table.session, client);
export const resultPrefix = (client: Uint8Array) => concatBytes(Uint8Array.of(Table.result, client.length), client);
export const resultKey = (client: Uint8Array, sequence: number) => sequenceKey(Table.result, client, sequence);
export const batchKey = (client: Uint8Array, last: number) => sequenceKey(Table.batch, client, last);

function sequenceKey(table: number, client: Uint8Array, sequence: number): Uint8Array {
  const key = Buffer.allocUnsafe(2 + client.length + 8);
  key[0] = table;
  key[1] = client.length;
  key.set(client, 2);
  key.set(u64Bytes(sequence), 2 + client.length);
  return key;
}
