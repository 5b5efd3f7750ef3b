import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { Metadata, type MethodDefinition, status } from '@grpc/grpc-js';
import type { Logger } from '../../../base/logger.js';
import { permissionOf } from '../../../base/permissions.js';
import { messagesOf } from '../../calls/bursts.js';
import { callerError, type Status, toStatus } from '../../calls/error-status.js';

/** Limits of a body. Admission cannot shed the incomplete body of a stream, so that limit is low. */
export const bodyBytesMax = { open: 1024, stream: 64 * 1024, unary: 4 * 1024 * 1024 };
const sliceBytes = 256 * 1024;

/** The conversion and its schema are loaded on first use, because most nodes never get JSON. */
const loadJson = () => import('./json.js');

const metadataOfHeader = Object.entries({
  authorization: 'authorization',
  'grpc-metadata-token': 'token',
  'grpc-metadata-hasleader': 'hasleader',
});

/** The HTTP status of each gRPC code, from OK to UNAUTHENTICATED. Source: `google/rpc/code.proto`. */
const httpStatuses = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

/** Ends a response with an error. Clients that are older than etcd 3.6, such as Patroni 3, read only `error`. */
export function sendError(response: ServerResponse, { code, details }: Status): void {
  response.statusCode = httpStatuses[code] ?? 500;
  response.end(JSON.stringify({ error: details, code, message: details }));
}

/**
 * An HTTP request that behaves like a call of grpc-js, so that the dispatcher cannot tell them apart.
 * As in etcd, a stream is half-duplex: its requests are all in the body, and the responses follow.
 */
export class HttpCall extends Duplex {
  readonly metadata = new Metadata();
  cancelled = false;
  readonly #peer: string;
  #failure: Status | undefined;
  /** The body so far; undefined when it is no longer needed. */
  #chunks: Buffer[] | undefined = [];

  /** @param deadlineMs Unix milliseconds; infinite without a deadline */
  constructor(
    private readonly method: MethodDefinition<unknown, unknown>,
    private readonly request: IncomingMessage,
    private readonly response: ServerResponse,
    private readonly socket: Socket,
    private readonly deadlineMs: number,
    private readonly logger: Logger,
  ) {
    super({ objectMode: true });
    this.#peer = `${socket.remoteAddress}:${socket.remotePort}`;
    for (const [header, key] of metadataOfHeader) {
      // Metadata throws on other characters.
      for (const value of request.headersDistinct[header] ?? []) this.metadata.add(key, value.replace(/[^ -~]/g, '?'));
    }
    this.on('error', this.respond);
    const onClose = () => {
      if (this.cancelled) return;
      socket.off('close', onClose);
      this.cancelled = true;
      this.#chunks = undefined;
      this.emit('cancelled');
      this.destroy();
    };
    response.once('close', onClose);
    // A response that waits for an earlier one does not close with its socket.
    socket.once('close', onClose);
    this.#readBody();
  }

  getPath(): string {
    return this.method.path;
  }

  getPeer(): string {
    return this.#peer;
  }

  getDeadline(): number {
    return this.deadlineMs;
  }

  getAuthContext() {
    const { socket } = this;
    const certificate = socket instanceof TLSSocket && socket.authorized ? socket.getPeerCertificate() : undefined;
    // A resumed session counts as authorized even without a certificate.
    return certificate?.raw === undefined ? {} : { sslPeerCertificate: certificate };
  }

  /** Ends the call with a failure, or with its only response. */
  readonly respond = (failure: object | null, message?: unknown): void => {
    if (this.writableEnded || this.destroyed) return;
    this.#chunks = undefined;
    if (failure !== null) this.#failure = failure as Status;
    this.end(message);
  };

  override _read(): void {}

  override _write(written: unknown, _: BufferEncoding, done: () => void): void {
    // Only the encoded messages stay in memory while the caller reads.
    Promise.try((all) => all.map((one) => this.method.responseSerialize(one)), messagesOf(written))
      .then(async (messages) => {
        for (const message of messages) if (!this.cancelled) await this.#send(message);
      })
      .then(done, (thrown) => this.response.destroy(callerError(thrown, this.logger)));
  }

  /**
   * Converts a response in slices, between which the node's loop runs. Buffers count as memory for messages. A message
   * of a stream is one HTTP chunk, because etcd3gw parses each chunk on its own.
   */
  async #send(message: Buffer): Promise<void> {
    const { path, responseStream } = this.method;
    const write = (bytes: Buffer) => new Promise((resolve) => this.response.write(bytes, resolve));
    const { responseToJson } = await loadJson();
    const slices: Buffer[] = [];
    let text = responseStream ? '{"result":' : '';
    for (const piece of responseToJson(path, message)) {
      text += piece;
      if (text.length < sliceBytes) continue;
      if (responseStream) slices.push(Buffer.from(text));
      else await write(Buffer.from(text));
      await nextTurn();
      if (this.cancelled) return;
      text = '';
    }
    if (responseStream) await write(Buffer.concat([...slices.splice(0), Buffer.from(`${text}}\n`)]));
    else this.response.end(Buffer.from(text));
  }

  override _final(done: () => void): void {
    const { response } = this;
    if (this.#failure === undefined) response.end();
    else if (!this.method.responseStream) sendError(response, this.#failure);
    else {
      const { code, details: message } = this.#failure;
      response.statusCode = httpStatuses[code] ?? 500;
      const beforeEtcd36 = {
        grpc_code: code,
        http_code: response.statusCode,
        http_status: STATUS_CODES[response.statusCode],
      };
      const error = { code, message, ...beforeEtcd36 };
      response.end(`${JSON.stringify({ error })}\n`);
    }
    done();
  }

  #readBody(): void {
    const { path, requestStream } = this.method;
    const bytesMax = bodyBytesMax[permissionOf(path) === 'anyone' ? 'open' : requestStream ? 'stream' : 'unary'];
    let bytes = 0;
    this.request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= bytesMax) this.#chunks?.push(chunk);
      else this.respond({ code: status.RESOURCE_EXHAUSTED, details: `the body is larger than ${bytesMax} bytes` });
    });
    this.request.on('end', async () => {
      try {
        const { requestsFromJson } = await loadJson();
        if (this.#chunks === undefined) return;
        const body = Buffer.concat(this.#chunks.splice(0)).toString().trim();
        const messages = requestsFromJson(path, body || (requestStream ? '' : '{}'));
        for (const message of requestStream ? messages : messages.slice(0, 1)) this.push(message);
        this.push(null);
      } catch (thrown) {
        this.respond(toStatus(callerError(thrown, this.logger)));
      }
    });
  }
}
