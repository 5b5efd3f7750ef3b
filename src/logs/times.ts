/** The times and durations in logs. */

const hourMs = 3_600_000;
const months = 'JanFebMarAprMayJunJulAugSepOctNovDec';
const unitsMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  µs: 1e-3,
  us: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: hourMs,
  d: 24 * hourMs,
};
/** A later time is a fault of the line. It is the year 2200. */
const timeMsMax = 7_258_118_400_000;

/** A duration of Go, or one of our own, such as `1m2.5s`. 0 if it is none. */
export function durationMs(text: string): number {
  // Most have one part, and a log can have millions.
  if (/^\d{1,9}(?:\.\d+)?ms$/.test(text)) return Number.parseFloat(text);
  const parts = text.slice(0, 40).matchAll(/(\d+(?:\.\d+)?)(ns|µs|us|ms|s|m|h|d)/g);
  return parts.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (unitsMs[unit] ?? 0), 0);
}

/** Whether it is a name such as `Europe/Paris`, or an offset such as `+02:00`. */
export function isZone(zone: string): boolean {
  try {
    return Boolean(Temporal.Now.zonedDateTimeISO(zone));
  } catch {
    return false;
  }
}

export const hasZone = (time: string | number) =>
  typeof time === 'number' || /(?:Z|[+-]\d\d:?\d\d)$/.test(time.slice(-6));

/** Reads times, and notes what it had to assume. */
export class Clock {
  hasAssumedZone = false;
  readonly assumedYears = new Set<number>();
  /** The offset of the hour that was read last. Temporal is too slow for each line. */
  #offset = { hour: Number.NaN, ms: 0 };

  /** @param year by default the last one in which the date has passed */
  constructor(
    readonly zone: string,
    private readonly year: number | undefined,
    private readonly nowMs: number,
  ) {}

  /** @param time ISO 8601, syslog's `Jan 09 17:56:12`, or Unix milliseconds @returns undefined if it is no time */
  read(time: string | number): number | undefined {
    const ms = typeof time === 'number' ? time : hasZone(time) ? Date.parse(time) : this.#local(time);
    return ms > 0 && ms < timeMsMax ? ms : undefined;
  }

  #local(time: string): number {
    const wallMs = /^\d/.test(time) ? Date.parse(`${time.replace(' ', 'T')}Z`) : this.#withYear(time);
    if (!(wallMs > 0 && wallMs < timeMsMax)) return Number.NaN;
    const hour = Math.floor(wallMs / hourMs);
    if (hour !== this.#offset.hour) {
      const wall = Temporal.PlainDateTime.from(new Date(hour * hourMs).toISOString().slice(0, -1));
      this.#offset = { hour, ms: hour * hourMs - wall.toZonedDateTime(this.zone).epochMilliseconds };
    }
    this.hasAssumedZone = true;
    return wallMs - this.#offset.ms;
  }

  #withYear(time: string): number {
    const [month = '', day = '', clock] = time.split(/ +/);
    const date = `${String(months.indexOf(month) / 3 + 1).padStart(2, '0')}-${day.padStart(2, '0')}`;
    const inYear = (year: number) => Date.parse(`${year}-${date}T${clock}Z`);
    const thisYear = new Date(this.nowMs).getUTCFullYear();
    const year = this.year ?? (inYear(thisYear) > this.nowMs + 24 * hourMs ? thisYear - 1 : thisYear);
    this.assumedYears.add(year);
    return inYear(year);
  }
}
