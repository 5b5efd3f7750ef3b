import { majority } from '../base/majority.js';
import type { QuorumSet } from '../gen/raftctl/v1/member.js';
import type { EntryId } from '../gen/raftctl/v1/transport.js';
import { combinations, liveOf, minimalCuts, quorumSets, STOPPED, tolerance, type VoterSets } from './tolerance.js';

/** The real or assumed state of a cluster, as far as elections and writes depend on it. */
export interface Situation {
  readonly sets: VoterSets;
  /** The nodes that run and can reach each other. */
  readonly live: ReadonlySet<number>;
  /** 0: no leader. */
  readonly leader: number;
  /** The last entry of each log. A voter whose log is unknown is assumed not to vote. */
  readonly logs: ReadonlyMap<number, EntryId>;
  /** Voters whose elections are paused. A drained voter still campaigns if no other does. */
  readonly declining: ReadonlySet<number>;
}

/** The availability of the cluster in a situation. */
export interface Outcome {
  readonly quorums: readonly QuorumSet[];
  /** Whether writes continue, after an election if the leader is down. */
  readonly writes: boolean;
  readonly keepsLeader: boolean;
  /** Voters that can win an election, ascending. */
  readonly winners: readonly number[];
  /** See `marginOf`. */
  readonly tolerates: number;
  /** Smallest sets of live voters whose loss stops writes. */
  readonly minimalCuts: readonly (readonly number[])[];
}

/** Computes the tolerance from the majorities, and the possible leaders from the logs. */
export function judgeSituation(situation: Situation): Outcome {
  const { sets, live, leader, declining } = situation;
  const margin = marginOf(situation);
  const hasMajority = margin.tolerates !== STOPPED;
  const canWin = (id: number) => !declining.has(id) && wins(id, situation);
  const winners = hasMajority ? liveVoters(situation).filter(canWin) : [];
  const keepsLeader = leader !== 0 && live.has(leader) && hasMajority;
  return {
    quorums: quorumSets(sets, live),
    writes: keepsLeader || winners.length > 0,
    keepsLeader,
    winners,
    ...margin,
  };
}

/** The tolerance and the minimal cuts. Writes stop without a majority, and also without a voter that may lead. */
export function marginOf(situation: Situation): Pick<Outcome, 'tolerates' | 'minimalCuts'> {
  const { sets, live, leader, declining } = situation;
  const [tolerates, cuts] = [tolerance(sets, live), minimalCuts(sets, live)];
  const leaders = liveVoters(situation).filter((id) => id === leader || !declining.has(id));
  const contains = (set: readonly number[], subset: readonly number[]) => subset.every((id) => set.includes(id));
  if (leaders.length === 0) return { tolerates: Math.min(tolerates, 0), minimalCuts: [] };
  if (tolerates === STOPPED || cuts.some((cut) => contains(leaders, cut))) return { tolerates, minimalCuts: cuts };
  const all = [leaders, ...cuts.filter((cut) => !contains(cut, leaders))].sort((a, b) => a.length - b.length);
  return { tolerates: Math.min(tolerates, leaders.length - 1), minimalCuts: all };
}

function liveVoters({ sets, live }: Situation): number[] {
  return liveOf([...new Set(sets.flat())], live);
}

/** Paper §5.4.1: a voter gives its vote to a candidate whose log is at least as up-to-date as its own. */
function wins(candidate: number, { sets, live, logs }: Situation): boolean {
  const own = logs.get(candidate);
  const grants = (id: number) => {
    const other = logs.get(id);
    if (!live.has(id) || own === undefined || other === undefined) return false;
    return own.term > other.term || (own.term === other.term && own.index >= other.index);
  };
  return sets.every((voters) => voters.filter(grants).length >= majority(voters.length));
}

/** All sets of one or two live voters. */
export function smallLosses(situation: Situation): number[][] {
  const voters = liveVoters(situation);
  return [...combinations(voters, 1), ...combinations(voters, 2)];
}

/** The same situation with these nodes down. */
export function without(situation: Situation, lost: readonly number[]): Situation {
  const live = new Set([...situation.live].filter((id) => !lost.includes(id)));
  return { ...situation, live };
}
