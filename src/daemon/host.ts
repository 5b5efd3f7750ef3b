import { readFileSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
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

/** Milliseconds that never go back. */
export const monotonicClock = () => performance.now();

/** CPU time of this process. */
export function processorTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** The limit of open files of this process. Infinite if it is unknown, as outside Linux. */
export function openFilesMax(): number {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

/** The size to which the send buffer of a TCP connection can grow. Undefined if it is unknown, as outside Linux. */
export function sendBufferBytes(): number | undefined {
  try {
    return Number(readFileSync('/proc/sys/net/ipv4/tcp_wmem', 'utf8').split(/\s+/)[2]) || undefined;
  } catch {
    return undefined;
  }
}

/** Memory of this process. On Linux it excludes mapped files such as the database. */
export function processMemoryBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    if (kibibytes !== undefined) return Number(kibibytes) * 1024;
  } catch {
    // Not Linux, or no file descriptor is free.
  }
  return memoryUsage().rss;
}

/** In bytes. `process.memoryUsage` opens a file, so V8's figures stand in while no file descriptor is free. */
export function memoryUsage(): { rss: number; arrayBuffers: number } {
  try {
    return process.memoryUsage();
  } catch {
    const { total_physical_size: heap, external_memory: external } = getHeapStatistics();
    return { rss: heap + external, arrayBuffers: external };
  }
}
