import type { PlanningFacts } from './planning-facts.js';

/** The maximum number of cuts in one message. */
const CUTS_SHOWN_MAX = 6;

/** `1,2,3` */
export function listIds(ids: readonly number[]): string {
  return ids.join(',');
}

/** `{1,2,3}` */
export function braces(ids: readonly number[]): string {
  return `{${ids.join(',')}}`;
}

/** `voter 2`, `voters 2,3` */
export function counted(noun: string, ids: readonly number[]): string {
  return `${noun}${ids.length === 1 ? '' : 's'} ${listIds(ids)}`;
}

/** `1 entry`, `2 entries` */
export function amount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** The name of a node, or `n` and its id. */
export function nodeName(
  { members, announced = [] }: Pick<PlanningFacts, 'members'> & Partial<Pick<PlanningFacts, 'announced'>>,
  id: number,
): string {
  return [...members, ...announced].find((member) => member.id === id)?.name || `n${id}`;
}

/** `any 2 of 1,2,3`, `1 or 3`, `1+2, 2+3` */
export function describeCuts(cuts: readonly (readonly number[])[]): string {
  const size = cuts[0]?.length ?? 0;
  const ids = [...new Set(cuts.flat())].sort((left, right) => left - right);
  const isEvery = cuts.every((cut) => cut.length === size) && cuts.length === binomial(ids.length, size);
  if (isEvery && size > 1) return `any ${size} of ${listIds(ids)}`;
  const named = cuts.slice(0, CUTS_SHOWN_MAX).map((cut) => cut.join('+'));
  return `${named.join(cuts.some(({ length }) => length === 1) ? ' or ' : ', ')}${cuts.length > CUTS_SHOWN_MAX ? ', …' : ''}`;
}

/** `812 MiB` */
export function byteSize(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  const scaled = bytes / 1024 ** power;
  return `${power === 0 || scaled >= 100 ? Math.round(scaled) : scaled.toFixed(1)} ${units[power]}`;
}

/** The number of subsets of `size` among `count` elements. */
function binomial(count: number, size: number): number {
  let result = 1;
  for (let taken = 1; taken <= size; taken += 1) result = (result * (count - size + taken)) / taken;
  return result;
}
