/** The settings that all gRPC channels of clients share. */

import type { ChannelOptions } from '@grpc/grpc-js';

/** A gRPC method, as the generated code defines it. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

const messageBytesMax = 16 * 1024 * 1024;

/** A ping has this long for its response, or two dial timeouts if that is longer. */
export const pingTimeoutMs = 4000;

/** Reconnects within 0.5 s after a node restarts, and detects a hung node within 6 s. */
export const channelOptions: ChannelOptions = {
  'grpc.keepalive_time_ms': 2000,
  'grpc.keepalive_timeout_ms': pingTimeoutMs,
  // The bytes per round trip. A ping waits for them too, so a larger window would break connections on slow lines.
  'grpc-node.flow_control_window': 1024 * 1024,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  // A restarted container has a new IP address. By default, grpc-js keeps the old one for 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 500,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.max_receive_message_length': messageBytesMax,
  'grpc.max_send_message_length': messageBytesMax,
  // A channel that joins another channel's failed connection does not learn why it failed.
  'grpc.use_local_subchannel_pool': 1,
  // Only calls.ts knows which calls are safe to retry.
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
};

/** The first arguments of a grpc-js request. */
export function codecOf<Request, Response>(method: Method<Request, Response>) {
  return [method.path, method.requestSerialize, method.responseDeserialize] as const;
}
