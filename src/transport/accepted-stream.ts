import { Metadata, type ServerDuplexStream, status } from '@grpc/grpc-js';
import { incarnationKey, PeerStream } from './peer-stream.js';
import type { ShownCertificate } from './shown-certificate.js';

/** The server side of a `Connect` call. Its messages are encoded frames. */
export type ConnectCall = ServerDuplexStream<Buffer, Buffer>;

/** A stream that a peer dialled. */
export class AcceptedStream extends PeerStream {
  readonly dialled = false;

  /** @param certificate of the peer; undefined without TLS */
  constructor(
    call: ConnectCall,
    unsentBytesMax: number,
    readonly certificate: ShownCertificate | undefined,
  ) {
    super(call, unsentBytesMax);
    call.on('data', (message: Buffer) => this.take(message));
    call.on('end', () => {
      this.closed(status.OK, '');
      call.end();
    });
    call.on('close', () => this.closed(status.CANCELLED, ''));
  }

  protected breakOff(code: status, details: string, incarnation?: number): void {
    const metadata = new Metadata();
    if (incarnation !== undefined) metadata.set(incarnationKey, String(incarnation));
    this.stream.emit('error', { code, details: details.toWellFormed(), metadata });
  }
}
