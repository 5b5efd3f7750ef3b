import { BinaryWriter } from '@bufbuild/protobuf/wire';

/** The encoder of a generated message type. */
export interface MessageCodec<T> {
  encode(message: T, writer?: BinaryWriter): BinaryWriter;
}

/** Writes small 64-bit integers without the `BigInt` that the library makes for each. The bytes are the same. */
class NumberWriter extends BinaryWriter {
  override int64(value: string | number | bigint): this {
    return isUint32(value) ? this.uint32(value) : super.int64(value);
  }

  override uint64(value: string | number | bigint): this {
    return isUint32(value) ? this.uint32(value) : super.uint64(value);
  }
}

function isUint32(value: unknown): value is number {
  return typeof value === 'number' && value >>> 0 === value;
}

/** Reused, because a new writer would have to grow its buffer for each message. */
let writer = new NumberWriter();
/** A writer keeps its largest buffer, so it is replaced after a larger message. */
const reusedBytesMax = 16 * 1024 * 1024;

/** Encodes a message. */
export function encode<T>(codec: MessageCodec<T>, message: T): Uint8Array {
  try {
    const bytes = codec.encode(message, writer).finish();
    if (bytes.length > reusedBytesMax) writer = new NumberWriter();
    return bytes;
  } catch (thrown) {
    // Discard the partial output.
    writer = new NumberWriter();
    throw thrown;
  }
}

/** The encoded size of a length-delimited field with a one-byte tag. */
export function fieldBytes(length: number): number {
  return fieldHeadBytes(length) + length;
}

/** The size of what `writeFieldHead` writes. */
export function fieldHeadBytes(length: number): number {
  let bytes = 2;
  for (let rest = length; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}

/** Writes the tag and length of a field. @returns the offset of its content */
export function writeFieldHead(target: Buffer, start: number, tag: number, length: number): number {
  let at = start;
  target[at++] = tag;
  let rest = length;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) target[at++] = (rest % 0x80) | 0x80;
  target[at++] = rest;
  return at;
}
