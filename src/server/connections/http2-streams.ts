import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { type Server, status } from '@grpc/grpc-js';
import { limitTimeout } from '../index.js';

/** A status that has not left after this time is dropped. */
const statusMs = 60_000;
/** Node has no event for a status that has left. */
const statusPollMs = 100;

/**
 * The HTTP/2 servers of grpc-js, from a private field. The version of grpc-js is pinned, and tests fail without the field.
 * @param server its connection injector must exist already
 */
export function http2ServersOf(server: Server): Http2Server[] {
  const servers: Map<Http2Server, unknown> | undefined = Reflect.get(server, 'http2Servers');
  return [...(servers?.keys() ?? [])];
}

/** Adds the checks that grpc-js omits for the HTTP/2 streams under its calls. */
export function superviseStreams(server: Http2Server): void {
  skipUnusableStreams(server);
  server.prependListener('stream', (_, headers) => {
    dropIllegalHeaders(headers);
    const timeout = headers['grpc-timeout'];
    if (typeof timeout === 'string') headers['grpc-timeout'] = limitTimeout(timeout);
  });
  server.on('session', (session) => session.on('stream', superviseStream));
}

/**
 * Node parses the bytes that the listener has peeked at all at once. So a stream may be reset before it is announced,
 * and grpc-js would end the process by answering it.
 */
function skipUnusableStreams(server: Http2Server): void {
  const listeners = server.listeners('stream');
  server.removeAllListeners('stream').on('stream', (announced, headers, flags, rawHeaders) => {
    const stream = announced as ServerHttp2Stream;
    if (stream.closed || stream.destroyed) stream.on('error', () => {}).destroy();
    else if (headers[':method'] !== 'POST') reset(stream, 'the method is not POST');
    else if (hasEncoding(headers)) refuseEncoding(stream);
    else for (const listener of listeners) listener(stream, headers, flags, rawHeaders);
  });
}

/** grpc-js ignores them too, but prints each to stderr. That would let a stranger flood the log, and reveal tokens. */
function dropIllegalHeaders(headers: IncomingHttpHeaders): void {
  for (const name of Object.keys(headers)) {
    if (name.startsWith(':')) continue;
    if (/[^\w.-]/.test(name) || /[^ -~]/.test(String(headers[name]))) delete headers[name];
  }
}

/** Runs after grpc-js has taken the stream. */
function superviseStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
  stream.on('finish', closeIfUnended).on('close', releaseCall);
  if (!hasEncoding(headers)) stream.prependOnceListener('data', refuseCompressed);
}

/**
 * grpc-js keeps a partial request until the caller closes the stream, even after the call has ended. So the stream is
 * closed after its status, with NO_ERROR (RFC 9113 §8.1).
 */
function closeIfUnended(this: ServerHttp2Stream): void {
  if (this.readableEnded || this.destroyed) return;
  const limitMs = performance.now() + statusMs;
  const timer = setInterval(() => {
    if (this.state.localClose || performance.now() > limitMs) this.destroy();
  }, statusPollMs).unref();
  this.on('close', () => clearInterval(timer));
}

function hasEncoding(headers: IncomingHttpHeaders): boolean {
  return (headers['grpc-encoding'] ?? 'identity') !== 'identity';
}

/** grpc-js would unpack all messages of a call at once, outside every limit. */
function refuseEncoding(stream: ServerHttp2Stream): void {
  const headers = {
    'content-type': 'application/grpc',
    'grpc-status': status.UNIMPLEMENTED,
    'grpc-message': 'requests must not be compressed',
    'grpc-accept-encoding': 'identity',
  };
  stream.on('error', () => {}).respond(headers, { endStream: true });
}

/** The first byte of a stream is the compressed flag of its first message. */
function refuseCompressed(this: ServerHttp2Stream, chunk: Buffer): void {
  if (chunk[0] === 0) return;
  // Cancels the call in grpc-js, before its handler gets the message.
  this.emit('close');
  reset(this, 'the message is compressed, but the call names no encoding');
}

/**
 * Resets a stream that breaks the specification "gRPC over HTTP2". Clients report INTERNAL. The reset waits until the
 * packet is parsed, because Node could otherwise free the stream while the parser uses it.
 */
function reset(stream: ServerHttp2Stream, reason: string): void {
  stream.on('error', () => {});
  setImmediate(() => stream.destroy(new Error(reason)));
}

/**
 * A closed stream often stays in memory until the next full garbage collection, and its listeners keep the whole call
 * there too. Without them, the call is collected young, which raises the rate of writes.
 */
function releaseCall(this: ServerHttp2Stream): void {
  // The first step is for speed: without it, Node emits `removeListener` for each listener.
  this.removeAllListeners('removeListener').removeAllListeners();
}
