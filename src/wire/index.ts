/**
 * Protobuf and gRPC encoding for the write path. The leader encodes each entry once, and every node sends and stores
 * those same bytes (`batch-codec.ts`). This folder does no I/O. bench/README.md gives the reasons.
 */
export { decodeBatch, encodeBatch, entryBytes } from './batch-codec.js';
export { limitedReader, type MessageDecoder, type MessageInput, SharingReader, tryDecode } from './decode.js';
export { encode, fieldBytes, fieldHeadBytes, type MessageCodec, writeFieldHead } from './encode.js';
export { FieldReader } from './field-reader.js';
export { MessageReader, messagePrefixBytes, withMessagePrefix, writeMessagePrefix } from './grpc-message.js';
export {
  type Bytes,
  buffersOf,
  copyBytes,
  crc32Of,
  encodeSharing,
  joined,
  Pieces,
  SHARED_BYTES_MIN,
} from './pieces.js';
