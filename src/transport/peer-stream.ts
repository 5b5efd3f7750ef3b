import type { Readable, Writable } from 'node:stream';
import { status } from '@grpc/grpc-js';
import { deferred } from '../base/deferred.js';
import { decodeFrame, encodeFrame, type Frame } from './frame-codec.js';
import { describeStatus } from './link-error.js';

/** What a stream tells whoever holds it. */
export interface StreamListener {
  onFrame(frame: Frame): void;
  /** There is room again after `canWrite` was false. */
  onWritable(): void;
  /**
   * It is over, and not by this side. Called once at most, and never after `end` or `abort`.
   * @param incarnation of the side that refused this one, where it says so
   */
  onClosed(reason: string, code: status, incarnation?: number): void;
}

/** Key of the trailing metadata by which a node tells whom it refuses which incarnation of the cluster it is of. */
export const incarnationKey = 'raftctl-incarnation';

/**
 * One gRPC stream between two nodes, the same for both sides but for how it begins and ends.
 * Holds the caller to what fits: HTTP/2 would buffer without end.
 * A frame that cannot be decoded ends the stream with INVALID_ARGUMENT.
 */
export abstract class PeerStream {
  /** Whether this node dialled it. */
  abstract readonly dialled: boolean;
  private listener: StreamListener | undefined;
  private open = true;
  private unsentBytes = 0;
  /** Somebody was told that there is no room. */
  private awaited = false;
  /** Resolves when nothing more happens on the stream, whoever ended it. */
  private readonly over = deferred<void>();

  protected constructor(
    protected readonly stream: Readable & Writable,
    private readonly unsentBytesMax: number,
  ) {
    stream.on('close', () => this.over.resolve());
  }

  /** Ends it at once; the other side is told why where it dialled. */
  protected abstract breakOff(code: status, details: string, incarnation?: number): void;

  /** False once it is over, or ended by this side. */
  get isOpen(): boolean {
    return this.open;
  }

  /** Says who is told from now on. */
  listen(listener: StreamListener): void {
    this.listener = listener;
  }

  /** Whether another frame may be written now; where not, `onWritable` follows. */
  canWrite(): boolean {
    const room = this.open && this.unsentBytes < this.unsentBytesMax;
    if (!room) this.awaited = true;
    return room;
  }

  write(frame: Frame): void {
    if (!this.open) return;
    const bytes = encodeFrame(frame);
    this.unsentBytes += bytes.length;
    this.stream.write(bytes, () => {
      this.unsentBytes -= bytes.length;
      this.wake();
    });
  }

  /** Stops reading: no `onFrame` until `resume`. */
  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  /** Ends it once all that was written is sent, at the latest after `graceMs`. Resolves when it is over. */
  async end(graceMs: number): Promise<void> {
    if (!this.open) return;
    this.open = false;
    this.stream.end();
    const patience = deferred<void>();
    const timer = setTimeout(() => {
      this.breakOff(status.ABORTED, 'ended');
      patience.resolve();
    }, graceMs);
    await Promise.race([this.over.promise, patience.promise]);
    clearTimeout(timer);
  }

  /**
   * Ends it at once; the other side is told why where it dialled.
   * @param incarnation of this node, where that is why
   */
  abort(code: status, details: string, incarnation?: number): void {
    if (!this.open) return;
    this.open = false;
    this.breakOff(code, details, incarnation);
    // What still comes is thrown away, so that the end of it is seen.
    this.stream.resume();
  }

  /** Ends it for what the other side did, and says so to both sides. */
  fail(code: status, details: string): void {
    if (!this.open) return;
    this.abort(code, details);
    this.listener?.onClosed(details, code);
  }

  /** The other side has ended it, or it broke. */
  protected closed(code: status, details: string, incarnation?: number): void {
    if (!this.open) return;
    this.open = false;
    this.listener?.onClosed(describeStatus(code, details).text, code, incarnation);
  }

  protected take(message: Buffer): void {
    if (!this.open) return;
    const frame = decodeFrame(message);
    if (frame.ok) this.listener?.onFrame(frame.value);
    else this.fail(status.INVALID_ARGUMENT, `a frame cannot be read: ${frame.reason}`);
  }

  private wake(): void {
    if (!this.awaited || !this.open || this.unsentBytes >= this.unsentBytesMax) return;
    this.awaited = false;
    this.listener?.onWritable();
  }
}
