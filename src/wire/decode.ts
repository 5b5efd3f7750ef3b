import { isUtf8 } from 'node:buffer';
import { BinaryReader, getTextEncoding } from '@bufbuild/protobuf/wire';
import { SHARED_BYTES_MIN } from './pieces.js';

/** An encoded message, or a reader of it. */
export type MessageInput = BinaryReader | Uint8Array;

/** The decoder of a generated message type. */
interface MessageDecoder<T> {
  decode(input: MessageInput, length?: number): T;
}

/** Decodes a message, with a `LightReader` unless a reader is given. @throws Error for malformed bytes */
export function decode<T>(codec: MessageDecoder<T>, input: MessageInput): T {
  return codec.decode(input instanceof Uint8Array ? new LightReader(input) : input);
}

/** A reader that throws a RangeError after `numbersMax` varints. Each tag, length and integer is one. */
export function limitedReader(bytes: Uint8Array, numbersMax: number): BinaryReader {
  const reader = new BinaryReader(bytes);
  let left = numbersMax;
  const counted =
    <T>(read: () => T) =>
    () => {
      if (--left < 0) throw new RangeError('it has too many fields');
      return read.call(reader);
    };
  const { uint32, uint64, int64 } = reader;
  return Object.assign(reader, { uint32: counted(uint32), uint64: counted(uint64), int64: counted(int64) });
}

/** Like `decode`, but returns undefined for invalid bytes. */
export function tryDecode<T>(codec: MessageDecoder<T>, input: MessageInput): T | undefined {
  try {
    return decode(codec, input);
  } catch {
    return undefined;
  }
}

/** A varint of up to 7 bytes has at most 49 bits, so a number holds it exactly. */
const exactBytesMax = 7;

/** Wire types: the low three bits of a tag. */
const Wire = { varint: 0, lengthDelimited: 2 } as const;

/** Methods that `BinaryReader` defines on the instance instead of the prototype. */
interface Varints {
  readonly uint32: () => number;
  readonly varint64: () => void;
}
const varints = new BinaryReader(new Uint8Array()) as object as Varints;

/** The fields of a `BinaryReader`, with a lazy DataView. Creating one takes longer than reading a small message. */
class ReaderState {
  readonly decodeUtf8 = getTextEncoding().decodeUtf8;
  readonly uint32 = varints.uint32;
  readonly varint64 = varints.varint64;
  varint64Lo = 0;
  varint64Hi = 0;
  pos = 0;
  readonly len: number;

  constructor(readonly buf: Uint8Array) {
    this.len = buf.length;
  }

  get view(): DataView {
    return new DataView(this.buf.buffer, this.buf.byteOffset, this.len);
  }
}
Object.setPrototypeOf(ReaderState.prototype, BinaryReader.prototype);

/** A faster `BinaryReader`. Generated decoders accept it instead of bytes. */
export class LightReader extends (ReaderState as object as new (bytes: Uint8Array) => BinaryReader) {
  constructor(private readonly source: Uint8Array) {
    super(source);
  }

  /** Returns a string, which the generated code converts to a number. This avoids a slow BigInt. */
  override uint64(): bigint | string {
    let value = 0;
    let scale = 1;
    const end = Math.min(this.len, this.pos + exactBytesMax);
    for (let at = this.pos; at < end; at++) {
      const byte = this.source[at] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        this.pos = at + 1;
        return String(value);
      }
      scale *= 0x80;
    }
    return super.uint64();
  }

  /** Skips the field whose tag was just read. Unlike `skip`, it allocates no view. */
  pass(tag: number): void {
    const type = tag & 7;
    if (type !== Wire.varint && type !== Wire.lengthDelimited) {
      this.skip(type, tag >>> 3);
      return;
    }
    const number = this.uint32();
    if (type === Wire.lengthDelimited) this.pos += number;
    if (this.pos > this.len) throw new RangeError('premature EOF');
  }
}

/** Remembers the bytes of the last large string that it has read, so that the string need not be encoded again. */
export class SharingReader extends LightReader {
  #last: { readonly text: string; readonly bytes: Uint8Array } | undefined;

  override string(): string {
    const start = this.pos;
    const text = super.string();
    if (this.pos - start < SHARED_BYTES_MIN) return text;
    this.pos = start;
    const bytes = this.bytes();
    // Decoding replaces invalid sequences, so their text has other bytes.
    if (isUtf8(bytes)) this.#last = { text, bytes };
    return text;
  }

  /** The UTF-8 of a text. It may be a view of the input. */
  bytesOf(text: string): Uint8Array {
    return text === this.#last?.text ? this.#last.bytes : Buffer.from(text);
  }
}
