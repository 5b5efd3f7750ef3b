import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { RaftctlError } from '../../base/errors.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import {
  SnapshotFileChunk,
  SnapshotFileHeader,
  SnapshotFileTrailer,
  type SnapshotRecord,
} from '../../gen/raftctl/v1/storage.js';
import { fieldBytes, writeFieldHead } from '../../wire/index.js';
import { damagedSnapshot } from '../damage.js';
import { type CarriedRecord, keyText } from '../database/sealed-record.js';
import { SNAPSHOT_CHUNK_BYTES, STATE_KEY_BYTES_MAX } from '../limits.js';
import {
  crc32Joined,
  decodeFrameHeader,
  encodeFrame,
  FRAME_HEADER_BYTES,
  FrameReader,
  lastFrame,
  readFully,
  readInto,
  type SnapshotBytes,
  writeFrameHeader,
} from './frames.js';

/** Version of the file's form. */
export const FORMAT_VERSION = 3;

/** What is written into a file's first frame; its version is the writer's. */
export type NewSnapshotHeader = Omit<SnapshotFileHeader, 'formatVersion'>;

/** A trailer's frame is not longer than this: two counts and a checksum. */
const TRAILER_FRAME_BYTES_MAX = 64;

/** Where a snapshot file is written to: a file, or whoever wants to know what would be written. */
export interface SnapshotFileSink {
  /** The bytes are overwritten once it has resolved. */
  appendFile(bytes: Uint8Array): Promise<void>;
  /** Flushes what was written. */
  sync(): Promise<void>;
}

/** Writes a snapshot file, frame by frame: header, chunks, trailer. */
export class SnapshotFileWriter {
  #checksum = 0;
  #bytes = 0;
  #chunks = 0;
  #records = 0;
  /** One is filled while the other one is written. */
  #frames: readonly [ChunkFrame, ChunkFrame] = [new ChunkFrame(), new ChunkFrame()];
  /** Of the last frame. */
  #written: Promise<void> = Promise.resolve();

  constructor(private readonly handle: SnapshotFileSink) {}

  writeHeader(header: NewSnapshotHeader): Promise<void> {
    return this.#append(encodeFrame(SnapshotFileHeader.encode({ ...header, formatVersion: FORMAT_VERSION }).finish()));
  }

  /**
   * Writes records as one chunk, or nothing where there are none. They are read and copied at once; resolves when the next ones may come.
   * @throws what became of the frame before, too
   */
  writeChunk(records: Iterable<CarriedRecord>): Promise<void> {
    const [frame, other] = this.#frames;
    frame.clear();
    for (const record of records) frame.add(record);
    if (frame.records === 0) return this.#written;
    this.#frames = [other, frame];
    this.#chunks++;
    this.#records += frame.records;
    return this.#append(frame.finish());
  }

