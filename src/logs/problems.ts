/** Warnings and errors that no rule knows. They are often the cause, so each message gets a row. */
import { detached, later, type Moment } from './evidence.js';
import type { Problem } from './facts.js';

const shownCharsMax = 240;
/** If there are more messages, only the first ones and the most frequent ones are kept. */
const kept = { max: 1000, first: 100, frequent: 400 };
const errorsMax = 20;
const writersMax = 100;

/** A message that was formatted with its values has the text of keys and requests in quotes. */
export const quotesMasked = (message: string) => message.replace(/\\?".*/s, (rest) => `"…"${rest.split('"').at(-1)}`);

const secretName =
  '(?:pass(?:word|wd|phrase)|pwd|token|secret|credentials?|secret[_-]?id|(?:secret|access|api|private|account)[_-]?key)';
/** A quote may be escaped, and the line may be cut before the closing one. */
const secretValue = String.raw`\\".*?(?:(?<!\\)\\"|$)|"(?:\\.|[^"\\])*"?|'[^']*'?|[^\s"]+`;
/** `password=…` and `"token": …`. After a bare word, a colon is the usual chain of Go's errors: `invalid token: expired`. */
const namedSecret = new RegExp(
  String.raw`(${secretName}(?: ?= ?|\\?["'] ?: ?|:(?! )|: (?=\\?["']))|\b(?:Authorization: \w+|Bearer(?! token\b)|X-\w{1,20}-Token:) )(?:${secretValue})`,
  'gi',
);
/** `user:password@host` without a scheme, as in the address of a database. The password may contain `@` and `/`. */
const login = /(?<![\w.%-])[\w.%-]+:(?!\/\/)[^\s"]+@/g;

/** One short line, without the tokens and passwords that an error quotes. */
export function safeText(text: string): string {
  const safe = text
    .slice(0, 4 * shownCharsMax)
    .replace(/\s+/g, ' ')
    .replace(/\b(?:hv[sbr]|[sbr])\.[\w-]{20,}/g, '…')
    .replace(namedSecret, '$1…')
    .replace(login, '…@')
    .replace(/(?<=\/\/)[^\s/@]{1,200}@|(?<=\w\?)[^\s"]+/g, '…')
    .trim();
  // The cause is at the end of an error of Go.
  return safe.length > shownCharsMax ? `${safe.slice(0, shownCharsMax / 2)}…${safe.slice(-shownCharsMax / 2)}` : safe;
}

/** The words by which a line says that a disk or a quota is full. */
export function lackOfSpaceIn(text: string): string | undefined {
  return /no space left on device|disk quota exceeded|file too large|database space exceeded|etcdserver: no space/.exec(
    text,
  )?.[0];
}

/** The host has answered that no process listens. */
export const isRefusal = (error = '') => error.includes('connection refused');

/** Texts that differ only in numbers, ids and addresses are the same. */
const shapeOf = (text: string) => text.replace(/[\w.-]+/g, (word) => (/\d/.test(word) ? '0' : word));

export interface ProblemGroup {
  /** As its first line has it. */
  message: string;
  first: Moment;
  last: Moment;
  count: number;
  readonly errors: Map<string, { readonly text: string; count: number }>;
  /** The words of the runs that have logged it. */
  readonly writers: Set<string>;
}

export class Problems {
  #groups = new Map<string, ProblemGroup>();

  add(problem: Problem, at: Moment, writer: string): void {
    const [message, error] = [safeText(problem.message), safeText(problem.error ?? '')];
    const shape = shapeOf(message);
    let group = this.#groups.get(shape);
    if (group === undefined) {
      if (this.#groups.size >= kept.max) this.#forgetRare();
      group = { message: detached(message), first: at, last: at, count: 0, errors: new Map(), writers: new Set() };
      this.#groups.set(detached(shape), group);
    }
    if (at.atMs < group.first.atMs) Object.assign(group, { message: detached(message), first: at });
    group.last = later(group.last, at);
    group.count++;
    if (group.writers.size < writersMax) group.writers.add(writer);
    const known = group.errors.get(shapeOf(error));
    if (known !== undefined) known.count++;
    else if (error !== '' && group.errors.size < errorsMax)
      group.errors.set(detached(shapeOf(error)), { text: detached(error), count: 1 });
  }

  /** The most frequent and the earliest take turns, so that both come first. */
  ranked(): ProblemGroup[] {
    const early = [...this.#groups.values()].sort((a, b) => a.first.atMs - b.first.atMs);
    const frequent = early.toSorted((a, b) => b.count - a.count);
    return [...new Set(frequent.flatMap((group, at) => [group, early[at]!]))];
  }

  #forgetRare(): void {
    const early = [...this.#groups].sort(([, a], [, b]) => a.first.atMs - b.first.atMs);
    const frequent = early.slice(kept.first).sort(([, a], [, b]) => b.count - a.count);
    this.#groups = new Map([...early.slice(0, kept.first), ...frequent.slice(0, kept.frequent)]);
  }
}
