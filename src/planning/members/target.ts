import { Subcode } from '../../base/error-codes.js';
import { RaftctlError, usageError } from '../../base/errors.js';
import { ID_REUSE, noKnownAddress } from '../../base/peer-facts.js';
import {
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
} from '../../gen/raft/v1/raft.js';
import type { ChangeMembersRequest, Member } from '../../gen/raftctl/v1/member.js';
import type { PlanningFacts } from './planning-facts.js';

/** Every member costs the leader a stream, and many voters make writes slow. */
export const MEMBERS_MAX = 64;

/** Voters and learners: disjoint and ascending. */
export interface TargetSets {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

/** The configuration that a request asks for. */
export interface Target extends TargetSets {
  /** Members that are new, or whose name, address, zone or priority changes, in full. */
  readonly members: readonly Member[];
}

/** The sets of a configuration; if it is joint, the sets after leaving it. A missing one has no members. */
export function settledSets(confState: ConfState | undefined): TargetSets {
  const { voters = [], learners = [], learnersNext = [] } = confState ?? {};
  return { voters: ascending(voters), learners: ascending([...learners, ...learnersNext]) };
}

/** `voters 1,2,3 -> 1,2,4`. It names only the sets that differ. */
export function describeTransition(from: ConfState | undefined, to: ConfState | undefined): string {
  const changed = (['voters', 'learners'] as const).flatMap((set) => {
    const [before, after] = [from, to].map((state) => settledSets(state)[set].join(',') || 'none');
    return before === after ? [] : `${set} ${before} -> ${after}`;
  });
  return changed.join(', ') || 'members unchanged';
}

/**
 * Resolves a request to sets and members. An address comes from the request, the members, an announcement, or the
 * record of a removed member.
 * @throws RaftctlError E_USAGE if an id is named twice or has no address, or if no voter is left; E_CONFLICT if a name
 * is taken or a voter would move
 */
export function resolveTarget(facts: PlanningFacts, request: ChangeMembersRequest): Target {
  if (request.voters === undefined && request.learners === undefined && request.peers.length === 0) {
    throw usageError('the change names neither voters nor learners nor peers');
  }
  const now = settledSets(facts.confState);
  checkIds('voters', request.voters?.ids);
  checkIds('learners', request.learners?.ids);
  const both = request.voters?.ids.find((id) => request.learners?.ids.includes(id));
  if (both !== undefined) throw usageError(`node ${both} is named as a voter and as a learner`);

  const { voters, learners } = wantedSets(now, request);
  if (voters.length === 0) throw usageError('no voter would be left: a cluster needs at least one');
  const ids = ascending([...voters, ...learners]);
  if (ids.length > MEMBERS_MAX) throw usageError(`${ids.length} nodes are more than the ${MEMBERS_MAX} of a cluster`);
  return { voters, learners, members: resolveMembers(facts, request, ids) };
}

/** A set in the request is a complete list. An omitted set keeps its ids, except those that move to the other. */
export function wantedSets(now: TargetSets, wanted: Pick<ChangeMembersRequest, 'voters' | 'learners'>): TargetSets {
  const [voters, learners] = [wanted.voters?.ids, wanted.learners?.ids];
  return {
    voters: ascending(voters ?? now.voters.filter((id) => !learners?.includes(id))),
    learners: ascending(learners ?? now.learners.filter((id) => !voters?.includes(id))),
  };
}

export function sameSets(left: TargetSets, right: TargetSets): boolean {
  return left.voters.join() === right.voters.join() && left.learners.join() === right.learners.join();
}

export function memberIds({ voters, learners }: TargetSets): number[] {
  return [...voters, ...learners];
}

export function except<T>(items: readonly T[], excluded: readonly T[]): T[] {
  return items.filter((item) => !excluded.includes(item));
}

export function ascending(ids: Iterable<number>): number[] {
  return [...ids].sort((left, right) => left - right);
}

function sharedAddressHint(facts: PlanningFacts, pair: [number, number], address: string): string | undefined {
  const { members, confState, live } = facts;
  // A member that was restarted at the address of a stopped one has taken it over.
  const residents = members.filter((member) => pair.includes(member.id) && member.address === address);
  const stopped = residents.filter(({ id }) => !live.has(id)).map(({ id }) => id);
  if (residents.length === 2 && stopped.length === 1) {
    return `start node ${stopped} at another address, or remove it: raftctl member remove ${stopped}`;
  }
  const [old, next] = confState.voters.includes(pair[1]) ? [pair[1], pair[0]] : pair;
  if (!members.some(({ id }) => id === old) || confState.voters.includes(next)) return undefined;
  return `to replace node ${old}: raftctl member replace ${old} --with ${next}=${address}`;
}

function checkIds(set: string, ids: readonly number[] = []): void {
  for (const [at, id] of ids.entries()) {
    if (!Number.isSafeInteger(id) || id < 1) throw usageError(`${id} is not a node id: ids start at 1`);
    if (ids.indexOf(id) !== at) throw usageError(`node ${id} is named twice among the ${set}`);
  }
}

function resolveMembers(facts: PlanningFacts, request: ChangeMembersRequest, ids: readonly number[]): Member[] {
  checkPeers(request.peers, ids);
  requireAddresses(facts, request, ids);
  // With their new names, so that two members can swap theirs.
  const staying = facts.members
    .filter(({ id }) => ids.includes(id))
    .map((member) => resolveMember(facts, request, member.id, member));
  const changed: Member[] = [];
  const owners = new Map<string, number>();
  for (const id of ids) {
    const known = facts.members.find((member) => member.id === id);
    const resolved = resolveMember(facts, request, id, known);
    const owner = owners.get(resolved.address);
    if (owner !== undefined) {
      const message = `nodes ${owner} and ${id} have the same address, ${resolved.address}`;
      throw usageError(message, sharedAddressHint(facts, [owner, id], resolved.address));
    }
    owners.set(resolved.address, id);
    if (known && known.address !== resolved.address && facts.confState.voters.includes(id)) {
      throw addressConflict(known, resolved.address);
    }
    if (resolved.name !== known?.name) checkNewName(resolved, [...staying, ...changed]);
    if (known === undefined || changedFields(known, resolved).length > 0) changed.push(resolved);
  }
  return changed;
}

/** The details in which two records of a member differ. */
export function changedFields(before: Member, after: Member) {
  return (['address', 'name', 'zone', 'priority'] as const).filter((field) => before[field] !== after[field]);
}

/** The error for a request that gives a member another address. Only `member update` tests a new address first. */
export function addressConflict({ id, address }: Member, wanted: string): RaftctlError {
  return new RaftctlError('E_CONFLICT', `node ${id} has the address ${address}`, {
    facts: [`wanted ${wanted}`],
    hint: `a new node needs an unused id; if node ${id} has moved with its data: raftctl member update ${id} --address ${wanted}`,
  });
}

/** Refuses a name that another member has, or gets in the same change. */
function checkNewName({ id, name, address }: Member, members: readonly Member[]): void {
  const owner = members.find((other) => other.id !== id && other.name === name);
  if (owner === undefined || name === '') return;
  throw new RaftctlError('E_CONFLICT', `node ${owner.id} has the name ${name}`, {
    hint: `give node ${id} another name: raftctl member add ${id}=${address} --name NAME`,
  });
}

/** The records that describe a node, in order of precedence. */
function sourcesOf(facts: PlanningFacts, request: ChangeMembersRequest, id: number): Member[] {
  const current = [...request.peers, ...facts.members, ...facts.announced].filter((member) => member.id === id);
  return current.length > 0 ? current : facts.removed.flatMap(({ member }) => (member?.id === id ? member : []));
}

function requireAddresses(facts: PlanningFacts, request: ChangeMembersRequest, ids: readonly number[]): void {
  const unknown = ids.filter((id) => sourcesOf(facts, request, id).every(({ address }) => address === ''));
  if (unknown.length === 0) return;
  const seed = facts.members.find(({ id }) => id === facts.leader)?.address ?? 'HOST:PORT';
  const [subject, them] =
    unknown.length === 1 ? [`node ${unknown} has`, 'it'] : [`nodes ${unknown.join(', ')} have`, 'them'];
  const peers = unknown.map((id) => `--peer ${id}=HOST:PORT`).join(' ');
  throw new RaftctlError('E_USAGE', `${subject} ${noKnownAddress}`, {
    subcode: Subcode.noKnownAddress,
    facts: unknown.map((id) => `raftctl node start --id ${id} --data-dir DIR --listen HOST:PORT --join ${seed}`),
    hint: `start ${them} as shown and try again, or add ${peers}`,
  });
}

function resolveMember(facts: PlanningFacts, request: ChangeMembersRequest, id: number, known?: Member): Member {
  const sources = sourcesOf(facts, request, id);
  const removed = facts.removed.find(({ member }) => member?.id === id)?.member;
  // A removed voter must return with its old data directory, unless the request accepts that risk.
  const earlier = known ?? (request.acceptRisks.includes(ID_REUSE) ? undefined : removed);
  return {
    id,
    name: sources.find((source) => source.name !== '')?.name ?? '',
    address: sources.find((source) => source.address !== '')?.address ?? '',
    addedIndex: known?.addedIndex ?? 0,
    zone: sources.find((source) => source.zone !== undefined)?.zone,
    priority: sources.find((source) => source.priority !== undefined)?.priority,
    instance: earlier?.instance,
    hasVoted: known?.hasVoted,
  };
}

function checkPeers(peers: readonly Member[], ids: readonly number[]): void {
  for (const [at, { id, address }] of peers.entries()) {
    if (peers.findIndex((peer) => peer.id === id) !== at) throw usageError(`node ${id} is given two addresses`);
    if (!ids.includes(id)) throw usageError(`node ${id} is given the address ${address}, but is in neither set`);
  }
}

/** The configuration changes that lead to a target. The proposer fills in their contexts. */
export interface Transition {
  /** Simple changes that add the new nodes as learners, one at a time, so that they can catch up. */
  readonly learnersFirst: readonly ConfChangeV2[];
  /** The new voters, which must catch up before the final change. */
  readonly catchUp: readonly number[];
  /** The change that reaches the target; undefined if adding the learners already does. */
  readonly final: ConfChangeV2 | undefined;
  /** Whether the final change enters a joint configuration. */
  readonly joint: boolean;
}

/**
 * New voters join as learners first. One remaining step is a simple change, and several are one joint change. That has
 * no auto-leave, because a pending proposal to leave would prevent a rollback.
 * @param members members whose details must be written, even if the sets do not change
 * @param explicitLeave use a joint configuration even for one step
 */
export function transition(
  now: TargetSets,
  target: TargetSets,
  members: readonly Member[] = [],
  explicitLeave = false,
): Transition {
  const catchUp = except(target.voters, now.voters);
  const newcomers = ascending(except(memberIds(target), memberIds(now)));
  const votersStay = target.voters.join() === now.voters.join();
  // New learners can be part of the joint change if no new node becomes a voter.
  const ahead = catchUp.some((id) => newcomers.includes(id)) || (votersStay && !explicitLeave) ? newcomers : [];
  const reached = { voters: now.voters, learners: ascending([...now.learners, ...ahead]) };
  const singles = difference(reached, target);
  const learnersFirst = ahead.map((id) => simple(ConfChangeType.ADD_LEARNER_NODE, id));
  if (singles.length > 0) {
    const joint = explicitLeave || singles.length > 1;
    const transition = joint ? ConfChangeTransition.EXPLICIT : ConfChangeTransition.AUTO;
    return { learnersFirst, catchUp, final: confChange(transition, singles), joint };
  }
  const updated = learnersFirst.length === 0 ? members[0] : undefined;
  const final = updated && simple(ConfChangeType.UPDATE_NODE, updated.id);
  return { learnersFirst, catchUp, final, joint: false };
}

/** One step for each node whose role changes. Promotions come first, so that there is always a voter. */
export function difference(from: TargetSets, to: TargetSets): ConfChangeSingle[] {
  const removed = ascending(except(memberIds(from), memberIds(to)));
  return [
    ...except(to.voters, from.voters).map((nodeId) => ({ changeType: ConfChangeType.ADD_NODE, nodeId })),
    ...except(to.learners, from.learners).map((nodeId) => ({ changeType: ConfChangeType.ADD_LEARNER_NODE, nodeId })),
    ...removed.map((nodeId) => ({ changeType: ConfChangeType.REMOVE_NODE, nodeId })),
  ];
}

/** A change of one node, without a joint configuration. */
export function simple(changeType: ConfChangeType, nodeId: number): ConfChangeV2 {
  return confChange(ConfChangeTransition.AUTO, [{ changeType, nodeId }]);
}

export function confChange(transition: ConfChangeTransition, changes: ConfChangeSingle[] = []): ConfChangeV2 {
  return { transition, changes, context: new Uint8Array() };
}
