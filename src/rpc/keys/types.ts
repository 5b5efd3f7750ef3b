/** A key and its value. */
export interface KvPair {
  readonly key: string;
  readonly value: string;
  /**
   * The store's revision at the last write of this key: etcd's `mod_revision`. It only grows, so it can serve as a
   * fencing token.
   */
  readonly version: number;
  /** The log index of the last write. Absent in transactions and watches, and from `get` with a `revision`. */
  readonly modifiedIndex?: number | undefined;
  /** Set only if the key is not UTF-8. `key` then has replacement characters. */
  readonly rawKey?: Uint8Array | undefined;
  /** Set only if the value is not UTF-8. `value` is then empty. */
  readonly rawValue?: Uint8Array | undefined;
}

/** One key, the keys from `key` up to but without `end`, or the keys with a prefix. */
export type KvKeys =
  | { readonly key: string | Uint8Array; readonly end?: string | Uint8Array | undefined }
  | { readonly prefix: string | Uint8Array };

/**
 * Compares one property of a key. The default operator is `=`. For a missing key all numbers are 0, and every
 * comparison of the value fails. `writeCount` counts the writes since the key was created: etcd's `version`.
 */
export type KvComparison = {
  readonly key: string | Uint8Array;
  readonly operator?: '=' | '!=' | '<' | '>' | undefined;
} & (
  | { readonly version: number }
  | { readonly value: string | Uint8Array }
  | { readonly createRevision: number }
  | { readonly writeCount: number }
  | { readonly lease: string }
);

/** One step of a transaction. It sees the steps before it. */
export type KvOperation =
  | ({ readonly op: 'get'; readonly limit?: number | undefined; readonly revision?: number | undefined } & KvKeys)
  | ({ readonly op: 'delete' } & KvKeys)
  | {
      readonly op: 'put';
      readonly key: string | Uint8Array;
      readonly value: string | Uint8Array;
      readonly lease?: string | undefined;
    };

/** A transaction. Each list has at most 128 items, and writes a key at most once. */
export interface KvTxn {
  readonly compare?: readonly KvComparison[] | undefined;
  /** Runs if all comparisons hold. */
  readonly success?: readonly KvOperation[] | undefined;
  /** Runs otherwise. */
  readonly failure?: readonly KvOperation[] | undefined;
}

/** The result of one step of a transaction. */
export type KvOperationResult =
  | { readonly op: 'get'; readonly pairs: KvPair[]; readonly more: boolean }
  | { readonly op: 'delete'; readonly deleted: number }
  | { readonly op: 'put' };

/** The result of a transaction. */
export interface KvTxnResult {
  /** Whether all comparisons held. */
  readonly succeeded: boolean;
  /** The store's revision afterwards. This is the version of each key that the transaction wrote. */
  readonly revision: number;
  /** One for each step that ran. */
  readonly results: KvOperationResult[];
  /** Whether an earlier client with the same `clientId` had applied it. The other fields are then those of that time. */
  readonly duplicate: boolean;
}

/** A change of a key. `version` is the revision of the change. An expiry is a deletion, and both have an empty value. */
export interface KvEvent extends KvPair {
  readonly type: 'put' | 'delete';
}

/** A timer in the cluster. When it ends, the keys that were written with it are deleted. */
export interface Lease {
  /** A 64-bit integer in decimal. etcdctl shows it in hexadecimal. */
  readonly id: string;
  /** At least 1.5 election timeouts, so it may be longer than requested. */
  readonly ttlSeconds: number;
}

/** `quorum` is linearizable, `leader` relies on the leader's lease, and `local` asks the nearest node and may be stale. */
export type ReadConsistency = 'quorum' | 'leader' | 'local';
