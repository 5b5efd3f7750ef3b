/**
 * The keys in a snapshot file, in terms that fit every format that has keys. To open one, call
 * `openKeyFile(await openSnapshot(path), onProgress)` of `readers.ts`, which verifies the whole file first.
 */
import { RaftctlError } from '../base/errors.js';
import { Spill } from '../input/temporary-file.js';
import { type ItemCodec, lastOfEachKey } from './sort.js';

export type { OnProgress } from '../input/snapshot-input.js';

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

/** A member at the time of the snapshot. */
export interface SnapshotMember {
  readonly id: string;
  readonly name: string | null;
  /** `unknown`: the file cannot be trusted to tell it. */
  readonly role: 'voter' | 'learner' | 'unknown';
  readonly peerAddresses: readonly string[];
}

/** The keys from `start`, and before `end`. For one key, `end` is that key and a zero byte. */
export interface KeyBounds {
  readonly start?: Uint8Array | undefined;
  readonly end?: Uint8Array | undefined;
}

/** The facts of a verified file. */
interface FileFacts {
  /** The name of the file in messages. */
  readonly name: string;
  /** Size and hash of the file, without any compression added later. */
  readonly bytes: number;
  readonly sha256: string;
  readonly revision: number;
  /** Revisions below this one cannot be read. 0 before the first compaction. */
  readonly compactedRevision: number;
  /** The number of current keys. Undefined if they are too many to count. */
  readonly keys: number | undefined;
  readonly members: readonly SnapshotMember[];
  /** In the order of their ids, taken as unsigned numbers. */
  leases(): AsyncGenerator<StoredLease[]>;
  /** The pages that hold no record, but may still hold the bytes of old ones. Only etcd's format has such pages. */
  readonly unusedPages?: (() => AsyncGenerator<Buffer>) | undefined;
}

/**
 * A verified file. Its methods yield batches that are never empty, in bounded memory, and may be called repeatedly.
 * Many keys are sorted in a temporary file. If that fails, the method throws RaftctlError E_DISK.
 */
export interface KeyFile extends FileFacts, AsyncDisposable {
  /** `format` in JSON output. */
  readonly format: string;
  /** Every stored version, in the order of the revisions. Versions that are compacted may still be stored. */
  changes(): AsyncGenerator<KeyChange[]>;
  /**
   * The keys that exist at a revision, in the order of their bytes. It sorts only the keys within the bounds.
   * @param revision the file's own if it is absent or 0
   * @throws RaftctlError E_NO_REVISION if the revision is compacted, or later than the file's
   */
  pairs(bounds?: KeyBounds, revision?: number): AsyncGenerator<KeyPair[]>;
}

/** The part that the reader of each format provides. */
export interface KeySource extends FileFacts, AsyncDisposable {
  /** Every stored version, in the order of the revisions. */
  versions(): AsyncGenerator<StoredVersion[]>;
  /** Reads a value again. Without this, large values wait in a temporary file while their keys are sorted. */
  readValue?(position: number, length: number): Uint8Array;
}

export interface StoredVersion extends KeyPair {
  /** For `readValue`. */
  readonly valueAt?: number;
}

export function keyFileOf(format: string, source: KeySource): KeyFile {
  const { name, bytes, sha256, revision, compactedRevision, keys, members } = source;
  return {
    ...{ name, format, bytes, sha256, revision, compactedRevision, keys, members },
    leases: () => source.leases(),
    unusedPages: source.unusedPages,
    changes: () => changesOf(source),
    pairs: (bounds = {}, at = 0) => pairsOf(source, bounds, at || revision),
    [Symbol.asyncDispose]: () => source[Symbol.asyncDispose](),
  };
}

async function* changesOf(source: KeySource): AsyncGenerator<KeyChange[]> {
  const isCurrent = await findCurrent(source);
  let ordinal = 0;
  for await (const versions of source.versions()) {
    yield versions.map(({ key, value, createRevision, modRevision, version, lease }) => {
      return { key, value, createRevision, modRevision, version, lease, isCurrent: isCurrent(ordinal++) };
    });
  }
}

/** Sorts the keys, and keeps one bit for each version, by its place in the file. */
async function findCurrent(source: KeySource): Promise<(ordinal: number) => boolean> {
  let count = 0;
  const ordinals: ItemCodec<KeyPair, number> = {
    bytesOf: () => 8,
    write: ({ version }, into, at) => into.writeDoubleLE(version === 0 ? -++count : count++, at),
    read: (_, from, at) => from.readDoubleLE(at),
  };
  let bits: Uint8Array | undefined;
  for await (const batch of lastOfEachKey(source.versions(), ordinals)) {
    bits ??= new Uint8Array(Math.ceil(count / 8));
    for (const ordinal of batch) if (ordinal >= 0) bits[Math.floor(ordinal / 8)]! |= 1 << (ordinal % 8);
  }
  return (ordinal) => ((bits?.[Math.floor(ordinal / 8)] ?? 0) & (1 << (ordinal % 8))) !== 0;
}

