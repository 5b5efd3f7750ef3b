/** The times and durations in logs. */

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const unitsMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  µs: 1e-3,
  us: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: hourMs,
  d: dayMs,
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

const languages = 'de fr es pt it nl sv da nb fi pl cs sk hu ro tr ru uk el id'.split(' ');
const monthNames = (language: string) => {
  const format = new Intl.DateTimeFormat(language, { month: 'long', timeZone: 'UTC' });
  return Array.from({ length: 12 }, (_, month) => format.format(Date.UTC(2000, month)).toLowerCase());
};
const english = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
let foreign: string[][] | undefined;

/** From 0, for `Oct`, `Okt`, `oct.` or `10月`. NaN if it is no month, or another one in each language. */
function monthOf(word: string): number {
  const start = word.toLowerCase().replace(/\.$/, '');
  if (english.includes(start)) return english.indexOf(start);
  if (/^\d\d?[月월]$/.test(start)) return Number.parseInt(start, 10) - 1;
  // These two are not the start of their month's name.
  foreign ??= [...languages.map(monthNames), ['', '', 'mrt'], ['', '', '', '', 'мая']];
  const months = new Set(foreign.flatMap((names) => names.flatMap((name, at) => (name.startsWith(start) ? at : []))));
  return months.size === 1 ? [...months][0]! : Number.NaN;
}

/** A time without a zone, as if it were UTC. @param yearOf chooses the year if the text has none */
function wallMs(time: string, yearOf: (inYear: (year: number) => number) => number): number {
  if (/^\d{4}-/.test(time)) return Date.parse(`${time.replace(' ', 'T')}Z`);
  const [name = '', day, clock] = time.split(/ +/);
  const [month, clockMs] = [monthOf(name), Date.parse(`1970-01-01T${clock}Z`)];
  const inYear = (year: number) => Date.UTC(year, month, Number(day)) + clockMs;
  return Number.isNaN(inYear(2000)) ? Number.NaN : inYear(yearOf(inYear));
}

/** Chooses the first year in which a date is not before this time. */
const firstFrom = (ms: number) => (inYear: (year: number) => number) => {
  const year = new Date(ms).getUTCFullYear();
  return inYear(year) >= ms ? year : year + 1;
};

/** Reads times, and notes what it had to assume. */
export class Clock {
  hasAssumedZone = false;
  readonly assumedYears = new Set<number>();
  /** The offset of the hour that was read last. Temporal is too slow for each line. */
  #offset = { hour: Number.NaN, ms: 0 };
  /** A time of this file without a zone, and the exact time of the same line. */
  #example: { readonly time: string; readonly atMs: number } | undefined;
  /** With a given year: the earliest time that the next line can have. */
  #earliestMs: number | undefined;
  #firstMs: number | undefined;

  /** @param year that of the first line; by default each line has the last year in which its date has passed */
  constructor(
    readonly zone: string,
    private readonly year: number | undefined,
    private readonly nowMs: number,
  ) {}

  beginFile(): void {
    this.#example = undefined;
    this.#earliestMs = this.#firstMs && this.#firstMs - 183 * dayMs;
  }

  /** A line with both times shows the zone and the year of the other lines in its file. */
  learn(time: string, atMs: number): void {
    this.#example = { time, atMs };
  }

  /** @param time ISO 8601, syslog's `Jan 09 17:56:12`, or Unix milliseconds @returns undefined if it is no time */
  read(time: string | number): number | undefined {
    const ms =
      typeof time === 'number' ? time : hasZone(time) ? Date.parse(time) : (this.#byExample(time) ?? this.#local(time));
    return ms > 0 && ms < timeMsMax ? ms : undefined;
  }

  #byExample(time: string): number | undefined {
    if (this.#example === undefined) return undefined;
    const nearest = firstFrom(this.#example.atMs - 183 * dayMs);
    const quarters = Math.round((wallMs(this.#example.time, nearest) - this.#example.atMs) / (hourMs / 4));
    return Math.abs(quarters) <= 14 * 4 ? wallMs(time, nearest) - (quarters * hourMs) / 4 : undefined;
  }

  #local(time: string): number {
    const ms = wallMs(time, (inYear) => this.#assumeYear(inYear));
    if (!(ms > 0 && ms < timeMsMax)) return Number.NaN;
    const hour = Math.floor(ms / hourMs);
    if (hour !== this.#offset.hour) {
      const wall = Temporal.PlainDateTime.from(new Date(hour * hourMs).toISOString().slice(0, -1));
      this.#offset = { hour, ms: hour * hourMs - wall.toZonedDateTime(this.zone).epochMilliseconds };
    }
    this.hasAssumedZone = true;
    return ms - this.#offset.ms;
  }

  #assumeYear(inYear: (year: number) => number): number {
    const thisYear = new Date(this.nowMs).getUTCFullYear();
    let year = this.year ?? (inYear(thisYear) > this.nowMs + dayMs ? thisYear - 1 : thisYear);
    if (this.year !== undefined) {
      if (this.#earliestMs !== undefined) year = firstFrom(this.#earliestMs)(inYear);
      this.#firstMs ??= inYear(year);
      // Joined logs go back in time.
      this.#earliestMs = inYear(year) - 90 * dayMs;
    }
    this.assumedYears.add(year);
    return year;
  }
}
