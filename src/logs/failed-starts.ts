/** A process that ends before its log begins prints a line without a time. It waits here for the next line that has one. */
import { detached, type Source } from './evidence.js';
import type { Process } from './wrappers.js';

const hostsMax = 1000;
const reasonsMax = 20;

export interface FailedStart {
  readonly text: string;
  readonly source: Source;
  readonly process: Process;
  /** Set if journald or a container runtime has added a time. */
  readonly atMs: number | undefined;
  /** For the same reason, in a row. */
  count: number;
}

const none: readonly FailedStart[] = [];

export class FailedStarts {
  readonly #byHost = new Map<string, FailedStart[]>();

  add(host: string, failure: Omit<FailedStart, 'count'>): void {
    if (!this.#byHost.has(host) && this.#byHost.size >= hostsMax) return;
    const own = this.#byHost.getOrInsert(detached(host), []);
    const last = own.at(-1);
    if (last?.text === failure.text && last.process.program === failure.process.program) last.count++;
    else if (own.length < reasonsMax) own.push({ ...failure, text: detached(failure.text), count: 1 });
  }

  take(host: string): readonly FailedStart[] {
    const own = this.#byHost.get(host);
    if (own !== undefined) this.#byHost.delete(host);
    return own ?? none;
  }

  takeAll(): (readonly [host: string, FailedStart])[] {
    return [...this.#byHost.keys()].flatMap((host) => this.take(host).map((failure) => [host, failure] as const));
  }
}

/**
 * Vault and Nomad hold their log back during a start. If it fails, they print the error, and then that log.
 * @param isFirst the next line is the first in the log of its process. Lines of other processes may then lie between.
 */
export function precedesItsLog({ text, source, process }: FailedStart, next: Process & Source, isFirst: boolean) {
  const follows = next.pid === process.pid && (next.line === source.line + 1 || (isFirst && next.pid !== undefined));
  return follows && /^error (?:initializing|starting|configuring|setting up)/i.test(text);
}

/** @param side where it lies, seen from `nearMs` */
export function toldAt({ text, source, atMs, count }: FailedStart, nearMs: number, side: 'before' | 'after') {
  const when = atMs === undefined ? `, at some time ${side} this` : count > 1 ? ', from then on' : '';
  const told = `failed to start${count > 1 ? ` ${count} times` : ''}${when}: ${text}`;
  return { type: 'failed-start', text: told, atMs: atMs ?? nearMs, source } as const;
}
