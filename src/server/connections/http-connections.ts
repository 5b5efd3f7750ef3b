import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { PacedStream, type Pacer } from './paced-stream.js';

export const defaultHttpLimits = {
  /** Time for the headers of the first request, and of each later one. */
  firstRequestMs: 10_000,
  idleMs: 5 * 60_000,
  /** Admission refuses a slow call sooner, with a reason. */
  bodyMs: 35_000,
  /** The body of a refused request is read up to this size, because many clients read only after they have sent all. */
  bodyBytesMax: 8 * 1024 * 1024,
};

/** A smaller piece of a body counts as this large, because each piece takes time and memory. */
const chunkBytesMin = 512;
/** TCP probes find a watcher whose machine has gone. */
const keepAliveMs = 30_000;

/** @param socket the caller's socket. `request.socket` is only a stream, without addresses or a certificate. */
export type HttpHandler = (request: IncomingMessage, response: ServerResponse, socket: Socket) => void;

interface Connection {
  readonly socket: Socket;
  /** Responses that have not left yet, oldest first. */
  readonly open: Set<ServerResponse>;
  timer?: NodeJS.Timeout;
}

/**
 * The HTTP/1.1 connections of a node's port. They need their own timers, because Node enforces timeouts only for a
 * server that listens.
 */
export class HttpConnections {
  readonly #server = createServer({ maxHeaderSize: 8 * 1024, keepAliveTimeout: 0, requireHostHeader: false });
  readonly #connections = new Map<Duplex, Connection>();
  #isDraining = false;

  constructor(
    private readonly handle: HttpHandler,
    private readonly pacer: Pacer,
    private readonly limits = defaultHttpLimits,
  ) {
    // Node would answer an unknown `Expect` itself, outside all limits.
    for (const event of ['request', 'checkExpectation']) this.#server.on(event, this.#onRequest);
  }

  add(socket: Socket): void {
    const connection: Connection = { socket, open: new Set() };
    const stream = new PacedStream(socket.setKeepAlive(true, keepAliveMs), this.pacer);
    this.#connections.set(stream, connection);
    socket.once('close', () => {
      clearTimeout(connection.timer);
      this.#connections.delete(stream);
    });
    closeAfter(this.limits.firstRequestMs, connection);
    this.#server.emit('connection', stream);
  }

  /** Closes idle connections now, and the others after their responses. */
  drain(): void {
    this.#isDraining = true;
    for (const { socket, open } of this.#connections.values()) {
      if (open.size === 0) socket.destroy();
      for (const response of open) if (!response.headersSent) response.setHeader('connection', 'close');
    }
  }

  readonly #onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    const connection = this.#connections.get(request.socket);
    if (connection === undefined || connection.socket.destroyed || isPipelining(connection)) {
      request.socket.destroy();
      return;
    }
    const { socket, open } = connection;
    open.add(response);
    closeAfter(this.limits.bodyMs, connection);
    let bytes = 0;
    request.on('data', (chunk: Buffer) => {
      bytes += Math.max(chunk.length, chunkBytesMin);
      if (bytes > this.limits.bodyBytesMax) request.socket.destroy();
    });
    const onProgress = () => {
      if (!request.complete || [...open].some((other) => !other.req.complete)) return;
      if (open.size === 0 && this.#isDraining) socket.destroySoon();
      else if ([...open].every((other) => other.writableEnded)) closeAfter(this.limits.idleMs, connection);
      // The dispatcher limits the time of a call.
      else clearTimeout(connection.timer);
    };
    request.once('end', onProgress);
    response.once('close', () => {
      open.delete(response);
      onProgress();
    });
    this.handle(request, response, socket);
  };
}

/** A connection has one call at a time. But a client may have its response before Node reports it as sent. */
function isPipelining({ open }: Connection): boolean {
  const [earlier] = open;
  return open.size > 1 || earlier?.writableEnded === false;
}

function closeAfter(timeoutMs: number, connection: Connection): void {
  const { socket } = connection;
  clearTimeout(connection.timer);
  if (!socket.destroyed) connection.timer = setTimeout(() => socket.destroy(), timeoutMs).unref();
}
