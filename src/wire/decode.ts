import type { BinaryReader } from '@bufbuild/protobuf/wire';
import { LightReader } from './light-reader.js';

/** What reads a message: the generated code has one for each. */
export interface MessageDecoder<T> {
  decode(input: BinaryReader | Uint8Array, length?: number): T;
}

/**
 * The message in these bytes. The generated code does the same by itself, with a reader that takes longer to make than a small message to read.
 * @throws Error for bytes that are none
 */
export function decode<T>(codec: MessageDecoder<T>, bytes: Uint8Array): T {
  return codec.decode(new LightReader(bytes));
}

/** Like `decode`, but returns undefined for invalid bytes. */
export function tryDecode<T>(codec: MessageDecoder<T>, bytes: Uint8Array): T | undefined {
  try {
    return decode(codec, bytes);
  } catch {
    return undefined;
  }
}