  /** Ends the file and flushes it. @returns how long it is, and its checksum */
  async writeTrailer(): Promise<Pick<SnapshotInfo, 'bytes' | 'checksum'>> {
    const trailer = { chunks: this.#chunks, records: this.#records, checksum: this.#checksum };
    await this.#append(encodeFrame(SnapshotFileTrailer.encode(trailer).finish()));
    await this.#written;
    await this.handle.sync();
    return { bytes: this.#bytes, checksum: this.#checksum };
  }

  /** Writes a frame behind the one before, whose buffer is free when this resolves. */
  #append(frame: Uint8Array): Promise<void> {
    const header = frame.subarray(0, FRAME_HEADER_BYTES);
    const { length, checksum } = decodeFrameHeader(header);
    this.#checksum = crc32Joined(crc32(header, this.#checksum), checksum, length);
    this.#bytes += frame.length;
    const before = this.#written;
    this.#written = before.then(() => this.handle.appendFile(frame));
    // Whoever writes the next one hears of it.
    this.#written.catch(() => undefined);
    return before;
  }
}

/** What a snapshot file says of itself. */
export interface SnapshotSummary {
  readonly header: SnapshotFileHeader;
  readonly info: SnapshotInfo;
}

/** Takes what a snapshot file holds, in its order. Throwing ends the reading. */
export interface SnapshotVisitor {
  onHeader?(header: SnapshotFileHeader): void;
  onChunk?(records: readonly SnapshotRecord[]): Promise<void>;
}

/**
 * Looks at both ends of a file: a header, and a trailer that says it is complete.
 * @throws RaftctlError E_CORRUPT
 */
export async function summarise(handle: FileHandle): Promise<SnapshotSummary> {
  const file = await wholeFile(handle);
  const size = file.sizeBeyond();
  const frames = new FrameReader(file);
  const header = decodeHeader((await frames.next()).payload);
  const tailBytes = Math.min(TRAILER_FRAME_BYTES_MAX, size - frames.bytes);
  const tail = await readFully(handle, size - tailBytes, tailBytes);
  const last = lastFrame(tail);
  if (last === undefined) throw damagedSnapshot('it has no trailer');
  const trailer = decode(SnapshotFileTrailer, last.payload);
  return summaryOf(header, size, crc32(tail.subarray(last.at), trailer.checksum));
}

async function wholeFile(handle: FileHandle): Promise<SnapshotBytes & { sizeBeyond(): number }> {
  const { size } = await handle.stat();
  return { sizeBeyond: () => size, read: (into, at) => readInto(into, handle, at) };
}

/**
 * Reads a whole file and verifies all of it; of its content it holds one chunk at a time.
 * @throws RaftctlError E_CORRUPT, and whatever the visitor throws
 */
export async function readSnapshot(handle: FileHandle, visitor: SnapshotVisitor = {}): Promise<SnapshotSummary> {
  return visitSnapshot(await wholeFile(handle), visitor);
}

/** The same for a file that may still be coming in. @throws RaftctlError as `readSnapshot` */
export async function visitSnapshot(file: SnapshotBytes, visitor: SnapshotVisitor): Promise<SnapshotSummary> {
  const chunks = chunksOf(file, (header) => visitor.onHeader?.(header));
  for (;;) {
    const step = await chunks.next();
    if (step.done === true) return step.value;
    await visitor.onChunk?.(step.value);
  }
}

/**
 * The same for whoever asks for one chunk after the other. Each is verified before it is given out; that all of them are there is known
 * only at the end.
 * @throws RaftctlError E_CORRUPT, and whatever `onHeader` throws
 */
export async function* snapshotChunks(
  handle: FileHandle,
  onHeader: (header: SnapshotFileHeader) => void = () => {},
): AsyncGenerator<readonly SnapshotRecord[], SnapshotSummary> {
  return yield* chunksOf(await wholeFile(handle), onHeader);
}

async function* chunksOf(
  file: SnapshotBytes,
  onHeader: (header: SnapshotFileHeader) => void,
): AsyncGenerator<readonly SnapshotRecord[], SnapshotSummary> {
  const frames = new FrameReader(file);
  const header = decodeHeader((await frames.next()).payload);
  onHeader(header);
  let [chunks, records, lastKey] = [0, 0, ''];
  for (;;) {
    const { payload, isLast, checksumBefore } = await frames.next();
    if (isLast) {
      const trailer = decode(SnapshotFileTrailer, payload);
      if (trailer.checksum !== checksumBefore || trailer.chunks !== chunks || trailer.records !== records) {
        throw damagedSnapshot('its trailer does not match what is before it');
      }
      return summaryOf(header, frames.bytes, frames.checksum);
    }
    const chunk = decode(SnapshotFileChunk, payload);
    lastKey = checkKeys(chunk.records, lastKey);
    chunks++;
    records += chunk.records.length;
    yield chunk.records;
  }
}

/** Every key is greater than the one before. @returns the last one */
function checkKeys(records: readonly SnapshotRecord[], before: string): string {
  let lastKey = before;
  for (const { key } of records) {
    const text = keyText(key);
    if (text <= lastKey || key.length > STATE_KEY_BYTES_MAX) throw damagedSnapshot('its records are out of order');
    lastKey = text;
  }
  return lastKey;
}

function summaryOf(header: SnapshotFileHeader, bytes: number, checksum: number): SnapshotSummary {
  const { index, term, createdMs, confState } = header;
  return { header, info: { index, term, bytes, createdMs, confState, checksum } };
}

function decodeHeader(payload: Uint8Array): SnapshotFileHeader {
  const header = decode(SnapshotFileHeader, payload);
  if (header.formatVersion === FORMAT_VERSION) return header;
  const writer = header.formatVersion > FORMAT_VERSION ? 'a newer' : 'an older';
  const versions = `its format is ${header.formatVersion}, this one reads ${FORMAT_VERSION}`;
  throw new RaftctlError('E_CORRUPT', `the snapshot file was written by ${writer} raftctl: ${versions}`);
}

function decode<T>(codec: { decode(bytes: Uint8Array): T }, payload: Uint8Array): T {
  try {
    return codec.decode(payload);
  } catch {
    throw damagedSnapshot('a frame cannot be decoded');
  }
}

/** Tags of the length-delimited fields 1 and 2. */
const FIELD_1 = 0x0a;
const FIELD_2 = 0x12;
/** Tag of field 3, which has four bytes. */
const FIXED_FIELD_3 = 0x1d;
const FIXED_FIELD_BYTES = 5;

/**
 * A `SnapshotFileChunk` that is made record by record, as the frame that it is in the file. Its bytes are just those of the generated codec, which
 * copies each record three times. Its buffer is used again and again: one for each chunk would have the garbage collector look through the
 * whole heap every few megabytes.
 */
export class ChunkFrame {
  #buffer = Buffer.allocUnsafeSlow(FRAME_HEADER_BYTES + SNAPSHOT_CHUNK_BYTES);
  #end = FRAME_HEADER_BYTES;
  #records = 0;

  get records(): number {
    return this.#records;
  }

  /** Begins anew. What was given out before is overwritten. */
  clear(): void {
    this.#end = FRAME_HEADER_BYTES;
    this.#records = 0;
  }

  /** Copies a record to the end. */
  add({ key, value, checksum = 0 }: CarriedRecord): void {
    const length = optionalBytes(key) + optionalBytes(value) + (checksum === 0 ? 0 : FIXED_FIELD_BYTES);
    this.#reserve(fieldBytes(length));
    this.#end = writeFieldHead(this.#buffer, this.#end, FIELD_1, length);
    this.#addField(FIELD_1, key);
    this.#addField(FIELD_2, value);
    if (checksum !== 0) {
      this.#buffer[this.#end] = FIXED_FIELD_3;
      this.#end = this.#buffer.writeUInt32LE(checksum, this.#end + 1);
    }
    this.#records++;
  }

  /** The whole frame, with what stands in front of it. */
  finish(): Uint8Array {
    const frame = this.#buffer.subarray(0, this.#end);
    writeFrameHeader(frame, frame.subarray(FRAME_HEADER_BYTES));
    return frame;
  }

  /** An empty field is left out. */
  #addField(tag: number, bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const start = writeFieldHead(this.#buffer, this.#end, tag, bytes.length);
    this.#buffer.set(bytes, start);
    this.#end = start + bytes.length;
  }

  #reserve(bytes: number): void {
    const needed = this.#end + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#buffer.length));
    larger.set(this.#buffer.subarray(0, this.#end));
    this.#buffer = larger;
  }
}

function optionalBytes({ length }: Uint8Array): number {
  return length === 0 ? 0 : fieldBytes(length);
}
