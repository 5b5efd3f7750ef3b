import type { ServerHttp2Stream } from 'node:http2';
import { type ServerMethodDefinition, type sendUnaryData, status } from '@grpc/grpc-js';
import { messageOf, RaftctlError } from '../base/errors.js';
import {
  answerHeaders,
  decode,
  encode,
  type MessageCodec,
  type MessageDecoder,
  MessageReader,
  statusTrailers,
  withMessagePrefix,
} from '../wire/index.js';
import type { AnswerPace } from './answer-pace.js';
import type { UnaryCall, UnaryHandler } from './call-runner.js';
import type { Refusal } from './callers/authorization.js';
import type { AuthContext, Caller, IncomingCall } from './callers/callers.js';
import { type Deadline, type Deadlines, patienceMs } from './deadlines.js';
import { toStatus } from './error-status.js';
import { decodeRequest, UndecodableRequest } from './request-checks.js';

/** The part of a call that a gate works with. */
export interface GatedCall {
  getPeer(): string;
  sendStatus(refusal: Refusal): void;
}

/** Whether a call has many requests, or many answers. */
export type CallShape = Pick<ServerMethodDefinition<unknown, unknown>, 'requestStream' | 'responseStream'>;

/** Counts the calls of a node and what they cost it, and refuses those that are too many. */
export interface CallGate {
  /** Something of a caller is being worked on. @param call left out for what has been counted already */
  work(call?: GatedCall): void;
  /**
   * A call has come.
   * @param caller left out if it has not said who it is
   * @param shape left out: one request, one answer
   * @returns why it is refused, where it is
   */
  enter(call: GatedCall, path: string, caller?: Caller, shape?: CallShape): Refusal | undefined;
  /** The one message of a call is on its way. */
  awaitMessage(call: GatedCall): void;
  hasArrived(call: GatedCall): void;
  /** From now on it is for the caller to take what he is told. */
  isAnswered(call: GatedCall): void;
  /** The call is over; said again, it does nothing. */
  leave(call: GatedCall): void;
}

/** What is known of a call when its headers are there. */
export interface CallHead {
  readonly metadata: IncomingCall['metadata'];
  /** By `performance.now()`; infinite where the caller names none. */
  readonly deadlineMs: number;
  /** HOST:PORT of the other end. */
  readonly from: string;
  readonly authContext: AuthContext;
  /** Of one message, in bytes, both ways. */
  readonly messageBytesMax: number;
  readonly pace: AnswerPace;
  readonly deadlines: Deadlines;
}

/** A method whose calls may come without grpc-js. */
export interface DirectMethod {
  readonly path: string;
  /** Whether grpc-js answers it too: a call with anything out of the ordinary is left to it. */
  readonly hasFallback: boolean;
  begin(stream: ServerHttp2Stream, head: CallHead, gate: CallGate): DirectCall;
}

/** A call that has begun, as those see it who judge it. */
export interface DirectCall extends GatedCall, IncomingCall {
  caller: Caller | undefined;
  /** Takes the message, and has it answered. */
  proceed(): void;
}

/** How a method is called and what answers it. */
interface Method<Request, Response> {
  readonly path: string;
  readonly request: MessageDecoder<Request>;
  readonly response: MessageCodec<Response>;
  readonly handler: UnaryHandler<Request, Response>;
}

/** A method for calls that come without grpc-js. */
export function directMethod<Request, Response>(
  { path }: { readonly path: string },
  request: MessageDecoder<Request>,
  response: MessageCodec<Response>,
  handler: UnaryHandler<Request, Response>,
): DirectMethod {
  const method = { path, request, response, handler };
  const begin: DirectMethod['begin'] = (stream, head, gate) => new UnaryExchange(stream, head, gate, method);
  return { path, hasFallback: true, begin };
}

/** Nobody who calls by gRPC asks for the date. Node adds `endStream` where it is missing, which takes longer than the rest. */
const beforeMessage = { endStream: false, waitForTrailers: true, sendDate: false };
const okTrailers = statusTrailers(status.OK, 'OK');
const noMessage = new UndecodableRequest('there is none');
const incomplete = () =>
  new RaftctlError('E_CONN_TIMEOUT', 'the message was not complete at the deadline of the call', { retryable: true });

/** Tells the caller how his call has ended, and nothing else. What he still sends is read and thrown away. */
export function answerWithStatus(
  stream: ServerHttp2Stream,
  { code = status.UNKNOWN, details = '', metadata }: Partial<Refusal>,
): void {
  stream.resume();
  if (hasGone(stream)) return;
  const trailers = { ...statusTrailers(code, details), ...metadata?.toHttp2Headers() };
  stream.respond({ ...answerHeaders, ...trailers }, { endStream: true });
}

