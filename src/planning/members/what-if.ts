import { majority } from '../../base/majority.js';
import { compareIds, type MemberId } from '../../base/member-id.js';
import type { EntryId } from '../../gen/raftctl/v1/transport.js';
import { except } from './target.js';
import {
  combinations,
  liveOf,
  minimalCuts,
  type Quorum,
  quorumSets,
  STOPPED,
  tolerance,
  type VoterSets,
} from './tolerance.js';

/** With more live voters, the losses that matter because of broken links are not all searched. */
const SEARCHED_VOTERS_MAX = 9;

/** The real or assumed state of a cluster, as far as elections and writes depend on it. */
export interface Situation<Id extends MemberId = number> {
  readonly sets: VoterSets<Id>;
  /** The nodes that run and take part. */
  readonly live: ReadonlySet<Id>;
  /** 0: no leader. */
  readonly leader: Id | 0;
  /** The last entry of each log. A voter whose log is unknown is assumed not to vote. */
  readonly logs: ReadonlyMap<Id, EntryId>;
  /** Voters that lead only to hand over, as with paused elections. A drained voter still leads if no other can. */
  readonly declining: ReadonlySet<Id>;
  /** Pairs of nodes that do not reach each other. */
  readonly brokenLinks?: readonly (readonly [Id, Id])[];
  /** Links that keep breaking. Writes can pass them, but the tolerance does not rely on them. */
  readonly flappingLinks?: Situation<Id>['brokenLinks'];
}

/** The availability of the cluster in a situation. */
export interface Outcome<Id extends MemberId = number> {
  readonly quorums: readonly Quorum<Id>[];
  /** Whether writes continue, after an election if the leader is down. False if that election depends on the logs. */
  readonly writes: boolean;
  readonly keepsLeader: boolean;
  /** Voters that can win an election, ascending. */
  readonly winners: readonly Id[];
  /** See `marginOf`. */
  readonly tolerates: number;
  /** Smallest sets of live voters whose loss stops writes. */
  readonly minimalCuts: readonly (readonly Id[])[];
}

/** Computes the tolerance from the majorities, and the possible leaders from the logs. */
export function judgeSituation<Id extends MemberId>(situation: Situation<Id>): Outcome<Id> {
  const { sets, live, leader, declining } = situation;
  const margin = marginOf(situation);
  const hasMajority = margin.tolerates !== STOPPED;
  const electable = liveVoters(situation).filter((id) => wins(id, situation));
  const willing = electable.filter((id) => !declining.has(id));
  // If only a declining voter has the newest entries, it wins and hands over.
  const canHandOver = electable.length > 0 && willing.length === 0;
  const winners = canHandOver ? possibleLeaders({ ...situation, leader: 0 }) : willing;
  const keepsLeader = leader !== 0 && live.has(leader) && hasMajority;
  return {
    quorums: quorumSets(sets, live),
    writes: keepsLeader || (winners.length > 0 && electableCore(situation).length > 0),
    keepsLeader,
    winners,
    ...margin,
  };
}

/** The tolerance and the minimal cuts. Writes stop without a majority, and also without a voter that may lead one. */
export function marginOf<Id extends MemberId>(
  situation: Situation<Id>,
): Pick<Outcome<Id>, 'tolerates' | 'minimalCuts'> {
  const losses = leaderlessLosses(situation);
  const tolerates = toleranceWith(losses, situation);
  if (losses[0]?.length === 0) return { tolerates, minimalCuts: [] };
  const contains = (set: readonly Id[], subset: readonly Id[]) => subset.every((id) => set.includes(id));
  let all = minimalCuts(situation.sets, situation.live);
  for (const added of losses) {
    if (!all.some((cut) => contains(added, cut))) all = [added, ...all.filter((cut) => !contains(cut, added))];
  }
  return { tolerates, minimalCuts: all.sort((a, b) => a.length - b.length) };
}

/** The tolerance of `marginOf`, without the cost of listing the cuts. */
export function toleratedFailures<Id extends MemberId>(situation: Situation<Id>): number {
  return toleranceWith(leaderlessLosses(situation), situation);
}

function toleranceWith<Id extends MemberId>(losses: readonly Id[][], situation: Situation<Id>): number {
  const { sets, live } = situation;
  const found = Math.min(tolerance(sets, live), ...losses.map(({ length }) => Math.max(0, length - 1)));
  const ends = brokenEnds(withSteadyLinks(situation));
  if (found <= 0 || ends.length === 0 || liveVoters(situation).length <= SEARCHED_VOTERS_MAX) return found;
  // The search may have missed a loss. A smaller cluster tolerates no more, so count the worst voter as down.
  const linksOf = (id: Id) => ends.filter((end) => end === id).length;
  const worst = ends.reduce((one, other) => (linksOf(other) > linksOf(one) ? other : one));
  return Math.min(found, Math.max(0, toleratedFailures(without(situation, [worst]))));
}

