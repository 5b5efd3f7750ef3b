/**
 * Reads how far the log of a data directory goes. Each file of the log begins with the ids and the hard state, so the
 * last one is enough. Checksums are not verified: the result only describes a loss. Source: etcd, `server/storage/wal`.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';

export interface LogEnd {
  /** Hexadecimal. */
  readonly memberId: string;
  readonly clusterId: string;
  /** The member may have learnt of a later commit without storing it. */
  readonly commit: number;
  readonly lastIndex: number;
}

const RecordType = { metadata: 1n, entry: 2n, hardState: 3n } as const;
/** etcd begins a new file after 64 MB. */
const FILE_BYTES_MAX = 256 * 1024 * 1024;
const LENGTH_BYTES = 8;

/** Undefined if the folder has no readable log. */
export async function readLogEnd(folder: string): Promise<LogEnd | undefined> {
  try {
    const names = (await readdir(folder)).filter((name) => /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name));
    const name = names.sort().at(-1);
    if (name === undefined || (await stat(join(folder, name))).size > FILE_BYTES_MAX) return undefined;
    return logEndOf(await readFile(join(folder, name)), Number.parseInt(name.slice(17), 16));
  } catch (thrown) {
    if (thrown instanceof Error && 'syscall' in thrown) return undefined;
    throw thrown;
  }
}

/** The log ends at the first record that does not decode, as after a crash. @param firstIndex from the file's name */
export function logEndOf(file: Buffer, firstIndex: number): LogEnd | undefined {
  let ids: Pick<LogEnd, 'memberId' | 'clusterId'> | undefined;
  let [commit, lastIndex] = [0, Math.max(0, firstIndex - 1)];
  for (const bytes of recordsOf(file)) {
    const record = fieldsOf(bytes);
    const data = record && fieldsOf(record.bytes.get(3) ?? new Uint8Array());
    if (record === undefined || data === undefined) break;
    const [type, field] = [record.numbers.get(1), (number: number) => data.numbers.get(number) ?? 0n];
    if (type === RecordType.metadata) ids = { memberId: field(1).toString(16), clusterId: field(2).toString(16) };
    // An entry replaces all that have its index or a later one.
    if (type === RecordType.entry) lastIndex = Number(field(3));
    if (type === RecordType.hardState) commit = Number(field(3));
  }
  return ids && { ...ids, commit, lastIndex };
}

/** Each record has 7 bytes of length, and one whose lowest 3 bits count its padding. Zeros follow the last one. */
function* recordsOf(file: Buffer): Generator<Buffer> {
  for (let at = 0; at + LENGTH_BYTES <= file.length;) {
    const start = at + LENGTH_BYTES;
    const end = start + Number(BigInt.asUintN(56, file.readBigUInt64LE(at)));
    if (end === start || end > file.length) return;
    yield file.subarray(start, end);
    at = end + (file.readUInt8(start - 1) & 7);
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
