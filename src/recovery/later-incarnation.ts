import { RaftctlError } from '../base/errors.js';
import { digestOf } from './sealed-document.js';

/** An incarnation is a uint32. Its upper half counts recoveries and restores; its lower half tells plans apart. */
const INCARNATIONS_EACH = 2 ** 16;

/**
 * The incarnation that a plan leads to. It depends on the content of the plan. If two parts of one cluster are
 * recovered separately, they get different incarnations and refuse each other.
 * @throws RaftctlError E_REFUSED if the numbers are used up
 */
export function laterIncarnation(before: number, content: object): number {
  const count = countOf(before) + 1;
  if (count === INCARNATIONS_EACH) throw usedUp(`the cluster was recovered or restored ${count - 1} times`);
  return count * INCARNATIONS_EACH + (Number.parseInt(digestOf(content).slice(0, 8), 16) % INCARNATIONS_EACH);
}

/** Whether two incarnations come from different plans for the same step. Neither is later than the other. */
export function areSiblings(one: number, other: number): boolean {
  return one !== other && countOf(one) === countOf(other);
}

/** How many recoveries and restores led to an incarnation. */
function countOf(incarnation: number): number {
  return Math.floor(incarnation / INCARNATIONS_EACH);
}

/**
 * A new incarnation skips this many log indexes, and with them event numbers and revisions. Clients remember these
 * numbers, so none may be reused, and it is unknown how far the lost cluster had counted.
 */
const SKIPPED_NUMBERS = 1_000_000_000;
/** Half of the safe integers, so that the log can still grow after the last recovery or restore. */
const INDEX_MAX = 2 ** 52;

/**
 * The index at which the log of a new incarnation starts.
 * @param last the last index that is kept, from `incarnation`
 * @param latest the newest incarnation that the cluster had; each one in between skipped numbers too
 * @throws RaftctlError E_REFUSED if the numbers are used up
 */
export function laterIndex(last: number, incarnation: number, latest = incarnation): number {
  const index = last + (countOf(latest) - countOf(incarnation) + 1) * SKIPPED_NUMBERS;
  if (index > INDEX_MAX) throw usedUp(`the log is at index ${last}`);
  return index;
}

function usedUp(fact: string): RaftctlError {
  return new RaftctlError('E_REFUSED', `${fact}: its numbers are used up`, {
    hint: 'put the data into a new cluster: read it with raftctl snapshot decode FILE, and write it with raftctl kv put KEY VALUE',
  });
}
