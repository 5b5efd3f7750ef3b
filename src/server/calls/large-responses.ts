import { KV_ANSWER_BYTES_MAX } from '../../base/kv-limits.js';
import type { Caller } from '../callers/callers.js';
import type { Call } from './call.js';

/** Smaller responses do not wait here. Admission's limit on memory bounds them. */
const largeBytesMin = 4 * 1024 * 1024;
/** No large response grows while the unsent ones have this many bytes. One slow caller cannot fill that alone. */
const unsentBytesMax = KV_ANSWER_BYTES_MAX;
/** A caller that reads less in this time has stalled. */
const progress = { bytesMin: 1024 * 1024, withinMs: 5000 };

/** The parts of a call that its response needs. */
export interface Responder extends Pick<Call, 'signal' | 'hasOneResponse'> {
  readonly caller: Pick<Caller, 'from'>;
  /** grpc-js emits `cancelled` at the end of every call, after its response has left. */
  readonly stream: { readonly cancelled: boolean; once(event: 'cancelled', listener: () => void): unknown };
}

/**
 * Limits the memory of a node's large responses, from the end of their reads until their callers have them. A large
 * read waits while that memory is full. A stalled caller must then give way, but a slow one need not.
 */
export class LargeResponses {
  #unsentBytes = 0;
  /** For each unsent response, the last time that its connection made progress. */
  readonly #unsent = new Map<Responder, { readonly sentBytes: number; readonly atMs: number }>();
  readonly #waiting = new Set<() => void>();

  /** @param sentBytes the bytes written to a connection so far */
  constructor(
    private readonly sentBytes: (from: string) => number,
    private readonly clock = () => performance.now(),
  ) {}

  /** Counts a response until its call ends. */
  add(call: Responder, bytes: number): void {
    if (bytes < largeBytesMin || !call.hasOneResponse || call.stream.cancelled) return;
    this.#unsentBytes += bytes;
    this.#unsent.set(call, { sentBytes: this.sentBytes(call.caller.from), atMs: this.clock() });
    call.stream.once('cancelled', () => {
      this.#unsentBytes -= bytes;
      this.#unsent.delete(call);
      if (this.#unsentBytes < unsentBytesMax) for (const resume of this.#waiting) resume();
    });
  }

  /** Undefined if a response of this size may grow now. Otherwise resolves when it may, or when the call is aborted. */
  untilRoom(call: Responder, bytes: number): Promise<void> | undefined {
    if (bytes < largeBytesMin || this.#unsentBytes < unsentBytesMax || call.signal.aborted) return undefined;
    return new Promise((resolve) => {
      const resume = () => {
        this.#waiting.delete(resume);
        call.signal.removeEventListener('abort', resume);
        resolve();
      };
      this.#waiting.add(resume);
      call.signal.addEventListener('abort', resume);
    });
  }

  /** The connections of the stalled callers for which reads wait. Call it regularly, because it samples the progress. */
  stalled(): string[] {
    const nowMs = this.clock();
    const stalled: string[] = [];
    for (const [call, last] of this.#unsent) {
      const sentBytes = this.sentBytes(call.caller.from);
      if (sentBytes - last.sentBytes >= progress.bytesMin) this.#unsent.set(call, { sentBytes, atMs: nowMs });
      else if (this.#waiting.size > 0 && nowMs - last.atMs >= progress.withinMs) stalled.push(call.caller.from);
    }
    return stalled;
  }
}
