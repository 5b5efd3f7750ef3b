/**
 * The network between nodes: the `Transport` port, implemented with gRPC.
 *
 *     send ─► PeerQueue ─► LiveStream ══ control connection ══ LiveStream ─► onMessages
 *                       └► BulkStream ══ appends ═════════════ BulkStream ─┘
 *     sendSnapshot ─► SnapshotUpload ══ one connection per file ══ SnapshotReceiver ─► the node's sink
 *
 * Every call starts with a hello, which `hello.ts` checks. Messages may be lost or reordered, but their content, sender
 * and receiver are correct. `send` never blocks, all buffers are bounded, and heartbeats overtake bulk data. A failing
 * peer does not affect the others.
 *
 * Start at `peer-link.ts`, the state machine for one peer. `transport-config.ts` has the limits and timeouts.
 */

export { channelTo, type PeerTls } from './context.js';
export { FlowWindow, type WindowLimits, windowSampleMs } from './flow-window.js';
export { GrpcTransport } from './grpc-transport.js';
export { describeStatus } from './status-error.js';
export {
  defaultTransportConfig,
  type TransportConfig,
  transportServerOptions,
  windowLimits,
} from './transport-config.js';
