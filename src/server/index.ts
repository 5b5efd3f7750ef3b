/**
 * The port of a node, for peers and clients.
 *
 *     connections/ ─► grpc-js ─► calls/dispatcher.ts ────────────► raftctl/, etcd/ ─► NodeApi
 *     limits, TLS,               1. authorization (callers/)      the services
 *     pacing                     2. admission
 *                                3. reads and decodes the request
 *                                4. deadline and cancellation ─► one AbortSignal
 *                                5. errors ─► status and ErrorDetail
 *
 * A handler is thin: it validates the request, makes one call to the node, and responds. The node decides whether the
 * cluster can do what is asked. The permission that each method needs is in base/permissions.ts.
 *
 * Each budget is defined in the file that enforces it. The table in docs/limits.md is generated from them.
 *
 * Read next: calls/dispatcher.ts, then raftctl/kv-service.ts as an example of a service.
 */
export { AuditTrail, instanceKey } from './callers/audit-trail.js';
export { Callers } from './callers/callers.js';
export { TokenTable } from './callers/tokens.js';
export { Admission } from './calls/admission.js';
export { type CallObserver, limitTimeout, type Rank } from './calls/call.js';
export { Dispatcher } from './calls/dispatcher.js';
export { errorDetailKey } from './calls/error-status.js';
export { addControlServices, type ControlServices } from './raftctl/services.js';
