import { status } from '@grpc/grpc-js';
import { MessageReader } from '../wire/index.js';
import { DialledCall } from './dialled-call.js';
import { connectPath } from './frame-codec.js';
import { PeerStream } from './peer-stream.js';
import type { PeerTls } from './peer-tls.js';
import { StatusError } from './status-error.js';
import { FRAME_BYTES_MAX } from './transport-config.js';

/** A stream that this node dialled. */
export class DialledStream extends PeerStream {
  readonly dialled = true;
  private readonly reader = new MessageReader(checkPrefix);

  private constructor(
    private readonly call: DialledCall,
    unsentBytesMax: number,
  ) {
    super(call.stream, unsentBytesMax);
    call.stream.on('data', (chunk: Buffer) => this.read(chunk));
    call.onEnded(({ code, details, incarnation }) => this.closed(code, details, incarnation));
  }

  /**
   * Opens a stream to HOST:PORT; a failure shows as its end. That a peer is frozen is noticed by the pings on the stream (`Pulse`).
   * @throws RaftctlError E_USAGE for an address that is none
   */
  static to(address: string, tls: PeerTls | undefined, unsentBytesMax: number): DialledStream {
    return new DialledStream(new DialledCall(address, tls, connectPath), unsentBytesMax);
  }

  private read(chunk: Buffer): void {
    if (!this.isOpen) return;
    this.reader.push(chunk);
    try {
      for (let message = this.reader.next(); message !== undefined; message = this.reader.next()) this.take(message);
    } catch (thrown) {
      if (!(thrown instanceof StatusError)) throw thrown;
      this.fail(thrown.code, thrown.details);
    }
  }

  protected breakOff(): void {
    this.call.hangUp();
  }
}

/** @throws StatusError for a frame that is not taken */
function checkPrefix(length: number, isCompressed: boolean): void {
  if (isCompressed) throw new StatusError(status.UNIMPLEMENTED, 'messages of peers are not compressed');
  if (length <= FRAME_BYTES_MAX) return;
  const details = `a frame of ${length} bytes is larger than the ${FRAME_BYTES_MAX} that are taken`;
  throw new StatusError(status.RESOURCE_EXHAUSTED, details);
}
