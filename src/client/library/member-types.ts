import type { CallOptions } from './data-types.js';

/** The ids of the members, by their part in Raft. */
export interface Configuration {
  readonly voters: number[];
  readonly learners: number[];
  /** The old voters of a joint configuration (Paper §6). Otherwise empty. */
  readonly votersOutgoing: number[];
}

/** A member of the cluster. */
export interface Member {
  readonly id: number;
  readonly name: string;
  /** The `HOST:PORT` that clients and other nodes dial. */
  readonly address: string;
  /** The failure domain. Checks assume that the nodes of one zone fail together. */
  readonly zone: string | undefined;
  /** Breaks ties in elections, and ranks successors. */
  readonly priority: number;
}

/** A configuration that the cluster has applied. */
export interface AppliedConfiguration extends Configuration {
  /** The log index of the change that made it. */
  readonly configIndex: number;
}

/** The members, and which of them vote. */
export interface Membership extends AppliedConfiguration {
  readonly members: Member[];
}

/** New facts about a member. Absent fields stay as they are. */
export type MemberUpdate = Partial<Omit<Member, 'id'>>;

/** A node that the cluster does not know yet. */
export type NewMember = Pick<Member, 'id' | 'address'> & MemberUpdate;

/** The wanted members. A list is complete: members that you leave out are removed. */
export interface MemberChange {
  /** Default: the current voters, except those in `learners`. */
  readonly voters?: readonly number[] | undefined;
  /** Default: the current learners, except those in `voters`. */
  readonly learners?: readonly number[] | undefined;
  /** The addresses of new nodes. A node that was started with `--join` needs none. */
  readonly peers?: readonly NewMember[] | undefined;
  /** The id of the change, 1 to 64 bytes. A second call with it follows the same change. Default: random. */
  readonly requestId?: string | undefined;
  /** Refuse unless the configuration has this index. */
  readonly ifConfigIndex?: number | undefined;
  /** Refuse unless the plan has this hash. */
  readonly planHash?: string | undefined;
  /** The ids of checks that may fail. */
  readonly acceptRisks?: readonly string[] | undefined;
  /** Go on although checks warn, as `--yes` does. */
  readonly acceptWarnings?: boolean | undefined;
  /** The voter that leads after the change. */
  readonly leaderAfter?: number | undefined;
  /** The most entries that a new voter may lag when it is promoted. */
  readonly maxLag?: number | undefined;
  /** Fail if a new voter makes no progress for this long. Default: 30 000. */
  readonly stallMs?: number | undefined;
  /** `ready` also waits for existing learners to catch up. `manual` then waits for `changes.promote`. */
  readonly promoteWhen?: 'ready' | 'manual' | undefined;
  /** Stay in the joint configuration until `changes.leave`. */
  readonly explicitLeave?: boolean | undefined;
  /** For the audit trail. */
  readonly reason?: string | undefined;
}

/** The step that a change has reached. */
export type ChangePhase =
  | 'planned'
  | 'adding-learners'
  | 'catching-up'
  | 'ready'
  | 'changing'
  | 'entering-joint'
  | 'joint'
  | 'handing-over'
  | 'leaving-joint'
  | 'verifying'
  | 'stuck'
  | 'in-doubt'
  | 'aborting'
  | 'aborted'
  | 'failed'
  | 'done'
  | 'unknown';

/** One safety check of a plan. */
export interface PlanCheck {
  /** The id for `acceptRisks`. */
  readonly id: string;
  readonly status: 'ok' | 'warn' | 'fail' | 'unknown';
  readonly message: string;
}

/** The time that a write spends in the network, before and after a change. A time is undefined if it is not known. */
export interface WriteLatency {
  /** The zone of the client. Undefined for a client beside the leader. */
  readonly zone: string | undefined;
  readonly beforeMs: number | undefined;
  readonly afterMs: number | undefined;
}

/** The steps that a change would take. The cluster refuses the change if a check fails or warns. */
export interface ChangePlan {
  readonly from: Configuration;
  readonly to: Configuration;
  /** One sentence for each step. */
  readonly steps: string[];
  readonly checks: PlanCheck[];
  /** For a client beside the leader, and for one in each zone. */
  readonly latency: WriteLatency[];
  /** The value for `planHash`. */
  readonly hash: string;
}

/** The state of a change, with the configuration at that time. */
export interface ChangeProgress extends AppliedConfiguration {
  readonly id: string;
  readonly phase: ChangePhase;
  /** A description for people. */
  readonly text: string;
  /** Whether the cluster already had the wanted members. */
  readonly unchanged: boolean;
  /** The nodes that are catching up. `lag` is in entries. */
  readonly catchUp: { readonly id: number; readonly lag: number; readonly etaMs: number | undefined }[];
  /** The learners that have no data yet. A change that adds learners is done before they catch up. */
  readonly emptyLearners: number[];
}

/** The options of a call that waits for a change. The signal and the timeout end the wait, but not the change. */
export interface ChangeOptions extends CallOptions {
  /** Called for each step, and while nodes catch up. */
  readonly onProgress?: ((progress: ChangeProgress) => void) | undefined;
}

/** The cluster's record of a change. */
export interface ChangeRecord {
  readonly id: string;
  readonly from: Configuration;
  readonly to: Configuration;
  readonly phase: ChangePhase;
  readonly result: 'running' | 'done' | 'aborted' | 'failed' | 'unknown';
  /** The last step, or why the change ended. */
  readonly text: string;
  readonly startedAt: Date;
  readonly endedAt: Date | undefined;
}

/** The result of a request to abort a change. */
export interface AbortResult {
  /** The nodes that keep the request for the next leader. Empty if a leader accepted it. */
  readonly notedBy: readonly number[];
}