/** Who has reset the stream is told nothing more. Node says `end` of what came before the reset, and throws where such a stream is answered. */
function hasGone({ closed, destroyed }: ServerHttp2Stream): boolean {
  return closed || destroyed;
}

/** One message each way on a stream of HTTP/2, as gRPC writes them down (PROTOCOL-HTTP2.md). */
class UnaryExchange<Request, Response> implements DirectCall, UnaryCall<Request> {
  request: Request | UndecodableRequest = noMessage;
  caller: Caller | undefined;
  readonly #received = new MessageReader((length) => this.#admit(length));
  #message: Buffer | undefined;
  #isOver = false;
  /** Ends the call where its deadline comes before its message is complete. */
  #impatience: Deadline | undefined;
  #onCancelled: (() => void) | undefined;

  constructor(
    private readonly stream: ServerHttp2Stream,
    private readonly head: CallHead,
    private readonly gate: CallGate,
    private readonly method: Method<Request, Response>,
  ) {
    // `close` follows, and says all that there is to do.
    stream.on('error', () => {});
    stream.on('close', () => this.#close());
  }

  get metadata(): IncomingCall['metadata'] {
    return this.head.metadata;
  }

  getPeer(): string {
    return this.head.from;
  }

  getAuthContext(): AuthContext {
    return this.head.authContext;
  }

  getDeadline(): number {
    return Date.now() + this.head.deadlineMs - performance.now();
  }

  getPath(): string {
    return this.method.path;
  }

  on(_: 'cancelled', listener: () => void): void {
    this.#onCancelled = listener;
  }

  off(): void {
    this.#onCancelled = undefined;
  }

  proceed(): void {
    this.gate.awaitMessage(this);
    const { deadlineMs, deadlines } = this.head;
    const onPassed = () => this.sendStatus(toStatus(incomplete()));
    this.#impatience = deadlines.set(patienceMs(deadlineMs - performance.now()), onPassed);
    this.stream.on('data', (chunk: Buffer) => this.#take(chunk));
    this.stream.on('end', () => this.#arrive());
  }

  sendStatus(refusal: Partial<Refusal>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#received.clear();
    this.head.deadlines.meet(this.#impatience);
    this.gate.leave(this);
    answerWithStatus(this.stream, refusal);
  }

  /** Refuses as soon as it can be seen: who sends too much may never come to an end. */
  #take(chunk: Buffer): void {
    if (this.#isOver) return;
    this.#received.push(chunk);
    this.#message ??= this.#received.next();
    if (this.#message && !this.#received.isEmpty) this.#refuseShape();
  }

  #admit(length: number): void {
    if (length <= this.head.messageBytesMax) return;
    const details = `Received message larger than max (${length} vs ${this.head.messageBytesMax})`;
    this.sendStatus({ code: status.RESOURCE_EXHAUSTED, details });
  }

  #refuseShape(): void {
    this.sendStatus({ code: status.UNIMPLEMENTED, details: 'the call must carry one whole message' });
  }

  #arrive(): void {
    if (this.#isOver) return;
    this.head.deadlines.meet(this.#impatience);
    this.gate.hasArrived(this);
    this.gate.work();
    if (!this.#message) {
      this.#refuseShape();
      return;
    }
    this.request = decodeRequest((bytes) => decode(this.method.request, bytes), this.#message);
    this.#message = undefined;
    this.method.handler(this, this.#respond);
  }

  readonly #respond: sendUnaryData<Response> = (error, response) => {
    if (error) this.sendStatus(error);
    else if (response) this.head.pace.take(() => this.#answer(response));
  };

  #answer(response: Response): void {
    if (this.#isOver || hasGone(this.stream)) return;
    let message: Uint8Array;
    try {
      message = encode(this.method.response, response);
    } catch (thrown) {
      const reason = `the answer cannot be encoded: ${messageOf(thrown)}`;
      this.sendStatus(toStatus(new RaftctlError('E_INTERNAL', reason, { changed: 'unknown' })));
      return;
    }
    this.#send(message);
  }

  #send(message: Uint8Array): void {
    const { stream, gate } = this;
    if (message.length > this.head.messageBytesMax) {
      const details = `Sent message larger than max (${message.length} vs. ${this.head.messageBytesMax})`;
      this.sendStatus({ code: status.RESOURCE_EXHAUSTED, details });
      return;
    }
    this.#isOver = true;
    gate.isAnswered(this);
    const bytes = withMessagePrefix(message);
    stream.respond(answerHeaders, beforeMessage);
    // The caller has taken the answer.
    stream.on('wantTrailers', () => {
      if (!hasGone(this.stream)) stream.sendTrailers(okTrailers);
      gate.leave(this);
    });
    stream.end(bytes);
  }

  #close(): void {
    this.head.deadlines.meet(this.#impatience);
    this.gate.leave(this);
    this.#isOver = true;
    this.#onCancelled?.();
  }
}
