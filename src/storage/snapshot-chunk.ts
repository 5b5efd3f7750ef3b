import { fieldBytes, writeFieldHead } from '../wire/index.js';
import type { CarriedRecord } from './database/sealed-record.js';
import { SNAPSHOT_CHUNK_BYTES } from './limits.js';
import { FRAME_HEADER_BYTES, writeFrameHeader } from './snapshots/frames.js';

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
