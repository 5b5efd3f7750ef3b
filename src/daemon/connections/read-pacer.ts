import type { Socket } from 'node:net';
import type { MonotonicClock } from '../../node/ports.js';

const defaultPaceLimits = {
  /** The callers' share of one turn of the event loop: a small part of a tick. */
  turnMs: 10,
  /** Load is refused once a connection has been paused this long, and until the wait is below `waitCalmMs`. */
  waitMaxMs: 5000,
  waitCalmMs: 1000,
};

/**
 * Reading of a socket as Node's HTTP/2 does it, underneath the stream: `pause()` of the socket does not reach it. There is no public way, and a
 * stream of our own in between would double what a message costs. HTTP/2 stops reading, too, while a write to a slow reader is under way;
 * letting such a socket on lets in no more than the calls that one connection may have open.
 */
interface ReadHandle {
  readStart?(): number;
  readStop?(): number;
}

/** A connection whose reading is paced. */
interface Paced {
  readonly socket: Socket;
  /** When it was last paused. */
  pausedAtMs: number;
  /** The last turn in which something of it was worked on, and how long that took, in milliseconds. */
  turn: number;
  usedMs: number;
}

/** Connections that are paused. */
interface Queue {
  /** In the order in which they are let on. */
  readonly paused: Set<Paced>;
  /** How many are let on in a turn: twice as many after one that had time left, half as many after one that had not. */
  batch: number;
}

/** A connection that has used more of a turn is busy, in milliseconds. */
const quietMs = 2;

/**
 * Shares the event loop between the callers of a node and its own work. Node reads every socket that has something before it looks at a timer again: a
 * thousand callers who write at once would keep a leader from its heartbeats for seconds, and cost it its leadership.
 *
 * What callers send is counted in time. When it has used up its share of a turn, no more of their sockets are read in it; timers and the node's
 * own turn come next, and then those who have waited longest. Busy and quiet connections take turns: an administrator does not wait until the calls of a
 * crowd are answered. The sockets of peers are never paused. What is not read waits at the other end of the line, and costs this node nothing.
 */
export class ReadPacer {
  readonly #byName = new Map<string, Paced>();
  readonly #flowing = new Set<Paced>();
  readonly #busy: Queue = { paused: new Set(), batch: 1 };
  readonly #quiet: Queue = { paused: new Set(), batch: 1 };
  /** Of which connections were let on last. */
  #last = this.#busy;
  /** Number of the turn, and what was worked on last in it. */
  #turn = 0;
  #current: Paced | undefined;
  #currentSinceMs = 0;
  #waiting: (() => void)[] = [];
  #turnEndsMs: number | undefined;
  #awaitsEndOfTurn = false;
  #isExhausted = false;
  #isRefusing = false;

  constructor(
    private readonly clock: MonotonicClock,
    private readonly limits = defaultPaceLimits,
  ) {}

