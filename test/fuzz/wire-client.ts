import { once } from 'node:events';
import { type ClientHttp2Session, connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { errorDetailKey } from '../../src/server/index.js';

/** How a call of raw bytes ended. */
export interface WireEnd {
  /** Undefined if no response headers arrived. */
  readonly httpStatus: number | undefined;
  /** Undefined if the stream was reset first. */
  readonly grpcStatus: number | undefined;
  readonly grpcMessage: string;
  readonly detail: ErrorDetail | undefined;
  readonly answerBytes: number;
  /** The call was still open long after its deadline. */
  readonly hung: boolean;
}

/** A call at the HTTP/2 level. */
export interface WireCall {
  readonly path: string;
  /** Message bodies. Each gets a length prefix, while `raw` is sent unchanged. */
  readonly messages?: readonly Buffer[];
  readonly raw?: Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as `grpc-timeout`. */
  readonly timeoutMs: number;
  /** Cancel after the first response, as a watcher may. */
  readonly hangUpAfterAnswer?: boolean;
  /** Never half-close the stream. */
  readonly neverEnds?: boolean;
}

/** The HTTP/2 code with which gRPC clients cancel a call. */
const cancel = constants.NGHTTP2_CANCEL;

/** Grace period after the deadline, long enough for a busy machine. */
const lateMs = 20_000;

/** A client that sends and receives raw bytes, which a gRPC client would correct or hide. */
export class WireClient {
  private constructor(private readonly session: ClientHttp2Session) {}

  static async connect(address: string): Promise<WireClient> {
    const session = connect(`http://${address}`, { settings: { enablePush: false } });
    session.on('error', () => {});
    await once(session, 'connect');
    return new WireClient(session);
  }

  close(): void {
    this.session.destroy();
  }

  async call(call: WireCall): Promise<WireEnd> {
    const stream = this.session.request({
      ':method': 'POST',
      ':path': call.path,
      'content-type': 'application/grpc',
      te: 'trailers',
      'grpc-timeout': `${call.timeoutMs}m`,
      ...call.headers,
    });
    const seen = { headers: {} as IncomingHttpHeaders, trailers: {} as IncomingHttpHeaders, bytes: 0, isHung: false };
    stream.on('error', () => {});
    const closed = new Promise<void>((resolve) => stream.once('close', () => resolve()));
    stream.on('response', (headers) => {
      seen.headers = headers;
    });
    stream.on('trailers', (trailers) => {
      seen.trailers = trailers;
    });
    stream.on('data', (chunk: Buffer) => {
      seen.bytes += chunk.length;
      if (call.hangUpAfterAnswer === true) stream.close(cancel);
    });
    // The server has finished. Close our half if it is still open.
    stream.on('end', () => {
      if (call.neverEnds === true) stream.close(cancel);
    });
    for (const message of call.messages ?? []) stream.write(framed(message));
    if (call.raw !== undefined) stream.write(call.raw);
    if (call.neverEnds !== true) stream.end();
    const timer = setTimeout(() => {
      seen.isHung = true;
      stream.close(cancel);
    }, call.timeoutMs + lateMs);
    await closed;
    clearTimeout(timer);
    const httpStatus = seen.headers[':status'];
    const status = seen.trailers['grpc-status'] ?? seen.headers['grpc-status'];
    return {
      httpStatus: httpStatus === undefined ? undefined : Number(httpStatus),
      grpcStatus: status === undefined ? undefined : Number(status),
      grpcMessage: decodeURIComponent(String(seen.trailers['grpc-message'] ?? seen.headers['grpc-message'] ?? '')),
      detail: detailIn(seen.trailers) ?? detailIn(seen.headers),
      answerBytes: seen.bytes,
      hung: seen.isHung,
    };
  }
}

/** Adds the gRPC prefix: compression flag and length. */
export function framed(message: Buffer, isCompressed = false): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt8(isCompressed ? 1 : 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function detailIn(headers: IncomingHttpHeaders): ErrorDetail | undefined {
  const encoded = headers[errorDetailKey];
  return typeof encoded === 'string' ? ErrorDetail.decode(Buffer.from(encoded, 'base64')) : undefined;
}
