/** Decodes the records of etcd's buckets. Each function throws at a record that etcd would not have written. */
import { FieldReader } from '../../wire/index.js';
import type { SnapshotMember, StoredLease, StoredVersion } from '../key-file.js';
import type { BoltRecord, PlacedRecord } from './bolt-reader.js';

/** The types of a message's fields, which are numbered from 1. An id is an int64 as text. A list is a nested message. */
type Shape = readonly ('int' | 'id' | 'bytes' | Shape)[];
type Decoded<S extends Shape> = {
  [Field in keyof S]?: S[Field] extends 'int' ? number : S[Field] extends 'id' ? string : Buffer;
};

const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;

/**
 * Returns the last value of each field. The generated decoders cannot be used here: they take a zeroed range for the
 * end of a message, and skip a field of the wrong type. etcd fails on both.
 */
function decode<const S extends Shape>(bytes: Buffer, shape: S): Decoded<S> {
  const fields = new Array<number | string | Buffer>(shape.length);
  const reader = new StrictReader(bytes);
  while (reader.offset < bytes.length) {
    const tag = reader.int();
    check(tag >= 8 && tag < 2 ** 32, 'a field has no number');
    const place = (tag >>> 3) - 1;
    const type = shape[place];
    const expected = type === 'int' || type === 'id' ? WireType.varint : WireType.bytes;
    check(type === undefined || (tag & 7) === expected, 'a field has a wrong type');
    if (type === undefined) reader.skip(tag & 7);
    else if (type === 'int') fields[place] = reader.int();
    else if (type === 'id') fields[place] = reader.id();
    else {
      const content = reader.take(reader.int());
      if (type !== 'bytes') decode(content, type);
      fields[place] = content;
    }
  }
  return fields as Decoded<S>;
}

class StrictReader extends FieldReader {
  declare protected bytes: Buffer;

  /** An int64. It is exact if it is a safe integer. */
  int(): number {
    const start = this.offset;
    const number = this.number();
    check(this.offset <= this.bytes.length && this.offset - start <= 10, 'a number does not end');
    return number < 2 ** 63 ? number : Number(this.int64From(start));
  }

  id(): string {
    const start = this.offset;
    this.int();
    return String(this.int64From(start));
  }

  take(length: number): Buffer {
    check(length >= 0 && this.offset + length <= this.bytes.length, 'a field is longer than its record');
    this.offset += length;
    return this.bytes.subarray(this.offset - length, this.offset);
  }

  skip(wireType: number): void {
    if (wireType === WireType.varint) this.int();
    else if (wireType === WireType.bytes) this.take(this.int());
    else {
      check(wireType === WireType.fixed64 || wireType === WireType.fixed32, 'a field has a wrong type');
      this.take(wireType === WireType.fixed64 ? 8 : 4);
    }
  }
}

function check(isTrue: boolean, problem: string): asserts isTrue {
  if (!isTrue) throw new Error(problem);
}

const REVISION_BYTES = 17;

/** A revision is its main part, `_`, and its position within the transaction. */
function decodeRevision(bytes: Buffer, length = bytes.length): number {
  check(length === REVISION_BYTES && bytes[8] === 0x5f, 'a revision is malformed');
  check(bytes.readInt8(0) >= 0 && bytes.readInt8(9) >= 0, 'a revision is negative');
  return bytes.readUInt32BE(0) * 2 ** 32 + bytes.readUInt32BE(4);
}

const keyValue = ['bytes', 'int', 'int', 'int', 'bytes', 'id'] as const;
const noBytes = Buffer.alloc(0);

/**
 * A record of the bucket `key`, which holds the history in the order of its revisions. The key is empty in the record
 * that `etcdutl snapshot restore --bump-revision` writes.
 */
