import { RaftctlError } from '../../base/errors.js';
import { features } from '../../base/features.js';
import { ChangeMembersRequest } from '../../gen/raftctl/v1/member.js';
import type { PlanningFacts, SaidFacts } from '../../membership/index.js';
import { selfAbilities } from '../abilities.js';
import type { Announcements } from '../announcements.js';
import type { NodeContext } from '../context.js';
import { knownMatch } from '../health/peer-progress.js';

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