/** A larger value does not travel through the sort with its key. */
const CARRIED_BYTES_MAX = 256;
const BATCH_VALUE_BYTES = 1024 * 1024;

async function* pairsOf(source: KeySource, bounds: KeyBounds, revision: number): AsyncGenerator<KeyPair[]> {
  checkRevision(source, revision);
  await using spill = new Spill();
  const readValue = source.readValue ?? ((position: number, length: number) => spill.read(position, length));
  for await (const sorted of lastOfEachKey(select(source, bounds, revision, spill), pairCodec)) {
    let [batch, bytes]: [KeyPair[], number] = [[], 0];
    for (const { pair, valueAt, valueBytes } of sorted) {
      batch.push(valueBytes > CARRIED_BYTES_MAX ? { ...pair, value: readValue(valueAt, valueBytes) } : pair);
      bytes += valueBytes;
      if (bytes < BATCH_VALUE_BYTES) continue;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    if (batch.length > 0) yield batch;
  }
}

function checkRevision({ name, revision, compactedRevision }: KeySource, wanted: number): void {
  if (wanted >= compactedRevision && wanted <= revision) return;
  const problem = wanted > revision ? 'is later than' : 'is compacted in';
  const hint = `choose a revision from ${Math.max(compactedRevision, 1)} to ${revision}, or another snapshot`;
  throw new RaftctlError('E_NO_REVISION', `revision ${wanted} ${problem} ${name}`, { hint });
}

/** The versions within the bounds and up to the revision. Each large value has a position. */
async function* select(source: KeySource, { start, end }: KeyBounds, revision: number, spill: Spill) {
  for await (const versions of source.versions()) {
    if (versions[0]!.modRevision > revision) return;
    const selected: StoredVersion[] = [];
    for (const stored of versions) {
      const { key, value, modRevision } = stored;
      const isOutside = (start && Buffer.compare(key, start) < 0) || (end && Buffer.compare(key, end) >= 0);
      if (isOutside || modRevision > revision) continue;
      const mustSpill = source.readValue === undefined && value.length > CARRIED_BYTES_MAX;
      selected.push(mustSpill ? { ...stored, valueAt: await spill.append(value) } : stored);
    }
    yield selected;
  }
}

/** The offsets in a sorted pair. The lease is text, and a small value follows it. */
const field = {
  createRevision: 0,
  modRevision: 8,
  version: 16,
  valueAt: 24,
  valueBytes: 32,
  leaseBytes: 36,
  lease: 37,
};
const carriedBytes = (valueBytes: number) => (valueBytes > CARRIED_BYTES_MAX ? 0 : valueBytes);

const pairCodec: ItemCodec<StoredVersion, { pair: KeyPair; valueAt: number; valueBytes: number }> = {
  bytesOf: ({ lease, value }) => field.lease + lease.length + carriedBytes(value.length),
  write({ createRevision, modRevision, version, valueAt = 0, value, lease }, into, at) {
    into.writeDoubleLE(createRevision, at + field.createRevision);
    into.writeDoubleLE(modRevision, at + field.modRevision);
    into.writeDoubleLE(version, at + field.version);
    into.writeDoubleLE(valueAt, at + field.valueAt);
    into.writeUInt32LE(value.length, at + field.valueBytes);
    into.writeUInt8(lease.length, at + field.leaseBytes);
    into.write(lease, at + field.lease, 'latin1');
    if (value.length <= CARRIED_BYTES_MAX) into.set(value, at + field.lease + lease.length);
  },
  read(key, from, at) {
    const version = from.readDoubleLE(at + field.version);
    if (version === 0) return undefined;
    const valueBytes = from.readUInt32LE(at + field.valueBytes);
    const leaseEnd = at + field.lease + from.readUInt8(at + field.leaseBytes);
    const pair = {
      key,
      value: from.subarray(leaseEnd, leaseEnd + carriedBytes(valueBytes)),
      createRevision: from.readDoubleLE(at + field.createRevision),
      modRevision: from.readDoubleLE(at + field.modRevision),
      version,
      lease: from.toString('latin1', at + field.lease, leaseEnd),
    };
    return { pair, valueAt: from.readDoubleLE(at + field.valueAt), valueBytes };
  },
};
