import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { FlowWindow, type WindowLimits, windowSampleMs } from '../../transport/index.js';
import { monotonicClock } from '../host.js';
import { nameOf } from './read-pacer.js';

/** Open calls on a new connection. HTTP/2 refuses further ones before they cost anything. */
export const strangerStreamsMax = 16;
/** Open calls on a connection after its first authenticated call. */
export const streamsPerConnectionMax = 128;
/** After its first watch or keep-alive. These never end, so a client at the limit would wait for ever. */
const lastingStreamsMax = 8192;

/**
 * Lets authenticated connections have more bytes and calls in flight.
 *
 * A grpc-js server has no option for its receive window, which stays at 64 KiB. That costs a third of the rate of
 * proposal streams and snapshots. So this class reads one private field to learn of new HTTP/2 sessions. If the field
 * is missing, all connections keep the limits of new ones, and the functions below do not run.
 */
export class ReceiveWindows {
  /** Sessions that are not widened yet, by the HOST:PORT of the remote end. */
  readonly #narrow = new Map<string, ServerHttp2Session>();
  /** Widened sessions that still have the limit `streamsPerConnectionMax`. */
  readonly #limited = new Map<string, ServerHttp2Session>();
  readonly #widened = new Set<FlowWindow>();
  #sampler: NodeJS.Timeout | undefined;

  /** @param server its connection injector must exist already */
  constructor(server: Server) {
    const servers: Map<Http2Server, unknown> | undefined = Reflect.get(server, 'http2Servers');
    for (const http2Server of servers?.keys() ?? []) {
      http2Server.on('session', (session) => this.#add(session));
      skipClosedStreams(http2Server);
    }
  }

  /** Lets the window of a connection follow its line. Only the first call has an effect. */
  widen(from: string, limits: WindowLimits): void {
    const session = this.#narrow.get(from);
    if (session === undefined || session.closed || session.destroyed) return;
    this.#narrow.delete(from);
    const window = new FlowWindow(session, limits);
    session.settings({ maxConcurrentStreams: streamsPerConnectionMax });
    this.#limited.set(from, session);
    this.#widened.add(window);
    session.once('close', () => this.#widened.delete(window));
    this.#sampler ??= setInterval(() => this.#adjustAll(), windowSampleMs).unref();
  }

  /** Leaves it to the node's limits how many calls a widened connection has. Those refuse a call with an error. */
  allowLastingStreams(from: string): void {
    const session = this.#limited.get(from);
    this.#limited.delete(from);
    if (session?.closed === false && !session.destroyed) session.settings({ maxConcurrentStreams: lastingStreamsMax });
  }

  #adjustAll(): void {
    const nowMs = monotonicClock();
    for (const window of this.#widened) window.adjust(nowMs);
    if (this.#widened.size > 0) return;
    clearInterval(this.#sampler);
    this.#sampler = undefined;
  }

  #add(session: ServerHttp2Session): void {
    const from = nameOf(session.socket);
    this.#narrow.set(from, session);
    session.on('stream', superviseStream);
    session.once('close', () => {
      if (this.#narrow.get(from) === session) this.#narrow.delete(from);
      if (this.#limited.get(from) === session) this.#limited.delete(from);
    });
  }
}

/**
 * Node parses the bytes that the listener has peeked at all at once. So a stream may be reset before it is announced,
 * and grpc-js would end the process by answering it.
 */
function skipClosedStreams(server: Http2Server): void {
  const listeners = server.listeners('stream');
  server.removeAllListeners('stream').on('stream', (stream, headers) => {
    if (stream.closed || stream.destroyed) stream.on('error', () => {}).destroy();
    else for (const listener of listeners) listener(stream, headers);
  });
}

/**
 * Adds what grpc-js omits for the HTTP/2 stream under a call. It runs after grpc-js has taken the stream.
 *
 * The gRPC specification ("gRPC over HTTP2") requires POST, and forbids the compressed flag if the call names no
 * encoding. A stream that breaks either rule is reset, which clients report as INTERNAL.
 */
function superviseStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
  stream.on('close', releaseCall);
  if (headers[':method'] !== 'POST') {
    stream.destroy(new Error('the method is not POST'));
  } else if ((headers['grpc-encoding'] ?? 'identity') === 'identity') {
    stream.prependOnceListener('data', refuseCompressed);
  }
}

/** The first byte of a stream is the compressed flag of its first message. */
function refuseCompressed(this: ServerHttp2Stream, chunk: Buffer): void {
  if (chunk[0] !== 0) this.destroy(new Error('the message is compressed, but the call names no encoding'));
}

/**
 * A closed stream often stays in memory until the next full garbage collection, and its listeners keep the whole call
 * there too. Removing them raises the rate of writes by a tenth on Node 20.
 */
function releaseCall(this: ServerHttp2Stream): void {
  this.removeAllListeners();
}
