import { hold } from '../ledger.js';

interface Event {
  readonly atMs: number;
  /** Breaks ties in scheduling order. */
  readonly order: number;
  readonly run: () => void;
}

/** More events than this at one instant count as an endless loop. */
const AT_ONCE_MAX = 50_000;

/** Events per turn of Node's event loop. Signals are handled between turns. */
const EVENTS_PER_PHASE = 256;

/**
 * The event queue of a run. Time jumps from one event to the next. All promise callbacks that an event triggers run
 * before the next event.
 */
export class VirtualTime {
  nowMs = 0;
  /** Events that have happened. */
  count = 0;
  #order = 0;
  /** Events at the present moment. */
  #atOnce = 0;
  readonly #heap: Event[] = [];

  /** Schedules an event. */
  in(delayMs: number, run: () => void): void {
    this.#push({ atMs: this.nowMs + Math.max(0, delayMs), order: this.#order++, run });
  }

  /** Resolves after a delay in virtual time. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.in(delayMs, resolve));
  }

  /**
   * Runs events until `untilMs`, until the queue is empty, or until `isOver` returns true.
   * @param afterEvent called after each event and its promise callbacks
   */
  run(untilMs: number, afterEvent: () => void, isOver: () => boolean = () => false): Promise<void> {
    return new Promise((resolve, reject) => {
      let hasRun = false;
      let isDone = false;
      let left = 0;
      const step = () => {
        if (isDone) return;
        try {
          if (hasRun) afterEvent();
          isDone = isOver() || !this.#happen(untilMs);
          hasRun = true;
        } catch (thrown) {
          isDone = true;
          reject(thrown);
        }
        if (isDone) resolve();
        else if (--left <= 0) plan();
      };
      // Node drains promise callbacks between immediates. Batching them avoids a turn of the event loop per event.
      const plan = () => {
        for (left = 0; left < EVENTS_PER_PHASE; left++) setImmediate(step);
      };
      left = 1;
      step();
    });
  }

  /** Runs the next event. If no event is due by `untilMs`, advances to that time and returns false. */
  #happen(untilMs: number): boolean {
    const next = this.#heap[0];
    if (next === undefined || next.atMs > untilMs) {
      this.nowMs = Math.max(this.nowMs, untilMs);
      return false;
    }
    this.#pop();
    if (next.atMs > this.nowMs) this.#atOnce = 0;
    hold(++this.#atOnce < AT_ONCE_MAX, 'time passes', () => `${AT_ONCE_MAX} events at ${this.nowMs} ms`);
    this.nowMs = Math.max(this.nowMs, next.atMs);
    this.count++;
    next.run();
    return true;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(heap[parent] as Event, event)) break;
      heap[at] = heap[parent] as Event;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (isBefore(last, heap[child] as Event)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(left: Event, right: Event): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.order < right.order);
}
