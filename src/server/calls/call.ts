import type { Readable, Writable } from 'node:stream';
import type { ServerDuplexStream, sendUnaryData } from '@grpc/grpc-js';
import type { ErrorCode } from '../../base/error-codes.js';
import { type Changed, RaftctlError } from '../../base/errors.js';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import type { CallPermits } from '../../kv/sliced-reads.js';
import type { Caller, IncomingCall } from '../callers/callers.js';
import type { Status } from './error-status.js';

/**
 * Decides which share of the node a call gets.
 *
 * - `stranger`: unauthenticated callers, nodes that are not members, and all methods that are open to anyone.
 * - `client`: viewers and operators, and all reads and writes of data.
 * - `admin`: other calls of admins and members. Some capacity is reserved for them.
 * - `peer`: the streams between members. They are not limited.
 */
export type Rank = 'stranger' | 'client' | 'admin' | 'peer';

/**
 * - `receiving`: the request has not arrived completely.
 * - `running`: the handler works on the request.
 * - `streaming`: the call lasts as long as the caller wants.
 * - `finished`: the response and the status wait for the caller to read them.
 */
type Phase = 'receiving' | 'running' | 'streaming' | 'finished';

/** A call as grpc-js or the JSON gateway hands it over. Requests are not decoded yet. */
export type CallStream = Readable &
  Writable &
  IncomingCall &
  Pick<ServerDuplexStream<Buffer, unknown>, 'cancelled' | 'getPath' | 'getDeadline'>;

/** Counts the calls of one method. The result is `CANCELLED` if the caller has gone, as at the end of most watches. */
export type CallObserver = (result: 'OK' | 'CANCELLED' | ErrorCode, elapsedMs: number) => void;

/** Converts the errors of a service to the form that its clients know. */
export type StatusOf = (error: RaftctlError, caller: Caller) => Status;

/** The timer of grpc-js may fire this much before the deadline. */
const timerSlackMs = 2;

const msOfUnit: Record<string, number> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/** The milliseconds of a `grpc-timeout` header such as `5S`, up to 24 days. NaN for any other text. */
export function parseTimeout(text: string): number {
  const [, amount, unit = ''] = /^(\d{1,8})\s*(.)$/.exec(text) ?? [];
  return Math.min(Number(amount) * Number(msOfUnit[unit]), TIMEOUT_MS_MAX);
}

/** Shortens a `grpc-timeout` that overflows. Otherwise grpc-js would fail the call at once, but still run it. */
export function limitTimeout(text: string): string {
  return parseTimeout(text) === TIMEOUT_MS_MAX ? `${TIMEOUT_MS_MAX / 1000}S` : text;
}

/** One call, from its headers to its status. Handlers pass it to the node as `CallOptions`. */
export class Call<Response = never> {
  phase: Phase = 'running';
  phaseSinceMs = performance.now();
  readonly #startedMs = this.phaseSinceMs;
  /** The caller's deadline by `performance.now()`; infinite if there is none. */
  readonly deadlineMs: number;
  /** The time from the start of the handler until the call is aborted; undefined if there is no limit. */
  timeoutMs: number | undefined;
  /** Called once, just before the status is sent. A failure that may still take effect is E_OUTCOME_UNKNOWN. */
  onFinish: ((result: 'ok' | ErrorCode) => void) | undefined;
  /** Set if the call may be aborted long before its timeout, so that its work must follow the signal. */
  mayEndEarly = false;
  /** How long `send` waits for a caller that does not read. */
  stallMs = 0;
  #controller: AbortController | undefined;
  #timer: NodeJS.Timeout | undefined;
  #lastSend: Promise<void> | undefined;
  /** The `reject` of each write in flight. */
  #writes: Set<(reason: unknown) => void> | undefined;
  /** The start of the current wait for the caller to read. Each response that leaves resets it. */
  #progressMs = 0;

