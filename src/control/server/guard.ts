import {
  type Metadata,
  ResponderBuilder,
  ServerInterceptingCall,
  type ServerInterceptor,
  ServerListenerBuilder,
  status,
} from '@grpc/grpc-js';
import { type AuthorizationOptions, judge, type Refusal, refuse } from '../callers/authorization.js';
import { isPeerMethod } from '../callers/ranks.js';
import type { CallGate } from '../direct-call.js';

/** Metadata of one call. */
export const metadataBytesMax = 8 * 1024;
export const metadataKeysMax = 64;

const tooMuchMetadata: Refusal = {
  code: status.RESOURCE_EXHAUSTED,
  details: `the metadata of a call may have ${metadataKeysMax} keys and ${metadataBytesMax} bytes`,
};

/**
 * The first look at a call that grpc-js answers, before its message is read: who calls, whether the gate has room, and whether the caller may make the
 * call. `DirectCalls` does the same for the calls that it answers. Stands before every other interceptor of a server.
 */
export function guarding(gate: CallGate, authorization: AuthorizationOptions): ServerInterceptor {
  return ({ path, requestStream, responseStream }, call) => {
    const isPeer = isPeerMethod(path);
    if (!isPeer) gate.work(call);
    const listener = new ServerListenerBuilder()
      .withOnReceiveMetadata((metadata, next) => {
        const incoming = { metadata, getPeer: () => call.getPeer(), getAuthContext: () => call.getAuthContext() };
        const { caller, refusal, lateMs } = isTooLarge(metadata)
          ? { refusal: tooMuchMetadata }
          : judge(path, incoming, authorization);
        const tooMuch = gate.enter(call, path, caller, { requestStream, responseStream });
        if (tooMuch !== undefined) {
          call.sendStatus(tooMuch);
        } else if (refusal !== undefined) {
          gate.isAnswered(call);
          refuse(call, refusal, lateMs);
        } else {
          if (!requestStream) gate.awaitMessage(call);
          next(metadata);
        }
      })
      .withOnReceiveMessage((message, next) => {
        if (!isPeer) gate.work(call);
        next(message);
      })
      .withOnReceiveHalfClose((next) => {
        gate.hasArrived(call);
        next();
      })
      // Comes at the end of every call, of those that were answered as well.
      .withOnCancel(() => gate.leave(call))
      .build();
    const responder = new ResponderBuilder()
      .withStart((next) => next(listener))
      // gRPC sends the status of a unary call when its one answer is gone.
      .withSendMessage((message, next) => {
        if (!responseStream) gate.isAnswered(call);
        next(message);
      })
      .withSendStatus((ending, next) => {
        gate.isAnswered(call);
        next(ending);
      })
      .build();
    return new ServerInterceptingCall(call, responder);
  };
}

/** Larger than any honest caller's. */
function isTooLarge(metadata: Metadata): boolean {
  const pairs = Object.entries(metadata.toHttp2Headers());
  let bytes = 0;
  for (const [key, value] of pairs) {
    for (const text of Array.isArray(value) ? value : [String(value)]) bytes += key.length + text.length;
  }
  return pairs.length > metadataKeysMax || bytes > metadataBytesMax;
}
