import { type HistoryStep, type Operation, operationsByKey } from './history.js';
import { isLinearizable } from './linearizable.js';

/** Returns why a history is not linearizable, or undefined if it is. */
export function checkHistory(steps: readonly HistoryStep[]): string | undefined {
  for (const [key, operations] of operationsByKey(steps)) {
    const backwards = indexGoesBack(operations);
    if (backwards !== undefined) return `key ${key}: ${backwards}`;
    const verdict = isLinearizable(operations);
    if (verdict !== 'yes') {
      const what = verdict === 'no' ? 'is not linearizable' : 'is too expensive to check';
      return `key ${key} ${what}: ${operations.length} operations`;
    }
  }
  return undefined;
}

/**
 * A cheap check, independent of the search: a call that starts after another has returned must not have a lower log
 * index.
 */
function indexGoesBack(operations: readonly Operation[]): string | undefined {
  const returned = operations.filter(({ answer }) => answer !== undefined).sort((a, b) => a.returnedAt - b.returnedAt);
  const called = operations.filter(({ answer }) => answer !== undefined);
  let at = 0;
  let highest = 0;
  for (const { calledAt, answer, call } of called) {
    for (let next = returned[at]; next !== undefined && next.returnedAt < calledAt; next = returned[++at]) {
      highest = Math.max(highest, next.answer?.index ?? 0);
    }
    if (answer !== undefined && answer.index < highest) {
      return `a ${call.f} was answered from index ${answer.index}, after another that was answered from ${highest}`;
    }
  }
  return undefined;
}
