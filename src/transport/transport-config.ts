import type { ServerOptions } from '@grpc/grpc-js';
import { PING_INTERVAL_MS } from '../base/limits.js';

export type TransportConfig = Readonly<typeof defaultTransportConfig>;

export const defaultTransportConfig = {
  /** Limits of each lane of a peer's queue. */
  queueMessagesMax: 4096,
  queueBytesMax: 64 * 1024 * 1024,
  /** The size of a batch. A single message may exceed it. */
  batchBytesMax: 256 * 1024,
  /** Larger messages are dropped. It must be below `FRAME_BYTES_MAX`. */
  messageBytesMax: 4 * 1024 * 1024 - 64 * 1024,
  /** The send buffer of a stream. One batch may exceed it. */
  unsentBytesMax: 256 * 1024,
  /** The timeout for each round trip of a dial: connecting, the TLS handshake, and the peer's hello. */
  helloTimeoutMs: 2000,
  /** A stream is closed after two whole intervals without a frame. */
  pingIntervalMs: PING_INTERVAL_MS,
  /** The range of the delay before a peer is dialled again. */
  backOffMinMs: 100,
  backOffMaxMs: 500,
  /** The timeout between chunks. It is long because the receiver may first have to delete an incomplete snapshot. */
  snapshotIdleMs: 60_000,
  /** The rate limit for all outgoing snapshots together. */
  snapshotBytesPerSecondMax: Number.POSITIVE_INFINITY,
  /** The time that the receiver has to verify and stage a snapshot after the last chunk. */
  snapshotFinishMs: 120_000,
  /** How long `close` waits for streams to end gracefully. */
  closeMs: 500,
};

/** The maximum encoded size of a frame, in both directions. */
export const FRAME_BYTES_MAX = 4 * 1024 * 1024;

/** The HTTP/2 receive windows, by the purpose of the connection. A client's is at most one message of full size. */
export const windowLimits = {
  client: { bytesMin: 256 * 1024, bytesMax: FRAME_BYTES_MAX },
  peer: { bytesMin: 256 * 1024, bytesMax: 16 * 1024 * 1024, busyRttMs: 25 },
  snapshot: { bytesMin: 1024 * 1024, bytesMax: 16 * 1024 * 1024 },
};

/** Options for the node's server. Keepalive only frees dead connections: pings detect a dead peer sooner. */
export const transportServerOptions: ServerOptions = {
  'grpc.max_receive_message_length': FRAME_BYTES_MAX,
  'grpc.max_send_message_length': FRAME_BYTES_MAX,
  'grpc.keepalive_time_ms': 30_000,
  // A ping waits for the whole socket buffer, which a backup fills. That takes 40 s or more on a slow line.
  'grpc.keepalive_timeout_ms': 120_000,
  'grpc.enable_channelz': 0,
};
