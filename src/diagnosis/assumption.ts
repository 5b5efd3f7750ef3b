import { RaftctlError } from '../base/errors.js';
import { mayBeOutdated } from '../base/lost-quorum.js';
import { compareIds, type MemberId, memberName, memberWord } from '../base/member-id.js';
import { counted } from '../base/words.js';
import type { Member, Observation } from '../model/observation.js';
import type { VoterSets } from '../planning/members/tolerance.js';
import { type Situation, without } from '../planning/members/what-if.js';
import { answers, leaderOf, namesOf, votersOf } from './members.js';
import { unknownVoters, writeSituationOf } from './quorum.js';

/** The failures that `what-if` assumes. Everything else stays as it is now. */
export interface Assumption {
  readonly down?: readonly MemberId[];
  /** All nodes in these zones fail. */
  readonly zones?: readonly string[];
  readonly leaderLost?: boolean;
  /** Groups that cannot reach each other. The nodes that are not listed form one more group. */
  readonly partition?: readonly (readonly MemberId[])[];
  /** The number of voters that are added but never start. */
  readonly addDead?: number;
  /** A membership change that runs at the same time. */
  readonly during?: SavedPlan | undefined;
}

/**
 * Applies an assumption to an observation. The result has a list for each phase, with one situation per side of the partition.
 * @throws RaftctlError E_NOT_FOUND for an unknown node or zone, E_JOINT if no voter can be added now
 */
export function applyAssumption(seen: Observation, assumption: Assumption): (Situation<MemberId> & Phase)[][] {
  const { down = [], zones = [], leaderLost, partition = [], addDead = 0, during } = assumption;
  const planned = during?.phases.flatMap(({ sets }) => sets.flat()) ?? [];
  const unplanned = [...down, ...partition.flat()].filter((id) => !planned.includes(id));
  requireNodes(seen, unplanned);
  if (leaderLost && !seen.leader) throw seen.absence ?? new RaftctlError('E_NO_LEADER', 'there is no leader to lose');
  const now = writeSituationOf(seen);
  const lost = [
    ...down,
    ...zones.flatMap((zone) => nodesIn(seen, zone, during)),
    ...(leaderLost && seen.leader ? [seen.leader.id] : []),
  ];
  const ids = seen.members.map(({ id }) => id);
  const numbers = ids.filter((id) => typeof id === 'number');
  const dead = Array.from({ length: addDead }, (_, at) =>
    numbers.length === 0 ? `new${at + 1}` : Math.max(...numbers) + 1 + at,
  );
  const phases = during?.phases ?? [{ name: 'now', sets: now.sets }];
  if (addDead > 0 && (phases.length > 1 || now.sets.length > 1)) {
    const hint = 'raftctl wait config=stable';
    throw new RaftctlError('E_JOINT', 'no voter can be added during a membership change', { hint });
  }

  // A learner counts as it is now if its log is known, and otherwise as caught up.
  const known = seen.members.some(({ lastEntry }) => lastEntry) ? ids : now.sets.flat();
  return [...phases, ...phasesOfAdding(dead, now.sets)].map(({ name, sets, stopped }: Phase) => {
    const whole = without(withNewVoters({ ...now, sets }, [...known, ...dead]), lost.concat(stopped ?? []));
    if (partition.length === 0) return [{ ...whole, name }];
    const rest = [...new Set([...sets.flat(), ...whole.live])].filter((id) => !partition.flat().includes(id));
    return (rest.length === 0 ? partition : [...partition, rest.sort(compareIds)]).map((group) => {
      const outside = [...whole.live].filter((id) => !group.includes(id));
      return { ...without(whole, outside), name: `${name} {${group.map((id) => memberWord(id, seen.members))}}` };
    });
  });
}

function phasesOfAdding(added: readonly MemberId[], [before = []]: VoterSets<MemberId>): Phase[] {
  if (added.length === 0) return [];
  const after = [...before, ...added];
  return [...(added.length > 1 ? [{ name: 'joint', sets: [before, after] }] : []), { name: 'after', sets: [after] }];
}

