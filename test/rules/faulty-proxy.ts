/** A proxy for HTTP and gRPC in plain text, which lets one call fail in one way. */

import { once } from 'node:events';
import { createServer as createHttpServer, request as httpRequest } from 'node:http';
import { connect, createServer as createHttp2Server, type IncomingHttpHeaders } from 'node:http2';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { buffer } from 'node:stream/consumers';

/** The words of a server that refuses a call. */
export const WORDS = 'the proxy says no';

export interface Fault {
  /** The path of the call, without its query. */
  readonly path: string;
  /** A function changes the answer's JSON. `empty` is a message of gRPC without fields. */
  readonly failure: 'reset' | 'silent' | 'garbage' | 'empty' | 403 | 429 | 500 | ((json: unknown) => unknown);
}

const grpcCodes = { 403: 7, 429: 8, 500: 13 };

/** @param onAnswer gets each answer that passes, with its JSON if it has some */
export async function startProxy(to: string, fault?: Fault, onAnswer = (_path: string, _json?: unknown) => {}) {
  const failureOf = (url = '') => (url.split('?')[0] === fault?.path ? fault?.failure : undefined);
  const ignore = () => {};

  const http = createHttpServer((request, response) => {
    const { url = '', method, headers } = request;
    const failure = failureOf(url);
    if (failure === 'silent') return;
    if (failure === 'reset') return response.destroy();
    if (failure === 'garbage' || failure === 'empty') return response.end(failure === 'empty' ? '' : '<html>');
    if (typeof failure === 'number') return response.writeHead(failure).end(WORDS);
    const forwarded = httpRequest(to + url, { method, headers, agent: false }, async (answer) => {
      const body = String(await buffer(answer).catch(() => ''));
      const json = /^[[{]/.test(body) ? JSON.parse(body) : undefined;
      onAnswer(url.split('?')[0] ?? '', json);
      response.writeHead(answer.statusCode ?? 500).end(failure && json ? JSON.stringify(failure(json)) : body);
    });
    response.on('close', () => forwarded.destroy());
    return request.pipe(forwarded.on('error', () => response.destroy()));
  });

  const grpc = createHttp2Server().on('session', (session) => {
    const upstream = connect(to).on('error', () => session.destroy());
    session.on('close', () => upstream.destroy());
    session.on('stream', (stream, headers) => {
      stream.on('error', ignore);
      const failure = failureOf(headers[':path']);
      const respond = (head: IncomingHttpHeaders, trailers: () => IncomingHttpHeaders) => {
        stream.respond(head, { waitForTrailers: true });
        stream.on('wantTrailers', () => stream.sendTrailers(trailers()));
      };
      const head = { 'content-type': 'application/grpc' };
      if (failure === 'silent' || upstream.destroyed) return;
      if (failure === 'reset') return stream.close(2);
      if (typeof failure === 'number') {
        return stream.respond(
          { ...head, 'grpc-status': grpcCodes[failure], 'grpc-message': WORDS },
          { endStream: true },
        );
      }
      if (failure !== undefined) {
        respond(head, () => ({ 'grpc-status': '0' }));
        return void stream.end(Buffer.from(failure === 'empty' ? [0, 0, 0, 0, 0] : [0, 0, 0, 0, 2, 0xff, 0xff]));
      }
      let trailers: IncomingHttpHeaders = {};
      const forwarded = stream.pipe(upstream.request(headers).on('error', () => stream.close(2)));
      stream.on('close', () => forwarded.close());
      forwarded.on('trailers', (received) => (trailers = received));
      forwarded.on('response', (received) => {
        onAnswer(headers[':path'] ?? '');
        if (stream.closed) return;
        if ('grpc-status' in received) return stream.respond(received, { endStream: true });
        respond(received, () => trailers);
        forwarded.pipe(stream);
      });
    });
  });

  // etcd serves both protocols at one port.
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on('error', ignore));
    socket.once('data', (first) => {
      const [outer, inner] = duplexPair();
      (String(first).startsWith('PRI *') ? grpc : http).emit('connection', inner.on('error', ignore));
      inner.on('close', () => socket.destroy());
      socket.on('close', () => inner.destroy());
      outer.on('error', ignore).write(first);
      socket.pipe(outer).pipe(socket);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
