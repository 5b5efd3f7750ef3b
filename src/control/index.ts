/**
 * The control plane: what clients and the command line say to a node over gRPC.
 *
 *     client ═══gRPC═══► guarding ────► CallRunner ─► one service a file ─► NodeApi
 *                                       │ deadline and cancellation → one AbortSignal
 *                                       └ whatever is thrown        → status + ErrorDetail (error-status.ts, the one table)
 *
 * Calls of the methods that are load (`directMethods`) come without grpc-js, which costs as much as all the rest: `DirectCalls` judges them and hands
 * them to the same runner. Streams of proposals carry many in one message, which stay the bytes that came (proposal-batch.ts).
 *
 * Who may call what is one table (base/permissions.ts), held against each call by `authorization.ts` before its message is read; `callers.ts`
 * tells who calls.
 *
 * A service is thin: it checks the shape of a request (what can be said of it without knowing the cluster), awaits one call of the
 * node and answers. Whether the cluster can do what is asked is for the node to say.
 *
 * Must never: know how the node does it, touch disk or peers, forward a call to another node, or retry one. All retrying in the
 * product lives in the client.
 *
 * Read next: call-runner.ts, then kv-service.ts as the pattern of a service, then propose-stream.ts for back-pressure.
 */

export type { CallLimits } from './call-runner.js';
export type { AuthorizationOptions, Refusal } from './callers/authorization.js';
export { type Caller, Callers } from './callers/callers.js';
export {
  defaultShares,
  isLoad,
  isPeerMethod,
  openMessageBytesMax,
  type Rank,
  rankOf,
  type Share,
} from './callers/ranks.js';
export { TokenBook } from './callers/tokens.js';
export { addControlServices, type ControlOptions, type ControlServices } from './control-services.js';
export {
  answerWithStatus,
  type CallGate,
  type CallHead,
  type CallShape,
  type DirectCall,
  type DirectMethod,
  type GatedCall,
} from './direct-call.js';
export { DirectCalls } from './direct-calls.js';
export { errorDetailKey, toStatus } from './error-status.js';
export { guarding } from './server/guard.js';
export { untilDeadline } from './until-deadline.js';
