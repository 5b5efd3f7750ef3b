/**
 * Bytes of messages, of entries and of what carries them: an entry is encoded once, by the leader that appends it, however many peers it goes to, and lies
 * on every disk as the bytes that came over the wire.
 *
 * This room must never: know who sends or stores; change an entry.
 */
export { decodeBatch, encodeBatch } from './batch-codec.js';
export { decode, type MessageDecoder, tryDecode } from './decode.js';
export { encode, type MessageCodec } from './encode.js';
export { entryBytes } from './entry-bytes.js';
export {
  answerHeaders,
  messagePrefixBytes,
  statusTrailers,
  withMessagePrefix,
  writeMessagePrefix,
} from './grpc-message.js';
export { fieldBytes, writeFieldHead } from './length-delimited.js';
export { LightReader } from './light-reader.js';
export { MessageReader } from './message-reader.js';
export { entryMemory, stateMemory } from './shared-memory.js';
