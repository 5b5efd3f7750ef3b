import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { damagedSnapshot } from '../damage.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from '../limits.js';

/** Bytes in front of each frame of a snapshot file: its length, then its checksum, both big-endian. */
export const FRAME_HEADER_BYTES = 8;

/** What stands in front of a frame. */
export interface FrameHeader {
  readonly length: number;
  readonly checksum: number;
}

/** A frame as it lies in the file. */
export function encodeFrame(payload: Uint8Array): Uint8Array {
  const frame = Buffer.allocUnsafeSlow(FRAME_HEADER_BYTES + payload.length);
  writeFrameHeader(frame, payload);
  frame.set(payload, FRAME_HEADER_BYTES);
  return frame;
}

/** Writes what stands in front of a payload. */
export function writeFrameHeader(frame: Buffer, payload: Uint8Array): void {
  frame.writeUInt32BE(payload.length, 0);
  frame.writeUInt32BE(crc32(payload), 4);
}

/** Reads what stands in front of a frame. */
export function decodeFrameHeader(bytes: Uint8Array): FrameHeader {
  const view = new DataView(bytes.buffer, bytes.byteOffset, FRAME_HEADER_BYTES);
  return { length: view.getUint32(0), checksum: view.getUint32(4) };
}

/** The payload of a frame that ends a run of bytes, found by the fact that its length and its checksum fit; undefined where none does. */
export function lastFrame(bytes: Uint8Array): { at: number; payload: Uint8Array } | undefined {
  for (let at = bytes.length - FRAME_HEADER_BYTES; at >= 0; at--) {
    const { length, checksum } = decodeFrameHeader(bytes.subarray(at));
    const payload = bytes.subarray(at + FRAME_HEADER_BYTES);
    if (length === payload.length && checksum === crc32(payload)) return { at, payload };
  }
  return undefined;
}

/** A snapshot file to be read from its beginning on. */
export interface SnapshotBytes {
  /** Fills a buffer with what is there from a place on, which is where the last one ended. */
  read(into: Uint8Array, at: number): void | Promise<void>;
  /** How long the file is. Waits for a longer one while that is not more than `bytes` and more may come. */
  sizeBeyond(bytes: number): number | Promise<number>;
  /** Whoever reads it keeps nothing: each frame may overwrite the one before. */
  readonly isPassing?: boolean;
}

/** A frame whose checksum is right. */
export interface ReadFrame {
  readonly payload: Uint8Array;
  /** Nothing is behind it. */
  readonly isLast: boolean;
  /** Checksum of the file up to this frame. */
  readonly checksumBefore: number;
}

/** Reads a snapshot file, frame by frame. */
export class FrameReader {
  #at = 0;
  #checksum = 0;
  /** What stands in front of the next frame, where it was read with the one before. */
  #header: Uint8Array | undefined;
  #buffer = Buffer.alloc(0);

  constructor(private readonly file: SnapshotBytes) {}

  /** Bytes of all frames so far. */
  get bytes(): number {
    return this.#at;
  }

  /** Of all frames so far. */
  get checksum(): number {
    return this.#checksum;
  }

  /** @throws RaftctlError E_CORRUPT */
  async next(): Promise<ReadFrame> {
    const start = this.#at + FRAME_HEADER_BYTES;
    if ((await this.file.sizeBeyond(start)) < start) throw damagedSnapshot('it is cut short');
    const header = this.#header ?? Buffer.alloc(FRAME_HEADER_BYTES);
    if (this.#header === undefined) await this.file.read(header, this.#at);
    const { length, checksum } = decodeFrameHeader(header);
    // Nobody writes one; a disk that lost its content gives zeros, whose checksum as an empty frame is right, a hundred million times over.
    if (length === 0) throw damagedSnapshot(`the frame at byte ${this.#at} is empty`);
    const end = start + length;
    const size = length > SNAPSHOT_FRAME_BYTES_MAX ? 0 : await this.file.sizeBeyond(end);
    if (end > size) throw damagedSnapshot('it is cut short');
    const isHeaderBehind = end + FRAME_HEADER_BYTES <= size;
    const bytes = this.#room(length + (isHeaderBehind ? FRAME_HEADER_BYTES : 0));
    await this.file.read(bytes, start);
    const payload = bytes.subarray(0, length);
    if (crc32(payload) !== checksum)
      throw damagedSnapshot(`the checksum of the frame at byte ${this.#at} does not match`);
    const checksumBefore = this.#checksum;
    this.#checksum = crc32Joined(crc32(header, checksumBefore), checksum, length);
    this.#header = isHeaderBehind ? Uint8Array.prototype.slice.call(bytes, length) : undefined;
    this.#at = end;
    return { payload, isLast: end === size, checksumBefore };
  }

  #room(bytes: number): Buffer {
    if (this.file.isPassing !== true) return Buffer.allocUnsafeSlow(bytes);
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(bytes);
    return this.#buffer.subarray(0, bytes);
  }
}

/** Reads a run of bytes of a file that has them. */
export async function readFully(handle: FileHandle, at: number, length: number): Promise<Uint8Array> {
  const bytes = Buffer.allocUnsafeSlow(length);
  await readInto(bytes, handle, at);
  return bytes;
}

/** Fills a buffer with what the file has from a place on. */
export async function readInto(bytes: Uint8Array, handle: FileHandle, at: number): Promise<void> {
  let filled = 0;
  while (filled < bytes.length) {
    const { bytesRead } = await handle.read(bytes, filled, bytes.length - filled, at + filled);
    if (bytesRead === 0) throw damagedSnapshot('it is cut short');
    filled += bytesRead;
  }
}

/** The polynomial of CRC-32, its lowest power in the highest bit. */
const POLYNOMIAL = 0xedb88320;

/** x to the power of 8, of 16, of 32 and so on: what one byte, two, four and so on of zeros behind a message multiply its checksum by. */
const ZEROS = [0x00800000];
for (let power = ZEROS[0] ?? 0; ZEROS.length < 32; ZEROS.push(power)) power = multiplied(power, power);

/**
 * The CRC-32 of two runs of bytes in a row, from those of each: no byte is looked at twice.
 * @param secondBytes length of the second run, below 4 GiB
 */
export function crc32Joined(first: number, second: number, secondBytes: number): number {
  let shifted = first;
  for (let at = 0, rest = secondBytes; rest > 0; at++, rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) shifted = multiplied(shifted, ZEROS[at] ?? 0);
  }
  return (shifted ^ second) >>> 0;
}

/** Product of two polynomials, modulo that of CRC-32. */
function multiplied(one: number, other: number): number {
  let product = 0;
  let shifted = other;
  for (let bit = 31; bit >= 0; bit--) {
    if ((one >>> bit) & 1) product ^= shifted;
    shifted = (shifted >>> 1) ^ (shifted & 1 ? POLYNOMIAL : 0);
  }
  return product >>> 0;
}