/** Both ends of each broken link between live voters. */
function brokenEnds<Id extends MemberId>(situation: Situation<Id>): Id[] {
  const voters = liveVoters(situation);
  return (situation.brokenLinks ?? []).filter((pair) => pair.every((id) => voters.includes(id))).flat();
}

/** The sets of voters whose loss leaves no possible leader. If no voter can lead now, only the empty set. */
function leaderlessLosses<Id extends MemberId>(actual: Situation<Id>): Id[][] {
  const situation = withSteadyLinks(actual);
  const leaders = possibleLeaders(situation);
  if (leaders.length === 0) return [[]];
  return [leaders, ...dividingLosses(situation, tolerance(situation.sets, situation.live))];
}

/** Whether every possible leader needs a link that keeps breaking. */
export function isUnsteady<Id extends MemberId>(situation: Situation<Id>): boolean {
  return possibleLeaders(situation).length > 0 && possibleLeaders(withSteadyLinks(situation)).length === 0;
}

/** The same situation, with the flapping links counted as broken. */
export function withSteadyLinks<Id extends MemberId>({
  brokenLinks = [],
  flappingLinks = [],
  ...situation
}: Situation<Id>): Situation<Id> {
  return { ...situation, brokenLinks: [...brokenLinks, ...flappingLinks] };
}

/** The leader if it reaches a majority, and the willing voters that can rely on an election. */
function possibleLeaders<Id extends MemberId>(situation: Situation<Id>): Id[] {
  const { leader, declining } = situation;
  const core = electableCore(situation);
  return liveVoters(situation).filter((id) =>
    id === leader ? hasVotes(id, situation) : core.includes(id) && !declining.has(id),
  );
}

/**
 * The largest group of voters in which each one has a majority from the group alone. The one with the newest log wins.
 * A voter outside the group cannot be relied on: if its log is newer, it refuses its vote.
 */
function electableCore<Id extends MemberId>(situation: Situation<Id>): Id[] {
  const voters = liveVoters(situation);
  const weak = voters.filter((id) => !hasVotes(id, situation));
  return weak.length === 0 ? voters : electableCore(without(situation, weak));
}

/** The losses that leave a majority, but stop writes because of broken links. For many voters, only some. */
function dividingLosses<Id extends MemberId>(situation: Situation<Id>, tolerates: number): Id[][] {
  const voters = liveVoters(situation);
  const broken = brokenEnds(situation);
  if (broken.length === 0) return [];
  // A full search is too slow for many voters. There it assumes the loss of all possible leaders with no broken link.
  const isLarge = voters.length > SEARCHED_VOTERS_MAX;
  const first = isLarge ? except(possibleLeaders(situation), broken) : [];
  const sizes = isLarge ? [0, 1] : [1, 2, 3, 4];
  return sizes
    .filter((size) => first.length + size <= tolerates + 1)
    .flatMap((size) => [...combinations(except(voters, first), size)])
    .map((more) => [...first, ...more].sort(compareIds))
    .filter((lost) => possibleLeaders(without(situation, lost)).length === 0);
}

/** Whether a majority of each half is live, reaches the candidate, and `grants` its vote. */
function hasVotes<Id extends MemberId>(candidate: Id, situation: Situation<Id>, grants = (_id: Id) => true): boolean {
  const { sets, live, brokenLinks = [] } = situation;
  const cutOff = brokenLinks.flatMap(([a, b]) => (a === candidate ? [b] : b === candidate ? [a] : []));
  const votes = (id: Id) => live.has(id) && !cutOff.includes(id) && grants(id);
  return sets.every((voters) => voters.filter(votes).length >= majority(voters.length));
}

function liveVoters<Id extends MemberId>({ sets, live }: Situation<Id>): Id[] {
  return liveOf([...new Set(sets.flat())], live);
}

/** Paper §5.4.1: a voter gives its vote to a candidate whose log is at least as up-to-date as its own. */
function wins<Id extends MemberId>(candidate: Id, situation: Situation<Id>): boolean {
  const own = situation.logs.get(candidate);
  return hasVotes(candidate, situation, (id) => {
    const other = situation.logs.get(id);
    if (own === undefined || other === undefined) return false;
    return own.term > other.term || (own.term === other.term && own.index >= other.index);
  });
}

/** All sets of one or two live voters. */
export function smallLosses<Id extends MemberId>(situation: Situation<Id>): Id[][] {
  const voters = liveVoters(situation);
  return [...combinations(voters, 1), ...combinations(voters, 2)];
}

/** The same situation with these nodes down. */
export function without<T extends Pick<Situation<MemberId>, 'live'>>(situation: T, lost: readonly MemberId[]): T {
  const live = new Set([...situation.live].filter((id) => !lost.includes(id)));
  return { ...situation, live };
}

/** The same situation for writes, if these nodes are low on disk space. They acknowledge writes, but accept none. */
export function withLowDisks<Id extends MemberId>(situation: Situation<Id>, low: readonly Id[]): Situation<Id> {
  const { leader, declining } = situation;
  return {
    ...situation,
    leader: leader !== 0 && low.includes(leader) ? 0 : leader,
    declining: new Set([...declining, ...low]),
  };
}
