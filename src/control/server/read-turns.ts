import type { RaftctlError } from '../../base/errors.js';
import type { ReadPermits } from '../../node/api.js';

/** Budget of all reads in one turn of the event loop. The last read may exceed it. */
const bytesPerTurn = 256 * 1024;
const msPerTurn = 5;

/** Returns an error if reads must be refused now. */
export type RefusalOfRead = () => RaftctlError | undefined;

/**
 * Spreads reads over turns of the event loop. One quorum round can confirm hundreds of reads at once, and a response
 * can be far larger than its request. Callers are served round-robin, so a caller with many reads delays only itself.
 */
export class ReadTurns {
  #bytes = 0;
  /** End of this turn's time budget; undefined before its first read. */
  #endsMs: number | undefined;
  /** Waiting reads by caller, in round-robin order. */
  readonly #waiting = new Map<string, (() => void)[]>();

  constructor(
    private readonly refusal: RefusalOfRead,
    private readonly clock = () => performance.now(),
  ) {}

  /** The view of one caller. Admins wait for their turn too, but are never refused. */
  permitsOf(caller: string, isAdmin: boolean): ReadPermits {
    return { ask: () => this.ask(caller, isAdmin), found: (bytes) => this.found(bytes) };
  }

  /** Returns undefined if the caller may read at once, or else a promise of its turn. */
  ask(caller: string, isAdmin = false): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#hasTime()) {
      const refusal = isAdmin ? undefined : this.refusal();
      return refusal && Promise.reject(refusal);
    }
    return new Promise((resolve, reject) => {
      const read = () => {
        const refusal = isAdmin ? undefined : this.refusal();
        if (refusal === undefined) resolve();
        else reject(refusal);
      };
      const reads = this.#waiting.get(caller);
      if (reads === undefined) this.#waiting.set(caller, [read]);
      else reads.push(read);
    });
  }

  /** Charges the size of a result to this turn. */
  found(bytes: number): void {
    this.#bytes += bytes;
    this.#startNext();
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
    this.#startNext();
  }

  /** Starts one waiting read. Its `found`, or the next turn, starts the next one. */
  #startNext(): void {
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