  /** Whether callers have waited so long for being read that they are better told to come back. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  /** Paces this connection from now on, until it is closed. */
  add(socket: Socket): void {
    const name = nameOf(socket);
    const paced = { socket, pausedAtMs: 0, turn: 0, usedMs: 0 };
    this.#byName.set(name, paced);
    this.#flowing.add(paced);
    socket.once('close', () => {
      this.#drop(paced);
      if (this.#byName.get(name) === paced) this.#byName.delete(name);
    });
  }

  /** Holds this connection no more: it is a peer's. @param name HOST:PORT of its other end */
  exempt(name: string): void {
    const paced = this.#byName.get(name);
    if (paced === undefined) return;
    this.#drop(paced);
    readHandleOf(paced.socket)?.readStart?.();
  }

  /** Cuts this connection. @param name HOST:PORT of its other end */
  disconnect(name: string): void {
    this.#byName.get(name)?.socket.destroy();
  }

  /**
   * Something of a caller is being worked on: it counts against the callers' share of this turn.
   * @param name HOST:PORT of the other end of its connection
   */
  spend(name?: string): void {
    const now = this.clock();
    this.#attribute(name === undefined ? undefined : this.#byName.get(name), now);
    if (this.#turnEndsMs === undefined) {
      this.#turnEndsMs = now + this.limits.turnMs;
      this.#awaitEndOfTurn();
    } else if (!this.#isExhausted && now >= this.#turnEndsMs) {
      this.#exhaust(now);
    }
  }

  /** Runs this now where the turn has time for it, and otherwise in a later one, in the order of asking. */
  schedule(run: () => void): void {
    if (this.#isExhausted || this.#waiting.length > 0) {
      this.#waiting.push(run);
      return;
    }
    this.spend();
    run();
  }

  /** What was worked on last has taken until now. */
  #attribute(next: Paced | undefined, now: number): void {
    if (this.#current !== undefined) this.#current.usedMs += now - this.#currentSinceMs;
    this.#current = next;
    this.#currentSinceMs = now;
    if (next === undefined || next.turn === this.#turn) return;
    next.turn = this.#turn;
    next.usedMs = 0;
  }

  #awaitEndOfTurn(): void {
    if (this.#awaitsEndOfTurn) return;
    this.#awaitsEndOfTurn = true;
    setImmediate(() => this.#endTurn());
  }

  #exhaust(now: number): void {
    this.#isExhausted = true;
    const served: Paced[] = [];
    for (const paced of this.#flowing) {
      readHandleOf(paced.socket)?.readStop?.();
      paced.pausedAtMs = now;
      if (paced.turn === this.#turn) served.push(paced);
      else this.#quiet.paused.add(paced);
    }
    // They come after those that were not read in this turn.
    for (const paced of served) (paced.usedMs > quietMs ? this.#busy : this.#quiet).paused.add(paced);
    this.#flowing.clear();
  }

  /** The node's own turn comes in the same phase, and timers in the next one; then the sockets that are let on here are read. */
  #endTurn(): void {
    this.#awaitsEndOfTurn = false;
    const { paused, batch } = this.#last;
    this.#last.batch = this.#isExhausted ? Math.max(1, batch >> 1) : Math.min(batch * 2, paused.size + 1);
    this.#turn++;
    this.#current = undefined;
    this.#turnEndsMs = undefined;
    this.#isExhausted = false;
    const now = this.clock();
    this.#updateRefusing(now);
    this.#resumeBatch();
    this.#runWaiting(now);
    if (this.#busy.paused.size + this.#quiet.paused.size + this.#waiting.length > 0) this.#awaitEndOfTurn();
  }

  #updateRefusing(now: number): void {
    const { waitMaxMs, waitCalmMs } = this.limits;
    const [busy] = this.#busy.paused;
    const [quiet] = this.#quiet.paused;
    const waitedMs = now - Math.min(busy?.pausedAtMs ?? now, quiet?.pausedAtMs ?? now);
    this.#isRefusing = waitedMs > (this.#isRefusing ? waitCalmMs : waitMaxMs);
  }

  #resumeBatch(): void {
    const next = this.#last === this.#busy ? this.#quiet : this.#busy;
    if (next.paused.size > 0) this.#last = next;
    const { paused, batch } = this.#last;
    let left = batch;
    for (const paced of paused) {
      if (left-- === 0) return;
      paused.delete(paced);
      this.#flowing.add(paced);
      readHandleOf(paced.socket)?.readStart?.();
    }
  }

  #runWaiting(now: number): void {
    let count = 0;
    while (count < this.#waiting.length && this.clock() < now + this.limits.turnMs) this.#waiting[count++]?.();
    this.#waiting.splice(0, count);
  }

  #drop(paced: Paced): void {
    this.#flowing.delete(paced);
    this.#busy.paused.delete(paced);
    this.#quiet.paused.delete(paced);
  }
}

/** HOST:PORT of the other end of a connection, as gRPC has it. */
export const nameOf = ({ remoteAddress, remotePort }: Socket) => `${remoteAddress}:${remotePort}`;

function readHandleOf(socket: Socket): ReadHandle | undefined {
  return Reflect.get(socket, '_handle') ?? undefined;
}
