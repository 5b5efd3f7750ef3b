import type { Chance } from './chance.js';

type Mutation = (bytes: Buffer, chance: Chance) => Buffer;

const place = (bytes: Buffer, chance: Chance) => chance.int(0, bytes.length + 1);

const mutations: readonly [Mutation, ...Mutation[]] = [
  // Flip a bit.
  (bytes, chance) => {
    const mutated = Buffer.from(bytes);
    const at = chance.int(0, Math.max(1, bytes.length));
    if (at < mutated.length) mutated[at] = (mutated[at] ?? 0) ^ (1 << chance.int(0, 8));
    return mutated;
  },
  // Replace a byte.
  (bytes, chance) => {
    const mutated = Buffer.from(bytes);
    const at = chance.int(0, Math.max(1, bytes.length));
    if (at < mutated.length) mutated[at] = chance.pick([0x00, 0x01, 0x7f, 0x80, 0xff, chance.int(0, 256)]);
    return mutated;
  },
  // Cut off the end.
  (bytes, chance) => bytes.subarray(0, place(bytes, chance)),
  // Cut off the start.
  (bytes, chance) => bytes.subarray(place(bytes, chance)),
  // Insert bytes.
  (bytes, chance) => {
    const at = place(bytes, chance);
    return Buffer.concat([bytes.subarray(0, at), chance.bytes(chance.int(1, 12)), bytes.subarray(at)]);
  },
  // Delete a range.
  (bytes, chance) => {
    const [left, right] = [place(bytes, chance), place(bytes, chance)].sort((one, other) => one - other);
    return Buffer.concat([bytes.subarray(0, left), bytes.subarray(right)]);
  },
  // Repeat a range.
  (bytes, chance) => {
    const [left, right] = [place(bytes, chance), place(bytes, chance)].sort((one, other) => one - other);
    return Buffer.concat([bytes.subarray(0, right), bytes.subarray(left)]);
  },
];

/** Applies one to four random mutations. */
export function mutate(bytes: Buffer, chance: Chance): Buffer {
  let mutated = bytes;
  for (let left = chance.int(1, 5); left > 0; left--) mutated = chance.pick(mutations)(mutated, chance);
  return mutated;
}
