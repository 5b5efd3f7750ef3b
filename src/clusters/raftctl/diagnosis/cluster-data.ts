import { isoTime } from '../../../base/units.js';
import { nameIn } from '../../../base/words.js';
import type {
  ChangeRecord,
  ClusterView,
  LogStatus,
  NodeStatus,
  NodeView,
  PeerProgress,
} from '../../../client/index.js';
import { phaseNames, progressNames, roleName, spaceNames } from '../../../client/wire-names.js';
import { toQuorumData } from '../../../diagnosis/quorum.js';
import { type SetName, setOf } from '../../../diagnosis/status-data.js';
import { toConfigData } from '../../../model/configuration.js';
import type { ProgressData } from '../../../model/figures.js';
import { isActive, votingOf } from './configuration.js';

/** The answers of raftctl's own nodes, combined. Their rules and their own commands read it. Unknown values are null. */
export type ClusterStatusData = ReturnType<typeof toStatusData>;
/** One node in `status` and `node list`. */
export type NodeData = ReturnType<typeof toNodeData>;

/** Combines the answers of all nodes. */
export function toStatusData(view: ClusterView, now: Date) {
  const { leader, ledBy, configIndex } = view;
  const statuses = statusesOf(view);
  const change = (leader ?? statuses.find((status) => status.configIndex === configIndex))?.change;
  const config = toConfigData(configIndex, view.confState, change);
  const [furthestLog] = statuses.flatMap(({ log }) => log ?? []).sort((a, b) => b.commit - a.commit || b.last - a.last);
  const laterNodes = statuses.flatMap((status) => status.laterNodes);
  const settings = leader ?? statuses[0];
  const forMs = leader?.leaderForMs;
  const since = isoTime(forMs === undefined ? undefined : now.getTime() - forMs);
  return {
    /** `since` and `forMs` are null if the leader does not tell them to this client. */
    leader: ledBy === undefined ? null : { ...ledBy, since, forMs: forMs ?? null },
    config,
    quorum: toQuorumData(votingOf(view)),
    log: toLogData(leader?.log ?? furthestLog),
    /** Id of the running membership change. */
    change: (leader?.runningChange ?? change?.id) || null,
    changeState: change === undefined ? null : toChangeState(change, now),
    transferee: leader?.transferee || null,
    /** The zone to which the leadership returns. */
    preferredZone: settings?.preferredZone ?? null,
    stateMachine: settings?.stateMachine || null,
    electionTimeoutMs: settings?.electionTimeoutMs ?? null,
    heartbeatIntervalMs: settings?.heartbeatIntervalMs ?? null,
    nodes: view.nodes.map((node) => toNodeData(node, view, setOf(node.id, config))),
    /** Nodes of a later incarnation that claimed to be members and were refused. */
    copies: [...new Map(laterNodes.map((node) => [`${node.id} ${node.address} ${node.incarnation}`, node])).values()],
  };
}

function toChangeState({ phase, text, startedMs, updatedMs }: ChangeRecord, now: Date) {
  return {
    phase: phaseNames[phase],
    text,
    startedAt: isoTime(startedMs),
    runsMs: Math.max(0, now.getTime() - startedMs),
    /** Time since its last step. */
    stillMs: Math.max(0, now.getTime() - updatedMs),
  };
}

