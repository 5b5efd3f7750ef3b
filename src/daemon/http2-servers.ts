import { EventEmitter } from 'node:events';
import type { Http2Session, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { TransportServiceService } from '../gen/raftctl/v1/transport.js';
import { SNAPSHOT_WINDOW_BYTES } from '../transport/index.js';
import { nameOf } from './connections/read-pacer.js';

/** Takes a new stream of HTTP/2, or leaves it with false. */
export type StreamTaker = (
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  namesAndValues: readonly string[],
) => boolean;
/** What the servers of Node say with a new stream. */
type StreamEvent = [ServerHttp2Stream, IncomingHttpHeaders, flags: number, namesAndValues: readonly string[]];

/**
 * Offers each new stream of a server to `take` before grpc-js sees it. There is no public way to the HTTP/2 servers of grpc-js; on a version without
 * this one, all streams go to grpc-js as ever, and a test fails.
 * @param server with all its injectors
 */
export function splitStreams(server: Server, take: StreamTaker): void {
  for (const http2Server of http2ServersOf(server)) {
    const listeners = http2Server.listeners('stream');
    http2Server.removeAllListeners('stream');
    http2Server.on('stream', (...told: StreamEvent) => {
      const [stream, headers, , namesAndValues] = told;
      if (take(stream, headers, namesAndValues)) return;
      for (const listener of listeners) Reflect.apply(listener, http2Server, told);
    });
  }
}

/**
 * Lets callers have so many bytes under way. A server of grpc-js takes no notice of `grpc-node.flow_control_window`, which is for who dials: a
 * message of more than 64 KiB would wait on its way for this process to have read the first part of it.
 */
export function widenWindows(server: Server, bytes: number): void {
  for (const http2Server of http2ServersOf(server)) {
    http2Server.on('session', (session: ServerHttp2Session) => {
      session.settings({ initialWindowSize: bytes });
      session.setLocalWindowSize(bytes);
    });
  }
}

/**
 * Lets connections have few calls open at first. HTTP/2 refuses the others before they cost anything, so that a crowd of new connections holds up nobody for
 * long.
 */
export class StreamLimits {
  /** Connections with few calls, by HOST:PORT of their other end. */
  readonly #narrow = new Map<string, ServerHttp2Session>();

  /** @param streamsMax calls that a connection may have open later */
  constructor(private readonly streamsMax: number) {}

  watch(server: Server): void {
    for (const http2Server of http2ServersOf(server)) {
      http2Server.on('session', (session: ServerHttp2Session) => {
        const name = nameOf(session.socket);
        this.#narrow.set(name, session);
        session.once('close', () => {
          if (this.#narrow.get(name) === session) this.#narrow.delete(name);
        });
      });
    }
  }

  /** A connection may have more from now on. @param name HOST:PORT of its other end */
  widen(name: string): void {
    const session = this.#narrow.get(name);
    if (session === undefined) return;
    this.#narrow.delete(name);
    if (!session.closed && !session.destroyed) session.settings({ maxConcurrentStreams: this.streamsMax });
  }
}

/** Streams that a connection opens before its tables are made anew, however few it has. */
const openedMin = 64;

/**
 * Keeps the streams of each connection from outliving their calls, as `RenewedMap` does it for calls: Node has the open ones in a map and a set, of which V8 keeps
 * all former tables. There is no public way to them; on a version without this one, nothing is done, and a test fails.
 */
export function renewStreamTables(server: Server): void {
  for (const http2Server of http2ServersOf(server)) {
    http2Server.on('session', (session: ServerHttp2Session) => {
      const state = streamStateOf(session);
      if (state === undefined) return;
      let opened = 0;
      session.on('stream', () => {
        if (++opened <= openedMin + 2 * state.streams.size) return;
        opened = 0;
        const { streams, pendingStreams } = state;
        state.streams = new Map();
        streams.forEach((stream, id) => {
          state.streams.set(id, stream);
        });
        state.pendingStreams = new Set();
        pendingStreams.forEach((stream) => {
          state.pendingStreams.add(stream);
        });
      });
    });
  }
}

function http2ServersOf(server: Server): EventEmitter[] {
  const http2Servers: unknown = Reflect.get(server, 'http2Servers');
  if (!(http2Servers instanceof Map)) return [];
  return [...http2Servers.keys()].filter((http2Server) => http2Server instanceof EventEmitter);
}

/** What Node notes of the streams of a connection. They are no instances of `Map` and `Set`, and cannot be iterated over. */
interface StreamState {
  streams: Map<number, unknown>;
  pendingStreams: Set<unknown>;
}

function streamStateOf(session: ServerHttp2Session): StreamState | undefined {
  for (const symbol of Object.getOwnPropertySymbols(session)) {
    const value: unknown = Reflect.get(session, symbol);
    if (isStreamState(value)) return value;
  }
  return undefined;
}

function isStreamState(value: unknown): value is StreamState {
  return typeof value === 'object' && value !== null && 'streams' in value && 'pendingStreams' in value;
}

/** Connections that know it: one that is told again and again, and does not answer, would end in an error. */
const widened = new WeakSet<Http2Session>();

/**
 * Lets more of a snapshot be under way than HTTP/2 does by itself. grpc-js has no option for what its servers take, which stays at 64 KiB: where both nodes
 * are busy, that is what arrives in a turn of their event loops. A snapshot has a connection of its own, so that nothing waits behind it.
 */
export function widenSnapshotWindow({ session }: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
  if (headers[':path'] !== TransportServiceService.sendSnapshot.path || session === undefined) return;
  if (session.destroyed || widened.has(session)) return;
  widened.add(session);
  session.setLocalWindowSize(SNAPSHOT_WINDOW_BYTES);
  session.settings({ initialWindowSize: SNAPSHOT_WINDOW_BYTES });
}
