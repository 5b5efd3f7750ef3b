import { isUtf8 } from 'node:buffer';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { SHARED_BYTES_MIN } from './pieces.js';

/** An encoded message, or a reader of it. */
export type MessageInput = BinaryReader | Uint8Array;

/** The decoder of a generated message type. */
export interface MessageDecoder<T> {
  decode(input: MessageInput, length?: number): T;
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

/** Decodes a message. Returns undefined for invalid bytes. */
export function tryDecode<T>(codec: MessageDecoder<T>, input: MessageInput): T | undefined {
  try {
    return codec.decode(input);
  } catch {
    return undefined;
  }
}

/** Remembers the bytes of the last large string that it has read, so that the string need not be encoded again. */
export class SharingReader extends BinaryReader {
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
