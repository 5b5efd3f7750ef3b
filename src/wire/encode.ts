import { BinaryWriter } from '@bufbuild/protobuf/wire';

/** Allocates uninitialized buffers. */
export interface Memory {
  take(bytes: number): Buffer<ArrayBuffer>;
}

/** The same size as Node's buffer pool. */
const slabBytes = 8192;

/**
 * A pool for buffers with similar lifetimes. Each buffer keeps its whole slab alive. In Node's shared pool, a cached
 * entry of 100 bytes would retain 8 KiB of old responses.
 */
class SlabMemory implements Memory {
  #slab = Buffer.allocUnsafeSlow(slabBytes);
  #used = 0;

  take(bytes: number): Buffer<ArrayBuffer> {
    if (bytes > slabBytes / 2) return Buffer.allocUnsafeSlow(bytes);
    if (this.#used + bytes > slabBytes) {
      this.#slab = Buffer.allocUnsafeSlow(slabBytes);
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += bytes;
    return this.#slab.subarray(start, this.#used);
  }
}

/** For short-lived data: messages and responses. */
const transientMemory: Memory = { take: (bytes) => Buffer.allocUnsafe(bytes) };

/** For log entries. The tail of the log is cached. */
export const entryMemory: Memory = new SlabMemory();

/** For state values. Recently written ones are cached. */
export const stateMemory: Memory = new SlabMemory();

/** The encoder of a generated message type. */
export interface MessageCodec<T> {
  encode(message: T, writer?: BinaryWriter): BinaryWriter;
}

const uint32Max = 2 ** 32 - 1;
/** V8 allocates typed arrays up to this size on its heap, which is cheap. */
const heapBytesMax = 64;

/**
 * Returns its output in pooled memory, because a separate allocation takes longer than the encoding. It reads the
 * private buffer of `BinaryWriter`. If a new version lacks that field, it falls back to `finish`, and a test fails.
 */
class PooledWriter extends BinaryWriter {
  memory = transientMemory;

  /** Avoids a BigInt for small numbers. */
  override uint64(value: string | number | bigint): this {
    return typeof value === 'number' && value <= uint32Max ? this.uint32(value) : super.uint64(value);
  }

  override int64(value: string | number | bigint): this {
    return typeof value === 'number' && value >= 0 ? this.uint64(value) : super.int64(value);
  }

  override finish(): Uint8Array<ArrayBuffer> {
    return takeFrom(this, this.memory) ?? super.finish();
  }
}

function takeFrom(writer: BinaryWriter, memory: Memory): Buffer<ArrayBuffer> | undefined {
  const inner = writer as object as { readonly buffer?: Uint8Array<ArrayBuffer>; pos?: number };
  const { buffer, pos = 0 } = inner;
  if (buffer === undefined || pos <= heapBytesMax) return undefined;
  inner.pos = 0;
  // The writer is not used again, so a large message needs no copy.
  if (pos > reusedBytesMax) return Buffer.from(buffer.buffer, buffer.byteOffset, pos);
  const bytes = memory.take(pos);
  bytes.set(buffer.subarray(0, pos));
  return bytes;
}

/** Reused, because a new writer would have to grow its buffer for each message. */
let writer = new PooledWriter();
/** A writer keeps its largest buffer, so it is replaced after a larger message. */
const reusedBytesMax = 16 * 1024 * 1024;

/** Encodes a message. @param memory the pool that matches the lifetime of the result */
export function encode<T>(codec: MessageCodec<T>, message: T, memory = transientMemory): Uint8Array {
  writer.memory = memory;
  try {
    const bytes = codec.encode(message, writer).finish();
    if (bytes.length > reusedBytesMax) writer = new PooledWriter();
    return bytes;
  } catch (thrown) {
    // Discard the partial output.
    writer = new PooledWriter();
    throw thrown;
  }
}

/** The encoded size of a length-delimited field with a one-byte tag. */
export function fieldBytes(length: number): number {
  let bytes = 2 + length;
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
