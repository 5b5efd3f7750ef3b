/**
 * The network between nodes: the `Transport` port, implemented with gRPC.
 *
 *     send ─► PeerQueue ─► LiveStream ─► PeerStream ══ one call per pair ══ PeerStream ─► LiveStream ─► onMessages
 *     sendSnapshot ─► SnapshotUpload ══ one connection per file ══ SnapshotReceiver ─► the node's sink
 *
 * Every call starts with a hello, which `hello.ts` checks. Messages may be lost or reordered, but their content, sender
 * and receiver are correct. `send` never blocks, all buffers are bounded, and heartbeats overtake bulk data. A failing
 * peer does not affect the others.
 *
 * Start at `peer-link.ts`, the state machine for one peer. `transport-config.ts` has the limits and timeouts.
 */

export { channelTo, type PeerTls } from './context.js';
export { GrpcTransport } from './grpc-transport.js';
export {
  defaultTransportConfig,
  FLOW_CONTROL_WINDOW_BYTES,
  SNAPSHOT_WINDOW_BYTES,
  type TransportConfig,
  transportServerOptions,
} from './transport-config.js';
