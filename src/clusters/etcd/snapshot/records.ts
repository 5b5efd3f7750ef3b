/** Decodes the records of etcd's buckets. Each function throws at a record that etcd would not have written. */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import type { SnapshotMember } from '../../snapshots.js';
import type { BoltRecord } from './bolt.js';

/** The types of a message's fields, which are numbered from 1. A list is a nested message. */
type Shape = readonly ('int' | 'bytes' | Shape)[];
type Decoded<S extends Shape> = { [Field in keyof S]?: S[Field] extends 'int' ? bigint : Uint8Array };

/**
 * Returns the last value of each field. The generated decoders cannot be used here: they take a zeroed range for the
 * end of a message, and skip a field of the wrong type. etcd fails on both.
 */
function decode<const S extends Shape>(bytes: Uint8Array, shape: S): Decoded<S> {
  const fields: (bigint | Uint8Array)[] = [];
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    const type = shape[number - 1];
    const expected = type === 'int' ? WireType.Varint : WireType.LengthDelimited;
    check(type === undefined ? wireType !== WireType.StartGroup : wireType === expected, 'a field has a wrong type');
    if (type === undefined) reader.skip(wireType, number);
    else if (type === 'int') fields[number - 1] = BigInt(reader.int64());
    else {
      const content = reader.bytes();
      if (type !== 'bytes') decode(content, type);
      fields[number - 1] = content;
    }
  }
  return fields as Decoded<S>;
}

function check(isTrue: boolean, problem: string): asserts isTrue {
  if (!isTrue) throw new Error(problem);
}

const REVISION_BYTES = 17;

/** A revision is its main part, `_`, and its position within the transaction. */
function decodeRevision(bytes: Buffer): bigint {
  check(bytes.length === REVISION_BYTES && bytes[8] === 0x5f, 'a revision is malformed');
  const main = bytes.readBigInt64BE(0);
  check(main >= 0n && bytes.readInt8(9) >= 0, 'a revision is negative');
  return main;
}

/** A record of the bucket `key`, which holds the history in the order of its revisions. */
export type Change =
  | { readonly type: 'delete'; readonly revision: bigint; readonly key: Uint8Array }
  /** `etcdutl snapshot restore --bump-revision` writes a revision without a key. */
  | { readonly type: 'bump'; readonly revision: bigint }
  | {
      readonly type: 'put';
      readonly revision: bigint;
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly createRevision: bigint;
      readonly version: bigint;
      /** 0 without a lease. */
      readonly lease: bigint;
    };

const keyValue = ['bytes', 'int', 'int', 'int', 'bytes', 'int'] as const;
const noBytes = new Uint8Array();

export function decodeChange(record: BoltRecord): Change {
  // A deletion has a `t` after its revision.
  const isDeletion = record.key.length === REVISION_BYTES + 1 && record.key[REVISION_BYTES] === 0x74;
  const revision = decodeRevision(isDeletion ? record.key.subarray(0, REVISION_BYTES) : record.key);
  if (record.value.length === 0 && !isDeletion) return { type: 'bump', revision };
  const [key = noBytes, createRevision = 0n, modRevision, version = 0n, value = noBytes, lease = 0n] = decode(
    record.value,
    keyValue,
  );
  check(key.length > 0, 'its key is empty');
  if (isDeletion) return { type: 'delete', revision, key };
  check(modRevision === revision, 'it is stored under another revision than its own');
  check(createRevision > 0n && createRevision <= revision && version > 0n, 'its version is impossible');
  return { type: 'put', revision, key, value, createRevision, version, lease };
}

/** A record of the bucket `lease`. */
export function decodeLease({ key, value }: BoltRecord): { id: bigint; ttlSeconds: bigint } {
  const [id = 0n, ttlSeconds = 0n] = decode(value, ['int', 'int', 'int']);
  check(key.length === 8 && key.readBigInt64BE() === id, 'it is stored under another id than its own');
  return { id, ttlSeconds };
}

/** A record of the bucket `members`. The id is that of the key, because JSON numbers have fewer than 64 bits here. */
export function decodeMember({ key, value }: BoltRecord): SnapshotMember {
  const { name = '', peerURLs, isLearner } = decodeObject(value);
  const urls: unknown = peerURLs ?? [];
  const hasUrls = Array.isArray(urls) && urls.every((url) => typeof url === 'string');
  check(typeof name === 'string' && hasUrls, 'it is not a member');
  return { id: decodeMemberId(key), name: name || null, role: isLearner ? 'learner' : 'voter', peerAddresses: urls };
}

function decodeMemberId(key: Buffer): string {
  check(/^[0-9a-f]{1,16}$/.test(key.toString()), 'the id of a member is malformed');
  return key.toString();
}

/** Far more than a member or a configuration needs. */
const JSON_BYTES_MAX = 64 * 1024;

function decodeObject(bytes: Buffer): Record<string, unknown> {
  check(bytes.length <= JSON_BYTES_MAX, 'it is too long');
  const parsed: unknown = JSON.parse(bytes.toString());
  check(typeof parsed === 'object' && parsed !== null, 'it is not a JSON object');
  return parsed as Record<string, unknown>;
}

function decodeCounter(bytes: Buffer): bigint {
  check(bytes.length === 8, 'a number does not have 8 bytes');
  return bytes.readBigUInt64BE();
}

function decodeVersion(bytes: Buffer): string {
  check(bytes.length < 100 && /^\d+\.\d+\.\d+[\w.+-]*$/.test(bytes.toString()), 'a version is malformed');
  return bytes.toString();
}

function decodeSwitch(bytes: Buffer): boolean {
  check(bytes.length === 1 && bytes.readUInt8() <= 1, 'a switch is neither on nor off');
  return bytes[0] === 1;
}

/** The records with fixed names, in the buckets `meta`, `cluster` and `auth`. No name occurs in two of them. */
const settings = {
  consistent_index: decodeCounter,
  term: decodeCounter,
  scheduledCompactRev: decodeRevision,
  finishedCompactRev: decodeRevision,
  confState: decodeObject,
  storageVersion: decodeVersion,
  clusterVersion: decodeVersion,
  downgrade: decodeObject,
  authEnabled: decodeSwitch,
  authRevision: decodeCounter,
};

export type Settings = { readonly [Name in keyof typeof settings]?: ReturnType<(typeof settings)[Name]> };

/** Undefined for a name that a later etcd may have added. */
export function decodeSetting({ key, value }: BoltRecord): Settings | undefined {
  const name = key.toString();
  return Object.hasOwn(settings, name) ? { [name]: settings[name as keyof Settings](value) } : undefined;
}

function checkNamed({ key, value }: BoltRecord, shape: readonly ['bytes', ...Shape]): void {
  const [name = noBytes] = decode(value, shape);
  check(key.equals(name), 'it is stored under another name than its own');
}

/** The buckets whose records are only checked. */
export const otherBuckets: ReadonlyMap<string, (record: BoltRecord) => unknown> = new Map<
  string,
  (record: BoltRecord) => unknown
>([
  // An alarm is a key without a value.
  ['alarm', ({ key }) => decode(key, ['int', 'int'])],
  ['authRoles', (record) => checkNamed(record, ['bytes', ['int', 'bytes', 'bytes']])],
  ['authUsers', (record) => checkNamed(record, ['bytes', 'bytes', 'bytes', ['int']])],
  ['members_removed', ({ key }) => decodeMemberId(key)],
]);
