import { type Random, randomInt } from '../../src/base/random.js';

/** A random item. @throws Error if the list is empty */
export function oneOf<T>(random: Random, from: readonly T[]): T {
  const chosen = from[randomInt(random, 0, from.length)];
  if (chosen === undefined) throw new Error('there is nothing to choose from');
  return chosen;
}

/** Between one and `max` random items, in any order. */
export function someOf<T>(random: Random, from: readonly T[], max: number): readonly T[] {
  const left = [...from];
  const count = Math.min(left.length, randomInt(random, 1, Math.max(1, max) + 1));
  return Array.from({ length: count }, () => left.splice(randomInt(random, 0, left.length), 1)).flat();
}

/** All items, in a random order. */
export function shuffled<T>(random: Random, from: readonly T[]): readonly T[] {
  const left = [...from];
  return from.flatMap(() => left.splice(randomInt(random, 0, left.length), 1));
}
