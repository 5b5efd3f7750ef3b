/**
 * The keys in a snapshot file, in terms that fit every format that has keys. To open one, call
 * `openKeyFile(await openSnapshot(path), onProgress)` of `snapshot-formats.ts`, which verifies the whole file first.
 */

/** Reports the bytes that a pass over a file has read. Each pass starts again at 0. */
export type OnProgress = (done: number, total?: number) => void;

/** One version of a key. Key and value stay valid, but may be views of a larger buffer: copy those that you keep. */
export interface KeyPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** Counts the puts since the key was created. 0 for a deletion, which only a `KeyChange` can be. */
  readonly version: number;
  /** A signed 64-bit integer in decimal. `0` without a lease. */
  readonly lease: string;
}

/** A put or a deletion. */
export interface KeyChange extends KeyPair {
  /** Whether this is the key's value at the revision of the file. False for a deletion. */
  readonly isCurrent: boolean;
}

export interface StoredLease {
  /** A signed 64-bit integer in decimal. */
  readonly id: string;
  /** As granted. */
  readonly ttlSeconds: number;
}

/** The keys from `start`, and before `end`. For one key, `end` is that key and a zero byte. */
export interface KeyBounds {
  readonly start?: Uint8Array | undefined;
  readonly end?: Uint8Array | undefined;
}

/** A verified file. Its methods yield batches that are never empty, in bounded memory, and may be called repeatedly. */
export interface KeyFile extends AsyncDisposable {
  /** The name of the file in messages. */
  readonly name: string;
  /** `format` in JSON output. */
  readonly format: string;
  /** Size and hash of the file, without any compression added later. */
  readonly bytes: number;
  readonly sha256: string;
  readonly revision: number;
  /** Revisions below this one cannot be read. 0 before the first compaction. */
  readonly compactedRevision: number;
  /** The number of current keys. Undefined if they are too many to count. */
  readonly keys: number | undefined;
  /** In the order of their ids, taken as unsigned numbers. */
  leases(): AsyncGenerator<StoredLease[]>;
  /** Every stored version, in the order of the revisions. Versions that are compacted may still be stored. */
  changes(): AsyncGenerator<KeyChange[]>;
  /**
   * The keys that exist at a revision, in the order of their bytes. It sorts only the keys within the bounds.
   * @param revision the file's own if it is absent or 0
   * @throws RaftctlError E_COMPACTED; E_USAGE if the revision is later than the file's
   */
  pairs(bounds?: KeyBounds, revision?: number): AsyncGenerator<KeyPair[]>;
}
