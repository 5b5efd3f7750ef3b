import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import type { SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import { fieldBytes, writeFieldHead } from '../../wire/index.js';
import { damagedSnapshot } from '../damage.js';
import type { CarriedRecord } from '../database/sealed-record.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from '../limits.js';

/** A frame starts with the length and the CRC-32 of its payload, both big-endian. */
const HEADER_BYTES = 8;

/** Puts the frame header in front of a payload. */
export function encodeFrame(payload: Uint8Array): Buffer {
  return finishFrame(Buffer.concat([Buffer.alloc(HEADER_BYTES), payload]));
}

/** Protobuf tags of `SnapshotFileChunk.records` and of the fields of `SnapshotRecord`. */
const TAGS = { record: 0x0a, key: 0x0a, value: 0x12, checksum: 0x1d };

/**
 * Encodes the frame of a `SnapshotFileChunk`, into `buffer` if it is large enough. The generated codec gives the same
 * bytes, but copies each record three times, which makes a snapshot much slower.
 */
export function encodeChunkFrame(records: Iterable<CarriedRecord>, buffer: Buffer): { frame: Buffer; count: number } {
  let frame = buffer;
  let at = HEADER_BYTES;
  let count = 0;
  for (const record of records) {
    const bytes = encodedBytes(record);
    const end = at + fieldBytes(bytes);
    if (end > frame.length) frame = Buffer.concat([frame.subarray(0, at)], end + at);
    at = writeFieldHead(frame, at, TAGS.record, bytes);
    at = writeField(frame, at, TAGS.key, record.key);
    if (record.value.length > 0) at = writeField(frame, at, TAGS.value, record.value);
    if (record.checksum) at = frame.writeUInt32LE(record.checksum, frame.writeUInt8(TAGS.checksum, at));
    count++;
  }
  return { frame: finishFrame(frame.subarray(0, at)), count };
}

function writeField(frame: Buffer, start: number, tag: number, field: Uint8Array): number {
  const at = writeFieldHead(frame, start, tag, field.length);
  frame.set(field, at);
  return at + field.length;
}

function encodedBytes({ key, value, checksum }: CarriedRecord): number {
  return fieldBytes(key.length) + (value.length > 0 ? fieldBytes(value.length) : 0) + (checksum ? 5 : 0);
}

const NO_BYTES = Buffer.alloc(0);

/** Decodes a `SnapshotFileChunk` to its records. The generated codec makes two empty arrays for each record first. */
export const chunkRecords = {
  decode(payload: Uint8Array): SnapshotRecord[] {
    const reader = new BinaryReader(payload);
    const records: SnapshotRecord[] = [];
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag === TAGS.record) records.push(readRecord(reader));
      else skipField(reader, tag);
    }
    return records;
  },
};

function readRecord(reader: BinaryReader): SnapshotRecord {
  const end = reader.uint32() + reader.pos;
  let key: Uint8Array = NO_BYTES;
  let value: Uint8Array = NO_BYTES;
  let checksum = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === TAGS.key) key = reader.bytes();
    else if (tag === TAGS.value) value = reader.bytes();
    else if (tag === TAGS.checksum) checksum = reader.fixed32();
    else skipField(reader, tag);
  }
  if (reader.pos > end) throw new RangeError('a field ends after its record');
  return { key, value, checksum };
}

function skipField(reader: BinaryReader, tag: number): void {
  if (tag >>> 3 === 0) throw new RangeError('a field has the number 0');
  reader.skip(tag & 7, tag >>> 3);
}

function finishFrame(frame: Buffer): Buffer {
  frame.writeUInt32BE(frame.length - HEADER_BYTES, 0);
  frame.writeUInt32BE(crc32(frame.subarray(HEADER_BYTES)), 4);
  return frame;
}

/** Decodes the message in a frame. @throws RaftctlError E_CORRUPT */
export function decodeFrame<T>(codec: { decode(bytes: Uint8Array): T }, frame: Buffer): T {
  try {
    return codec.decode(frame.subarray(HEADER_BYTES));
  } catch {
    throw damagedSnapshot('a frame cannot be decoded');
  }
}

/** Finds the intact frame that ends exactly at the end of `bytes`. */
export function lastFrame(bytes: Buffer): Buffer | undefined {
  for (let at = bytes.length - HEADER_BYTES; at >= 0; at--) {
    if (isIntact(bytes.subarray(at))) return bytes.subarray(at);
  }
  return undefined;
}

function isIntact(frame: Buffer): boolean {
  const payload = frame.subarray(HEADER_BYTES);
  return frame.readUInt32BE(0) === payload.length && frame.readUInt32BE(4) === crc32(payload);
}

/** Splits a stream of bytes into verified frames. Its methods throw RaftctlError E_CORRUPT. */
export class FrameSplitter {
  /** File offset of the current frame. */
  #offset = 0;
  /** The current frame, or only its header until the length is known. */
  #frame = Buffer.alloc(HEADER_BYTES);
  #filled = 0;

  /** Yields each frame once a byte after it arrives. The last frame of the stream therefore comes from `end`. */
  *push(bytes: Uint8Array): Generator<Buffer> {
    for (let at = 0; at < bytes.length;) {
      if (this.#filled === this.#frame.length) yield this.end();
      const part = bytes.subarray(at, at + this.#frame.length - this.#filled);
      this.#frame.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
      if (this.#filled === HEADER_BYTES) this.#allocateFrame();
    }
  }

  /** Returns the current frame, which must be complete. */
  end(): Buffer {
    const frame = this.#frame;
    if (this.#filled < frame.length) throw damagedSnapshot('it is cut short');
    if (!isIntact(frame)) throw damagedSnapshot(`the checksum of the frame at byte ${this.#offset} does not match`);
    this.#offset += frame.length;
    this.#frame = Buffer.alloc(HEADER_BYTES);
    this.#filled = 0;
    return frame;
  }

  #allocateFrame(): void {
    const header = this.#frame;
    const length = header.readUInt32BE(0);
    // Empty frames are never written. A zeroed file would read as millions of them, each with a valid checksum.
    if (length === 0) throw damagedSnapshot(`the frame at byte ${this.#offset} is empty`);
    if (length > SNAPSHOT_FRAME_BYTES_MAX) throw damagedSnapshot('it is cut short');
    this.#frame = Buffer.allocUnsafeSlow(HEADER_BYTES + length);
    this.#frame.set(header);
  }
}

/** Fills a buffer from a file offset, and returns it. @throws RaftctlError E_CORRUPT if the file ends too soon */
export async function readInto(bytes: Buffer, handle: FileHandle, at: number): Promise<Buffer> {
  for (let filled = 0; filled < bytes.length;) {
    const { bytesRead } = await handle.read(bytes, filled, bytes.length - filled, at + filled);
    if (bytesRead === 0) throw damagedSnapshot('it is cut short');
    filled += bytesRead;
  }
  return bytes;
}
