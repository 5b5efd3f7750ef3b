import type { LostEntries } from '../../base/peer-facts.js';
import type { ChangeRecord, ClusterView, LogStatus, NodeStatus, NodeView, PeerProgress } from '../../client/index.js';
import { phaseNames, progressNames, roleNames, spaceNames } from '../command/wire-names.js';
import {
  type ConfigData,
  isActive,
  type QuorumData,
  type SetName,
  setOf,
  toConfigData,
  toQuorumData,
} from './configuration.js';

/** `data` of `status`. */
export interface ClusterStatusData {
  readonly health: 'healthy' | 'degraded' | 'unavailable';
  readonly leader: {
    readonly id: number;
    readonly term: number;
    /** Since when it leads, and for how long; null if it does not answer this client. */
    readonly since: string | null;
    readonly forMs: number | null;
  } | null;
  readonly config: ConfigData;
  readonly quorum: QuorumData;
  readonly log: LogData;
  /** Id of the change that runs. */
  readonly change: string | null;
  /** How far it is; null where none runs, or nobody says. */
  readonly changeState: ChangeStateData | null;
  readonly transferee: number | null;
  readonly nodes: readonly NodeData[];
  /** Nodes that say that they are members, and are of a later incarnation: they were refused. */
  readonly copies: readonly CopyData[];
}

/** A node of a copy of the cluster, or of what became of the cluster in a recovery or restore. */
export interface CopyData {
  readonly id: number;
  /** Empty if it did not say. */
  readonly address: string;
  readonly incarnation: number;
}

/** A change of the members that runs. */
export interface ChangeStateData {
  readonly phase: string;
  /** What happened last. */
  readonly text: string;
  readonly startedAt: string;
  /** Time since it began, and since it last moved on. */
  readonly runsMs: number;
  readonly stillMs: number;
}

/** The log of one node. */
export interface LogData {
  readonly first: number;
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly bytes: number;
}

/** One node as `status` and `node list` tell of it; null is what nobody can say. */
export interface NodeData {
  readonly id: number;
  readonly name: string;
  readonly role: string;
  readonly set: SetName;
  readonly address: string;
  /** Whether it answers this client. */
  readonly reachable: boolean;
  /** Whether it runs as far as is known: it answers or refuses this client, or a node that answers is connected to it. */
  readonly running: boolean;
  readonly term: number | null;
  readonly commit: number | null;
  readonly applied: number | null;
  readonly log: LogData | null;
  /** The leader's tracker of it; null on the leader itself, and where none is known. */
  readonly progress: ProgressData | null;
  /** Time since the leader last heard of it. */
  readonly lastSeenMs: number | null;
  readonly rttMs: number | null;
  readonly dbBytes: number | null;
  /** How long its disk and its state machine take, and its share of a processor; null where it has not measured that yet. */
  readonly fsyncP99Ms: number | null;
  readonly applyP99Ms: number | null;
  readonly cpuShare: number | null;
  readonly diskFreeBytes: number | null;
  /** Whether its disk has room: with `low` it takes no writes as a leader, with `full` it acknowledges no entries either. */
  readonly space: 'ample' | 'low' | 'full' | null;
  /** Since when, by the node's own clock; null where it has always been ample. */
  readonly spaceSince: string | null;
  readonly snapshotIndex: number | null;
  readonly uptimeMs: number | null;
  readonly version: string | null;
  readonly zone: string | null;
  /** Whether it was drained, or its elections are paused, so that it does not lead. */
  readonly drained: boolean | null;
  readonly electionsPaused: boolean | null;
  /** Time that it still does not campaign after it stepped down; 0 where it may. */
  readonly cooldownMs: number | null;
  /** How far its clock is ahead of the one of this machine. */
  readonly clockAheadMs: number | null;
  readonly certificateEndsAt: string | null;
  /** Why what its certificate, key or token files hold now is not in use; null where it is. */
  readonly credentialsProblem: string | null;
  /** Entries that it has lost, so that it takes part in nothing any more; null if it has lost none. */
  readonly lost: LostEntries | null;
  readonly error: { readonly code: string; readonly message: string } | null;
}

/** The leader's tracker of one node. */
export interface ProgressData {
  readonly state: string;
  /** What it has of the log, and lacks; null while the leader has not heard that from it. */
  readonly match: number | null;
  readonly next: number;
  readonly lag: number | null;
  /** Entries a second, to one tenth. */
  readonly rate: number;
  readonly inflight: number;
  readonly inflightMax: number;
  readonly paused: boolean;
  readonly recentActive: boolean;
  readonly pendingSnapshot: number | null;
  readonly needsSnapshot: boolean;
  readonly caughtUpAgoMs: number | null;
  readonly snapshotBytesSent: number | null;
  readonly snapshotBytesTotal: number | null;
}

/** The whole of a view as the data of `status`. */
export function toStatusData(view: ClusterView, now: Date): ClusterStatusData {
  const config = toConfigData(view.configIndex, view.confState, runningChange(view));
  const quorum = toQuorumData(view);
  const { leader, ledBy } = view;
  const log = leader?.log ?? furthestLog(view);
  const nodes = view.nodes.map((node) => toNodeData(node, view, config));
  return {
    health: healthOf(view, quorum, nodes),
    leader:
      ledBy === undefined
        ? null
        : {
            ...ledBy,
            since: leader === undefined ? null : new Date(now.getTime() - leader.leaderForMs).toISOString(),
            forMs: leader?.leaderForMs ?? null,
          },
    config,
    quorum,
    log: toLogData(log),
    change: (leader?.runningChange ?? runningChange(view)?.id) || null,
    changeState: changeStateOf(runningChange(view), now),
    transferee: leader?.transferee || null,
    nodes,
    copies: copiesIn(view),
  };
}

