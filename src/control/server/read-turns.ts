import type { RaftctlError } from '../../base/errors.js';
import type { ReadPermits } from '../../node/api.js';

/** Bytes of answers that are made in one turn of the event loop; the last one may have more. */
const bytesPerTurn = 256 * 1024;
/** Time for reads in one turn of the event loop, in milliseconds; the last one may take more. */
const msPerTurn = 5;

/** Why nothing may be read for callers now; undefined where it may. */
export type RefusalOfRead = () => RaftctlError | undefined;

/**
 * Lets reads look into the state as long as they are quick and what they find is little, and a few in each turn from then on. One round confirms hundreds of them
 * at the same time; what waits is then a small question, and not an answer that may be ten thousand times as large. Callers take turns: a caller with many
 * reads waits for itself and not the others for it.
 */
export class ReadTurns {
  #bytes = 0;
  /** When the reads of this turn have had their time; undefined as long as there was none. */
  #endsMs: number | undefined;
  /** The reads of each caller, in the order in which the callers have their turn. */
  readonly #waiting = new Map<string, (() => void)[]>();

  constructor(
    private readonly refusal: RefusalOfRead,
    private readonly clock = () => performance.now(),
  ) {}

  /** The view of one caller. */
  permitsOf(caller: string): ReadPermits {
    return { ask: () => this.ask(caller), found: (bytes) => this.found(bytes) };
  }

  /** @returns undefined if the caller may read at once; otherwise when it may, and rejects where it may not */
  ask(caller: string): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#hasTime()) {
      const refusal = this.refusal();
      return refusal && Promise.reject(refusal);
    }
    return new Promise((resolve, reject) => {
      const read = () => {
        const refusal = this.refusal();
        if (refusal === undefined) resolve();
        else reject(refusal);
      };
      const reads = this.#waiting.get(caller);
      if (reads === undefined) this.#waiting.set(caller, [read]);
      else reads.push(read);
    });
  }

  /** A read has found so many bytes. */
  found(bytes: number): void {
    this.#bytes += bytes;
    this.#letNext();
  }

  #hasTime(): boolean {
    const now = this.clock();
    if (this.#endsMs === undefined) {
      this.#endsMs = now + msPerTurn;
      setImmediate(() => this.#nextTurn());
    }
    return this.#bytes < bytesPerTurn && now < this.#endsMs;
  }

  #nextTurn(): void {
    this.#bytes = 0;
    this.#endsMs = undefined;
    this.#letNext();
  }

  /** The one after it follows when this one has found something, or in the next turn. */
  #letNext(): void {
    if (this.#waiting.size === 0 || !this.#hasTime()) return;
    const [next] = this.#waiting;
    if (next === undefined) return;
    const [caller, reads] = next;
    const read = reads.shift();
    this.#waiting.delete(caller);
    if (reads.length > 0) this.#waiting.set(caller, reads);
    read?.();
  }
}
