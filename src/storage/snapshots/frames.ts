import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import type { SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import { fieldBytes, writeFieldHead } from '../../wire/index.js';
import { damagedSnapshot } from '../damage.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from '../limits.js';
import { copyKey, copyValue, type LocatedRecord } from '../scan/located.js';

/** A frame starts with the length and the CRC-32 of its payload, both big-endian. */
const HEADER_BYTES = 8;

/** Puts the frame header in front of a payload. */
export function encodeFrame(payload: Uint8Array): Buffer {
  return finishFrame(Buffer.concat([Buffer.alloc(HEADER_BYTES), payload]));
}

/** Protobuf tags of `SnapshotFileChunk.records` and of the fields of `SnapshotRecord`. */
const TAGS = { record: 0x0a, key: 0x0a, value: 0x12, checksum: 0x1d };

/**
 * The frame of a `SnapshotFileChunk`. The generated codec gives the same bytes, but copies each record three times,
 * which makes a snapshot much slower.
 */
export const chunkLayout = {
  headBytes: HEADER_BYTES,
  bytesOf: (record: LocatedRecord) => fieldBytes(encodedBytes(record)),
  write(frame: Buffer, start: number, record: LocatedRecord): number {
    const { keyBytes, valueBytes, checksum } = record;
    let at = writeFieldHead(frame, start, TAGS.record, encodedBytes(record));
    at = copyKey(record, frame, writeFieldHead(frame, at, TAGS.key, keyBytes));
    if (valueBytes > 0) at = copyValue(record, frame, writeFieldHead(frame, at, TAGS.value, valueBytes));
    if (checksum === 0) return at;
    frame[at] = TAGS.checksum;
    return frame.writeInt32LE(checksum | 0, at + 1);
  },
  finish: finishFrame,
};

function encodedBytes({ keyBytes, valueBytes, checksum }: LocatedRecord): number {
  return fieldBytes(keyBytes) + (valueBytes > 0 ? fieldBytes(valueBytes) : 0) + (checksum ? 5 : 0);
}

const NO_BYTES = new Uint8Array();

/** Decodes a `SnapshotFileChunk` to its records. The generated codec makes two empty arrays for each record first. */
export const chunkRecords = {
  decode(payload: Uint8Array): SnapshotRecord[] {
    const reader = new BinaryReader(payload);
    const records: SnapshotRecord[] = [];
    const { buffer, byteOffset } = payload;
    // `reader.bytes()` would make a `Buffer`, which costs three times as much as a plain view.
    const bytes = () => {
      const length = reader.uint32();
      if (reader.pos + length > reader.len) throw new RangeError('a field ends after its chunk');
      reader.pos += length;
      return new Uint8Array(buffer, byteOffset + reader.pos - length, length);
    };
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag === TAGS.record) records.push(readRecord(reader, bytes));
      else skipField(reader, tag);
    }
    return records;
  },
};

function readRecord(reader: BinaryReader, bytes: () => Uint8Array): SnapshotRecord {
  const end = reader.uint32() + reader.pos;
  let key: Uint8Array = NO_BYTES;
  let value: Uint8Array = NO_BYTES;
  let checksum = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === TAGS.key) key = bytes();
    else if (tag === TAGS.value) value = bytes();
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
  #frame: Buffer = Buffer.alloc(HEADER_BYTES);
  #filled = 0;

  /**
   * Yields each frame once a byte after it arrives. The last frame of the stream therefore comes from `end`. A frame
   * that arrives in one piece is not copied, so the caller must not change the bytes.
   */
  *push(given: Uint8Array): Generator<Buffer> {
    const bytes = Buffer.from(given.buffer, given.byteOffset, given.length);
    for (let at = 0; at < bytes.length;) {
      if (this.#filled === this.#frame.length) yield this.end();
      const length = this.#filled === 0 && at + HEADER_BYTES < bytes.length ? bytes.readUInt32BE(at) : 0;
      if (length > 0 && at + HEADER_BYTES + length <= bytes.length) {
        this.#filled = HEADER_BYTES + length;
        this.#frame = bytes.subarray(at, at + this.#filled);
        at += this.#filled;
        continue;
      }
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
