import type { RaftctlError } from '../../base/errors.js';
import type { CallOptions } from './data-types.js';
import type { AppliedConfiguration } from './member-types.js';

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
}

/** The options of `stepDown`. */
export interface StepDownOptions extends CallOptions {
  /** How long the old leader does not campaign. */
  readonly cooldownMs?: number | undefined;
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
}

/** Selects events. */
export interface EventOptions extends CallOptions {
  /** Start after this sequence number. By default a list has all stored events, and a watch only future ones. */
  readonly since?: number | undefined;
  /** Default: all except `audit`. */
  readonly types?: readonly Exclude<EventType, 'unknown'>[] | undefined;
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
}
