import { readFileSync } from 'node:fs';
import type { MonotonicClock, Ticker } from '../node/ports.js';

/**
 * Most ticks that are caught up with at once. After a long pause (the process was stopped, the machine slept) the messages of that
 * time are not read yet: a node that counted all of it as silence would campaign for nothing.
 */
export const ticksAtOnceMax = 2;

/** Ticks at a steady rate: what one timer is late, the next one is early. */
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
      // Further behind than that: those ticks never were.
      if (dueMs <= now) dueMs = now + this.tickMs;
      // Timers count whole milliseconds since this turn of the event loop began: one that came too soon would wake the process twice for a tick.
      if (this.#timer !== undefined) this.#timer = setTimeout(beat, Math.ceil(dueMs - now) + 1);
    };
    this.#timer = setTimeout(beat, this.tickMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}

/** Milliseconds that never go back. */
export const monotonicClock = () => performance.now();

/** CPU time of this process. */
export function processorTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Linux tells the memory of a process apart from the pages of files, such as the database. Node's own figure includes both. */
export function processMemoryBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    if (kibibytes !== undefined) return Number(kibibytes) * 1024;
  } catch {
    // Another system.
  }
  return process.memoryUsage.rss();
}
