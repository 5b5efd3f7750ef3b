/** A slow member logs thousands of warnings. Those that follow each other become one burst. */
import { formatLatency } from '../base/units.js';
import { counted } from '../base/words.js';
import { detached, type Moment } from './evidence.js';
import type { Slowness } from './facts.js';

/** A longer time without a warning ends a burst. */
export const BURST_GAP_MS = 60_000;
const talliedMax = 200;
const shownMax = 3;

/** The total time by caller or by prefix. If it is full, it forgets the lighter half. */
class Tally {
  #totals = new Map<string, number>();

  add(name: string, ms: number): void {
    const total = this.#totals.get(name);
    if (total === undefined && this.#totals.size >= talliedMax) this.keep(talliedMax / 2);
    this.#totals.set(total === undefined ? detached(name) : name, (total ?? 0) + ms);
  }

  keep(count: number): void {
    this.#totals = new Map([...this.#totals].sort(([, a], [, b]) => b - a).slice(0, count));
  }

  worst(): string[] {
    this.keep(shownMax);
    return [...this.#totals.keys()];
  }
}

export class Burst {
  last: Moment;
  error = '';
  count = 0;
  worstMs = 0;
  readonly callers = new Tally();
  readonly prefixes = new Tally();

  constructor(
    readonly of: Slowness['of'],
    readonly first: Moment,
  ) {
    this.last = first;
  }

  add({ ms, caller, key, error = '' }: Slowness, at: Moment): void {
    if (at.atMs >= this.last.atMs) this.last = at;
    if (this.count === 0) this.error = detached(error);
    this.count++;
    this.worstMs = Math.max(this.worstMs, ms);
    if (caller) this.callers.add(caller, ms);
    if (key) this.prefixes.add(prefixOf(key), ms);
  }

  /** `logged 3 slow flushes, of up to 1.1s`. */
  text(): string {
    if (this.of === 'space') return `logged ${counted(this.count, 'failure')} for lack of space: ${this.error}`;
    const [one, many] = nouns[this.of];
    const lists = Object.entries({ callers: this.callers.worst(), keys: this.prefixes.worst() })
      .filter(([, names]) => names.length > 0)
      .map(([head, names]) => `; ${head}: ${names.join(', ')}`);
    return `logged ${counted(this.count, one, many)}, of ${this.count > 1 ? 'up to ' : ''}${formatLatency(this.worstMs)}${lists.join('')}`;
  }
}

const nouns = {
  flush: ['slow flush', 'slow flushes'],
  heartbeat: ['late heartbeat', 'late heartbeats'],
  request: ['slow request', 'slow requests'],
} as const;

/** `/registry/pods/` for `/registry/pods/default/web`. A key without a slash is cut instead. */
function prefixOf(key: string): string {
  return /^\/?[^/]*\/(?:[^/]*\/)?/.exec(key)?.[0] ?? key.slice(0, 32);
}
