import { RaftctlError } from '../base/errors.js';
import {
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
} from '../gen/raft/v1/raft.js';
import type { ChangeMembersRequest, Member } from '../gen/raftctl/v1/member.js';
import type { CheckId } from './checks.js';
import type { PlanningFacts } from './planning-facts.js';

/** Nodes of a configuration, at most: every one costs the leader a stream, and more than a few voters make writes slow. */
export const MEMBERS_MAX = 64;

/** Who is to vote and who is to learn; both ascending, nobody in both. */
export interface TargetSets {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

/** What a request comes to. */
export interface Target extends TargetSets {
  /** Members that are new, or whose name, address, zone or priority changes, in full. */
  readonly members: readonly Member[];
}

/** The sets of a configuration as they are once it is not joint any more. */
export function settledSets(confState: ConfState): TargetSets {
  return {
    voters: ascending(confState.voters),
    learners: ascending([...confState.learners, ...confState.learnersNext]),
  };
}

/**
 * What a request means. A set that it gives is the whole target; one that it leaves out stays as it is, less the ids that the other
 * takes. An address comes from the request, from the members, or from what a node announced of itself.
 *
 * @throws RaftctlError E_USAGE naming the id that is in both sets, is named twice, or has no address; or for a target without voters
 */
export function resolveTarget(facts: PlanningFacts, request: ChangeMembersRequest): Target {
  if (request.voters === undefined && request.learners === undefined && request.peers.length === 0) {
    throw usage('the change names neither voters nor learners nor peers');
  }
  const now = settledSets(facts.confState);
  checkIds('voters', request.voters?.ids);
  checkIds('learners', request.learners?.ids);
  const both = request.voters?.ids.find((id) => request.learners?.ids.includes(id));
  if (both !== undefined) throw usage(`node ${both} is named as a voter and as a learner`);

  const { voters, learners } = wantedSets(now, request);
  if (voters.length === 0) throw usage('no voter would be left: a cluster needs at least one');
  const ids = ascending([...voters, ...learners]);
  if (ids.length > MEMBERS_MAX) throw usage(`${ids.length} nodes are more than the ${MEMBERS_MAX} of a cluster`);
  return { voters, learners, members: resolveMembers(facts, request, ids) };
}

/** The sets that a request makes of those of now. A set that it leaves out stays as it is, less the ids that the other takes. */
export function wantedSets(now: TargetSets, wanted: Pick<ChangeMembersRequest, 'voters' | 'learners'>): TargetSets {
  const [voters, learners] = [wanted.voters?.ids, wanted.learners?.ids];
  return {
    voters: ascending(voters ?? now.voters.filter((id) => !learners?.includes(id))),
    learners: ascending(learners ?? now.learners.filter((id) => !voters?.includes(id))),
  };
}

/** Whether two targets have the same sets. */
export function sameSets(left: TargetSets, right: TargetSets): boolean {
  return left.voters.join() === right.voters.join() && left.learners.join() === right.learners.join();
}

/** In ascending order. */
export function ascending(ids: Iterable<number>): number[] {
  return [...ids].sort((left, right) => left - right);
}

function checkIds(set: string, ids: readonly number[] = []): void {
  for (const [at, id] of ids.entries()) {
    if (!Number.isSafeInteger(id) || id < 1) throw usage(`${id} is not a node id: ids start at 1`);
    if (ids.indexOf(id) !== at) throw usage(`node ${id} is named twice among the ${set}`);
  }
}

function resolveMembers(facts: PlanningFacts, request: ChangeMembersRequest, ids: readonly number[]): Member[] {
  checkPeers(request.peers, ids);
  const changed: Member[] = [];
  const owners = new Map<string, number>();
  for (const id of ids) {
    const known = facts.members.find((member) => member.id === id);
    const resolved = resolveMember(facts, request, id, known);
    const owner = owners.get(resolved.address);
    if (owner !== undefined) throw usage(`nodes ${owner} and ${id} have the same address, ${resolved.address}`);
    owners.set(resolved.address, id);
    const fields = ['address', 'name', 'zone', 'priority'] as const;
    if (known === undefined || fields.some((field) => known[field] !== resolved[field])) changed.push(resolved);
  }
  return changed;
}

function resolveMember(
  facts: PlanningFacts,
  request: ChangeMembersRequest,
  id: number,
  known: Member | undefined,
): Member {
  const sources = [
    request.peers.find((peer) => peer.id === id),
    known,
    facts.announced.find((member) => member.id === id),
  ];
  const address = sources.find((source) => source !== undefined && source.address !== '')?.address;
  if (address === undefined) {
    const before = facts.removed.find(({ member }) => member?.id === id)?.member?.address;
    const hint = `add --peer ${id}=host:7400, or list members: raftctl member list`;
    const returning = `it was at ${before} before it left: add --peer ${id}=${before} if it is there again`;
    throw usage(`member ${id} has no known address`, before ? returning : hint);
  }
  const name = sources.find((source) => source !== undefined && source.name !== '')?.name ?? '';
  return {
    ...{ id, name, address, addedIndex: known?.addedIndex ?? 0 },
    zone: sources.find((source) => source?.zone !== undefined)?.zone,
    priority: sources.find((source) => source?.priority !== undefined)?.priority,
    instance: known === undefined ? returningInstance(facts, request, id) : known.instance,
    hasVoted: known?.hasVoted,
  };
}

/** A voter that left returns with the data directory that it had, unless somebody takes the risk that it comes with another one. */
function returningInstance(
  facts: PlanningFacts,
  { acceptRisks }: ChangeMembersRequest,
  id: number,
): string | undefined {
  if (acceptRisks.includes('id-reuse' satisfies CheckId)) return undefined;
  return facts.removed.find(({ member }) => member?.id === id)?.member?.instance;
}

function checkPeers(peers: readonly Member[], ids: readonly number[]): void {
  for (const [at, { id, address }] of peers.entries()) {
    if (peers.findIndex((peer) => peer.id === id) !== at) throw usage(`node ${id} is given two addresses`);
    if (!ids.includes(id)) throw usage(`node ${id} is given the address ${address}, but is in neither set`);
  }
}

function usage(message: string, hint?: string): RaftctlError {
  return new RaftctlError('E_USAGE', message, hint === undefined ? {} : { hint });
}

/** The way from a configuration to a target, as changes to propose. Their contexts are empty: the proposer fills them in. */
export interface Transition {
  /** One simple change each, proposed one after the other: new nodes become learners, so that they can catch up. */
  readonly learnersFirst: readonly ConfChangeV2[];
  /** Voters to be, which must have caught up before the final change. */
  readonly catchUp: readonly number[];
  /** The change that makes the target out of what is there by then; undefined where nothing is left to do. */
  readonly final: ConfChangeV2 | undefined;
  /** Whether the final change enters a joint configuration. */
  readonly joint: boolean;
}

/** What leads from now to the target. */
export interface TransitionInput {
  /** Not joint. */
  readonly now: TargetSets;
  readonly target: TargetSets;
  /** Members to be written down. */
  readonly members: readonly Member[];
  /** Stay in the joint configuration until somebody leaves it. */
  readonly explicitLeave: boolean;
}

/**
 * New voters are learners first, and new learners come along with them. One single change that is left is made as it is; several make
 * one joint change. The core does not leave that by itself: a joint configuration that is stuck must hold no proposal to leave it, so
 * that it can be rolled back.
 */
export function transition(input: TransitionInput): Transition {
  const { now, target, explicitLeave } = input;
  const before = [...now.voters, ...now.learners];
  const catchUp = target.voters.filter((id) => !now.voters.includes(id));
  const newcomers = ascending([...target.voters, ...target.learners].filter((id) => !before.includes(id)));
  const votersStay = target.voters.join() === now.voters.join();
  // Only where voters are removed or demoted, and none is new, may new learners be part of the one joint change.
  const ahead = catchUp.some((id) => newcomers.includes(id)) || (votersStay && !explicitLeave) ? newcomers : [];
  const reached = { voters: now.voters, learners: ascending([...now.learners, ...ahead]) };
  const singles = difference(reached, target);
  const learnersFirst = ahead.map((id) => simple(ConfChangeType.ADD_LEARNER_NODE, id));
  if (singles.length > 0) {
    const joint = explicitLeave || singles.length > 1;
    const transition = joint ? ConfChangeTransition.EXPLICIT : ConfChangeTransition.AUTO;
    return { learnersFirst, catchUp, final: change(transition, singles), joint };
  }
  const [updated] = input.members;
  const final =
    learnersFirst.length === 0 && updated !== undefined ? simple(ConfChangeType.UPDATE_NODE, updated.id) : undefined;
  return { learnersFirst, catchUp, final, joint: false };
}

/** A configuration of these sets that is not joint. */
export function stableState(sets: TargetSets): ConfState {
  return {
    voters: [...sets.voters],
    learners: [...sets.learners],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
}

/** One single change for each node whose set is another: voters come first, so that there always is one. */
export function difference(from: TargetSets, to: TargetSets): ConfChangeSingle[] {
  const promoted = to.voters.filter((id) => !from.voters.includes(id));
  const demoted = to.learners.filter((id) => !from.learners.includes(id));
  const kept = [...to.voters, ...to.learners];
  const removed = ascending([...from.voters, ...from.learners]).filter((id) => !kept.includes(id));
  return [
    ...promoted.map((nodeId) => ({ changeType: ConfChangeType.ADD_NODE, nodeId })),
    ...demoted.map((nodeId) => ({ changeType: ConfChangeType.ADD_LEARNER_NODE, nodeId })),
    ...removed.map((nodeId) => ({ changeType: ConfChangeType.REMOVE_NODE, nodeId })),
  ];
}

/** A change of one node, without a joint configuration. */
export function simple(changeType: ConfChangeType, nodeId: number): ConfChangeV2 {
  return change(ConfChangeTransition.AUTO, [{ changeType, nodeId }]);
}

function change(transition: ConfChangeTransition, changes: ConfChangeSingle[]): ConfChangeV2 {
  return { transition, changes, context: new Uint8Array() };
}
