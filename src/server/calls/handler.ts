import { turnOf } from '../../node/api.js';
import type { Call } from './call.js';

/** Whether a call that is cut short may have changed something. */
export type Effect = 'reads' | 'changes';

type Respond<Request, Response> = (request: Request, call: Call) => Response | Promise<Response>;
type Stream<Request, Response> = (request: Request, call: Call<Response>) => Promise<unknown>;

/** The implementation of one method. The functions below create it. */
export interface Handler<Request, Response> {
  readonly effect: Effect;
  readonly isWatch?: boolean;
  readonly isWait?: boolean;
  run(request: Request, call: Call<Response>): unknown;
}

/** A handler for each method of a generated service. A handler reads a stream of requests from `call.stream`. */
export type Handlers<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends {
    requestStream: infer IsStream;
    requestDeserialize(bytes: Buffer): infer Request;
    responseDeserialize(bytes: Buffer): infer Response;
  }
    ? Handler<IsStream extends true ? undefined : Request, Response>
    : never;
};

/** One request and one response. */
export function unary<Request, Response>(
  effect: Effect,
  run: Respond<Request, NoInfer<Response>>,
): Handler<Request, Response> {
  return { effect, run };
}

/** A unary read of something that the node has at hand. It waits for its turn like a query: see `ReadTurns`. */
export function read<Request, Response>(run: Respond<Request, NoInfer<Response>>): Handler<Request, Response> {
  return unary('reads', async (request, call) => {
    // A needless `await` would let other reads ask for a turn before this one has used its time.
    const turn = turnOf(call);
    if (turn !== undefined) await turn;
    try {
      return run(request, call);
    } finally {
      call.permits.found(0);
    }
  });
}

/** A stream of responses, sent with `call.send`. Only the caller sets a deadline. */
export function stream<Request, Response>(effect: Effect, run: Stream<Request, Response>): Handler<Request, Response> {
  return { effect, run };
}

/**
 * One request that waits for other callers, as for a lock. Only the caller sets a deadline, and the call ends when the
 * node stops. It returns its only response, or sends a stream of them.
 */
export function wait<Request, Response>(
  effect: Effect,
  run: (request: Request, call: Call<Response>) => Promise<NoInfer<Response> | undefined>,
): Handler<Request, Response> {
  return { effect, isWait: true, run };
}

/** A stream that lasts until the caller leaves or the node stops. */
export function watch<Request, Response>(run: Stream<Request, Response>): Handler<Request, Response> {
  return {
    effect: 'reads',
    isWatch: true,
    run: (request, call) => run(request, call).then(() => call.signal.throwIfAborted()),
  };
}
