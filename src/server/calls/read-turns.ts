import type { RaftctlError } from '../../base/errors.js';
import type { Caller } from '../callers/callers.js';
import type { Call } from './call.js';

/** Budget of all reads in one turn of the event loop. The last read may exceed it. */
const bytesPerTurn = 256 * 1024;
const msPerTurn = 5;

/** Unsent responses of one connection, and of all together. Each connection may exceed its share by one response. */
export const connectionBytesMax = 4 * 1024 * 1024;
const sharedBytesMax = 32 * 1024 * 1024;
/** Smaller responses are not counted. The limit of open calls bounds them. */
const countedBytesMin = 8 * 1024;

/** The parts of a call that decide its turn. */
export interface Reader extends Pick<Call, 'rank' | 'signal' | 'hasOneResponse'> {
  readonly caller: Pick<Caller, 'from' | 'via' | 'identity'>;
  /** grpc-js emits `cancelled` at the end of every call, after its response has left. */
  readonly stream: { readonly cancelled: boolean; once(event: 'cancelled', listener: () => void): unknown };
}

interface Read {
  readonly call: Reader;
  readonly start: () => void;
  readonly isSmall?: boolean;
}

/** The unsent responses of a connection, and the reads that wait for them to leave. */
interface Backlog {
  bytes: number;
  /** Oldest first, each with its abort listener. */
  readonly held: Map<Read, () => void>;
}

/** Returns an error if reads must be refused now. */
export type RefusalOfRead = () => RaftctlError | undefined;

/**
 * Spreads reads over turns of the event loop. One quorum round can confirm hundreds of reads at once, and a response
 * can be far larger than its request. Callers are served round-robin, so a caller with many reads delays only itself.
 *
 * A read also waits while its connection has too many unsent responses. A slow connection therefore takes little
 * memory, and delays no other connection.
 */
export class ReadTurns {
  #bytes = 0;
  /** End of this turn's time budget; undefined before its first read. */
  #endsMs: number | undefined;
  /** Waiting reads by caller, in round-robin order. */
  readonly #waiting = new Map<string, Read[]>();
  /** By the HOST:PORT of the connection. */
  readonly #backlogs = new Map<string, Backlog>();

  constructor(
    private readonly refusal: RefusalOfRead,
    private readonly clock = () => performance.now(),
  ) {}

  /** Returns undefined if the call may read at once, or else a promise of its turn. */
  ask(call: Reader): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#hasTime() && this.#fullBacklogOf(call) === undefined) {
      const refusal = this.#refusalOf(call);
      return refusal && Promise.reject(refusal);
    }
    return new Promise((resolve, reject) => {
      const start = () => {
        const refusal = this.#refusalOf(call);
        if (refusal === undefined) resolve();
        else reject(refusal);
      };
      this.#queueOf(call).push({ call, start });
    });
  }

  /** Like `ask`, for a small response. It is never refused, and does not wait for the caller's larger ones. */
  askSmall(call: Reader): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#hasTime()) return undefined;
    return new Promise((start) => this.#queueOf(call, 'small').push({ call, start, isSmall: true }));
  }

  /** Charges the size of a result to this turn, and to the connection. Streams wait for each response themselves. */
  found(call: Reader, bytes: number): void {
    if (this.#endsMs !== undefined) this.#bytes += bytes;
    if (bytes >= countedBytesMin && call.hasOneResponse && !call.stream.cancelled) this.#countUntilSent(call, bytes);
    this.#startNext();
  }

  /** Admins wait for their turn too, but are never refused. */
  #refusalOf({ rank }: Reader): RaftctlError | undefined {
    return rank === 'admin' ? undefined : this.refusal();
  }

  #queueOf({ caller }: Reader, size = 'any'): Read[] {
    const name = `${size} ${caller.via === 'nothing' ? caller.from : caller.identity}`;
    return this.#waiting.getOrInsert(name, []);
  }

  #fullBacklogOf({ caller }: Reader): Backlog | undefined {
    if (this.#backlogs.size === 0) return undefined;
    const backlog = this.#backlogs.get(caller.from);
    const share = Math.min(connectionBytesMax, sharedBytesMax / this.#backlogs.size);
    return backlog !== undefined && backlog.bytes >= share ? backlog : undefined;
  }

  #countUntilSent({ caller, stream }: Reader, bytes: number): void {
    const backlog: Backlog = this.#backlogs.get(caller.from) ?? { bytes: 0, held: new Map() };
    this.#backlogs.set(caller.from, backlog);
    backlog.bytes += bytes;
    stream.once('cancelled', () => {
      backlog.bytes -= bytes;
      if (backlog.bytes === 0) this.#backlogs.delete(caller.from);
      for (const [read, onAbort] of [...backlog.held].reverse()) {
        read.call.signal.removeEventListener('abort', onAbort);
        this.#resume(read);
      }
      backlog.held.clear();
    });
  }

  /** An aborted read gets a turn despite the backlog. It then fails in `turnOf`, and frees its slot in the node. */
  #hold(read: Read, { held }: Backlog): void {
    const onAbort = () => {
      held.delete(read);
      this.#resume(read);
    };
    held.set(read, onAbort);
    read.call.signal.addEventListener('abort', onAbort);
  }

  /** Returns a held read to the front of its queue, and makes sure that another turn follows. */
  #resume(read: Read): void {
    this.#queueOf(read.call).unshift(read);
    this.#beginTurn();
  }

  #hasTime(): boolean {
    return this.clock() < this.#beginTurn() && this.#bytes < bytesPerTurn;
  }

  /** Begins a turn unless one is running, and returns the end of its time budget. */
  #beginTurn(): number {
    if (this.#endsMs === undefined) {
      this.#endsMs = this.clock() + msPerTurn;
      setImmediate(() => this.#nextTurn());
    }
    return this.#endsMs;
  }

  #nextTurn(): void {
    this.#bytes = 0;
    this.#endsMs = undefined;
    this.#startNext();
  }

  /** Starts one waiting read. Its `found`, or the next turn, starts the next one. */
  #startNext(): void {
    if (this.#waiting.size === 0 || !this.#hasTime()) return;
    for (const [caller, reads] of this.#waiting) {
      const read = reads.shift();
      this.#waiting.delete(caller);
      if (reads.length > 0) this.#waiting.set(caller, reads);
      if (read === undefined) continue;
      const backlog = this.#fullBacklogOf(read.call);
      if (backlog === undefined || read.isSmall || read.call.signal.aborted) {
        read.start();
        return;
      }
      this.#hold(read, backlog);
    }
  }
}
