import type { Readable } from 'node:stream';
import type { MonotonicClock } from '../../node/ports.js';

/** A gRPC message begins with a flag, and its length in four bytes. */
const prefixBytes = 5;

/**
 * Finds streams of requests that stop in the middle of a message. grpc-js keeps those bytes, and reports only whole
 * messages. So to admission, such a stream looks like an idle watch.
 */
export class PartialMessages {
  /** When the incomplete message of a stream began to arrive. Oldest first. */
  readonly #sinceMs = new Map<Readable, number>();

  constructor(private readonly clock: MonotonicClock) {}

  /** Follows the message boundaries of an HTTP/2 stream that grpc-js has taken. */
  add(stream: Readable): void {
    let prefixSeen = 0;
    let bytesLeft = 0;
    let isOpen = true;
    stream.on('data', (chunk: Buffer) => {
      for (let at = 0; at < chunk.length;) {
        if (prefixSeen < prefixBytes) {
          if (prefixSeen++ > 0) bytesLeft = bytesLeft * 256 + chunk.readUInt8(at);
          at++;
        } else {
          const taken = Math.min(bytesLeft, chunk.length - at);
          bytesLeft -= taken;
          at += taken;
        }
        if (prefixSeen < prefixBytes || bytesLeft > 0) continue;
        prefixSeen = 0;
        this.#sinceMs.delete(stream);
      }
      if (isOpen && prefixSeen > 0 && !this.#sinceMs.has(stream)) this.#sinceMs.set(stream, this.clock());
    });
    stream.on('close', () => {
      isOpen = false;
      this.#sinceMs.delete(stream);
    });
  }

  /** Resets the streams whose message has been incomplete for this long. A stream that the node has paused is spared. */
  expire(ageMs: number): void {
    for (const [stream, sinceMs] of this.#sinceMs) {
      if (this.clock() - sinceMs < ageMs) return;
      this.#sinceMs.delete(stream);
      if (!stream.isPaused()) stream.on('error', () => {}).destroy(new Error('the request did not arrive in time'));
    }
  }
}
