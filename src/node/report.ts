import { DATA_FORMAT } from '../base/peer-facts.js';
import { Entry, EntryType } from '../gen/raft/v1/raft.js';
import { type LogStatus, type NodeStatus, Role } from '../gen/raftctl/v1/cluster.js';
import type { TermRun } from '../gen/raftctl/v1/log.js';
import { isUndialable } from '../planning/members/index.js';
import { configuredIds, decodeConfChange, stringifyConfChange } from '../raft/conf-change.js';
import type { NodeContext } from './context.js';
import { absenceOf } from './health/absence.js';
import type { LogStore } from './ports.js';
import type { ReplicatedState } from './state/replicated-state.js';

const roles = {
  follower: Role.FOLLOWER,
  candidate: Role.CANDIDATE,
  'pre-candidate': Role.PRE_CANDIDATE,
  leader: Role.LEADER,
} as const;

/** Removed voters shown in a status. The member list has all of them. */
const removedShownMax = 16;
const pageBytes = 1024 * 1024;

/** The fields of a `NodeStatus` that come from the context. Needs neither a leader nor a quorum. */
export function nodeStatus(context: NodeContext) {
  const { store, config, transport, id, name, address, version, stateMachine } = context.options;
  const self = context.memberById(id);
  const links = transport.links();
  const peerLinks = links.map(({ distances = [] }) => distances);
  return {
    id,
    name: self?.name || name,
    address: self?.address || address,
    saysAddress: (self?.address ?? address) === address ? undefined : address,
    clusterId: store.identity.clusterId,
    clusterName: store.bootstrapSpec?.name ?? '',
    incarnation: store.identity.incarnation,
    version,
    dataFormat: DATA_FORMAT,
    stateMachine: stateMachine.name,
    role: roleOf(context),
    hardState: { ...context.core.status().hs },
    leader: leaderOf(context),
    configIndex: context.applied.configIndex,
    confState: context.applied.confState,
    members: [...context.members],
    log: logStatus(context),
    transferee: context.core.raft.leadTransferee,
    leaderForMs: Math.round(context.leaderForMs),
    storage: store.status(),
    links: links.map((link) => ({ ...link, lastSeenMs: link.lastSeenMs && Math.round(link.lastSeenMs) })),
    snapshots: [...store.snapshots.list()],
    electionTimeoutMs: context.electionTimeoutMs,
    heartbeatIntervalMs: config.heartbeatTicks * config.tickMs,
    tickMs: config.tickMs,
    proposalBytesMax: config.proposalBytesMax,
    preferredZone: context.preference.zone || undefined,
    pinned: context.isPinned || undefined,
    drained: store.settings.drained,
    electionsPaused: store.settings.electionsPaused,
    wallClockMs: context.options.wallClock(),
    callsWaiting: context.calls.count,
    load: context.workload.report(),
    space: context.space.report(),
    diskStalledMs: context.stalls.diskStalledMs,
    diskSlow: context.stalls.isDiskSlow || undefined,
    applyStalled: context.stalls.isApplyStalled || absenceOf(context) === 'stalled' || undefined,
    catchingUp: context.stalls.isCatchingUp(context.applied.index, context.clusterCommit) || undefined,
    inLongEntry: context.stalls.isInLongEntry(context.applied) || undefined,
    ...joinStatus(context),
    receivesSnapshot: context.incomingSnapshot && true,
    clusterCommit: context.clusterCommit,
    certificateEndsMs: context.options.certificate?.endsMs,
    undialable: isUndialable(peerLinks, id, context.applied.confState.voters) || undefined,
    instance: store.identity.instance,
    removed: context.removed.slice(0, removedShownMax),
    supersededBy: context.supersededBy,
    lost: context.lost,
    awaitedVoters: context.founders.awaited,
    previousIncarnation: store.identity.origin?.previousIncarnation,
    ...context.options.credentials?.(),
  } satisfies Partial<NodeStatus>;
}

/** Whether the node is a member and knows a leader. */
export function isServing(context: NodeContext): boolean {
  return leaderOf(context) !== 0 && roleOf(context) !== Role.NONE;
}

function leaderOf({ supersededBy, lost, core }: NodeContext): number {
  return supersededBy === undefined && lost === undefined ? core.raft.leaderId : 0;
}

function roleOf(context: NodeContext): Role {
  const { id } = context.options;
  if (context.supersededBy !== undefined) return Role.NONE;
  if (context.isVoter(id)) return roles[context.core.raft.role];
  return configuredIds(context.applied.confState).has(id) ? Role.LEARNER : Role.NONE;
}

/** The stored, committed, applied and flushed positions of the log. */
export function logStatus(context: NodeContext): LogStatus {
  const { store } = context.options;
  const { raftLog } = context.core.raft;
  return {
    first: store.firstIndex(),
    last: raftLog.lastIndex(),
    lastTerm: raftLog.lastTerm(),
    commit: raftLog.committed,
    applied: context.applied.index,
    persisted: raftLog.persisted,
    bytes: store.logBytes,
  };
}

/** Describes one page of the stored entries. A page has at most 1 MiB, unless its first entry is larger. */
export function describeEntries(context: NodeContext, from: number, to: number, limit: number) {
  const { store } = context.options;
  const first = Math.max(from, store.firstIndex());
  const last = Math.min(to, store.lastIndex(), first + limit - 1);
  if (first > last) return [];
  return store.entries(first, last + 1, pageBytes, { kind: 'empty', canAsync: false }).map((entry) => ({
    entry,
    committed: entry.index <= context.core.raft.raftLog.committed,
    summary: summarize(entry, context.state),
    size: Entry.encode(entry).finish().length,
  }));
}

/** An entry in a few words. */
export function summarize(entry: Entry, state: ReplicatedState): string {
  if (entry.entryType === EntryType.NORMAL) return state.describe(entry.data);
  const { changes } = decodeConfChange(entry);
  return changes.length === 0 ? 'leave joint' : `change members: ${stringifyConfChange(changes)}`;
}

/** Runs of equal terms in the stored log, ascending. Terms never decrease, so binary search finds them. */
export function termRuns(store: LogStore): TermRun[] {
  const runs: TermRun[] = [];
  let first = store.firstIndex();
  const last = store.lastIndex();
  while (first <= last) {
    const term = store.term(first);
    let low = first;
    let high = last;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (store.term(middle) === term) low = middle;
      else high = middle - 1;
    }
    runs.push({ term, first, last: low });
    first = low + 1;
  }
  return runs;
}

function joinStatus({ isBootstrapped, foundClusterAt, seedClusterId, joinError, options }: NodeContext) {
  if (isBootstrapped) return { foundClusterAt: [], seeds: [] };
  return { foundClusterAt, seedClusterId, joinError, seeds: [...(options.seeds ?? [])] };
}
