import { RaftctlError } from '../base/errors.js';
import { mayBeOutdated } from '../base/lost-quorum.js';
import { standInForName } from '../base/wide-ids.js';
import { counted } from '../base/words.js';
import type { ClusterView } from '../client/index.js';
import { type VoterSets, voterSets } from '../planning/members/tolerance.js';
import { type Situation, without } from '../planning/members/what-if.js';
import { nameOf } from './cluster-data.js';
import { writeSituationOf } from './configuration.js';

/** The failures that `what-if` assumes. Everything else stays as it is now. */
export interface Assumption {
  readonly down?: readonly number[];
  /** All nodes in these zones fail. */
  readonly zones?: readonly string[];
  readonly leaderLost?: boolean;
  /** Groups that cannot reach each other. The nodes that are not listed form one more group. */
  readonly partition?: readonly (readonly number[])[];
  /** The number of voters that are added but never start. */
  readonly addDead?: number;
  /** A membership change that runs at the same time. */
  readonly during?: SavedPlan | undefined;
}

/**
 * Applies an assumption to a view. The result has a list for each phase, with one situation per side of the partition.
 * @throws RaftctlError E_NOT_FOUND for an unknown node or zone, E_JOINT if no voter can be added now
 */
export function applyAssumption(view: ClusterView, assumption: Assumption): (Situation & Phase)[][] {
  const { down = [], zones = [], leaderLost, partition = [], addDead = 0, during } = assumption;
  const planned = during?.phases.flatMap(({ sets }) => sets.flat()) ?? [];
  const unplanned = [...down, ...partition.flat()].filter((id) => !planned.includes(id));
  requireNodes(view, unplanned);
  if (leaderLost && !view.ledBy) throw view.absence ?? new RaftctlError('E_NO_LEADER', 'there is no leader to lose');
  const now = writeSituationOf(view);
  const lost = [
    ...down,
    ...zones.flatMap((zone) => nodesIn(view, zone, during)),
    ...(leaderLost && view.ledBy ? [view.ledBy.id] : []),
  ];
  const ids = view.nodes.map(({ id }) => id);
  const dead = Array.from({ length: addDead }, (_, at) =>
    view.etcd ? standInForName(`new${at + 1}`) : Math.max(...ids) + 1 + at,
  );
  const phases = during?.phases ?? [{ name: 'now', sets: now.sets }];
  if (addDead > 0 && (phases.length > 1 || now.sets.length > 1)) {
    const hint = 'raftctl wait config=stable';
    throw new RaftctlError('E_JOINT', 'no voter can be added during a membership change', { hint });
  }

  // etcd promotes only learners that have caught up. In a raftctl cluster, a learner counts as it is now.
  const known = view.etcd ? now.sets.flat() : ids;
  return [...phases, ...phasesOfAdding(dead, now.sets)].map(({ name, sets }) => {
    const whole = without(withNewVoters({ ...now, sets }, [...known, ...dead]), lost);
    if (partition.length === 0) return [{ ...whole, name }];
    const rest = [...new Set([...sets.flat(), ...whole.live])].filter((id) => !partition.flat().includes(id));
    return (rest.length === 0 ? partition : [...partition, rest.sort((a, b) => a - b)]).map((group) => {
      const outside = [...whole.live].filter((id) => !group.includes(id));
      return { ...without(whole, outside), name: `${name} {${group}}` };
    });
  });
}

function phasesOfAdding(added: readonly number[], [before = []]: VoterSets): Phase[] {
  if (added.length === 0) return [];
  const after = [...before, ...added];
  return [...(added.length > 1 ? [{ name: 'joint', sets: [before, after] }] : []), { name: 'after', sets: [after] }];
}

/** Counts unknown voters as live and caught up, because a change waits for that before it promotes them. */
function withNewVoters(situation: Situation, known: readonly number[]): Situation {
  const { sets, live, logs } = situation;
  const added = sets.flat().filter((id) => !known.includes(id));
  const [best] = [...logs.values()].sort((a, b) => b.term - a.term || b.index - a.index);
  if (best === undefined) return situation;
  const addedLogs = added.map((id) => [id, best] as const);
  return { ...situation, live: new Set([...live, ...added]), logs: new Map([...logs, ...addedLogs]) };
}

/** @throws RaftctlError E_NOT_FOUND for an id that is not in the view */
export function requireNodes(view: ClusterView, ids: readonly number[]): void {
  const known = view.nodes.map(({ id }) => id);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown === undefined) return;
  const message = `there is no node ${unknown}; there are ${known.join(', ')}`;
  const facts = view.ledBy === undefined ? [mayBeOutdated] : [];
  throw new RaftctlError('E_NOT_FOUND', message, { facts, hint: 'raftctl member list' });
}

/** The names of the running voters whose progress is unknown, because neither they nor the leader answer. */
export function uncheckedVoters(view: ClusterView): string[] {
  const { leader, ledBy, nodes, confState } = view;
  if (leader !== undefined || ledBy === undefined) return [];
  const voters = voterSets(confState).flat();
  const hidden = nodes.filter(({ id, status, isRunning }) => isRunning && !status && voters.includes(id));
  return hidden.flatMap(({ id, name }) => (id === ledBy.id ? [] : name));
}

/** A node that a plan moves to another zone counts in both. */
function nodesIn(view: ClusterView, zone: string, during: SavedPlan | undefined): number[] {
  const placed = [...view.nodes.flatMap(({ member }) => member ?? []), ...(during?.members ?? [])];
  const ids = new Set(placed.filter((member) => member.zone === zone).map(({ id }) => id));
  if (ids.size > 0) return [...ids];
  const zones = [...new Set(placed.flatMap((member) => member.zone || []))].sort();
  const known = zones.length === 0 ? 'no member has a zone' : `there are ${zones.join(', ')}`;
  throw new RaftctlError('E_NOT_FOUND', `no member is in zone "${zone}"; ${known}`, { hint: 'raftctl member list' });
}

/** The assumption in words. */
export function* describeAssumption(view: ClusterView, assumption: Assumption): Iterable<string> {
  const { down, zones = [], leaderLost, partition, addDead, during } = assumption;
  const names = (ids: readonly number[]) => ids.map((id) => nameOf(id, view)).join(', ');
  if (down?.length) yield `${names(down)} down`;
  for (const zone of zones) yield `zone ${zone} down (${names(nodesIn(view, zone, during))})`;
  if (leaderLost && view.ledBy) yield `the leader ${nameOf(view.ledBy.id, view)} lost`;
  if (partition?.length) yield `partition ${partition.map((group) => `{${group}}`).join(' | ')}`;
  if (addDead) yield `${counted(addDead, 'dead voter')} added`;
  const alarms = new Set(view.etcd?.alarms.map(({ type }) => type));
  for (const type of alarms) yield `the alarm ${type} cleared (until then, writes fail)`;
  const unchecked = uncheckedVoters(view);
  if (unchecked.length > 0) yield `${unchecked.join(', ')} caught up (not checked: the leader does not answer)`;
  if (during) yield 'during the planned change, with its new members caught up';
}

/** The rest of a saved membership change, for `what-if --during`. */
export interface SavedPlan {
  /** The first one has the present voters. */
  readonly phases: readonly Phase[];
  /** The members to which the plan gives a zone. */
  readonly members: readonly { readonly id: number; readonly zone: string }[];
}

/** A part of a change during which the same voters decide. */
export interface Phase {
  readonly name: string;
  readonly sets: VoterSets;
}
