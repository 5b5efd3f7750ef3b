import { majority } from '../../base/majority.js';
import { compareIds, type MemberId } from '../../base/member-id.js';
import { counted } from '../../base/words.js';
import type { ConfState } from '../../gen/raft/v1/raft.js';

/** Tolerance of a configuration whose writes have stopped. */
export const STOPPED = -1;
/** The minimal cuts of a half are complete up to this number of live voters. A larger half gets a sample. */
const COMPLETE_VOTERS_MAX = 13;
const SAMPLED_CUTS_MAX = 100;

/** Voters whose majority is needed, for each half of a configuration. A half without voters needs nothing. */
export type VoterSets<Id extends MemberId = number> = readonly (readonly Id[])[];

/** One half, with the number of voters that it needs and that are live. */
export interface Quorum<Id extends MemberId = number> {
  voters: Id[];
  needed: number;
  live: number;
}

/** The halves of a configuration: two while it is joint, otherwise one. */
export function voterSets(confState: Pick<ConfState, 'voters' | 'votersOutgoing'>): VoterSets {
  return nonEmpty([confState.voters, confState.votersOutgoing]);
}

/** The needed and the live voters of each half. */
export function quorumSets<Id extends MemberId>(sets: VoterSets<Id>, live: ReadonlySet<Id>): Quorum<Id>[] {
  return nonEmpty(sets).map((voters) => ({
    voters: [...voters],
    needed: majority(voters.length),
    live: liveOf(voters, live).length,
  }));
}

/** How many more voters may fail before writes stop, in the weaker half; `STOPPED` if they already have. */
export function tolerance<Id extends MemberId>(sets: VoterSets<Id>, live: ReadonlySet<Id>): number {
  return quorumMargin(quorumSets(sets, live));
}

/** `tolerance`, if the live voters are already counted. */
export function quorumMargin(sets: readonly Quorum<MemberId>[]): number {
  return Math.max(STOPPED, Math.min(...sets.map(({ live, needed }) => live - needed)));
}

/** An even number of voters needs one more acknowledgement, but tolerates no more failures. Undefined if it is odd. */
export function evenVotersWarning(count: number): string | undefined {
  if (count % 2 === 1) return undefined;
  return `${count} voters tolerate ${counted(count - majority(count), 'failure')}, the same as ${count - 1}`;
}

/**
 * The minimal sets of live voters whose loss stops writes, smallest first; none if writes have stopped. The cuts of a
 * half are all sets of (live − needed + 1) live voters. A cut that contains one of the other half is not minimal.
 */
export function minimalCuts<Id extends MemberId>(sets: VoterSets<Id>, live: ReadonlySet<Id>): Id[][] {
  if (tolerance(sets, live) === STOPPED) return [];
  const halves = nonEmpty(sets).map((voters) => {
    const alive = liveOf(voters, live);
    return { alive: new Set(alive), cutSize: alive.length - majority(voters.length) + 1 };
  });
  const cuts = new Map<string, Id[]>();
  for (const { alive, cutSize } of halves) {
    let looked = 0;
    for (const cut of combinations([...alive], cutSize)) {
      looked += 1;
      if (alive.size > COMPLETE_VOTERS_MAX && looked > SAMPLED_CUTS_MAX) break;
      const holdsAnother = halves.some(
        (other) => other.cutSize < cutSize && cut.filter((id) => other.alive.has(id)).length >= other.cutSize,
      );
      if (!holdsAnother) cuts.set(cut.join(), cut);
    }
  }
  return [...cuts.values()].sort((left, right) => left.length - right.length || compareLists(left, right));
}

function nonEmpty<Id extends MemberId>(sets: VoterSets<Id>): VoterSets<Id> {
  return sets.filter((voters) => voters.length > 0);
}

/** The live ones of these voters, ascending. */
export function liveOf<Id extends MemberId>(voters: readonly Id[], live: ReadonlySet<Id>): Id[] {
  return voters.filter((id) => live.has(id)).sort(compareIds);
}

/** All subsets of `size` elements, in lexicographic order. */
export function* combinations<Id>(from: readonly Id[], size: number): Iterable<Id[]> {
  if (size === 0) {
    yield [];
    return;
  }
  for (const [at, first] of from.entries()) {
    if (from.length - at < size) return;
    for (const rest of combinations(from.slice(at + 1), size - 1)) yield [first, ...rest];
  }
}

function compareLists(left: readonly MemberId[], right: readonly MemberId[]): number {
  const differs = left.findIndex((id, at) => id !== right[at]);
  return differs < 0 ? 0 : compareIds(left[differs] ?? 0, right[differs] ?? 0);
}
