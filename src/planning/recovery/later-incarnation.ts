/**
 * The numbers at which a recovered or restored cluster starts. Clients remember indexes and revisions, so none may be
 * reused. But the lost cluster may have counted on, and earlier plans may have left no trace on any disk.
 *
 * So the numbers come from the time of the plan: a million for each second, which no cluster can use up. A later plan
 * starts higher, whichever snapshot or survivors it has.
 */

import { RaftctlError } from '../../base/errors.js';
import type { Plan } from './plans.js';

const EPOCH_MS = Date.UTC(2025, 0, 1);
export const NUMBERS_PER_SECOND = 1_000_000;
/** The jump if the time gives no higher number, because this clock or that of an earlier plan was wrong. */
const SKIPPED_NUMBERS = 1_000_000_000;
/** An incarnation is a uint32, which lasts until 2161. Its indexes stay below half of the safe integers. */
const INCARNATION_MAX = 2 ** 32 - 1;

/**
 * The new incarnation, which counts seconds, and the index at which its log starts.
 * @param last the last index that is kept
 * @param before the newest incarnation that the cluster is known to have had
 * @param createdAt the time of the plan
 * @throws RaftctlError E_REFUSED if the numbers are used up
 */
export function laterStart(last: number, before: number, createdAt: string): { incarnation: number; index: number } {
  const index = laterNumber(Math.max(last, (before + 1) * NUMBERS_PER_SECOND), createdAt);
  const incarnation = Math.floor(index / NUMBERS_PER_SECOND);
  if (incarnation <= INCARNATION_MAX) return { incarnation, index };
  throw new RaftctlError('E_REFUSED', 'the numbers of the cluster are used up', {
    facts: [`index ${last}, incarnation ${before}, planned at ${createdAt}`],
    hint: 'check the clock; if it is right, put the data into a new cluster: read it with raftctl snapshot decode FILE, and write it with raftctl kv put KEY VALUE',
  });
}

/** The revision at which a store continues after `last`. Revisions and indexes count at different rates. */
export function laterRevision(last: number, { start, createdAt }: Pick<Plan, 'start' | 'createdAt'>): number {
  return Math.max(start.index, laterNumber(last, createdAt));
}

/** The number of a time in Unix milliseconds. */
export function numberAt(timeMs: number): number {
  return Math.max(0, Math.floor(timeMs - EPOCH_MS)) * (NUMBERS_PER_SECOND / 1000);
}

/** The number that follows `last` at this time. */
export function laterNumber(last: number, createdAt: string): number {
  const byTime = numberAt(Date.parse(createdAt));
  return byTime > last ? byTime : last + SKIPPED_NUMBERS;
}

/** The risk of planning with a clock that is earlier than that of the nodes. */
export const WRONG_CLOCK = 'wrong-clock';
/** The clocks of two machines may differ by this much. */
const SKEW_MS_MAX = 60_000;

/**
 * Refuses a plan that is dated before its input. Its numbers could be lower than those of an earlier plan.
 * @param input what the plan is made from, and its time
 * @throws RaftctlError E_REFUSED unless the risk is accepted
 */
export function checkClock(createdAt: string, input: { name: string; at: string }, accepted: readonly string[] = []) {
  if (Date.parse(input.at) - Date.parse(createdAt) <= SKEW_MS_MAX || accepted.includes(WRONG_CLOCK)) return;
  throw new RaftctlError('E_REFUSED', `the plan would be dated before ${input.name}, and could reuse versions`, {
    facts: [`this machine has ${createdAt}`, `${input.name} has ${input.at}`],
    hint: `correct the clock of this machine; if it is right, add --accept-risk ${WRONG_CLOCK}`,
  });
}

/** A node of a running cluster. */
interface Witness {
  readonly incarnation: number;
  readonly previousIncarnation?: number | undefined;
}

/** Whether `other` comes from a rival plan: it is earlier than these nodes' incarnation, but their plan did not know it. */
export function isRivalIncarnation(other: number, nodes: readonly Witness[]): boolean {
  return nodes.some(
    ({ incarnation, previousIncarnation = incarnation }) => previousIncarnation < other && other < incarnation,
  );
}
