import type { Operation } from './history.js';
import { ABSENT, type RegisterState, stepRegister } from './register-model.js';

/** Limit of the search. */
const TRIALS_MAX = 200_000;

/**
 * Looks for a valid order in which the answered operations are sorted by log index. Finding one proves linearizability,
 * even if the indexes are wrong. Finding none proves nothing.
 *
 * This is fast even with many unanswered operations: the previous value in each result shows which of them took effect.
 */
export function hasOrderByIndex(operations: readonly Operation[]): boolean {
  return new OrderByIndex(operations).exists();
}

class OrderByIndex {
  /** By index. Calls that share an entry change places as they are tried. */
  readonly #answered: Operation[];
  /**
   * Unanswered operations. Writes that no client saw come first. Deletes come last, because they undo earlier writes.
   */
  readonly #hidden: readonly Operation[];
  /** For each position, the earliest return among the answered operations from there on. */
  readonly #overAt: number[] = [Number.POSITIVE_INFINITY];
  readonly #placed = new Set<Operation>();
  #trials = 0;

  constructor(operations: readonly Operation[]) {
    this.#answered = operations.filter(({ answer }) => answer !== undefined).sort(byIndex);
    const told = new Set(this.#answered.flatMap(({ answer }) => [answer?.value, answer?.prev]));
    const rank = ({ call }: Operation) => (call.f === 'delete' ? 2 : Number(told.has(written(call))));
    this.#hidden = operations
      .filter(({ answer }) => answer === undefined)
      .sort((a, b) => rank(a) - rank(b) || a.calledAt - b.calledAt);
    for (const { returnedAt } of [...this.#answered].reverse())
      this.#overAt.unshift(Math.min(this.#overAt[0] as number, returnedAt));
  }

  exists(): boolean {
    return this.#place(0, ABSENT);
  }

  /** Whether the answered operations from position `at` on can follow this state. */
  #place(at: number, state: RegisterState): boolean {
    if (at === this.#answered.length) return true;
    if (++this.#trials > TRIALS_MAX) return false;
    const end = this.#endOfEntry(at);
    const left = this.#answered.slice(at, end);
    // An operation cannot be placed before one that returned before it was called.
    const overAt = Math.min(this.#overAt[end] as number, ...left.map(({ returnedAt }) => returnedAt));
    const isNext = left.some((operation, i) => {
      const after = operation.calledAt <= overAt ? stepRegister(state, operation.call, operation.answer) : undefined;
      if (after === undefined) return false;
      this.#exchange(at, at + i);
      if (this.#place(at + 1, after)) return true;
      this.#exchange(at, at + i);
      return false;
    });
    if (isNext) return true;
    const wanted = new Set(left.map(valueBefore));
    const isWanted = ({ value }: RegisterState) =>
      wanted.has(value) || this.#hidden.some(({ call }) => call.f === 'cas' && call.from === value);
    return this.#hidden.some((hidden) => {
      if (this.#placed.has(hidden) || hidden.calledAt > overAt) return false;
      const then = stepRegister(state, hidden.call, undefined);
      if (then === undefined || then === state || !isWanted(then)) return false;
      this.#placed.add(hidden);
      if (this.#place(at, then)) return true;
      this.#placed.delete(hidden);
      return false;
    });
  }

  /** Returns the end of the writes that share an entry. Each read is a group of its own. */
  #endOfEntry(at: number): number {
    const { call, answer } = this.#answered[at] as Operation;
    let end = at + 1;
    if (call.f === 'read') return end;
    for (let next = this.#answered[end]; next?.answer?.index === answer?.index && next?.call.f !== 'read';)
      next = this.#answered[++end];
    return end;
  }

  #exchange(one: number, other: number): void {
    const moved = this.#answered[one] as Operation;
    this.#answered[one] = this.#answered[other] as Operation;
    this.#answered[other] = moved;
  }
}

/** Sorts by index. A read comes after the writes at its index. */
function byIndex(a: Operation, b: Operation): number {
  const isRead = ({ call }: Operation) => Number(call.f === 'read');
  return (a.answer?.index ?? 0) - (b.answer?.index ?? 0) || isRead(a) - isRead(b) || a.calledAt - b.calledAt;
}

function written(call: Operation['call']): string | undefined {
  if (call.f === 'write') return call.value;
  return call.f === 'cas' ? call.to : undefined;
}

/** The value before the call, as its answer tells it. */
function valueBefore({ answer }: Operation): string | null {
  return answer?.value ?? answer?.prev ?? null;
}