function toNodeData(node: NodeView, { leader, ledBy }: ClusterView, set: SetName) {
  const { id, status, error } = node;
  const isLeader = ledBy?.id === id;
  // The tracker of a node that has lost entries is out of date.
  const tracker = isLeader || status?.lost ? undefined : leader?.progress.find((peer) => peer.id === id);
  const link = leader?.links.find((peer) => peer.id === id);
  return {
    id,
    name: node.name,
    role: isLeader ? 'leader' : roleOf(status, set),
    set,
    address: node.address,
    /** The node answers this client. */
    reachable: status !== undefined,
    /** The node answers or refuses this client, or a reachable node is connected to it. */
    running: node.isRunning,
    term: status?.hardState?.term ?? null,
    commit: status?.log?.commit ?? null,
    applied: status?.log?.applied ?? null,
    log: status?.log ? toLogData(status.log) : null,
    progress: tracker && leader ? toProgressData(tracker, leader) : null,
    /** Time since the leader last heard from it. */
    lastSeenMs: link?.lastSeenMs ?? null,
    rttMs: status === undefined || isLeader ? null : (link?.rttMs ?? null),
    dbBytes: status?.storage?.dbBytes ?? null,
    ...toLoadData(status),
    diskFreeBytes: status?.storage?.diskFreeBytes ?? null,
    /** With `low` it takes no writes as a leader. With `full` it acknowledges no entries either. */
    space: status?.space?.level ? spaceNames[status.space.level] : null,
    spaceSince: isoTime(status?.space?.sinceMs),
    snapshotIndex: status?.snapshots[0]?.index ?? null,
    uptimeMs: status?.uptimeMs ?? null,
    version: status?.version ?? null,
    zone: node.member?.zone || null,
    drained: status?.drained ?? null,
    electionsPaused: status?.electionsPaused ?? null,
    /** Time until it may campaign again after a step-down. */
    cooldownMs: status?.cooldownMs ?? null,
    /** Compared with the clock of this machine. 0 if the delay of the answer explains the difference. */
    clockAheadMs: provenSkewMs(node),
    credentialsProblem: status?.credentialsProblem ?? null,
    certificateEndsAt: isoTime(status?.certificateEndsMs),
    /** Acknowledged entries that it has lost. Such a node no longer votes or replicates. */
    lost: status?.lost ?? null,
    error: error === undefined ? null : { code: error.code, message: error.message },
  };
}

/** A reading is off by up to half of its round trip. */
function provenSkewMs({ clockAheadMs, rttMs = 0 }: NodeView): number | null {
  if (clockAheadMs === undefined) return null;
  return Math.abs(clockAheadMs) > Math.ceil(rttMs / 2) ? clockAheadMs : 0;
}

/** The role of a node other than the leader. The node may not know yet that it was deposed or removed. */
function roleOf(status: NodeStatus | undefined, set: SetName): string {
  if (status === undefined) return 'unknown';
  if (status.supersededBy !== undefined) return 'fenced';
  if (set === '-') return 'removed';
  if (status.lost !== undefined) return 'lost';
  const role = roleName(status);
  return role === 'leader' ? 'follower' : role;
}

/** Converts a tracker. `match` and `lag` are null until the leader has heard from the node. */
export function toProgressData(peer: PeerProgress, leader: NodeStatus): ProgressData {
  return {
    state: progressNames[peer.state],
    match: peer.match ?? null,
    next: peer.next,
    lag: peer.match === undefined ? null : Math.max(0, (leader.log?.last ?? 0) - peer.match),
    rate: Math.round(peer.rate * 10) / 10,
    inflight: peer.inflight,
    inflightMax: peer.inflightMax,
    paused: peer.paused,
    recentActive: isActive(peer, leader),
    pendingSnapshot: peer.pendingSnapshot || null,
    needsSnapshot: peer.needsSnapshot,
    caughtUpAgoMs: peer.caughtUpAgoMs ?? null,
    snapshotBytesSent: peer.snapshotBytesTotal === 0 ? null : peer.snapshotBytesSent,
    snapshotBytesTotal: peer.snapshotBytesTotal || null,
    snapshotStillMs: peer.snapshotStillMs ?? null,
    stalledMs: peer.stalledMs ?? null,
    farBehind: peer.farBehind ?? false,
  };
}

/** The bounds and size of a log; zeros without a log. */
export function toLogData(log: LogStatus | undefined) {
  const { first = 0, last = 0, commit = 0, applied = 0, bytes = 0 } = log ?? {};
  return { first, last, commit, applied, bytes };
}

/** The latencies and CPU use of a node. A `cpuShare` of 1 is one core. */
export function toLoadData(status: NodeStatus | undefined) {
  const { flushP99Ms = null, applyP99Ms = null, cpuShare = null } = status?.load ?? {};
  return { fsyncP99Ms: flushP99Ms, applyP99Ms, cpuShare };
}

/** The statuses of the nodes that answered. */
export function statusesOf({ nodes }: ClusterView): NodeStatus[] {
  return nodes.flatMap(({ status }) => status ?? []);
}

/** The name of a node, or its default name. */
export function nameOf(id: number, { nodes }: ClusterView): string {
  return nameIn(nodes, id);
}

/** The restrictions that an operator has put on a node, such as `drained, elections paused`. May be empty. */
export function serviceText(node: Partial<Pick<NodeData, 'drained' | 'electionsPaused'>>): string {
  return [node.drained && 'drained', node.electionsPaused && 'elections paused'].filter(Boolean).join(', ');
}
