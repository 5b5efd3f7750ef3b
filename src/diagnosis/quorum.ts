import type { Member, MemberId, Observation } from '../model/observation.js';
import { quorumSets, STOPPED, tolerance, type VoterSets } from '../planning/members/tolerance.js';
import { marginOf, type Situation, withLowDisks, without } from '../planning/members/what-if.js';

type VotingFact = 'liveness' | 'replicates' | 'isStalled' | 'isLowOnSpace' | 'lastEntry' | 'unreached' | 'unsteady';

/** The part of an observation on which elections and writes depend. */
export interface Voting<Id extends MemberId> {
  readonly leader?: { readonly id: Id } | undefined;
  readonly quorum?: Observation['quorum'];
  readonly isPartial?: boolean | undefined;
  readonly voterSets: VoterSets<Id>;
  readonly members: readonly Pick<Member<Id>, 'id' | 'figures' | VotingFact>[];
}

/** The input for quorum arithmetic. A member of unknown liveness does not count, so each result is a lower bound. */
export function situationOf<Id extends MemberId>({ leader, voterSets, members }: Voting<Id>): Situation<Id> {
  const idsOf = (listed: typeof members) => new Set(listed.map(({ id }) => id));
  const pairs = (key: 'unreached' | 'unsteady') =>
    members.flatMap((member) => (member[key] ?? []).map((peer) => [member.id, peer] as const));
  const logs = members.flatMap(({ id, lastEntry }) => (lastEntry ? [[id, lastEntry] as const] : []));
  const live = members.filter(({ liveness, replicates }) => liveness === 'live' && replicates !== false);
  // If no voter can decline to lead, a majority always finds a winner, whatever its logs are.
  const mayDecline = members.some(({ figures }) => figures?.electionsPaused !== undefined);
  const usesLogs = mayDecline || members.every(({ liveness, lastEntry }) => lastEntry || liveness === 'down');
  return {
    sets: voterSets,
    live: idsOf(live),
    leader: leader?.id ?? 0,
    logs: new Map(usesLogs ? logs : members.map(({ id }) => [id, { term: 0, index: 0 }])),
    declining: idsOf(members.filter(({ figures }) => figures?.electionsPaused)),
    brokenLinks: pairs('unreached'),
    flappingLinks: pairs('unsteady'),
  };
}

/** `situationOf` for writes. Stalled members are left out, and members with a low disk cannot lead. */
export function writeSituationOf<Id extends MemberId>(seen: Voting<Id>): Situation<Id> {
  const idsWith = (key: VotingFact) => seen.members.filter((member) => member[key]).map(({ id }) => id);
  return withLowDisks(without(situationOf(seen), idsWith('isStalled')), idsWith('isLowOnSpace'));
}

/** The voters that may be live or down. */
export function unknownVoters<Id extends MemberId>({ members, voterSets }: Voting<Id>): Id[] {
  const unknown = members.filter(({ liveness, replicates }) => liveness === 'unknown' && replicates !== false);
  return unknown.map(({ id }) => id).filter((id) => voterSets.flat().includes(id));
}

/** The same situation, if these members turn out to be live. */
export function withLive<Id extends MemberId>(situation: Situation<Id>, ids: readonly Id[]): Situation<Id> {
  return { ...situation, live: new Set([...situation.live, ...ids]) };
}

/** How many voters each majority needs, how many are live, and how many may fail. */
export function toQuorumData<Id extends MemberId>(seen: Voting<Id>) {
  const { sets, live } = situationOf(seen);
  const names = sets.length === 1 ? ['voters'] : ['incoming', 'outgoing'];
  const margin = marginOf(writeSituationOf(seen));
  return {
    sets: quorumSets(sets, live).map((set, at) => {
      return { name: names[at] ?? '', size: set.voters.length, needed: set.needed, live: set.live };
    }),
    /** A quorum is proven, or enough voters are live to elect a leader. */
    available:
      seen.quorum === 'proven' || (seen.quorum !== 'lost' && !seen.isPartial && tolerance(sets, live) !== STOPPED),
    /** The number of live voters that may fail, in the worst case, before writes stop. */
    tolerates: Math.max(0, margin.tolerates),
    /** The same if all voters were up. */
    toleratesNominal: tolerance(sets, new Set(sets.flat())),
    /** The smallest sets of live voters whose loss stops writes. */
    minimalCuts: margin.minimalCuts,
  };
}
