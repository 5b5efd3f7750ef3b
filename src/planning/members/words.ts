import { compareIds, type MemberId } from '../../base/member-id.js';
import { nameIn } from '../../base/words.js';
import type { PlanningFacts } from './planning-facts.js';

/** The maximum number of cuts in one message. */
const CUTS_SHOWN_MAX = 6;

/** `1,2,3` */
export function listIds(ids: readonly MemberId[]): string {
  return ids.join(',');
}

/** `{1,2,3}` */
export function braces(ids: readonly MemberId[]): string {
  return `{${ids.join(',')}}`;
}

/** `voter 2`, `voters 2,3` */
export function nounWithIds(noun: string, ids: readonly MemberId[]): string {
  return `${noun}${ids.length === 1 ? '' : 's'} ${listIds(ids)}`;
}

/** The name of a node, or `n` and its id. */
export function nodeName(
  { members, announced = [] }: Pick<PlanningFacts, 'members'> & Partial<Pick<PlanningFacts, 'announced'>>,
  id: number,
): string {
  return nameIn([...members, ...announced], id);
}

/** `any 2 of 1,2,3`, `1 or 3`, `1+2, 2+3` */
export function describeCuts(cuts: readonly (readonly MemberId[])[]): string {
  const size = cuts[0]?.length ?? 0;
  const ids = [...new Set(cuts.flat())].sort(compareIds);
  const isEvery = cuts.every((cut) => cut.length === size) && cuts.length === binomial(ids.length, size);
  if (isEvery && size > 1) return `any ${size} of ${listIds(ids)}`;
  const named = cuts.slice(0, CUTS_SHOWN_MAX).map((cut) => cut.join('+'));
  return `${named.join(cuts.some(({ length }) => length === 1) ? ' or ' : ', ')}${cuts.length > CUTS_SHOWN_MAX ? ', …' : ''}`;
}

/** The number of subsets of `size` among `count` elements. */
function binomial(count: number, size: number): number {
  let result = 1;
  for (let taken = 1; taken <= size; taken += 1) result = (result * (count - size + taken)) / taken;
  return result;
}
