import type { LogFields, Logger } from './logger.js';

/** Minimum time between two lines of one kind. */
const intervalMs = 10_000;
/** Beyond this number, the oldest kind is forgotten. */
const kindsMax = 256;
/** Limit per interval and message, across all kinds. */
const linesPerMessageMax = 16;

/** Lines with one message since the interval began. */
interface Interval {
  readonly beganAt: number;
  written: number;
  suppressed: number;
}

/**
 * Rate-limits warnings that remote callers can trigger, so that they cannot flood the log. Each kind is logged once per
 * interval, with the number of suppressed lines.
 */
export class QuietLog {
  private readonly kinds = new Map<string, { writtenAt: number; suppressed: number }>();
  private readonly intervals = new Map<string, Interval>();

  constructor(
    private readonly logger: Logger,
    /** Monotonic, in milliseconds. */
    private readonly clock: () => number,
  ) {}

  /**
   * @param kind groups equal warnings; must not contain text from a remote caller
   * @param message a constant
   */
  warn(kind: string, message: string, fields: LogFields): void {
    const now = this.clock();
    const known = this.kinds.get(kind);
    if (known !== undefined && now - known.writtenAt < intervalMs) {
      known.suppressed += 1;
      return;
    }
    const interval = this.intervalOf(message, now);
    if (interval.written === linesPerMessageMax) {
      interval.suppressed += 1;
      return;
    }
    interval.written += 1;
    const suppressed = (known?.suppressed ?? 0) + interval.suppressed;
    interval.suppressed = 0;
    this.logger.warn(message, known === undefined && suppressed === 0 ? fields : { ...fields, suppressed });
    this.kinds.delete(kind);
    this.kinds.set(kind, { writtenAt: now, suppressed: 0 });
    const [oldest] = this.kinds.keys();
    if (this.kinds.size > kindsMax && oldest !== undefined) this.kinds.delete(oldest);
  }

  private intervalOf(message: string, now: number): Interval {
    const last = this.intervals.get(message);
    if (last !== undefined && now - last.beganAt < intervalMs) return last;
    const next = { beganAt: now, written: 0, suppressed: last?.suppressed ?? 0 };
    this.intervals.set(message, next);
    return next;
  }
}
