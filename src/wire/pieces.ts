import { crc32 } from 'node:zlib';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { encode, type MessageCodec } from './encode.js';

/** Smaller buffers are copied, because a piece of their own would cost more. */
export const SHARED_BYTES_MIN = 8192;

/**
 * A sequence of bytes in several buffers, none of them empty. So an entry, a frame and a record can share one large
 * value. Each copy would be a new buffer, and V8 runs a full collection for about each 8 MiB of those.
 */
export class Pieces {
  /** The number of bytes. */
  readonly length: number;
  readonly buffers: readonly Uint8Array[];

  constructor(buffers: readonly Uint8Array[]) {
    this.buffers = buffers.filter(({ length }) => length > 0);
    this.length = buffers.reduce((sum, { length }) => sum + length, 0);
  }
}

/** Bytes in one buffer or in several. */
export type Bytes = Uint8Array | Pieces;

/** The buffers that hold the bytes, in order. */
export function buffersOf(bytes: Bytes): readonly Uint8Array[] {
  return bytes instanceof Pieces ? bytes.buffers : [bytes];
}

/** The bytes in one buffer. Only pieces are copied. */
export function joined(bytes: Bytes): Uint8Array {
  return bytes instanceof Pieces ? Buffer.concat(bytes.buffers, bytes.length) : bytes;
}

/** Copies the bytes to an offset of `target`. Returns the offset after them. */
export function copyBytes(bytes: Bytes, target: Uint8Array, offset: number): number {
  if (bytes instanceof Pieces) return bytes.buffers.reduce((at, buffer) => copyBytes(buffer, target, at), offset);
  target.set(bytes, offset);
  return offset + bytes.length;
}

/** Continues the CRC-32 `previous` over the bytes. */
export function crc32Of(bytes: Bytes, previous: number): number {
  if (bytes instanceof Pieces) return bytes.buffers.reduce((crc, buffer) => crc32(buffer, crc), previous);
  return crc32(bytes, previous);
}

/**
 * Gives the same bytes as `encode`, but does not copy `field` if it is large.
 * @param field a field of the message itself, not of a nested one. It must not change afterwards.
 */
export function encodeSharing<T>(codec: MessageCodec<T>, message: T, field: Uint8Array): Bytes {
  if (field.length < SHARED_BYTES_MIN) return encode(codec, message);
  const writer = new SharingWriter(field);
  const rest = codec.encode(message, writer).finish();
  return new Pieces([...writer.finished, rest]);
}

class SharingWriter extends BinaryWriter {
  readonly finished: Uint8Array[] = [];

  constructor(private readonly shared: Uint8Array) {
    super();
  }

  override bytes(value: Uint8Array): this {
    if (value !== this.shared) return super.bytes(value);
    this.finished.push(this.uint32(value.length).finish(), value);
    return this;
  }
}
