import type { Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { TLSSocket } from 'node:tls';
import { AnswerPace } from './answer-pace.js';
import { type AuthorizationOptions, judge, refuse } from './callers/authorization.js';
import type { AuthContext } from './callers/callers.js';
import { Deadlines } from './deadlines.js';
import type { CallGate, CallHead, DirectMethod } from './direct-call.js';

/** What direct calls need of the rest. */
export interface DirectCallsOptions {
  readonly methods: readonly DirectMethod[];
  readonly gate: CallGate;
  readonly authorization: AuthorizationOptions;
  /** Of one message, in bytes, both ways. */
  readonly messageBytesMax: number;
}

/** What does not change from call to call of one connection. */
interface Connection {
  readonly from: string;
  readonly authContext: AuthContext;
  /** When a call of it last went by way of grpc-js. */
  grpcSawMs: number;
}

/** After the first call of a connection, grpc-js sees one as often as this, in milliseconds: it closes a connection as idle on which it sees none. */
const grpcSeesEveryMs = 60_000;
/** What a caller with more headers, or longer ones, says is left to grpc-js to judge. */
const headersMax = 16;
const headerCharsMax = 1024;

const noMetadata: CallHead['metadata'] = { get: () => [] };
const unitMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/**
 * Answers the unary calls of which there are most straight on HTTP/2: what grpc-js does for a call costs as much as HTTP/2 itself. A call with anything that
 * is out of the ordinary (compression, much metadata, a deadline that is none) is left to grpc-js, so that there is one who knows all of the protocol.
 */
export class DirectCalls {
  readonly #methods: ReadonlyMap<string, DirectMethod>;
  readonly #connections = new WeakMap<Http2Session, Connection>();
  readonly #pace = new AnswerPace();
  readonly #deadlines = new Deadlines();

  constructor(private readonly options: DirectCallsOptions) {
    this.#methods = new Map(options.methods.map((method) => [method.path, method]));
  }

  /**
   * Takes a new stream; false leaves it to grpc-js.
   * @param namesAndValues of the same headers, in turns, as they came
   */
  take(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, namesAndValues: readonly string[]): boolean {
    const method = this.#methods.get(headers[':path'] ?? '');
    if (method === undefined || stream.session === undefined) return false;
    const deadlineMs = deadlineIn(headers);
    const known = this.#connections.get(stream.session);
    const isOrdinary = deadlineMs !== undefined && isPlain(headers) && isSmall(namesAndValues);
    if (method.hasFallback && (!isOrdinary || (known !== undefined && isTurnOfGrpc(known)))) return false;
    const { gate, authorization, messageBytesMax } = this.options;
    const { authorization: token } = headers;
    const metadata =
      token === undefined ? noMetadata : { get: (key: string) => (key === 'authorization' ? [token] : []) };
    const { from, authContext } = known ?? this.#newConnection(stream.session);
    const call = method.begin(
      stream,
      {
        metadata,
        deadlineMs: deadlineMs ?? Number.POSITIVE_INFINITY,
        from,
        authContext,
        messageBytesMax,
        pace: this.#pace,
        deadlines: this.#deadlines,
      },
      gate,
    );
    gate.work(call);
    const { caller, refusal, lateMs } = judge(method.path, call, authorization);
    const tooMuch = gate.enter(call, method.path, caller);
    call.caller = caller;
    if (tooMuch !== undefined) call.sendStatus(tooMuch);
    else if (refusal !== undefined) refuse(call, refusal, lateMs);
    else call.proceed();
    return true;
  }

  #newConnection(session: Http2Session): Connection {
    const { socket } = session;
    const from = `${socket.remoteAddress}:${socket.remotePort}`;
    const connection = { from, authContext: authContextOf(socket), grpcSawMs: Number.NEGATIVE_INFINITY };
    this.#connections.set(session, connection);
    return connection;
  }
}

/** Whether it is time that grpc-js sees a call of a connection. */
function isTurnOfGrpc(connection: Connection): boolean {
  const now = performance.now();
  if (now - connection.grpcSawMs < grpcSeesEveryMs) return false;
  connection.grpcSawMs = now;
  return true;
}

function isPlain(headers: IncomingHttpHeaders): boolean {
  const type = headers['content-type'];
  if (type !== 'application/grpc' && type !== 'application/grpc+proto') return false;
  return (headers['grpc-encoding'] ?? 'identity') === 'identity';
}

function isSmall(namesAndValues: readonly string[]): boolean {
  return namesAndValues.length <= 2 * headersMax && namesAndValues.every((text) => text.length <= headerCharsMax);
}

/** Undefined for what is no deadline. */
function deadlineIn({ 'grpc-timeout': timeout }: IncomingHttpHeaders): number | undefined {
  if (timeout === undefined) return Number.POSITIVE_INFINITY;
  const [, count, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(String(timeout)) ?? [];
  return count === undefined ? undefined : performance.now() + Number(count) * (unitMs[unit] ?? 0);
}

/** As grpc-js has it. */
function authContextOf(socket: Http2Session['socket']): AuthContext {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return {};
  const certificate = socket.getPeerCertificate();
  return certificate.raw
    ? { transportSecurityType: 'ssl', sslPeerCertificate: certificate }
    : { transportSecurityType: 'ssl' };
}
