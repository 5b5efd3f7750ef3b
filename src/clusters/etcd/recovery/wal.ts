/**
 * Reads how far the log of a data directory goes. Each file of the log begins with the ids and the hard state, so the
 * last one is enough. Source: etcd, `server/storage/wal`.
 */
import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';

export interface LogEnd {
  /** Hexadecimal. */
  readonly memberId: string;
  readonly clusterId: string;
  /** The member may have learnt of a later commit without storing it. */
  readonly commit: number;
  readonly lastIndex: number;
  /** Of that entry; 0 if it is in an earlier file. */
  readonly lastTerm: number;
  /** Only if entries follow the commit, and the file is undamaged. */
  readonly commitMark?: CommitMark;
}

/**
 * A hard state that marks the whole log as committed, to be appended to a copy of it. `--force-new-cluster` drops the
 * entries after the commit. But a leader answers its client before the followers learn of the commit.
 */
export interface CommitMark {
  /** The name of the log's last file, and its hash. */
  readonly file: string;
  readonly sha256: string;
  /** The offset at which its records end. Only zeros follow. */
  readonly offset: number;
  readonly record: Buffer;
}

const RecordType = { metadata: 1n, entry: 2n, hardState: 3n, checksum: 4n, snapshot: 5n } as const;
/** etcd begins a new file after 64 MB. */
const FILE_BYTES_MAX = 256 * 1024 * 1024;
const LENGTH_BYTES = 8;

/** Undefined if the folder has no readable log. */
export async function readLogEnd(folder: string): Promise<LogEnd | undefined> {
  try {
    const names = (await readdir(folder)).filter((name) => /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name));
    const name = names.sort().at(-1);
    if (name === undefined || (await stat(join(folder, name))).size > FILE_BYTES_MAX) return undefined;
    return logEndOf(await readFile(join(folder, name)), name);
  } catch (thrown) {
    if (thrown instanceof Error && 'syscall' in thrown) return undefined;
    throw thrown;
  }
}

/** The log ends at the first record that does not decode, as after a crash. @param name ends with its first index */
export function logEndOf(file: Buffer, name: string): LogEnd | undefined {
  let ids: Pick<LogEnd, 'memberId' | 'clusterId'> | undefined;
  let state = { term: 0n, vote: 0n, commit: 0n };
  let last = { term: 0n, index: BigInt(Math.max(0, Number.parseInt(name.slice(17), 16) - 1)) };
  for (const { record } of recordsOf(file)) {
    const data = record && fieldsOf(record.bytes.get(3) ?? new Uint8Array());
    if (record === undefined || data === undefined) break;
    const [type, field] = [record.numbers.get(1), (number: number) => data.numbers.get(number) ?? 0n];
    if (type === RecordType.metadata) ids = { memberId: field(1).toString(16), clusterId: field(2).toString(16) };
    // An entry replaces all that have its index or a later one.
    if (type === RecordType.entry) last = { term: field(2), index: field(3) };
    // So does a snapshot from a later leader.
    if (type === RecordType.snapshot && field(2) > last.term && last.term > 0n)
      last = { term: field(2), index: field(1) };
    if (type === RecordType.hardState) state = { term: field(1), vote: field(2), commit: field(3) };
  }
  if (ids === undefined) return undefined;
  const end = { ...ids, commit: Number(state.commit), lastIndex: Number(last.index), lastTerm: Number(last.term) };
  const verified = last.index > state.commit ? verifiedEnd(file) : undefined;
  if (verified === undefined) return end;
  // A crash may have kept the entries of a new term, and not its hard state.
  const [term, vote] = last.term > state.term ? [last.term, 0n] : [state.term, state.vote];
  const record = hardStateRecord([term, vote, last.index], verified.checksum);
  const sha256 = createHash('sha256').update(file).digest('hex');
  return { ...end, commitMark: { file: name, sha256, offset: verified.offset, record } };
}

/** Each checksum continues the one before it. Undefined if one is wrong, or if anything follows the last record. */
function verifiedEnd(file: Buffer) {
  let [checksum, offset] = [0, 0];
  for (const { record, next } of recordsOf(file)) {
    if (record === undefined) return undefined;
    const stored = Number(record.numbers.get(2) ?? 0n);
    const isFirst = offset === 0 && record.numbers.get(1) === RecordType.checksum;
    if (!isFirst && crc32c(record.bytes.get(3) ?? new Uint8Array(), checksum) !== stored) return undefined;
    [checksum, offset] = [stored, next];
  }
  const rest = file.subarray(offset);
  return rest.equals(Buffer.alloc(rest.length)) ? { checksum, offset } : undefined;
}

function hardStateRecord(state: readonly [term: bigint, vote: bigint, commit: bigint], previous: number): Buffer {
  const numbers = (values: readonly bigint[]) =>
    values.reduce((writer, value, at) => writer.tag(at + 1, WireType.Varint).uint64(value), new BinaryWriter());
  const data = numbers(state).finish();
  const head = numbers([RecordType.hardState, BigInt(crc32c(data, previous))]);
  const bytes = head.tag(3, WireType.LengthDelimited).bytes(data).finish();
  const padding = -bytes.length & 7;
  const length = Buffer.of(bytes.length, 0, 0, 0, 0, 0, 0, padding && 0x80 | padding);
  return Buffer.concat([length, bytes, Buffer.alloc(padding)]);
}

const crcTable = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  return crc;
});

/** With Castagnoli's polynomial, which `node:zlib` lacks. */
function crc32c(bytes: Uint8Array, previous: number): number {
  let crc = ~previous;
  for (const byte of bytes) crc = crcTable[(crc ^ byte) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** Each record has 7 bytes of length, and one whose lowest 3 bits count its padding. Zeros follow the last one. */
function* recordsOf(file: Buffer) {
  for (let at = 0; at + LENGTH_BYTES <= file.length;) {
    const start = at + LENGTH_BYTES;
    const end = start + Number(BigInt.asUintN(56, file.readBigUInt64LE(at)));
    if (end === start || end > file.length) return;
    at = end + (file.readUInt8(start - 1) & 7);
    yield { record: fieldsOf(file.subarray(start, end)), next: at };
  }
}

/** The fields of a message by their numbers; undefined if it is malformed. */
function fieldsOf(message: Uint8Array) {
  const fields = { numbers: new Map<number, bigint>(), bytes: new Map<number, Uint8Array>() };
  const reader = new BinaryReader(message);
  try {
    while (reader.pos < reader.len) {
      const [number, type] = reader.tag();
      if (type === WireType.Varint) fields.numbers.set(number, BigInt(reader.uint64()));
      else if (type === WireType.LengthDelimited) fields.bytes.set(number, reader.bytes());
      else return undefined;
    }
    return fields;
  } catch {
    return undefined;
  }
}
