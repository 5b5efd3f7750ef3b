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
 * The private handle of a socket. Node's HTTP/2 reads from it directly, so `socket.pause()` has no effect. A stream of
 * our own in between would nearly double the cost of a message.
 */
interface ReadHandle {
  readStart?(): number;
  readStop?(): number;
}

interface Paced {
  readonly socket: Socket;
  pausedAtMs: number;
  /** The last turn in which it was served, and the time that it used then. */
  turn: number;
  usedMs: number;
}

interface Queue {
  /** In the order of resuming. */
  readonly paused: Set<Paced>;
  /** Connections to resume in a turn. Doubles after a turn with time left, and halves otherwise. */
  batch: number;
}

/** A connection that uses more of a turn counts as busy. */
const quietMs = 2;
/** Requests are deferred once a turn is this far over its time. Ordinary load stays below it. */
const overrunMs = 50;
/** A connection runs its deferred tasks this long. One task at a time would starve an upload of many cheap slices. */
const shareMs = 1;

/**
 * Shares the event loop between callers and the node's own work. Node reads all ready sockets before it runs timers, so
 * a burst of calls could delay heartbeats for seconds and cause an election.
 * When callers have used their share of a turn, their sockets are paused. Later turns resume them, longest wait first.
 * Busy and quiet connections alternate, so that an admin does not wait for a flood. Peers are never paused. Connections
 * are identified by `nameOf`.
 */
export class ReadPacer {
  readonly #byName = new Map<string, Paced>();
  readonly #flowing = new Set<Paced>();
  readonly #busy: Queue = { paused: new Set(), batch: 1 };
  readonly #quiet: Queue = { paused: new Set(), batch: 1 };
  /** The queue that was resumed last. */
  #last = this.#busy;
  #turn = 0;
  #current: Paced | undefined;
  #currentSinceMs = 0;
  /** The deferred tasks of each connection, in the order of its next turn. New connections share one queue. */
  readonly #waiting = new Map<string | undefined, (() => void)[]>();
  #turnEndsMs: number | undefined;
  #awaitsEndOfTurn = false;
  #isExhausted = false;
  #isRefusing = false;

  constructor(
    private readonly clock: MonotonicClock,
    private readonly limits = defaultPaceLimits,
  ) {}

  /** Whether connections wait so long that load should be refused. */
  get isRefusing(): boolean {
    return this.#isRefusing;
  }

  /** Paces a connection until it closes. */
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

  /** Stops pausing a connection: that of a peer, or one that uses `defer` for its input. */
  exempt(name: string): void {
    const paced = this.#byName.get(name);
    if (paced === undefined) return;
    this.#drop(paced);
    readHandleOf(paced.socket)?.readStart?.();
  }

  disconnect(name: string): void {
    this.#byName.get(name)?.socket.destroy();
  }

  /** Reports that work for a connection begins. It counts against the callers' share of this turn. */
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

  /** Runs a task for a new connection now if the turn has time left, or else in a later turn, in order. */
  schedule(run: () => void): void {
    if (this.#isExhausted || this.#waiting.has(undefined)) {
      this.defer(run);
      return;
    }
    this.spend();
    run();
  }

  /** Runs a request now, unless the turn is far over its time. One read can complete thousands of requests. */
  runOrDefer(run: () => void, name: string): void {
    if (this.clock() < (this.#turnEndsMs ?? Infinity) + overrunMs) run();
    else this.defer(run, name);
  }

  /** Runs a task after the sockets have had their share of a turn. The tasks of different connections alternate. */
  defer(run: () => void, name?: string): void {
    this.#waiting.getOrInsert(name, []).push(run);
    this.#awaitEndOfTurn();
  }

  /** Charges the elapsed time to the current connection, and switches to the next. */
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
    // Connections that were served in this turn queue last.
    for (const paced of served) (paced.usedMs > quietMs ? this.#busy : this.#quiet).paused.add(paced);
    this.#flowing.clear();
  }

  /** The node's own turn and the timers run before the resumed sockets are read. */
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
    if (this.#busy.paused.size + this.#quiet.paused.size + this.#waiting.size > 0) this.#awaitEndOfTurn();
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
    for (const [name, tasks] of this.#waiting) {
      const startMs = this.clock();
      if (startMs >= now + this.limits.turnMs) return;
      do tasks.shift()?.();
      while (tasks.length > 0 && this.clock() < startMs + shareMs);
      this.#waiting.delete(name);
      if (tasks.length > 0) this.#waiting.set(name, tasks);
    }
  }

  #drop(paced: Paced): void {
    this.#flowing.delete(paced);
    this.#busy.paused.delete(paced);
    this.#quiet.paused.delete(paced);
  }
}

/** HOST:PORT of the remote end, as `getPeer` of grpc-js writes it. */
export const nameOf = ({ remoteAddress, remotePort }: Socket) => `${remoteAddress}:${remotePort}`;

function readHandleOf(socket: Socket): ReadHandle | undefined {
  return Reflect.get(socket, '_handle') ?? undefined;
}