function copiesIn({ nodes }: ClusterView): CopyData[] {
  const heard = nodes.flatMap(({ status }) => status?.laterNodes ?? []);
  const byName = new Map(heard.map((node) => [`${node.id} ${node.address} ${node.incarnation}`, node]));
  return [...byName.values()].map(({ id, address, incarnation }) => ({ id, address, incarnation }));
}

/** The change that runs, as the leader has applied it, or where there is none the node with the newest configuration. */
export function runningChange({ leader, nodes, configIndex }: ClusterView): ChangeRecord | undefined {
  if (leader !== undefined) return leader.change;
  return nodes.find(({ status }) => status?.configIndex === configIndex)?.status?.change;
}

function changeStateOf(change: ChangeRecord | undefined, now: Date): ChangeStateData | null {
  if (change === undefined) return null;
  const { phase, text, startedMs, updatedMs } = change;
  return {
    phase: phaseNames[phase],
    text,
    startedAt: new Date(startedMs).toISOString(),
    runsMs: Math.max(0, now.getTime() - startedMs),
    stillMs: Math.max(0, now.getTime() - updatedMs),
  };
}

function healthOf(view: ClusterView, quorum: QuorumData, nodes: readonly NodeData[]): ClusterStatusData['health'] {
  if (view.ledBy === undefined || !quorum.available) return 'unavailable';
  const configured = nodes.filter(({ set }) => set !== '-');
  const missing = configured.some(
    ({ reachable, lost, progress }) => !reachable || lost !== null || progress?.recentActive === false,
  );
  const behind = configured.some(({ progress }) => progress?.needsSnapshot === true || progress?.state === 'snapshot');
  return missing || behind || quorum.tolerates < quorum.toleratesNominal ? 'degraded' : 'healthy';
}

function furthestLog({ nodes }: ClusterView): LogStatus | undefined {
  return nodes
    .flatMap(({ status }) => (status?.log === undefined ? [] : [status.log]))
    .sort((a, b) => b.commit - a.commit || b.last - a.last)[0];
}

/** A log as data; zeros where there is none. */
export function toLogData(log: LogStatus | undefined): LogData {
  const { first = 0, last = 0, commit = 0, applied = 0, bytes = 0 } = log ?? {};
  return { first, last, commit, applied, bytes };
}

function toNodeData(
  { id, name, address, member, status, isRunning, rttMs, clockAheadMs, error }: NodeView,
  view: ClusterView,
  config: ConfigData,
): NodeData {
  const { leader } = view;
  const isLeader = view.ledBy?.id === id;
  const tracker = isLeader ? undefined : leader?.progress.find((peer) => peer.id === id);
  const link = leader?.links.find((peer) => peer.id === id);
  return {
    id,
    name,
    role: isLeader ? 'leader' : roleOf(status, setOf(id, config)),
    set: setOf(id, config),
    address,
    reachable: status !== undefined,
    running: isRunning,
    term: status?.hardState?.term ?? null,
    commit: status?.log?.commit ?? null,
    applied: status?.log?.applied ?? null,
    log: status?.log === undefined ? null : toLogData(status.log),
    // The leader's tracker of a node that has lost entries is out of date.
    progress:
      tracker === undefined || leader === undefined || status?.lost !== undefined
        ? null
        : toProgressData(tracker, leader),
    lastSeenMs: link?.lastSeenMs ?? null,
    rttMs: status === undefined || isLeader ? null : (link?.rttMs ?? rttMs ?? null),
    dbBytes: status?.storage?.dbBytes ?? null,
    fsyncP99Ms: status?.load?.flushP99Ms ?? null,
    applyP99Ms: status?.load?.applyP99Ms ?? null,
    cpuShare: status?.load?.cpuShare ?? null,
    diskFreeBytes: status?.storage?.diskFreeBytes ?? null,
    space: spaceOf(status),
    spaceSince: status?.space?.sinceMs === undefined ? null : new Date(status.space.sinceMs).toISOString(),
    snapshotIndex: status?.snapshots[0]?.index ?? null,
    uptimeMs: status?.uptimeMs ?? null,
    version: status?.version ?? null,
    zone: member?.zone || null,
    drained: status?.drained ?? null,
    electionsPaused: status?.electionsPaused ?? null,
    cooldownMs: status?.cooldownMs ?? null,
    clockAheadMs: clockAheadMs ?? null,
    credentialsProblem: status?.credentialsProblem ?? null,
    certificateEndsAt:
      status?.certificateEndsMs === undefined ? null : new Date(status.certificateEndsMs).toISOString(),
    lost: status?.lost ?? null,
    error: error === undefined ? null : { code: error.code, message: error.message },
  };
}

function spaceOf(status: NodeStatus | undefined): NodeData['space'] {
  const name = spaceNames[status?.space?.level ?? 0];
  return name === 'unknown' ? null : name;
}

/**
 * The role of a node that is not the leader. Another leader than the one of the highest term leads nobody any more, it only has not heard
 * of it; nor may a node have heard that it was removed.
 */
function roleOf(status: NodeStatus | undefined, set: NodeData['set']): string {
  if (status === undefined || status.clusterId === '') return 'unknown';
  if (status.supersededBy !== undefined) return 'fenced';
  if (set === '-') return 'removed';
  if (status.lost !== undefined) return 'lost';
  const role = roleNames[status.role];
  return role === 'leader' ? 'follower' : role;
}

/** A tracker of a leader as data. */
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
  };
}
