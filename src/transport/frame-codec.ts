import { messageOf } from '../base/errors.js';
import {
  ConnectRequest,
  type PeerFrame,
  SendSnapshotRequest,
  type SnapshotHeader,
  TransportServiceService,
} from '../gen/raftctl/v1/transport.js';
import {
  decodeBatch,
  encodeBatch,
  fieldBytes,
  LightReader,
  messagePrefixBytes,
  withMessagePrefix,
  writeFieldHead,
  writeMessagePrefix,
} from '../wire/index.js';

/** One frame of a peer stream: a hello, a batch or a ping. */
export type Frame = NonNullable<PeerFrame['frame']>;
/** One part of a snapshot stream: the header or a chunk. */
export type SnapshotPart = NonNullable<SendSnapshotRequest['part']>;

/** Decoded bytes, or why they could not be. Decoding never throws: gRPC would call that an internal error of the server. */
export type Decoded<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

function decoding<T>(decode: (bytes: Uint8Array) => T | undefined): (bytes: Buffer) => Decoded<T> {
  return (bytes) => {
    try {
      const value = decode(bytes);
      return value === undefined ? { ok: false, reason: 'it says nothing' } : { ok: true, value };
    } catch (thrown) {
      return { ok: false, reason: messageOf(thrown) };
    }
  };
}

/** Tags of `frame` of ConnectRequest and ConnectResponse, which are the same on the wire, and of `batch` of PeerFrame within it. */
const BATCH_ENVELOPES = [(1 << 3) | 2, (2 << 3) | 2];

/** A frame as it goes over the wire, as a message of gRPC. */
export function encodeFrame(frame: Frame): Buffer {
  if (frame.$case !== 'batch') return withMessagePrefix(ConnectRequest.encode({ frame: { frame } }).finish());
  const message = encodeBatch(frame.value.messages, { envelopes: BATCH_ENVELOPES, roomBefore: messagePrefixBytes });
  writeMessagePrefix(message);
  return message;
}

/** What a message of gRPC holds, both envelopes of the protocol taken off. */
export const decodeFrame: (message: Buffer) => Decoded<Frame> = decoding((bytes) => {
  const reader = new LightReader(bytes);
  if (isWithin(reader, BATCH_ENVELOPES)) return { $case: 'batch', value: { messages: decodeBatch(reader) } };
  return ConnectRequest.decode(bytes).frame?.frame;
});

/** Goes to where the content of these fields begins, one within the other; false where there is anything else. */
function isWithin(reader: LightReader, envelopes: readonly number[]): boolean {
  return envelopes.every(
    (tag) => reader.pos < reader.len && reader.uint32() === tag && reader.uint32() === reader.len - reader.pos,
  );
}

/** Tag of `chunk` of SendSnapshotRequest. */
const CHUNK_TAG = (2 << 3) | 2;

/** The first message of a snapshot stream, as a message of gRPC. */
export function encodeSnapshotHeader(value: SnapshotHeader): Buffer {
  return withMessagePrefix(SendSnapshotRequest.encode({ part: { $case: 'header', value } }).finish());
}

/** What stands before a chunk of so many bytes, which make it a whole message of gRPC: so the chunk itself is not copied. */
export function snapshotChunkHead(bytes: number): Buffer {
  const length = fieldBytes(bytes);
  const head = Buffer.alloc(messagePrefixBytes + length - bytes);
  writeMessagePrefix(head, length);
  writeFieldHead(head, messagePrefixBytes, CHUNK_TAG, bytes);
  return head;
}

/** Path of the peer stream. */
export const connectPath = TransportServiceService.connect.path;

/** The peer stream as the server sees it. grpc-js adds its own prefix to an encoded frame. */
export const connectMethod = {
  ...TransportServiceService.connect,
  requestDeserialize: (message: Buffer) => message,
  responseSerialize: (frame: Buffer) => frame.subarray(messagePrefixBytes),
};

/** The snapshot stream: header and chunks one way, one empty answer. */
export const sendSnapshotMethod = {
  ...TransportServiceService.sendSnapshot,
  requestDeserialize: decoding((bytes) => SendSnapshotRequest.decode(bytes).part),
};
