import type { Operation } from './history.js';
import { hasOrderByIndex } from './order-by-index.js';
import { ABSENT, type RegisterState, stepRegister } from './register-model.js';

/** Limit of the search. A history of a few hundred operations needs a few thousand trials. */
const TRIALS_MAX = 2_000_000;

/** `unknown` means that the search reached its limit. */
export type Verdict = 'yes' | 'no' | 'unknown';

/** The call or the return of an operation, in a list sorted by time. */
interface End {
  readonly operation: number;
  readonly isCall: boolean;
  before: End | undefined;
  after: End | undefined;
}

/**
 * Checks whether each operation on a register can take effect at one moment between its call and its return.
 *
 * This is the search of Wing and Gong with Lowe's cache: each pair of placed operations and resulting state is tried
 * once. An unanswered operation may be placed anywhere after its call, or left out. If the search reaches its limit,
 * the log order is tried instead.
 */
export function isLinearizable(operations: readonly Operation[], trialsMax = TRIALS_MAX): Verdict {
  const verdict = new Search(operations).run(trialsMax);
  return verdict === 'unknown' && hasOrderByIndex(operations) ? 'yes' : verdict;
}

class Search {
  readonly #head: End = { operation: -1, isCall: false, before: undefined, after: undefined };
  readonly #ends: { call: End; back: End }[] = [];
  /** Bits of the operations that are placed. */
  readonly #placed: Uint32Array;
  /** The cache: sets of placed operations, keyed by their hash and the resulting state. */
  readonly #tried = new Map<string, Uint32Array[]>();
  /** Operations that have an answer and are not placed. */
  #left: number;

  constructor(readonly operations: readonly Operation[]) {
    this.#placed = new Uint32Array(Math.ceil(operations.length / 32));
    this.#left = operations.filter(({ answer }) => answer !== undefined).length;
    const ends = operations.flatMap(({ calledAt, returnedAt }, operation) => {
      const call: End = { operation, isCall: true, before: undefined, after: undefined };
      const back: End = { operation, isCall: false, before: undefined, after: undefined };
      this.#ends.push({ call, back });
      return [
        { at: calledAt, end: call },
        { at: returnedAt, end: back },
      ];
    });
    let last = this.#head;
    for (const { end } of ends.sort((a, b) => (a.at === b.at ? a.end.operation - b.end.operation : a.at - b.at))) {
      end.before = last;
      last.after = end;
      last = end;
    }
  }

  run(trialsMax: number): Verdict {
    const stack: { readonly end: End; readonly state: RegisterState }[] = [];
    let state = ABSENT;
    let next = this.#head.after;
    for (let trials = 0; this.#left > 0;) {
      if (next === undefined) return 'no';
      if (next.isCall) {
        if (++trials > trialsMax) return 'unknown';
        const { call, answer } = this.#operationOf(next);
        const after = stepRegister(state, call, answer);
        if (after !== undefined && this.#isNew(next.operation, after)) {
          stack.push({ end: next, state });
          this.#place(next.operation);
          state = after;
          next = this.#head.after;
        } else next = next.after;
        continue;
      }
      // We reached the return of an operation that is not placed, so backtrack.
      const back = stack.pop();
      if (back === undefined) return 'no';
      state = back.state;
      this.#takeBack(back.end.operation);
      next = back.end.after;
    }
    return 'yes';
  }

  #operationOf({ operation }: End): Operation {
    return this.operations[operation] as Operation;
  }

  /** Adds the placed set plus this operation to the cache. Returns false if it was already there. */
  #isNew(operation: number, { value, version, isKnown }: RegisterState): boolean {
    const set = this.#placed.slice();
    set[operation >>> 5] = (set[operation >>> 5] ?? 0) | (1 << (operation & 31));
    let hash = 0;
    for (const word of set) hash = (Math.imul(hash, 31) + word) | 0;
    const key = `${hash} ${version} ${isKnown} ${value}`;
    const same = this.#tried.get(key);
    if (same === undefined) {
      this.#tried.set(key, [set]);
      return true;
    }
    if (same.some((other) => other.every((word, at) => word === set[at]))) return false;
    same.push(set);
    return true;
  }

  #place(operation: number): void {
    this.#flip(operation, -1);
    const { call, back } = this.#ends[operation] as { call: End; back: End };
    for (const end of [call, back]) {
      if (end.before !== undefined) end.before.after = end.after;
      if (end.after !== undefined) end.after.before = end.before;
    }
  }

  #takeBack(operation: number): void {
    this.#flip(operation, 1);
    const { call, back } = this.#ends[operation] as { call: End; back: End };
    for (const end of [back, call]) {
      if (end.before !== undefined) end.before.after = end;
      if (end.after !== undefined) end.after.before = end;
    }
  }

  #flip(operation: number, change: number): void {
    const at = operation >>> 5;
    this.#placed[at] = (this.#placed[at] ?? 0) ^ (1 << (operation & 31));
    if (this.operations[operation]?.answer !== undefined) this.#left += change;
  }
}
