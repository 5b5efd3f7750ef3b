import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { crc32Joined } from './crc32-joined.js';
import { damagedSnapshot } from './damage.js';
import { SNAPSHOT_FRAME_BYTES_MAX } from './limits.js';
import { decodeFrameHeader, FRAME_HEADER_BYTES } from './snapshots/frames.js';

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
