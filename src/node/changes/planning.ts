import { createHash } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import { features } from '../../base/peer-facts.js';
import {
  ChangeMembersRequest,
  ChangePhase,
  ChangePlan,
  ChangeRecord,
  ChangeResult,
  type Member,
} from '../../gen/raftctl/v1/member.js';
import {
  type PlannedChange,
  type PlanningFacts,
  type SaidFacts,
  sameSets,
  settledSets,
  wantedSets,
} from '../../membership/index.js';
import type { NodeContext } from '../context.js';
import { knownMatch } from '../health/peer-progress.js';
import type { Announcements } from '../members/roster.js';
import { selfAbilities } from '../options.js';
import { isRunning } from '../state/change-records.js';
import type { AppliedConfState } from './applied-changes.js';
import { planOf } from './events.js';

/** What a plan starts from, as this leader knows it now. */
export function planningFacts(
  context: NodeContext,
  announcements: Announcements,
  runningChange: string,
): PlanningFacts {
  const { id, store, clock, config } = context.options;
  const { raft } = context.core;
  const { confState, configIndex } = context.applied;
  const progress = new Map(
    [...raft.tracker.progress]
      .filter(([peer]) => peer !== id)
      .map(([peer, progress]) => [peer, { match: knownMatch(progress), state: progress.state }]),
  );
  return {
    confState,
    configIndex,
    members: context.members,
    announced: announcements.list(context.members),
    leader: id,
    leaderForMs: context.leaderSinceMs === undefined ? 0 : clock() - context.leaderSinceMs,
    electionTimeoutMs: config.electionTicks * config.tickMs,
    live: context.connectedIds().add(id),
    progress,
    commit: raft.raftLog.committed,
    applied: context.applied.index,
    firstIndex: store.firstIndex(),
    unappliedConfIndex: raft.hasPendingConf ? raft.pendingConfIndex : 0,
    runningChange,
    transferee: raft.leadTransferee,
    snapshotBytes: store.snapshots.stateBytes,
    snapshotBytesPerSecondMax: config.snapshotBytesPerSecondMax,
    maxLag: config.maxLagEntries,
    removed: context.removed,
    said: saidFacts(context, announcements),
    clusterId: store.identity.clusterId,
    incarnation: store.identity.incarnation,
    version: context.options.version,
    features,
    certificateMismatch: context.options.certificate?.mismatch,
  };
}

/** Announcements are repeated every few seconds; what a connected node said is as old as its connection. */
function saidFacts(context: NodeContext, announcements: Announcements): Map<number, SaidFacts> {
  const { id: self, store, version, transport } = context.options;
  const { clusterId, incarnation, instance } = store.identity;
  const own = {
    version,
    clusterId,
    incarnation,
    instance,
    clockOffsetMs: 0,
    abilities: selfAbilities(context.options),
  };
  const said = new Map<number, SaidFacts>([[self, { ...own, diskFreeBytes: store.status().diskFreeBytes }]]);
  for (const { id, connected, ...link } of transport.links()) {
    // What it understood when it was last here, it will understand when it comes back.
    said.set(id, connected ? { ...link, clusterId, incarnation } : { abilities: link.abilities });
  }
  for (const [id, announced] of announcements.said()) said.set(id, { ...said.get(id), ...announced });
  return said;
}

/**
 * Whether two requests want the same. The configuration that the first one started from may be another one when it is repeated, and
 * somebody else may be the one who repeats it.
 */
export function sameChange(first: ChangeMembersRequest | undefined, again: ChangeMembersRequest): boolean {
  if (first === undefined) return false;
  const [left, right] = [first, again].map((request) =>
    ChangeMembersRequest.encode({ ...request, ...incidental })
      .finish()
      .join(),
  );
  return left === right;
}

/** That a request is for the plan that was made now, where it says for which. @throws RaftctlError E_CONFLICT */
export function requirePlan(request: ChangeMembersRequest, hash: string, configIndex: number): void {
  if (request.planHash === undefined || request.planHash === '' || request.planHash === hash) return;
  const message = `the plan is stale: what would be done now is not what it says (the configuration is that of index ${configIndex})`;
  throw new RaftctlError('E_CONFLICT', message, { hint: 'plan again: raftctl member plan' });
}

