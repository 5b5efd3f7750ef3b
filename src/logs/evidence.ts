/** Each statement of a timeline rests on lines. These are the types that carry them. */

/** A line of a file. The first has the number 1. */
export interface Source {
  readonly file: string;
  readonly line: number;
}

/** A time, with the line that shows it. */
export interface Moment {
  readonly atMs: number;
  readonly source: Source;
}

/** A state that lasted. If the logs do not show its end, `to` is the last line that shows the state. */
export interface Span {
  readonly from: Moment;
  readonly to: Moment;
  readonly hasEnd: boolean;
}

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export const byTime = (a: Moment, b: Moment) => a.atMs - b.atMs;
export const later = (a: Moment, b: Moment) => (b.atMs > a.atMs ? b : a);
export const lengthMs = ({ from, to }: Span) => to.atMs - from.atMs;

/** The place of the first item at or after this time, in a list that is sorted by it. */
export function placeOf<Item>(items: readonly Item[], atMs: number, timeOf: (item: Item) => number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (timeOf(items[middle]!) < atMs) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The first of these sorted moments from `fromMs` to `toMs`. */
export function firstWithin<Item extends Moment>(moments: readonly Item[], fromMs: number, toMs: number) {
  const first = moments[placeOf(moments, fromMs, ({ atMs }) => atMs)];
  return first !== undefined && first.atMs <= toMs ? first : undefined;
}

/** The last of these sorted spans that has begun by this time. */
export function lastBegun<Item extends Span>(spans: readonly Item[], atMs: number): Item | undefined {
  return spans[placeOf(spans, atMs + 0.001, ({ from }) => from.atMs) - 1];
}

/** Sorts spans, and joins those that overlap. */
export function joined(spans: readonly Span[]): Span[] {
  const result: Span[] = [];
  for (const span of spans.toSorted((a, b) => byTime(a.from, b.from))) {
    const last = result.at(-1);
    if (last === undefined || span.from.atMs > last.to.atMs) result.push(span);
    else if (span.to.atMs > last.to.atMs) result[result.length - 1] = { ...span, from: last.from };
  }
  return result;
}

/** A part of a string keeps the whole string in memory, and a line is a part of a large chunk. */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}