export function decodeChange(record: PlacedRecord): StoredVersion {
  // A deletion has a `t` after its revision.
  const isDeletion = record.key.length === REVISION_BYTES + 1 && record.key[REVISION_BYTES] === 0x74;
  const modRevision = decodeRevision(record.key, record.key.length - Number(isDeletion));
  const isBump = record.value.length === 0 && !isDeletion;
  const [key = noBytes, createRevision = 0, ownRevision, version = 0, value = noBytes, lease = '0'] = decode(
    record.value,
    keyValue,
  );
  check(key.length > 0 || isBump, 'its key is empty');
  if (isDeletion || isBump) {
    return { key, value: noBytes, createRevision: 0, modRevision, version: 0, lease: '0', valueAt: 0 };
  }
  check(ownRevision === modRevision, 'it is stored under another revision than its own');
  check(createRevision > 0 && createRevision <= modRevision && version > 0, 'its version is impossible');
  const valueAt = record.valueAt + value.byteOffset - record.value.byteOffset;
  return { key, value, createRevision, modRevision, version, lease, valueAt };
}

/** A record of the bucket `lease`. */
export function decodeLease({ key, value }: BoltRecord): StoredLease {
  const [id = '0', ttlSeconds = 0] = decode(value, ['id', 'int', 'int']);
  check(key.length === 8 && String(key.readBigInt64BE()) === id, 'it is stored under another id than its own');
  return { id, ttlSeconds };
}

/** A record of the bucket `members`. The id is that of the key, because JSON numbers have fewer than 64 bits here. */
export function decodeMember({ key, value }: BoltRecord): SnapshotMember & { readonly clientUrls: unknown } {
  const { name = '', peerURLs, clientURLs: clientUrls, isLearner } = decodeObject(value);
  const urls: unknown = peerURLs ?? [];
  const hasUrls = Array.isArray(urls) && urls.every((url) => typeof url === 'string');
  check(typeof name === 'string' && hasUrls, 'it is not a member');
  const role = isLearner ? 'learner' : 'voter';
  return { id: decodeMemberId(key), name: name || null, role, peerAddresses: urls, clientUrls };
}

/** The type of an alarm, which is a key without a value. */
export function decodeAlarm({ key }: BoltRecord): string {
  const [, type = 0] = decode(key, ['int', 'int']);
  return ['NONE', 'NOSPACE', 'CORRUPT'][type] ?? String(type);
}

/** The key of a record of the buckets `members` and `members_removed`. */
export function decodeMemberId(key: Buffer): string {
  check(/^[0-9a-f]{1,16}$/.test(key.toString()), 'the id of a member is malformed');
  return key.toString();
}

/** Far more than a member or a configuration needs. */
const JSON_BYTES_MAX = 64 * 1024;

function decodeObject(bytes: Buffer, reviver?: Parameters<typeof JSON.parse>[1]): Record<string, unknown> {
  check(bytes.length <= JSON_BYTES_MAX, 'it is too long');
  const parsed: unknown = JSON.parse(bytes.toString(), reviver);
  check(typeof parsed === 'object' && parsed !== null, 'it is not a JSON object');
  return parsed as Record<string, unknown>;
}

/** The roles in Raft's own configuration, by id. Its ids have more bits than a number of JavaScript. */
function decodeConfState(bytes: Buffer): ReadonlyMap<string, 'voter' | 'learner'> {
  const { voters, learners } = decodeObject(bytes, (_, value, context?: { source?: string }) =>
    typeof value === 'number' ? BigInt(context?.source ?? value).toString(16) : value,
  );
  const withRole = (ids: unknown, role: 'voter' | 'learner') =>
    Array.isArray(ids) ? ids.map((id) => [String(id), role] as const) : [];
  return new Map([...withRole(voters, 'voter'), ...withRole(learners, 'learner')]);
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
  confState: decodeConfState,
  storageVersion: decodeVersion,
  clusterVersion: decodeVersion,
  downgrade: (bytes: Buffer) => decodeObject(bytes),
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
  ['authRoles', (record) => checkNamed(record, ['bytes', ['int', 'bytes', 'bytes']])],
  ['authUsers', (record) => checkNamed(record, ['bytes', 'bytes', 'bytes', ['int']])],
]);