/** Fields that do not say what is wanted. */
export const incidental = { ifConfigIndex: 0, planHash: undefined, by: undefined, refuseWarnings: undefined };

/** The record of a change that begins, or of a request that has nothing to change. @param nowMs milliseconds since 1970-01-01 UTC */
export function newChange(
  id: string,
  request: ChangeMembersRequest,
  { plan, unchanged }: Pick<PlannedChange, 'plan' | 'unchanged'>,
  nowMs: number,
): ChangeRecord {
  const stands = unchanged
    ? { phase: ChangePhase.DONE, result: ChangeResult.DONE, text: 'nothing was to be changed', endedMs: nowMs }
    : { phase: ChangePhase.PLANNED, result: ChangeResult.RUNNING, text: 'planned' };
  return ChangeRecord.fromPartial({
    id,
    request,
    from: plan.from,
    fromIndex: plan.configIndex,
    to: plan.to,
    ...stands,
    startedMs: nowMs,
    updatedMs: nowMs,
    members: plan.members,
    steps: plan.steps,
  });
}

/** The record of a request that the change of another caller has answered: nothing is left to change. */
export function answeredChange(
  id: string,
  request: ChangeMembersRequest,
  { to, configIndex, updatedMs, members }: ChangeRecord,
): ChangeRecord {
  const plan = ChangePlan.fromPartial({ from: to, to, configIndex, members });
  return newChange(id, request, { plan, unchanged: true }, updatedMs);
}

/**
 * SHA-256, hex, of what a plan would do: index of the configuration, both configurations, members and steps. A plan that was shown and one
 * that is made later are the same if this is. What the cluster writes down of its members by itself meanwhile makes no other plan.
 */
export function planHash({ configIndex, from, to, members, steps }: ChangePlan): string {
  const named = members.map((member) => ({ ...member, instance: undefined }));
  const essence = ChangePlan.fromPartial({ configIndex, from, to, members: named, steps });
  return createHash('sha256').update(ChangePlan.encode(essence).finish()).digest('hex');
}

/**
 * Whether the newest change is the answer to a request of another caller: it runs and has the same target, or it has ended with it since the request
 * was made. Of a request that names no configuration, or that of now, the plan itself finds that nothing is left to change.
 */
export function answersRequest(record: ChangeRecord, request: ChangeMembersRequest, now: AppliedConfState): boolean {
  if (record.abortRequested || !hasSameTarget(record, request)) return false;
  const { ifConfigIndex } = request;
  // Since it began no other change has made a configuration.
  const isOfItsTime = ifConfigIndex >= record.fromIndex && ifConfigIndex <= now.configIndex;
  if (isRunning(record)) return ifConfigIndex === 0 || isOfItsTime;
  const isInForce = record.result === ChangeResult.DONE && record.configIndex === now.configIndex;
  return isInForce && isOfItsTime && ifConfigIndex !== now.configIndex;
}

/** Whether a request comes to the members that a change leads to, in the same way. */
function hasSameTarget(record: ChangeRecord, request: ChangeMembersRequest): boolean {
  const { from, to, members } = record;
  if (from === undefined || to === undefined) return false;
  if (!sameSets(wantedSets(settledSets(from), request), settledSets(to))) return false;
  const isKnown = (peer: Member) => members.some((member) => agrees(peer, member));
  if (!request.peers.every(isKnown) || wayOf(request) !== wayOf(record.request)) return false;
  return !request.planHash || request.planHash === planOf(record).hash;
}

/** Whether a member is what a request says of it; what is left out is not wanted otherwise. */
function agrees(peer: Member, member: Member): boolean {
  const given = {
    address: peer.address || undefined,
    name: peer.name || undefined,
    zone: peer.zone,
    priority: peer.priority,
  };
  const fields = ['address', 'name', 'zone', 'priority'] as const;
  return peer.id === member.id && fields.every((field) => given[field] === undefined || given[field] === member[field]);
}

/** What decides where a change stops on its way, and who leads after it. */
function wayOf(request: ChangeMembersRequest | undefined): string {
  const { explicitLeave = false, promotion, keepSpare = false, leaderAfter } = request ?? {};
  return JSON.stringify([explicitLeave, promotion?.when, promotion?.voterDownMs, keepSpare, leaderAfter]);
}
