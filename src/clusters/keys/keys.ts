/** The ability of the `kv` commands. Pairs, pages and transactions have the types of `raftctl/client`. */
import type {
  CasResult,
  DeletePrefixResult,
  DeleteResult,
  KvCondition,
  KvEvent,
  KvGetOptions,
  KvKeys,
  KvListOptions,
  KvPage,
  KvPair,
  KvTxn,
  KvTxnResult,
  KvWatchOptions,
  WriteResult,
} from '../../client/index.js';
import type { KeyPair } from '../../snapshots/key-file.js';

/** A cluster or a snapshot file. @throws RaftctlError E_NO_REVISION for a compacted or future revision */
export interface KeyReader {
  get(key: string, options: KvGetOptions): Promise<KvPair | undefined>;
  /** One page, read at one revision. It ends at the limit, or with the pair that fills `KV_LIST_BYTES_MAX`. */
  list(options: KvListOptions): Promise<KvPage>;
  /** All pages, if that is faster than a call of `list` for each. */
  listAll?(options: KvListOptions): AsyncIterable<KvPair[]>;
}

/**
 * The keys of a cluster. No write is applied twice. If its answer is lost for good, the error is E_OUTCOME_UNKNOWN.
 * A write of one key returns what the key held, as `previous`.
 */
export interface Keys extends KeyReader {
  /** A later run with this id counts as a retry. Null if the cluster cannot recognize one. */
  readonly requestId: string | null;
  /** The writes in flight, each with a hint for the case that the program ends now. */
  readonly unanswered: readonly { readonly hint: string | undefined }[];
  /** Set if the endpoints may have been exported for another tool, so that a large deletion must name its cluster. */
  clusterId?(): Promise<string>;
  count(keys: KvKeys): Promise<number>;
  range: ReadRange;
  put(key: string, value: string | Uint8Array, ttlSeconds?: number): Promise<WriteResult>;
  cas(key: string, condition: KvCondition, value: string | Uint8Array, ttlSeconds?: number): Promise<CasResult>;
  delete(key: string): Promise<DeleteResult>;
  deletePrefix(prefix: string): Promise<DeletePrefixResult>;
  txn(txn: KvTxn): Promise<KvTxnResult>;
  /** Yields each change once and in order, also if its member fails. An abort may end it with the signal's reason. */
  watch(keys: KvKeys, options: KvWatchOptions & { readonly signal: AbortSignal }): AsyncGenerator<KvEvent>;
}

/** Sends one request. Only `limit` bounds its response, so read through a `KeyPager`. */
export type ReadRange = (query: RangeQuery, limit: number) => Promise<RangePage>;

export interface RangeQuery extends Pick<KvGetOptions, 'revision' | 'consistency'> {
  readonly key: Uint8Array;
  /** Exclusive. Empty: only `key`. One zero byte: no end. */
  readonly rangeEnd: Uint8Array;
  readonly keysOnly?: boolean | undefined;
}

export interface RangePage {
  readonly kvs: readonly KeyPair[];
  /** The keys of the whole range, whatever the limit. */
  readonly count: number;
  readonly more: boolean;
  /** Has the current revision, also if an earlier one was read. */
  readonly header?: { readonly revision: number } | undefined;
}
