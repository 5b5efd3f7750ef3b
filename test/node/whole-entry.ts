import type { AppliedMark, StateTxn } from '../../src/node/ports.js';
import type { ReplicatedState } from '../../src/node/state/replicated-state.js';

/** Runs all steps of a generator, and returns its result. */
export function runToEnd<Result>(steps: Generator<unknown, Result>): Result {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** Applies an entry in one endless slice. */
export function applyWhole(state: ReplicatedState, txn: StateTxn, at: AppliedMark, data: Uint8Array) {
  return runToEnd(state.apply(txn, at, data, { workLeft: Infinity }));
}
