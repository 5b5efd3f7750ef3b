/**
 * Figures that only some kinds have, under their names in `status --json`. A column or a header line appears if its
 * figure is given. Null means that the kind has the figure, but that it is not known now.
 */
import type { MemberId } from '../base/member-id.js';

/** The figures of a whole cluster. */
export interface ClusterFigures {
  readonly config: ConfigData<MemberId>;
  readonly log: LogData;
  /** The id of the running membership change. */
  readonly change: string | null;
  readonly changeState: ChangeState | null;
  readonly transferee: MemberId | null;
  /** The zone to which the leadership returns. */
  readonly preferredZone: string | null;
  readonly stateMachine: string | null;
  readonly electionTimeoutMs: number | null;
  readonly heartbeatIntervalMs: number | null;
}

/** The figures of one member. */
export interface MemberFigures {
  readonly log: LogData | null;
  readonly progress: ProgressData | null;
  /** The time since the leader last heard from it. */
  readonly lastSeenMs: number | null;
  readonly rttMs: number | null;
  readonly dbBytes: number | null;
  readonly dbInUseBytes: number | null;
  readonly quotaBytes: number | null;
  readonly fsyncP99Ms: number | null;
  readonly applyP99Ms: number | null;
  /** 1 is one core. */
  readonly cpuShare: number | null;
  readonly diskFreeBytes: number | null;
  readonly snapshotIndex: number | null;
  /** An operator has taken it out of service, and may be about to stop it. */
  readonly drained: boolean | null;
  /** The member leads only to hand over. */
  readonly electionsPaused: boolean | null;
}

/** The fields of `status --json` that only one kind has, and that no table shows. */
export interface ClusterDetails {
  readonly log?: LogData;
  /** `node` is 0 for an alarm of the whole cluster. */
  readonly alarms?: readonly { readonly type: string; readonly node: MemberId }[];
  /** Nodes of a later incarnation that claimed to be members and were refused. */
  readonly copies?: readonly { readonly id: number; readonly address: string; readonly incarnation: number }[];
}

/** The same for one member. */
export interface MemberDetails {
  readonly log?: LogData | null;
  readonly progress?: ProgressData | null;
  readonly space?: string | null;
  readonly spaceSince?: string | null;
  readonly cooldownMs?: number | null;
  readonly clockAheadMs?: number | null;
  readonly credentialsProblem?: string | null;
  /** Acknowledged entries that it has lost. */
  readonly lost?: { readonly first: number; readonly last: number; readonly byOthers: boolean } | null;
  readonly dataDir?: string;
  /** The type of its seal, such as `shamir`. */
  readonly seal?: string;
}

/** A configuration. The index is 0 if the cluster does not tell it. */
export interface ConfigData<Id extends MemberId = number> {
  readonly index: number;
  readonly phase: 'joint' | 'stable';
  readonly joint: boolean;
  readonly voters: readonly Id[];
  readonly votersOutgoing: readonly Id[];
  readonly learners: readonly Id[];
  readonly learnersNext: readonly Id[];
  readonly autoLeave: boolean;
}

/** The bounds and size of a log. */
export interface LogData {
  readonly first: number;
  readonly last: number;
  readonly commit: number;
  readonly applied: number;
  readonly bytes: number;
}

/** How far the running membership change has come. */
export interface ChangeState {
  readonly phase: string;
  readonly text: string;
  readonly startedAt: string | null;
  readonly runsMs: number;
  /** The time since its last step. */
  readonly stillMs: number;
}

/** The leader's progress tracker of one member. `match` and `lag` are null until the leader has heard from it. */
export interface ProgressData {
  readonly state: string;
  readonly match: number | null;
  readonly next: number;
  readonly lag: number | null;
  /** Entries per second. */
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
  /** The time since the transfer last sent a chunk. */
  readonly snapshotStillMs: number | null;
  /** How long it has answered heartbeats but acknowledged no entry, if that is five election timeouts or more. */
  readonly stalledMs: number | null;
  /** Whether it lacks an entry that is older than five election timeouts, or than the leader's term. */
  readonly farBehind: boolean;
}

/** One clock, compared with the reference clock. */
export interface ClockData {
  /** Null for the machine that runs the command. */
  readonly node: MemberId | null;
  readonly name: string;
  /** Negative if the clock is behind; null if it could not be read. */
  readonly aheadMs: number | null;
  /** The possible error from reading it over the network. Null if the member does not answer this client. */
  readonly uncertainMs: number | null;
}

/** The latency that best shows how a kind is doing now. `ms` is absent if it was not measured in this look. */
export interface Latency {
  /**
   * `fsync-p99`: the 99th percentile of recent log flushes, on the slowest voter.
   * `quorum-read`: a read that a majority confirms. `leader-read`: a read that the leader answers alone.
   * This client times the reads, so they include its network.
   */
  readonly of: 'fsync-p99' | 'quorum-read' | 'leader-read';
  readonly ms?: number | undefined;
}

/** Makes a rate from two commit indexes of one member, however long the rest of each look took. */
export interface CommitMark {
  /** When the member told the index, on a monotonic clock. Only differences have a meaning. */
  readonly atMs: number;
  /** Changes if the index may have jumped within a term, as in a restore. */
  readonly epoch?: string | number | undefined;
}
