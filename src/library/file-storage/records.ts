import { crc32 } from 'node:zlib';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { RaftctlError } from '../../base/errors.js';
import { ConfState, Entry, type EntryId, HardState, Snapshot } from '../../raft/index.js';

/** One write. */
export interface FileRecord {
  readonly hardState: HardState;
  readonly confState: ConfState;
  /** Only in the first record: the entry before the log, and the snapshot. */
  readonly start?: (EntryId & { readonly snapshot: Snapshot | undefined }) | undefined;
  readonly entries: readonly Entry[];
}

/*
 * A header has four big-endian words: the magic, the length of the payload, its CRC-32, and the CRC-32 of these three.
 * The last one is seeded with the record's offset, so that a copy of a record inside an entry is not a record.
 */
const MAGIC = Buffer.from('RFS1');
const HEADER_BYTES = 16;

/** Encodes the record for this offset of the file. */
export function encodeRecord({ hardState, confState, start, entries }: FileRecord, offset: number): Buffer {
  const writer = new BinaryWriter();
  HardState.encode(hardState, writer.fork()).join();
  ConfState.encode(confState, writer.fork()).join();
  if (start !== undefined) {
    writer
      .uint64(start.index)
      .uint64(start.term)
      .bool(start.snapshot !== undefined);
    if (start.snapshot !== undefined) Snapshot.encode(start.snapshot, writer.fork()).join();
  }
  for (const entry of entries) Entry.encode(entry, writer.fork()).join();
  const payload = writer.finish();
  const header = Buffer.alloc(HEADER_BYTES, MAGIC);
  header.writeUInt32BE(payload.length, 4);
  header.writeUInt32BE(crc32(payload), 8);
  header.writeUInt32BE(crc32(header.subarray(0, 12), offset), 12);
  return Buffer.concat([header, payload]);
}

/**
 * The intact records, and the offset after them. Each record is flushed before the next, and the first one before the
 * file gets its name. So a crash can tear only the last record, and never the first.
 * @throws RaftctlError E_CORRUPT if another record is damaged
 */
export function decodeRecords(file: Buffer, path: string): { records: FileRecord[]; end: number } {
  const records: FileRecord[] = [];
  let end = 0;
  for (let payload = payloadAt(file, 0); payload !== undefined; payload = payloadAt(file, end)) {
    records.push(decodePayload(payload, end === 0));
    end += HEADER_BYTES + payload.length;
  }
  let later = file.indexOf(MAGIC, end + 1);
  while (later >= 0 && payloadAt(file, later) === undefined) later = file.indexOf(MAGIC, later + 1);
  if (end > 0 && later < 0) return { records, end };
  throw new RaftctlError('E_CORRUPT', `${path} is damaged: the record at byte ${end} fails its checksum`, {
    hint: 'remove this member from its group, and add one with a new id and an empty directory',
  });
}

function payloadAt(file: Buffer, offset: number): Buffer | undefined {
  const header = file.subarray(offset, offset + HEADER_BYTES);
  if (header.length < HEADER_BYTES || header.indexOf(MAGIC) !== 0) return undefined;
  if (crc32(header.subarray(0, 12), offset) !== header.readUInt32BE(12)) return undefined;
  const end = offset + HEADER_BYTES + header.readUInt32BE(4);
  const payload = file.subarray(offset + HEADER_BYTES, end);
  return end <= file.length && crc32(payload) === header.readUInt32BE(8) ? payload : undefined;
}

function decodePayload(payload: Buffer, isFirst: boolean): FileRecord {
  const reader = new BinaryReader(payload);
  const hardState = HardState.decode(reader.bytes());
  const confState = ConfState.decode(reader.bytes());
  let start: FileRecord['start'];
  if (isFirst) {
    const [index, term] = [Number(reader.uint64()), Number(reader.uint64())];
    start = { index, term, snapshot: reader.bool() ? Snapshot.decode(reader.bytes()) : undefined };
  }
  const entries: Entry[] = [];
  while (reader.pos < reader.len) entries.push(Entry.decode(reader.bytes()));
  return { hardState, confState, start, entries };
}