  /** @param respond undefined if the method has a stream of responses */
  constructor(
    readonly stream: CallStream,
    private readonly respond: sendUnaryData<unknown> | undefined,
    readonly caller: Caller,
    readonly rank: Rank,
    readonly permits: CallPermits,
    private readonly observe: CallObserver | undefined,
    private readonly statusOf: StatusOf,
  ) {
    this.deadlineMs = this.phaseSinceMs + Number(stream.getDeadline()) - Date.now();
  }

  get hasOneResponse(): boolean {
    return this.respond !== undefined;
  }

  get isFinished(): boolean {
    return this.phase === 'finished';
  }

  /** For how long the caller has read nothing while a response waits. */
  get unreadMs(): number {
    if (this.isFinished) return performance.now() - this.phaseSinceMs;
    return this.#writes?.size ? performance.now() - this.#progressMs : 0;
  }

  /** Aborted by `abort`. It is created on demand, because it costs a seventh of a read. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  enter(phase: Phase): void {
    this.phase = phase;
    this.phaseSinceMs = performance.now();
  }

  /** Aborts the signal. The handler gets one turn of the event loop to end the call with a more precise error. */
  abort(reason: RaftctlError): void {
    if (this.signal.aborted) return;
    this.#controller?.abort(reason);
    setImmediate(() => this.fail(reason));
  }

  /** Aborts the call unless it finishes in time. */
  abortAfter(timeoutMs: number, reason: () => RaftctlError): void {
    this.timeoutMs = Math.max(1, Math.floor(timeoutMs));
    this.#timer = setTimeout(() => this.abort(reason()), this.timeoutMs);
  }

  /** Sends one response of a stream. Resolves when it has left, and rejects if the call fails first. */
  send(response: Response): Promise<void> {
    const write = () => this.#write(response);
    this.#lastSend = this.#lastSend && Number.isFinite(this.deadlineMs) ? this.#lastSend.then(write) : write();
    return this.#lastSend;
  }

  /** Ends the call with OK. Like `fail` and `refuse`, it does nothing if the call is finished. */
  succeed(response: unknown): void {
    if (!this.#finish('ok')) return;
    if (this.respond === undefined) this.stream.end();
    else this.respond(null, response);
  }

  fail(error: RaftctlError): void {
    for (const reject of this.#writes ?? []) reject(error);
    this.refuse(this.statusOf(error, this.caller), error.code, error.changed);
  }

  refuse(status: Status, code: ErrorCode = 'E_USAGE', changed?: Changed): void {
    if (!this.#finish(code, changed)) return;
    if (this.respond === undefined) this.stream.emit('error', status);
    else this.respond(status);
  }

  #finish(result: 'ok' | ErrorCode, changed?: Changed): boolean {
    if (this.isFinished) return false;
    this.enter('finished');
    clearTimeout(this.#timer);
    this.onFinish?.(changed === 'unknown' ? 'E_OUTCOME_UNKNOWN' : result);
    this.observe?.(
      result === 'ok' ? 'OK' : this.stream.cancelled ? 'CANCELLED' : result,
      this.phaseSinceMs - this.#startedMs,
    );
    return true;
  }

  /**
   * At the deadline grpc-js ends the HTTP/2 stream but goes on writing buffered messages, and then the stream never
   * closes. So a call with a deadline writes one message at a time, and none at the deadline.
   */
  async #write(response: Response): Promise<void> {
    if (this.isFinished) throw new RaftctlError('E_ABORTED', 'the call has ended');
    const onStall = () =>
      this.abort(new RaftctlError('E_CONN_TIMEOUT', `the caller read nothing for ${this.stallMs} ms`));
    const timer = setTimeout(onStall, this.stallMs).unref();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#writes ??= new Set();
    if (this.#writes.size === 0) this.#progressMs = performance.now();
    this.#writes.add(reject);
    if (performance.now() < this.deadlineMs - timerSlackMs) this.stream.write(response, () => resolve());
    try {
      await promise;
    } finally {
      clearTimeout(timer);
      this.#writes.delete(reject);
      this.#progressMs = performance.now();
    }
  }
}
