import { BinaryReader } from '@bufbuild/protobuf/wire';
import { status } from '@grpc/grpc-js';
import { messageOf } from '../base/errors.js';
import type { PeerFrame, SnapshotHeader } from '../gen/raftctl/v1/transport.js';
import { ConnectRequest, SendSnapshotRequest, TransportServiceService } from '../gen/raftctl/v1/transport.js';
import * as wire from '../wire/index.js';
import { StatusError } from './status-error.js';

/** One frame of a peer stream: a hello, a batch or a ping. */
export type Frame = NonNullable<PeerFrame['frame']>;
/** One part of a snapshot stream: the header or a chunk. */
export type SnapshotPart = NonNullable<SendSnapshotRequest['part']>;

/** The tags of `ConnectRequest.frame` and `PeerFrame.batch`. `ConnectResponse` has the same encoding. */
const BATCH_ENVELOPES = [(1 << 3) | 2, (2 << 3) | 2];
/** The tag of `SendSnapshotRequest.chunk`. */
const CHUNK_TAG = (2 << 3) | 2;

/** `TransportService` with the codecs of this file. */
export const transportService = {
  connect: {
    ...TransportServiceService.connect,
    requestDeserialize: (message: Buffer) => message,
    // grpc-js adds its own prefix.
    responseSerialize: (frame: Buffer) => frame.subarray(wire.messagePrefixBytes),
  },
  sendSnapshot: {
    ...TransportServiceService.sendSnapshot,
    requestDeserialize: safeDecoder('part', (bytes) => SendSnapshotRequest.decode(bytes).part),
  },
};

/** Encodes a frame, including the gRPC prefix. */
export function encodeFrame(frame: Frame): wire.Bytes {
  if (frame.$case !== 'batch') return wire.withMessagePrefix(ConnectRequest.encode({ frame: { frame } }).finish());
  const message = wire.encodeBatch(frame.value.messages, BATCH_ENVELOPES, wire.messagePrefixBytes);
  wire.writeMessagePrefix(wire.buffersOf(message)[0] as Buffer, message.length - wire.messagePrefixBytes);
  return message;
}

/** Decodes a frame without the gRPC prefix. */
export const decodeFrame = safeDecoder<Frame>('frame', (bytes) => {
  const reader = new BinaryReader(bytes);
  const isOnlyBatch = BATCH_ENVELOPES.every(
    (tag) => reader.pos < reader.len && reader.uint32() === tag && reader.uint32() === reader.len - reader.pos,
  );
  if (isOnlyBatch) return { $case: 'batch', value: { messages: wire.decodeBatch(reader) } };
  return ConnectRequest.decode(bytes).frame?.frame;
});

export function encodeSnapshotHeader(value: SnapshotHeader): Buffer {
  return wire.withMessagePrefix(SendSnapshotRequest.encode({ part: { $case: 'header', value } }).finish());
}

/** The bytes that precede a chunk in its gRPC message. Writing them separately avoids a copy of the chunk. */
export function snapshotChunkHead(chunkBytes: number): Buffer {
  const length = wire.fieldBytes(chunkBytes);
  const head = Buffer.alloc(wire.messagePrefixBytes + length - chunkBytes);
  wire.writeMessagePrefix(head, length);
  wire.writeFieldHead(head, wire.messagePrefixBytes, CHUNK_TAG, chunkBytes);
  return head;
}

/** Makes a decoder return its error. grpc-js would report a thrown error as a fault of the server. */
function safeDecoder<T>(name: string, decode: (bytes: Buffer) => T | undefined): (bytes: Buffer) => T | StatusError {
  const invalid = (reason: string) => new StatusError(status.INVALID_ARGUMENT, `a ${name} cannot be read: ${reason}`);
  return (bytes) => {
    try {
      return decode(bytes) ?? invalid('it is empty');
    } catch (thrown) {
      return invalid(messageOf(thrown));
    }
  };
}
