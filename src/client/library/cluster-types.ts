import type { RaftctlError } from '../../base/errors.js';
import type { CallOptions } from './data-types.js';
import type { AppliedConfiguration, Configuration } from './member-types.js';

/** The part that a node plays. A `joining` node has not yet received a configuration that lists it. */
export type Role =
  'leader' | 'follower' | 'pre-candidate' | 'candidate' | 'learner' | 'joining' | 'removed' | 'unknown';

/** A node's report about itself. */
export interface NodeStatus {
  readonly id: number;
  readonly role: Role;
  readonly term: number;
  /** The id of the leader, if this node knows one. */
  readonly leader: number | undefined;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly drained: boolean;
  readonly electionsPaused: boolean;
  /** The time until the node may campaign again after a step-down, or 0. */
  readonly cooldownMs: number;
  /** The release of raftctl. */
  readonly version: string;
  readonly uptimeMs: number;
}

/** One node as this client sees it: its status, or why it has not answered. */
export interface ClusterNode {
  readonly id: number;
  readonly name: string;
  readonly address: string;
  readonly status: NodeStatus | undefined;
  readonly error: RaftctlError | undefined;
}

/** The cluster as this client sees it. */
export interface ClusterStatus extends AppliedConfiguration {
  readonly clusterId: string;
  readonly name: string;
  /** The id of the leader, if there is one. */
  readonly leader: number | undefined;
  /** The zone to which the leadership returns, as `preferZone` has set it. */
  readonly preferredZone: string | undefined;
  /** Sorted by id. */
  readonly nodes: ClusterNode[];
}

/** A change of the leader. The ids `from` and `to` are equal if the target already led. */
export interface LeaderChange {
  readonly from: number;
  readonly to: number;
  readonly term: number;
  readonly elapsedMs: number;
  /** Whether the leadership did not have to move. */
  readonly unchanged: boolean;
}

/** The result of `undrain`. */
export interface NodeChange {
  /** Whether the node was already in the wanted state. */
  readonly unchanged: boolean;
}

/** The result of `setElections`. */
export interface ElectionsResult extends NodeChange {
  /** The id of the leader after the call, if the node knows one. */
  readonly leader: number | undefined;
}

/** The result of `drain`. */
export interface DrainResult extends ElectionsResult {
  readonly elapsedMs: number;
}

/** The options of `stepDown`. */
export interface StepDownOptions extends CallOptions {
  /** How long the old leader does not campaign. */
  readonly cooldownMs?: number | undefined;
  /** Act only once for this `clientId`. A later client with the same id leaves a later leader alone. */
  readonly once?: boolean | undefined;
}

/** The topic of an event. `unknown` comes only from a newer node. */
export type EventType =
  'leader' | 'config' | 'change' | 'health' | 'snapshot' | 'member' | 'recovery' | 'alarm' | 'audit' | 'unknown';

/** An event in the history of the cluster. */
export interface ClusterEvent {
  /** The sequence number, which is the same on all nodes. */
  readonly seq: number;
  /** By the cluster's time. */
  readonly at: Date | undefined;
  readonly type: EventType;
  /** A stable keyword, such as `elected` or `unreachable`. */
  readonly cause: string;
  /** A description for people. */
  readonly text: string;
  /** Undefined if the event concerns the whole cluster. */
  readonly node: number | undefined;
  readonly term: number;
  readonly changeId: string | undefined;
  /** The user who requested it. */
  readonly by: string | undefined;
  readonly reason: string | undefined;
  /** The configuration that the event has set. */
  readonly configuration: EventConfiguration | undefined;
  /** The votes that a new leader had when it won. More may have arrived later. */
  readonly votes: number[];
  /** For the type `audit`. Then `cause` is the command. */
  readonly audit: AuditRecord | undefined;
}

/** A configuration, with what follows it if it is joint. */
export interface EventConfiguration extends Configuration {
  /** The outgoing voters that become learners when the joint configuration ends. */
  readonly learnersNext: number[];
  /** Whether Raft leaves the joint configuration by itself. */
  readonly autoLeave: boolean;
}

