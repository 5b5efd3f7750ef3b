import type { MonotonicClock, Ticker } from '../node/ports.js';

/**
 * Limit of missed ticks to catch up on. After a long pause the messages of that time are still unread, and counting all
 * its ticks would start a needless election.
 */
export const ticksAtOnceMax = 2;

/** Ticks at a steady rate. If one timer is late, the next one is shorter. */
export class IntervalTicker implements Ticker {
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly tickMs: number,
    private readonly clock: MonotonicClock,
  ) {}

  start(onTick: () => void): void {
    let dueMs = this.clock() + this.tickMs;
    const beat = () => {
      const now = this.clock();
      for (let ticks = 0; ticks < ticksAtOnceMax && dueMs <= now; ticks++) {
        dueMs += this.tickMs;
        onTick();
      }
      // Drop the remaining missed ticks.
      if (dueMs <= now) dueMs = now + this.tickMs;
      // Round up: a timer that fires early would wake the process twice for one tick.
      if (this.#timer !== undefined) this.#timer = setTimeout(beat, Math.ceil(dueMs - now) + 1);
    };
    this.#timer = setTimeout(beat, this.tickMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
