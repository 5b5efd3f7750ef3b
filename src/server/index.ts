/**
 * The gRPC services of a node.
 *
 *     grpc-js ─► Dispatcher ─────────────────► handler ─► NodeApi
 *                 1. authorization (callers/)   (services/)
 *                 2. admission
 *                 3. reads and decodes the request
 *                 4. deadline and cancellation ─► one AbortSignal
 *                 5. errors ─► status and ErrorDetail (error-status.ts)
 *
 * A handler is thin: it validates the request, makes one call to the node, and responds. The node decides whether the
 * cluster can do what is asked. The permission that each method needs is in base/permissions.ts.
 *
 * This folder never touches the disk or peers, and never forwards or retries a call. The client does the retrying.
 *
 * Read next: server/dispatcher.ts, then services/kv-service.ts as an example of a service.
 */
export { AuditTrail, instanceKey } from './callers/audit-trail.js';
export { Callers } from './callers/callers.js';
export { TokenTable } from './callers/tokens.js';
export { Admission } from './calls/admission.js';
export { type CallObserver, limitTimeout, type Rank } from './calls/call.js';
export { Dispatcher } from './calls/dispatcher.js';
export { errorDetailKey } from './calls/error-status.js';
export { commandsMax } from './raftctl/proposal-batch.js';
export { addControlServices, type ControlServices } from './raftctl/services.js';