/** An administrative call, and its result. */
export interface AuditRecord {
  /** The URI of the caller's certificate, or the owner of its token. */
  readonly identity: string | undefined;
  readonly role: string | undefined;
  /** The caller's `host:port`, or `offline`. */
  readonly from: string;
  /** A description of the requested change. It never contains a key or a value. */
  readonly target: string;
  /** `ok`, or an error code. */
  readonly result: string;
  readonly requestId: string | undefined;
  /** The number of equal calls that this record stands for. */
  readonly times: number;
}

/** Events, and how complete they are. The cluster deletes old events, and not in order. */
export interface History {
  /** Oldest first. */
  readonly events: ClusterEvent[];
  /** The sequence number of the oldest stored event. */
  readonly oldest: number | undefined;
  /** The sequence number of the newest deleted event. */
  readonly forgotten: number | undefined;
  /** If events were deleted: no event after this time is missing. */
  readonly completeSince: Date | undefined;
}

/** Selects events. */
export interface EventOptions extends CallOptions {
  /** Start after this sequence number. By default a list has all stored events, and a watch only future ones. */
  readonly since?: number | undefined;
  /** Default: all except `audit`. */
  readonly types?: readonly Exclude<EventType, 'unknown'>[] | undefined;
}

/** The options of `watchEvents`. */
export interface EventWatchOptions extends EventOptions {
  /** Called when the watch switches to another node. */
  readonly onMove?: ((address: string, reason: RaftctlError) => void) | undefined;
  /** Called once when no node has answered for the client's timeout, or only nodes without a leader. The watch goes on. */
  readonly onOutage?: ((reason: RaftctlError) => void) | undefined;
}

/** Selects entries of a log: a range of indexes, or the last ones. */
export interface LogOptions extends CallOptions {
  /** The id of the node to read. Default: the leader, or any node if there is none. */
  readonly node?: number | undefined;
  readonly from?: number | undefined;
  /** Inclusive. */
  readonly to?: number | undefined;
  /** The number of entries if there is no range. Default: 50. */
  readonly last?: number | undefined;
}

/** An entry of the Raft log. */
export interface LogEntry {
  readonly index: number;
  readonly term: number;
  readonly type: 'normal' | 'conf-change' | 'conf-change-v2';
  /** In bytes. */
  readonly size: number;
  readonly committed: boolean;
  /** A description for people. */
  readonly summary: string;
  readonly data: Uint8Array;
}

/** The bounds of one node's log, and the selected entries. */
export interface LogPage {
  readonly node: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The size of the whole log. */
  readonly bytes: number;
  readonly entries: LogEntry[];
}

/** The options of `preferZone`. */
export interface PreferZoneOptions extends CallOptions {
  /** For the audit trail. */
  readonly reason?: string | undefined;
}

/** The result of `preferZone`. */
export interface ZonePreference {
  /** The zone that was preferred before, or empty. */
  readonly previous: string;
  /** The leader after the call; 0 during an election. */
  readonly leader: number;
  readonly leaderZone: string;
}

/** The options of `saveSnapshot`. */
export interface SnapshotOptions extends CallOptions {
  /** The id of the node to read. Default: the leader. */
  readonly node?: number | undefined;
  /** Do not ask for a quorum. Acknowledged writes may then be missing. */
  readonly stale?: boolean | undefined;
}

/** The client as a node sees it. */
export interface Identity {
  readonly name: string;
  /** `viewer`, `operator`, `admin`, `breakglass` or `node`. */
  readonly role: string;
  /** `certificate`, `token` or `nothing`. */
  readonly via: string;
  /** The URI of the certificate, or the owner of the token. */
  readonly identity: string;
  /** The client's address. */
  readonly from: string;
  /** When the credentials expire. */
  readonly expiresAt: Date | undefined;
  /** The id of the node that has answered. */
  readonly node: number;
  /** The id of its cluster, if it has one. */
  readonly clusterId: string | undefined;
}

/** Whether the client may call a method. */
export interface Permission {
  readonly method: string;
  readonly allowed: boolean;
  /** The lowest role that may. */
  readonly needs: string;
}
