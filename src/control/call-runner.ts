import type {
  handleBidiStreamingCall,
  handleServerStreamingCall,
  ServerDuplexStream,
  ServerWritableStream,
  sendUnaryData,
} from '@grpc/grpc-js';
import type { ErrorCode } from '../base/error-codes.js';
import { RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { type ReadPermits, turnOf } from '../node/api.js';
import type { AskedChange, AuditTrail } from './callers/audit-trail.js';
import { objectionTo } from './callers/authorization.js';
import type { Caller, Callers, IncomingCall } from './callers/callers.js';
import { rankOf } from './callers/ranks.js';
import { CutOff, drained, isAbortError, orCutOff } from './cut-off.js';
import { Deadlines, msUntil, patienceMs } from './deadlines.js';
import { callerError, toStatus } from './error-status.js';
import { ReadTurns, type RefusalOfRead } from './read-turns.js';
import { UndecodableRequest } from './request-checks.js';

/** Whether a call that is cut off may have changed something. */
export type Effect = 'reads' | 'changes';

/** What a handler is given beside the request. */
export interface CallContext {
  /** Aborted when the caller has gone or its time is over; the reason is the `RaftctlError` to end with. */
  readonly signal: AbortSignal;
  readonly caller: Caller;
  readonly permits: ReadPermits;
}

/** How long calls may take, in milliseconds, and how many of the long ones there may be. */
export interface CallLimits {
  /** For a unary call whose caller names no deadline. */
  readonly unaryDefaultMs: number;
  /** For a unary call whatever its caller names. */
  readonly unaryMaxMs: number;
  /** How long the reader of a stream may take nothing. */
  readonly streamStallMs: number;
  /** Streams that may be open at once: watchers, snapshots being read, streams of proposals. */
  readonly streamsMax: number;
}

export const defaultCallLimits: CallLimits = {
  unaryDefaultMs: 10_000,
  unaryMaxMs: 60_000,
  streamStallMs: 60_000,
  streamsMax: 1024,
};

/** Streams that are kept for admins: no crowd of watchers keeps them from changing the members or from saving a snapshot. */
const adminStreams = 64;

/** The part of a bidirectional call that its handler works with. */
export type Duplex<Request, Response> = ServerDuplexStream<Request | UndecodableRequest, Response>;

/** What all kinds of calls have. */
interface AnyCall extends IncomingCall {
  /** Left out where nobody has asked yet who it is. */
  readonly caller?: Caller | undefined;
  getDeadline(): Date | number;
  getPath(): string;
  on(event: 'cancelled', listener: () => void): unknown;
  off(event: 'cancelled', listener: () => void): unknown;
}

/** The part of a unary call that its handler works with. */
export interface UnaryCall<Request> extends AnyCall {
  readonly request: Request | UndecodableRequest;
}

/** Answers a unary call; grpc-js takes it for one of its own. */
export type UnaryHandler<Request, Response> = (call: UnaryCall<Request>, respond: sendUnaryData<Response>) => void;

/** A class, since V8 takes its time to give an object an accessor of its own. */
class RunningContext implements CallContext, ReadPermits {
  constructor(
    readonly caller: Caller,
    private readonly turns: ReadTurns,
    private readonly cutOff: { readonly signal: AbortSignal },
  ) {}

  get permits(): ReadPermits {
    return this;
  }

  ask(): Promise<void> | undefined {
    const { via, identity, from } = this.caller;
    return this.turns.ask(via === 'nothing' ? from : identity);
  }

  found(bytes: number): void {
    this.turns.found(bytes);
  }

  get signal(): AbortSignal {
    return this.cutOff.signal;
  }
}

/** A stream that counts as open until it is closed. */
interface OpenStream {
  readonly controller: AbortController;
  close(): void;
}

const stopping = () => new RaftctlError('E_STOPPED', 'the node is stopping', { retryable: true });

function cutShort(effect: Effect, why: string): RaftctlError {
  return effect === 'reads'
    ? new RaftctlError('E_CONN_TIMEOUT', why, { retryable: true })
    : new RaftctlError('E_OUTCOME_UNKNOWN', `${why}; the change may or may not be made`, { changed: 'unknown' });
}

/**
 * Runs every handler of the control plane, so that all of them share one way to take a call: cancellation and deadline become one
 * `AbortSignal`, whatever is thrown becomes a status with its detail, and nothing becomes an unhandled rejection.
 */
export class CallRunner {
  readonly #streams = new Map<AbortController, { readonly call: AnyCall; readonly isWatch: boolean }>();
  /**
   * Who makes a call that does not say so itself, as it was when the call began: a token may be none any more, and a certificate have ended, when
   * it ends.
   */
  readonly #callerOf = new WeakMap<AnyCall, Caller>();
  readonly #deadlines = new Deadlines();
  readonly #readTurns: ReadTurns;

  constructor(
    private readonly logger: Logger,
    private readonly callers: Callers,
    private readonly trail: AuditTrail,
    readonly limits: CallLimits = defaultCallLimits,
    refusalOfRead: RefusalOfRead = () => undefined,
  ) {
    this.#readTurns = new ReadTurns(refusalOfRead);
  }

  /** Ends the streams with E_STOPPED that would never end by themselves. */
  endWatches(): void {
    for (const [stream, { isWatch }] of this.#streams) if (isWatch) stream.abort(stopping());
  }

  /** Ends the streams whose callers may not make them any more: their tokens or certificates were good when they began. */
  endRevoked(): void {
    for (const [stream, { call }] of this.#streams) {
      const objection = objectionTo(call.getPath(), call, this.callers);
      if (objection !== undefined) stream.abort(objection);
    }
  }

  /** Ends all streams that are open with E_STOPPED. */
  endStreams(): void {
    for (const stream of this.#streams.keys()) stream.abort(stopping());
  }

  /** One request, one answer. @param asked what the audit trail remembers of a request, where it does */
  unary<Request, Response>(
    effect: Effect,
    answer: (request: Request, context: CallContext) => Response | Promise<Response>,
    asked?: (request: Request) => AskedChange | undefined,
  ): UnaryHandler<Request, Response> {
    return async (call, respond) => {
      let isOver = false;
      const end = () => {
        isOver = true;
        stopClock();
      };
      const fail = (thrown: unknown) => {
        if (isOver) return;
        end();
        respond(this.#failure(call, isAbortError(thrown) ? (cutOff.reason ?? thrown) : thrown, asked));
      };
      const cutOff = new CutOff(fail);
      const stopClock = this.#startClock(call, effect, cutOff);
      try {
        const request = this.#admit(call.request);
        const response = await answer(request, this.#context(call, cutOff, asked?.(request) !== undefined));
        if (isOver) return;
        this.#note(call, asked, 'ok');
        end();
        respond(null, response);
      } catch (thrown) {
        fail(thrown);
      }
    };
  }

  /**
   * One request for something that the node has at hand. These calls have their turn as queries do (`ReadTurns`): each is quick, and thousands of them
   * would keep a leader from its heartbeats.
   */
  read<Request, Response>(
    answer: (request: Request, context: CallContext) => Response,
  ): UnaryHandler<Request, Response> {
    return this.unary('reads', async (request: Request, context) => {
      // Others may ask before an `await` goes on, even if there is nothing to wait for.
      const turn = turnOf(context);
      if (turn !== undefined) await turn;
      try {
        return answer(request, context);
      } finally {
        context.permits.found(0);
      }
    });
  }

  /**
   * One request, many answers; takes the next one from the handler when the caller has room for it. Has no deadline but the caller's.
   * @param asked what the audit trail remembers of a request, where it does; `last` is the last answer of a stream that ended well
   */
  serverStream<Request, Response>(
    effect: Effect,
    answer: (request: Request, context: CallContext) => AsyncIterable<Response>,
    asked?: (request: Request, last?: Response) => AskedChange | undefined,
    isWatch = false,
  ): handleServerStreamingCall<Request, Response> {
    return (call) => {
      const { controller, close } = this.#openStream(call, effect, isWatch);
      this.#admitStream(call, call.request, isWatch)
        .then((request) =>
          this.#writeAll(
            call,
            answer(request, this.#context(call, controller, asked?.(request) !== undefined)),
            controller.signal,
          ),
        )
        .then(
          (last) => {
            this.#note(call, asked && ((request: Request) => asked(request, last)), 'ok');
            call.end();
          },
          (error) => call.emit('error', this.#failure(call, error, asked)),
        )
        .finally(close);
    };
  }

  /** One request, and answers until the caller has gone or the node stops. */
  watch<Request, Response>(
    answer: (request: Request, context: CallContext) => AsyncIterable<Response>,
  ): handleServerStreamingCall<Request, Response> {
    const untilStopped = async function* (request: Request, context: CallContext) {
      yield* answer(request, context);
      context.signal.throwIfAborted();
    };
    return this.serverStream('reads', untilStopped, undefined, true);
  }

  /** Many requests, many answers. The handler does both and resolves when all is written. Has no deadline but the caller's. */
  duplex<Request, Response>(
    effect: Effect,
    converse: (call: Duplex<Request, Response>, context: CallContext) => Promise<void>,
  ): handleBidiStreamingCall<Request, Response> {
    return (call) => {
      const { controller, close } = this.#openStream(call, effect);
      this.#admitStream(call, undefined)
        .then(() => orCutOff(converse(call, this.#context(call, controller)), controller.signal))
        .then(
          () => call.end(),
          (error) => call.emit('error', this.#failure(call, error)),
        )
        .finally(close);
    };
  }

  /** The error that a caller gets to see for whatever was thrown; defects are logged. */
  explain(thrown: unknown): RaftctlError {
    return callerError(thrown, this.logger);
  }

  /** @param isRecorded whether the audit trail remembers the call */
  #context(call: AnyCall, cutOff: { readonly signal: AbortSignal }, isRecorded = false): CallContext {
    const caller = call.caller ?? this.callers.of(call);
    if (isRecorded) this.trail.admit(caller);
    if (call.caller === undefined) this.#callerOf.set(call, caller);
    return new RunningContext(caller, this.#readTurns, cutOff);
  }

  #admit<Request>(request: Request | UndecodableRequest): Request {
    if (request instanceof UndecodableRequest) throw request.refusal();
    return request;
  }

  /** As `#admit`, for a stream that counts as open already. */
  async #admitStream<Request>(call: AnyCall, request: Request | UndecodableRequest, isWatch = false): Promise<Request> {
    const isAdmin = !isWatch && rankOf(call.getPath(), call.caller ?? this.callers.of(call)) === 'admin';
    const streamsMax = this.limits.streamsMax + (isAdmin ? adminStreams : 0);
    if (this.#streams.size > streamsMax) {
      throw new RaftctlError('E_OVERLOADED', `${streamsMax} streams are open on this node, as many as it takes`, {
        retryable: true,
      });
    }
    return this.#admit(request);
  }

  #failure<Request>(
    call: AnyCall & { readonly request?: Request | UndecodableRequest },
    thrown: unknown,
    asked?: (request: Request) => AskedChange | undefined,
  ) {
    const error = this.explain(thrown);
    this.#note(call, asked, error.code);
    this.logger.debug('call refused', { method: call.getPath(), code: error.code, error: error.message });
    return toStatus(error);
  }

  #note<Request>(
    call: AnyCall & { readonly request?: Request | UndecodableRequest },
    asked: ((request: Request) => AskedChange | undefined) | undefined,
    result: 'ok' | ErrorCode,
  ): void {
    const { request } = call;
    if (asked === undefined || request === undefined) return;
    const caller = call.caller ?? this.#callerOf.get(call);
    if (caller === undefined) return;
    if (request instanceof UndecodableRequest) return;
    const change = asked(request);
    if (change !== undefined) this.trail.note(caller, change, result === 'ok' ? (change.outcome ?? result) : result);
  }

  #startClock(call: AnyCall, effect: Effect, cutOff: CutOff): () => void {
    const leftMs = msUntil(call.getDeadline());
    const wantedMs = Number.isFinite(leftMs) ? leftMs : this.limits.unaryDefaultMs;
    const allowedMs = Math.max(0, Math.min(wantedMs, this.limits.unaryMaxMs));
    const onPassed = () => cutOff.cut(cutShort(effect, `no answer within ${Math.round(allowedMs)} ms`));
    const deadline = this.#deadlines.set(patienceMs(allowedMs), onPassed);
    const onCancelled = () => cutOff.cut(cutShort(effect, 'the caller has gone'));
    call.on('cancelled', onCancelled);
    return () => {
      this.#deadlines.meet(deadline);
      // grpc-js says `cancelled` after each call, the answered ones too.
      call.off('cancelled', onCancelled);
    };
  }

  #openStream(call: AnyCall, effect: Effect, isWatch = false): OpenStream {
    const controller = new AbortController();
    this.#streams.set(controller, { call, isWatch });
    call.on('cancelled', () => controller.abort(cutShort(effect, 'the caller has gone')));
    // gRPC ends a call at its deadline, and tells the handler only when its caller has taken all that came before.
    const onPassed = () => controller.abort(cutShort(effect, 'the deadline has passed'));
    const deadline = this.#deadlines.set(msUntil(call.getDeadline()), onPassed);
    const close = () => {
      this.#deadlines.meet(deadline);
      this.#streams.delete(controller);
    };
    return { controller, close };
  }

  async #writeAll<Response>(
    call: ServerWritableStream<unknown, Response>,
    responses: AsyncIterable<Response>,
    signal: AbortSignal,
  ): Promise<Response | undefined> {
    const iterator = responses[Symbol.asyncIterator]();
    let last: Response | undefined;
    try {
      for (;;) {
        const next = await orCutOff(iterator.next(), signal);
        if (next.done) return last;
        last = next.value;
        if (!call.write(next.value)) await drained(call, signal, this.limits.streamStallMs);
      }
    } finally {
      // Not awaited: a generator that waits for something returns only when that comes, and nobody needs its answer.
      iterator.return?.().catch((error) => this.logger.debug('a stream ended badly', { error: String(error) }));
    }
  }
}
