import { createHash } from 'node:crypto';
import { RaftctlError } from '../../base/errors.js';
import { features, refusalOf } from '../../base/peer-facts.js';
import {
  ChangeMembersRequest,
  ChangePhase,
  ChangePlan,
  ChangeRecord,
  ChangeResult,
  Member,
} from '../../gen/raftctl/v1/member.js';
import { DeclineCause } from '../../gen/raftctl/v1/transport.js';
import {
  differingOptions,
  type PlannedChange,
  type PlanningFacts,
  planChange,
  type SaidFacts,
  sameSets,
  settledSets,
  wantedSets,
  wayOf,
} from '../../planning/members/index.js';
import type { Configuration } from '../api.js';
import type { NodeContext } from '../context.js';
import { knownMatch } from '../health/peer-progress.js';
import { successionOf } from '../leadership/successors.js';
import type { Announcements } from '../members/roster.js';
import { selfAbilities } from '../options.js';
import { isRunning } from '../state/change-records.js';
import { answeringIds, liveIds } from './situation.js';

/** Collects this leader's input for the planner. @param running id of the running change, or empty */
export function planningFacts(context: NodeContext, announcements: Announcements, running: string): PlanningFacts {
  const { id, store, config } = context.options;
  const { raft } = context.core;
  const { confState, configIndex } = context.applied;
  const { progresses } = context;
  const answering = answeringIds(context);
  const progress = new Map(
    [...raft.tracker.progress]
      .filter(([peer]) => peer !== id)
      .map(([peer, progress]) => {
        const match = knownMatch(progress);
        const isTooLateToLead = match !== undefined && progresses.hasHistory && progresses.isTooLateToLead(peer, match);
        return [peer, { match, state: progress.state, isTooLateToLead, answers: answering.includes(peer) }];
      }),
  );
  return {
    confState,
    configIndex,
    members: context.members,
    announced: announcements.list(context.members),
    leader: id,
    preferredZone: context.preference.zone,
    isPinned: context.isPinned,
    distances: successionOf(context).distances,
    leaderForMs: context.leaderForMs,
    tickMs: config.tickMs,
    electionTimeoutMs: context.electionTimeoutMs,
    live: liveIds(context),
    progress,
    commit: raft.raftLog.committed,
    applied: context.applied.index,
    firstIndex: store.firstIndex(),
    unappliedConfIndex: raft.hasPendingConf ? raft.pendingConfIndex : 0,
    runningChange: running,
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

/** The nodes' reports about themselves. Announcements are fresher than handshakes, so they take precedence. */
function saidFacts(context: NodeContext, announcements: Announcements): Map<number, SaidFacts> {
  const { id: self, store, version, transport } = context.options;
  const { clusterId, incarnation, instance } = store.identity;
  const abilities = selfAbilities(context.options);
  const own = { version, clusterId, incarnation, instance, abilities, clockOffsetMs: 0, space: context.space.level };
  const said = new Map<number, SaidFacts>([[self, { ...own, diskFreeBytes: store.status().diskFreeBytes }]]);
  // A removed node has no link. A learner leaves no tombstone either.
  for (const [id, later] of context.seenInCopy) said.set(id, { clusterId, incarnation: later });
  for (const { id, connected, ...link } of transport.links()) {
    const hasBadCertificate = link.declineCause === DeclineCause.CERTIFICATE;
    const isWiped = refusalOf({ id, error: link.error }) === 'peer-wiped' || announcements.namesakeOf(id) !== undefined;
    // A disconnected node is assumed to keep its features.
    said.set(
      id,
      connected ? { ...link, clusterId, incarnation, hasBadCertificate } : { abilities: link.abilities, isWiped },
    );
  }
  for (const [id, announced] of announcements.said()) {
    const linked = said.get(id);
    // A ping reads the clock more exactly.
    const { clockOffsetMs, rttMs } = linked?.clockOffsetMs === undefined ? announced : linked;
    said.set(id, { ...linked, ...announced, clockOffsetMs, rttMs });
  }
  return said;
}

/** Whether `retry` asks for the same as `first`. A retry may come from another user, under a newer configuration. */
export function sameChange(first: ChangeMembersRequest | undefined, retry: ChangeMembersRequest): boolean {
  // A retry may say less about the new nodes, because the cluster knows them by now.
  if (!retry.peers.every((peer) => first?.peers.some((named) => agrees(peer, named)))) return false;
  const ignored = {
    peers: [],
    ifConfigIndex: 0,
    planHash: undefined,
    by: undefined,
    refuseWarnings: undefined,
    reverts: undefined,
  };
  const bytes = (request: ChangeMembersRequest) => ChangeMembersRequest.encode({ ...request, ...ignored }).finish();
  return first !== undefined && Buffer.compare(bytes(first), bytes(retry)) === 0;
}

/** @throws RaftctlError E_CONFLICT if the id of the request is recorded for a different change */
export function requireSameChange(known: ChangeRecord | undefined, request: ChangeMembersRequest): void {
  if (known === undefined) return;
  // A dry run often leaves out details, such as the reason.
  if (request.dryRun ? hasSameTarget(known, { ...request, planHash: undefined }) : sameChange(known.request, request))
    return;
  throw new RaftctlError('E_CONFLICT', `request ${known.id} was a different change: use a new request id`);
}

/** @throws RaftctlError E_CONFLICT if the request cannot have joined this change */
export function requireSameTarget(joined: ChangeRecord | undefined, request: ChangeMembersRequest): void {
  if (joined === undefined || hasSameTarget(joined, request)) return;
  throw new RaftctlError('E_CONFLICT', `change ${joined.id} has a different target: leave out joined_change_id`);
}

/**
 * For a retry after a lost answer. The request may have joined a change that was then aborted or reverted.
 * @throws RaftctlError E_CONFLICT if one of these changes had the same target
 */
export function requireNeverJoined(ended: readonly ChangeRecord[], request: ChangeMembersRequest): void {
  const isRecent = ({ fromIndex, configIndex }: ChangeRecord) =>
    Math.max(fromIndex, configIndex) >= request.ifConfigIndex;
  const alike = ended.find((record) => isRecent(record) && hasSameTarget(record, request));
  if (alike === undefined) return;
  throw new RaftctlError('E_CONFLICT', `this request may have followed change ${alike.id}, which had the same target`, {
    facts: ['that change has ended, and no new one was begun'],
    hint: 'if you still want the change, request it again; to see what happened: raftctl member change list',
  });
}

/** For a request that joins a change. @throws RaftctlError E_CHANGE_RUNNING if the change would ignore an option */
export function requireJoinable(record: ChangeRecord, request: ChangeMembersRequest): void {
  const flags = differingOptions(record, request).join(' and ');
  if (flags === '' || !isRunning(record)) return;
  throw new RaftctlError('E_CHANGE_RUNNING', `membership change ${record.id} is running with a different ${flags}`, {
    hint: `raftctl member change watch ${record.id}, or undo it: raftctl member change abort ${record.id}`,
  });
}

/** Whether only its promotion policy keeps a request from joining the running change. */
export function differsInPromotion(running: ChangeRecord, request: ChangeMembersRequest): boolean {
  if (running.abortRequested || hasSameTarget(running, request)) return false;
  return hasSameTarget(running, { ...request, promotion: running.request?.promotion });
}

/** @throws RaftctlError E_CONFLICT if the request names a different plan */
export function requirePlan(request: ChangeMembersRequest, { hash, configIndex }: ChangePlan): void {
  if (!request.planHash || request.planHash === hash) return;
  const message = `the plan is stale: the change would now be different (the configuration index is ${configIndex})`;
  throw new RaftctlError('E_CONFLICT', message, { hint: 'plan again: raftctl member plan --help' });
}

/** The record of a new change, or of a request with nothing to change. `nowMs` is wall-clock time. */
export function newChange(
  id: string,
  request: ChangeMembersRequest,
  { plan, unchanged }: Pick<PlannedChange, 'plan' | 'unchanged'>,
  nowMs: number,
): ChangeRecord {
  const state = unchanged
    ? { phase: ChangePhase.DONE, result: ChangeResult.DONE, text: 'nothing to change', endedMs: nowMs }
    : { phase: ChangePhase.PLANNED, result: ChangeResult.RUNNING, text: 'planned' };
  return ChangeRecord.fromPartial({
    id,
    request,
    from: plan.from,
    fromIndex: plan.configIndex,
    to: plan.to,
    ...state,
    startedMs: nowMs,
    updatedMs: nowMs,
    members: plan.members,
    steps: plan.steps,
  });
}

/** Rebuilds the plan of a recorded change, without its checks and safety figures. */
export function planOf({ id, fromIndex, from, to, steps, members }: ChangeRecord): ChangePlan {
  const plan = ChangePlan.fromPartial({ configIndex: fromIndex, from, to, steps, members });
  return { ...plan, hash: planHash(plan), changeId: id };
}

/** SHA-256, in hex, of what a plan would do. Ignores the name and the zone, which a new node reports when it starts. */
export function planHash({ configIndex, from, to, members, steps }: ChangePlan): string {
  const placed = members.map(({ id, address }) => ({ id, address }));
  // The best successor changes with lag and round trips, and is chosen again at the hand-over.
  const stable = steps.map((step) => (step.phase === ChangePhase.HANDING_OVER ? { ...step, text: '' } : step));
  const essence = ChangePlan.fromPartial({ configIndex, from, to, members: placed, steps: stable });
  return createHash('sha256').update(ChangePlan.encode(essence).finish()).digest('hex');
}

/**
 * Whether another caller's change satisfies a request: it has the same target, and is running or has completed since
 * the request was made. For later requests, the planner finds that there is nothing to change.
 */
export function answersRequest(record: ChangeRecord, request: ChangeMembersRequest, now: Configuration): boolean {
  if (record.abortRequested || !hasSameTarget(record, request)) return false;
  const { ifConfigIndex } = request;
  // All configurations in this range belong to this change.
  const isConcurrent = ifConfigIndex >= record.fromIndex && ifConfigIndex <= now.configIndex;
  if (isRunning(record)) return ifConfigIndex === 0 || isConcurrent;
  const isInForce = record.result === ChangeResult.DONE && record.configIndex === now.configIndex;
  return isInForce && isConcurrent && ifConfigIndex !== now.configIndex;
}

/**
 * Plans a request. If it repeats a failed change, it may accept the same risks, and waits for the new voters again.
 * A request for a certain configuration, such as a plain promotion, waits only for the peers that it names.
 * @param newest the last recorded change
 */
export function planRequest(facts: PlanningFacts, request: ChangeMembersRequest, newest?: ChangeRecord): PlannedChange {
  if (newest?.result !== ChangeResult.FAILED || !hasSameTarget(newest, request)) return planChange(facts, request);
  const awaited = request.ifConfigIndex === 0 ? wayOf(newest).catchUp : [];
  const unnamed = awaited.filter((id) => !request.peers.some((peer) => peer.id === id));
  const peers = [...request.peers, ...unnamed.map((id) => Member.fromPartial({ id }))];
  return planChange(facts, { ...request, peers }, newest.request?.acceptRisks);
}

/** Whether a request leads to the same members as a change, with the same options. */
function hasSameTarget(record: ChangeRecord, request: ChangeMembersRequest): boolean {
  const { from, to, members } = record;
  if (from === undefined || to === undefined) return false;
  if (!sameSets(wantedSets(settledSets(from), request), settledSets(to))) return false;
  const isKnown = (peer: Member) => members.some((member) => agrees(peer, member));
  if (!request.peers.every(isKnown) || optionsOf(request) !== optionsOf(record.request)) return false;
  return !request.planHash || request.planHash === planOf(record).hash;
}

/** Whether a member has every field that the request gives for it. */
function agrees({ id, address, name, zone, priority }: Member, member: Member): boolean {
  const given = { id, address: address || undefined, name: name || undefined, zone, priority };
  const fields = ['id', 'address', 'name', 'zone', 'priority'] as const;
  return fields.every((field) => given[field] === undefined || given[field] === member[field]);
}

/** The options that decide when a change pauses and which node leads afterwards. */
function optionsOf(request: ChangeMembersRequest | undefined): string {
  const { explicitLeave = false, promotion, keepSpare = false, leaderAfter } = request ?? {};
  return JSON.stringify([explicitLeave, promotion?.when, promotion?.voterDownMs, keepSpare, leaderAfter]);
}