/** Counts unknown voters as live and caught up, because a change waits for that before it promotes them. */
function withNewVoters(situation: Situation<MemberId>, known: readonly MemberId[]): Situation<MemberId> {
  const { sets, live, logs } = situation;
  const added = sets.flat().filter((id) => !known.includes(id));
  const [best] = [...logs.values()].sort((a, b) => b.term - a.term || b.index - a.index);
  if (best === undefined) return situation;
  const addedLogs = added.map((id) => [id, best] as const);
  return { ...situation, live: new Set([...live, ...added]), logs: new Map([...logs, ...addedLogs]) };
}

/** @throws RaftctlError E_NOT_FOUND for an id that is not in the observation */
export function requireNodes(seen: Observation, ids: readonly MemberId[]): void {
  const known = seen.members.map(({ id }) => id);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown === undefined) return;
  const message = `there is no node ${unknown}; there are ${known.map((id) => memberWord(id, seen.members)).join(', ')}`;
  const facts = seen.leader === undefined ? [mayBeOutdated] : [];
  throw new RaftctlError('E_NOT_FOUND', message, { facts, hint: 'raftctl member list' });
}

/** The running voters whose progress is unknown, because neither they nor the leader answer. */
export function uncheckedVoters(seen: Observation): Member[] {
  const leader = leaderOf(seen);
  if (leader === undefined || answers(leader) || leader.address === undefined) return [];
  const hidden = votersOf(seen).filter((voter) => voter.liveness === 'live' && !answers(voter));
  return hidden.filter((voter) => voter !== leader && voter.replicates !== true);
}

/** A node that a plan moves to another zone counts in both. */
function nodesIn(seen: Observation, zone: string, during: SavedPlan | undefined): MemberId[] {
  const placed = [...seen.members, ...(during?.members ?? [])];
  const ids = new Set(placed.filter((member) => member.zone === zone).map(({ id }) => id));
  if (ids.size > 0) return [...ids];
  const zones = [...new Set(placed.flatMap((member) => member.zone || []))].sort();
  const known = zones.length === 0 ? 'no member has a zone' : `there are ${zones.join(', ')}`;
  throw new RaftctlError('E_NOT_FOUND', `no member is in zone "${zone}"; ${known}`, { hint: 'raftctl member list' });
}

/** The assumption in words. */
export function* describeAssumption(seen: Observation, assumption: Assumption): Iterable<string> {
  const { down, zones = [], leaderLost, partition, addDead, during } = assumption;
  const names = (ids: readonly MemberId[]) => ids.map((id) => memberName(id, seen.members)).join(', ');
  if (down?.length) yield `${names(down)} down`;
  for (const zone of zones) yield `zone ${zone} down (${names(nodesIn(seen, zone, during))})`;
  if (leaderLost && seen.leader) yield `the leader ${names([seen.leader.id])} lost`;
  if (partition?.length) yield `partition ${partition.map((group) => `{${group}}`).join(' | ')}`;
  if (addDead) yield `${counted(addDead, 'dead voter')} added`;
  for (const type of new Set(seen.alarms)) yield `the alarm ${type} cleared (until then, writes fail)`;
  const unchecked = uncheckedVoters(seen);
  if (unchecked.length > 0) yield `${namesOf(unchecked, seen)} caught up (not checked: the leader does not answer)`;
  const unknown = unknownVoters(seen).filter((id) => !down?.includes(id));
  if (unknown.length > 0) yield `${names(unknown)} down (not known, so this is the worst case)`;
  if (during) yield 'during the planned change, with its new members caught up';
}

/** The rest of a saved membership change, for `what-if --during`. */
export interface SavedPlan {
  /** The first one has the present voters. */
  readonly phases: readonly Phase[];
  /** The members to which the plan gives a zone. */
  readonly members: readonly { readonly id: MemberId; readonly zone: string }[];
}

/** A part of a change during which the same voters decide. */
export interface Phase {
  readonly name: string;
  readonly sets: VoterSets<MemberId>;
  /** A voter that the operator has stopped, and that is not removed yet. */
  readonly stopped?: MemberId;
}
