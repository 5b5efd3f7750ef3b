import type { RaftctlError } from '../../base/errors.js';
import type { KvPair, ReadConsistency } from '../../rpc/keys/types.js';

/** The last argument of every call. */
export interface CallOptions {
  /** Makes the call throw `signal.reason`. A write that was already sent may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The limit of the whole call, with its retries. Default: the client's `timeoutMs`. A stream has no limit by default,
   * and a membership change has 5 minutes. These two throw E_PENDING at the limit.
   */
  readonly timeoutMs?: number | undefined;
}

/** The options of a read. */
export interface ReadOptions extends CallOptions {
  /** Default: `quorum`. */
  readonly consistency?: ReadConsistency | undefined;
}

/** Selects the keys to list. */
export interface KvListOptions extends ReadOptions {
  readonly prefix?: string | undefined;
  /** List only keys after this one. */
  readonly after?: string | Uint8Array | undefined;
  /** Default and maximum: 1000. */
  readonly limit?: number | undefined;
  /** List the keys as they were at this revision. With that of the first page, all pages show one state. */
  readonly revision?: number | undefined;
}

/** The options of `kv.get`. */
export interface KvGetOptions extends ReadOptions {
  /** Read the key as it was at this revision. */
  readonly revision?: number | undefined;
}

/** The options of `kv.delete`. */
export interface KvDeleteOptions extends CallOptions {
  /** Return what the key held, as `previous`. */
  readonly withPrevious?: boolean | undefined;
}

/** Give at most one of `ttlSeconds` and `lease`. A write without either makes the key permanent. */
export interface KvWriteOptions extends KvDeleteOptions {
  /** Delete the key after this time. A new leader starts the time again. */
  readonly ttlSeconds?: number | undefined;
  /** Delete the key when the lease with this id ends. */
  readonly lease?: string | undefined;
}

/** The options of `kv.watch`. */
export interface KvWatchOptions extends CallOptions {
  /** Inclusive. Default: the changes after a node has accepted the watch. */
  readonly fromRevision?: number | undefined;
  /** Called when a node has accepted the watch, at first and after each loss. */
  readonly onStart?: ((address: string, fromRevision: number) => void) | undefined;
  /** Called when the watch has lost its node. */
  readonly onLoss?: ((reason: RaftctlError) => void) | undefined;
}

/** One page of keys, in order. */
export interface KvPage {
  readonly pairs: KvPair[];
  /** If true, pass the last pair's `rawKey ?? key` as `after` for the next page, which may be empty. */
  readonly more: boolean;
  /** The store's revision at the time of the read. A watch from the next one misses no change. */
  readonly revision: number;
}

/** The condition of a compare-and-set. Version 0 means absent. Values are compared byte by byte. */
export type KvCondition = { readonly version: number } | { readonly value: string } | { readonly absent: true };

/** What the cluster reports of every write. */
export interface Applied {
  /** The index of the log entry. Absent for a write with a `lease`. */
  readonly index?: number | undefined;
  /** The term of that entry. */
  readonly term?: number | undefined;
  /** Whether an earlier client with the same `clientId` had applied it. The other fields are then those of that time. */
  readonly duplicate: boolean;
  /** Set only with `withPrevious`, and if the key existed. */
  readonly previous?: PreviousPair | undefined;
}

/** What a key held before a write. */
export interface PreviousPair extends KvPair {
  /** Set if the value was too large for the response, or for the session that answers a retry. `value` is then empty. */
  readonly valueOmitted?: boolean | undefined;
}

/** The result of a write. */
export interface WriteResult extends Applied {
  /** The version after the call; 0 if there is no value. */
  readonly version: number;
}

/** The result of a compare-and-set. */
export interface CasResult extends WriteResult {
  /** Whether the condition held, and the value was written. */
  readonly swapped: boolean;
}

/** The result of a deletion. */
export interface DeleteResult extends Applied {
  /** Whether the key existed. */
  readonly deleted: boolean;
}

/** The result of `kv.deletePrefix`. */
export interface DeletePrefixResult {
  /** The number of keys. */
  readonly deleted: number;
  /** The store's revision afterwards. */
  readonly revision: number;
  /** Whether an earlier client with the same `clientId` had applied it. */
  readonly duplicate: boolean;
}

/** The content of the register. */
export interface RegisterValue {
  readonly value: Uint8Array;
  /** 0 if the register was never written. */
  readonly version: number;
  /** The log index of the last write, or 0. */
  readonly modifiedIndex: number;
}

/** The condition of a compare-and-set on the register. */
export type RegisterCondition = { readonly version: number } | { readonly value: string | Uint8Array };

/** The options of a proposal. */
export interface ProposeOptions extends CallOptions {
  /** Send opaque bytes, and not a command in the state machine's encoding. */
  readonly raw?: boolean | undefined;
  /** Commit an entry that changes nothing, for example to check that writes work. Pass an empty command. */
  readonly noop?: boolean | undefined;
}

/** An applied command. */
export interface ProposeResult {
  /** The state machine's answer, in its own encoding. */
  readonly result: Uint8Array;
  /** The index of the log entry. Several commands may share one entry. */
  readonly index: number;
  readonly term: number;
  /** Whether an earlier client with the same `clientId` had applied it. The other fields are then those of that time. */
  readonly duplicate: boolean;
}

/** The outcome of one command of a stream. `position` is its place in the input, from 0. */
export type ProposeOutcome =
  | ({ readonly ok: true; readonly position: number } & ProposeResult)
  | { readonly ok: false; readonly position: number; readonly error: RaftctlError };

/** The answer to a query. */
export interface QueryResult {
  /** In the state machine's own encoding. */
  readonly result: Uint8Array;
  /** The answer includes the log up to this index. */
  readonly index: number;
}
