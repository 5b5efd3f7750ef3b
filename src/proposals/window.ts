import type { RaftctlError } from '../base/errors.js';
import type { Command, CommandKind, ProposeResponse } from '../gen/raftctl/v1/proposal.js';
import type { Ticket } from './sessions.js';

export type Outcome = ProposeResponse | RaftctlError;

/** Takes proposals to the leader. Each gets exactly one outcome, also if the route breaks. */
export interface Route {
  proposeMany(proposals: readonly Command[], onOutcome: (outcome: Outcome, position: number) => void): void;
}

/** A proposal whose caller still waits. */
export interface Write {
  readonly kind: CommandKind;
  readonly payload: Uint8Array;
  readonly ticket: Ticket;
}

/** Knows the leader, and decides which errors are worth another attempt. */
interface Owner<W, R> {
  /** Undefined if nothing may be sent now. Call `schedule` when that changes. */
  route(): R | undefined;
  /** The write has left the window. To resend it, add it again. */
  onOutcome(write: W, outcome: Outcome, route: R): void;
  /** Calls `send` later. The writes that are added until then form a batch. */
  defer(send: () => void): void;
}

/** Payload bytes in flight. Further writes wait. */
export const windowBytesMax = 8 * 1024 * 1024;

/**
 * Sends writes in batches, in the order of their sequences. The sequences in flight span no more than the cluster keeps
 * results for. So each write can be resent on any route, and is still applied once (Thesis §6.3).
 */
export class Window<W extends Write, R extends Route = Route> {
  #queued = new Set<W>();
  /** The highest order in the queue, or infinite if the queue needs sorting. */
  #lastOrder = 0;
  readonly #sent = new Set<W>();
  /** Includes removed writes, until their route gives an outcome. */
  #sentBytes = 0;
  #isScheduled = false;

  constructor(private readonly owner: Owner<W, R>) {}

  /** The number of writes that wait for the outcome of an attempt. */
  get inFlight(): number {
    return this.#sent.size;
  }

  get isEmpty(): boolean {
    return this.#queued.size + this.#sent.size === 0;
  }

  add(write: W): void {
    this.#enqueue(write);
    this.schedule();
  }

  /** The write is not sent any more, and gets no outcome. Returns whether it was in flight. */
  remove(write: W): boolean {
    this.#queued.delete(write);
    return this.#sent.delete(write);
  }

  /** Removes the writes that wait to be sent. */
  takeQueued(): W[] {
    const queued = [...this.#queued];
    this.#queued.clear();
    return queued;
  }

  schedule(): void {
    if (this.#isScheduled || this.#queued.size === 0) return;
    this.#isScheduled = true;
    this.owner.defer(() => {
      this.#isScheduled = false;
      this.#send();
    });
  }

  /** A timeout makes room too. All due timers fire before the window refills, so that no overdue write is sent. */
  readonly #onRoom = () => void setImmediate(() => this.schedule());

  #enqueue(write: W): void {
    const { order } = write.ticket;
    this.#lastOrder = this.#queued.size === 0 || order > this.#lastOrder ? order : Infinity;
    this.#queued.add(write);
  }

  #send(): void {
    const route = this.#queued.size === 0 ? undefined : this.owner.route();
    if (route === undefined) return;
    const batch = this.#takeBatch();
    if (batch.length === 0) return;
    const proposals = batch.map(({ kind, payload, ticket }) => ({ kind, payload, session: ticket.beginAttempt() }));
    route.proposeMany(proposals, (outcome, position) => this.#settle(batch[position] as W, outcome, route));
  }

  #takeBatch(): W[] {
    if (this.#lastOrder === Infinity) {
      const sorted = this.takeQueued().sort((a, b) => a.ticket.order - b.ticket.order);
      this.#queued = new Set(sorted);
      this.#lastOrder = sorted.at(-1)?.ticket.order ?? 0;
    }
    const batch: W[] = [];
    for (const write of this.#queued) {
      if (write.ticket.renew()) {
        // Its new sequence is the highest. This loop reaches it again.
        this.#queued.delete(write);
        this.#enqueue(write);
        continue;
      }
      if (this.#sentBytes >= windowBytesMax || !write.ticket.hasRoom(this.#onRoom)) break;
      this.#queued.delete(write);
      this.#sent.add(write);
      this.#sentBytes += write.payload.length;
      batch.push(write);
    }
    return batch;
  }

  #settle(write: W, outcome: Outcome, route: R): void {
    this.#sentBytes -= write.payload.length;
    this.schedule();
    if (!this.#sent.delete(write)) return;
    if ('result' in outcome) this.owner.onOutcome(write, write.ticket.onApplied(outcome), route);
    else if (write.ticket.onFailed(outcome)) this.add(write);
    else this.owner.onOutcome(write, outcome, route);
  }
}
