import type { Http2Server, ServerHttp2Session } from 'node:http2';
import { FlowWindow, type WindowLimits, windowSampleMs } from '../../transport/index.js';
import { monotonicClock } from '../host.js';
import { nameOf } from './read-pacer.js';

/** Open calls on a new connection. HTTP/2 refuses further ones before they cost anything. */
export const strangerStreamsMax = 16;
/** Open calls on a connection after its first authenticated call. */
export const streamsPerConnectionMax = 128;
/** After its first watch, keep-alive or wait for a lock. These may never end, so a client at the limit would wait for ever. */
export const lastingStreamsMax = 8192;

/**
 * Lets authenticated connections have more bytes and calls in flight.
 *
 * A grpc-js server has no option for its receive window, which stays at 64 KiB. That costs a third of the rate of
 * proposal streams and snapshots. So this class sets the window on the HTTP/2 sessions themselves.
 */
export class ReceiveWindows {
  /** Sessions that are not widened yet, by the HOST:PORT of the remote end. */
  readonly #narrow = new Map<string, ServerHttp2Session>();
  /** Widened sessions that still have the limit `streamsPerConnectionMax`. */
  readonly #limited = new Map<string, ServerHttp2Session>();
  readonly #widened = new Map<string, FlowWindow>();
  #sampler: NodeJS.Timeout | undefined;

  constructor(servers: readonly Http2Server[]) {
    for (const server of servers) server.on('session', (session) => this.#add(session));
  }

  /** Lets the window of a connection follow its line. Only the first call has an effect. */
  widen(from: string, limits: WindowLimits): void {
    const session = this.#narrow.get(from);
    if (session === undefined || session.closed || session.destroyed) return;
    this.#narrow.delete(from);
    const window = new FlowWindow(session, limits);
    session.settings({ maxConcurrentStreams: streamsPerConnectionMax });
    this.#limited.set(from, session);
    this.#widened.set(from, window);
    session.once('close', () => {
      if (this.#widened.get(from) === window) this.#widened.delete(from);
    });
    this.#sampler ??= setInterval(() => this.#adjustAll(), windowSampleMs).unref();
  }

  windowOf(from: string): FlowWindow | undefined {
    return this.#widened.get(from);
  }

  /** Leaves it to the node's limits how many calls a widened connection has. Those refuse a call with an error. */
  allowLastingStreams(from: string): void {
    const session = this.#limited.get(from);
    this.#limited.delete(from);
    if (session?.closed === false && !session.destroyed) session.settings({ maxConcurrentStreams: lastingStreamsMax });
  }

  #adjustAll(): void {
    const nowMs = monotonicClock();
    for (const window of this.#widened.values()) window.adjust(nowMs);
    if (this.#widened.size > 0) return;
    clearInterval(this.#sampler);
    this.#sampler = undefined;
  }

  #add(session: ServerHttp2Session): void {
    const from = nameOf(session.socket);
    this.#narrow.set(from, session);
    session.once('close', () => {
      if (this.#narrow.get(from) === session) this.#narrow.delete(from);
      if (this.#limited.get(from) === session) this.#limited.delete(from);
    });
  }
}
