import type { RaftctlError } from '../base/errors.js';
import type { Entry } from '../gen/raft/v1/raft.js';
import type {
  BootstrapSpec,
  GetStateHashResponse,
  LogStatus,
  NodeStatus,
  SnapshotInfo,
} from '../gen/raftctl/v1/cluster.js';
import type { HashState } from '../gen/raftctl/v1/control.js';
import type {
  HistoryEvent,
  ListEventsRequest,
  ListEventsResponse,
  WatchEventsRequest,
} from '../gen/raftctl/v1/history.js';
import type { PreferZoneResponse, TransferLeaderResponse } from '../gen/raftctl/v1/leader.js';
import type { TermRun } from '../gen/raftctl/v1/log.js';
import type {
  AbortChangeRequest,
  AbortChangeResponse,
  AnnounceRequest,
  AnnounceResponse,
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangeRecord,
  GetChangeResponse,
  Member,
  PromoteChangeRequest,
  PromoteChangeResponse,
  Tombstone,
  UpdateMemberRequest,
  UpdateMemberResponse,
} from '../gen/raftctl/v1/member.js';
import type { DrainResponse, SetElectionsResponse, UndrainResponse } from '../gen/raftctl/v1/node.js';
import type { CommandKind, Consistency, QueryResponse, Session } from '../gen/raftctl/v1/proposal.js';
import type { AppliedMark, SnapshotSource, SnapshotStream, StateView } from './ports.js';

/** A client's proposal. */
export interface Proposal {
  readonly kind: CommandKind;
  /** Not copied until the proposal enters the log. The caller must not modify it before the outcome is known. */
  readonly payload: Uint8Array;
  /** Without a session, a retried proposal may be applied twice. */
  readonly session?: Session | undefined;
}

/** The log position of an applied proposal, and the state machine's result. */
export interface ProposalResult {
  readonly index: number;
  readonly term: number;
  readonly result: Uint8Array;
  /** True for a retry. Index, term and result are then those of the first attempt. */
  readonly duplicate: boolean;
}

/** Options for a batch of proposals. */
export interface BatchOptions {
  /** A follower waits to apply these proposals, so it must learn of their commit before the next tick. */
  readonly isForwarded?: boolean;
  /** After a refusal that the caller may retry, the later proposals are refused too. */
  readonly isOrdered?: boolean;
}

/** Called once for each proposal of a batch. `position` counts from 0 in the order of the batch. */
export type OutcomeListener = (outcome: ProposalResult | RaftctlError, position: number) => void;

/** Throttles queries, whose results may be far larger than their requests. */
export interface ReadPermits {
  /**
   * Returns undefined if the query may run now, or else a promise to wait for.
   * @param isSmall the caller keeps only a small result, so it does not wait for memory, and is never refused
   */
  ask(isSmall?: boolean): Promise<void> | undefined;
  /** Reports the size of a result, before the next query asks. */
  found(bytes: number): void;
}

/** Cancellation and throttling of a call. */
export interface CallOptions {
  /** Aborted when the caller has gone or its deadline has passed. */
  readonly signal?: AbortSignal;
  /** Set if `signal` is created on demand, which is costly. */
  readonly isAborted?: boolean;
  /** Asked just before a query reads the state. */
  readonly permits?: ReadPermits;
}

/** Waits for a read permit; undefined if there is no need to wait. Rejects if the caller has gone by then. */
export function turnOf(call: CallOptions, isSmall = false): Promise<void> | undefined {
  return call.permits?.ask(isSmall)?.then(() => {
    if (!(call.isAborted ?? call.signal?.aborted)) return;
    call.permits?.found(0);
    call.signal?.throwIfAborted();
  });
}

/** A state-machine answer and the applied index that it reflects. */
export type QueryResult = Readonly<QueryResponse>;

/** A finished transfer of leadership. */
export type TransferResult = Readonly<TransferLeaderResponse>;

/** A log entry with a summary for display. */
export interface DescribedEntry {
  readonly entry: Entry;
  readonly committed: boolean;
  readonly summary: string;
  /** Encoded bytes. */
  readonly size: number;
}

/** A configuration and the index of the entry that created it. */
export type Configuration = Pick<AppliedMark, 'configIndex' | 'confState'>;

/**
 * Why a node serves no data, so that its clients should use another one. It is joining if it knows its cluster but has
 * no member list yet. It is out of service if it is fenced off or has lost entries. It is stalled if it hears a leader
 * but makes no progress, as with a full disk.
 */
export type Absence = 'joining' | 'removed' | 'out-of-service' | 'stalled';

/** The calls of a running node. A failed call throws `RaftctlError`, which says whether anything was changed. */
export interface NodeApi {
  readonly id: number;
  status(): NodeStatus;
  /** Whether the node is a member and knows a leader. Much cheaper than `status()`. */
  isServing(): boolean;
  /** Whether the node believes that it leads. A leader that is cut off steps down within two election timeouts. */
  isLeader(): boolean;
  /** Calls `listener` after every turn that may have changed the status. Returns a function that unsubscribes. */
  onStatusChange(listener: () => void): () => void;

  /** Undefined on a fresh node. */
  bootstrapSpec(): BootstrapSpec | undefined;
  /** Checks only. Throws E_ALREADY_BOOTSTRAPPED, E_WRONG_NODE, E_USAGE. */
  prepareBootstrap(spec: BootstrapSpec, nodeId: number): void;
  /** Returns false if the node was already bootstrapped with the same specification. */
  bootstrap(spec: BootstrapSpec, nodeId: number): Promise<boolean>;

  /** Resolves when the leader has applied the proposal. Concurrent proposals may share an entry and its index. */
  propose(proposal: Proposal, options?: CallOptions): Promise<ProposalResult>;
  /** Proposes a batch. The listener may run before this returns. It must be fast and must not throw. */
  proposeMany(proposals: readonly Proposal[], onOutcome: OutcomeListener, options?: BatchOptions): void;
  query(query: Uint8Array, consistency: Consistency, options?: CallOptions): Promise<QueryResult>;
  /** Name of the state machine. */
  readonly stateMachine: string;
  /**
   * The state machine's applied records. The view is live: no iteration may span an `await`. Throws E_STOPPED.
   * After any `query` has returned, it shows only whole commands. Until then, a restart may have left one unfinished.
   */
  machineView(): StateView;
  /** Calls `listener` inside the loop, after the applied state changed. It must not throw. Returns its unsubscriber. */
  onApplied(listener: (cause: 'entries' | 'snapshot') => void): () => void;
  /** Waits until this node has applied an entry that is committed. Throws E_CONN_TIMEOUT, E_STOPPED. */
  untilApplied(index: number, options?: CallOptions): Promise<void>;

  /** Why this node serves no data. Undefined if it does, or only waits for an election or a bootstrap. */
  absence(): Absence | undefined;
  listMembers(): Configuration & { members: Member[]; announced: Member[]; removed: Tombstone[] };
  /** Registers a node's address. Throws E_REFUSED for a member's id with a different data directory. */
  announce(announcement: AnnounceRequest): AnnounceResponse;
  /** Names the members from which a fresh node may take its data. */
  introduce(members: readonly number[]): void;
  /** Starts a change and streams its events, the plan first. The change continues if the caller stops reading. */
  changeMembers(request: ChangeMembersRequest, options?: CallOptions): AsyncIterable<ChangeMembersResponse>;
  /** Recent changes, newest first. A limit of 0 means all. */
  listChanges(limit: number): ChangeRecord[];
  /** An empty id means the running change, or else the last one. Throws E_NOT_FOUND. */
  getChange(id: string): GetChangeResponse;
  /** Events of a change until it ends, its state first. Throws E_NOT_LEADER, E_NOT_FOUND. */
  watchChange(id: string, options?: CallOptions): AsyncIterable<ChangeMembersResponse>;
  /** Aborts a running change. Throws E_NOT_LEADER, E_NOT_FOUND, and E_CONFLICT if it has ended. */
  abortChange(request: AbortChangeRequest, options?: CallOptions): Promise<AbortChangeResponse>;
  /** Promotes the new voters of a waiting change. Throws E_NOT_LEADER, E_NOT_FOUND, E_CONFLICT. */
  promoteChange(request: PromoteChangeRequest, options?: CallOptions): Promise<PromoteChangeResponse>;
  updateMember(request: UpdateMemberRequest, options?: CallOptions): Promise<UpdateMemberResponse>;
  /** Leaves the joint configuration of a change. An empty id means the current joint configuration. */
  leaveJoint(changeId: string, options?: CallOptions): Promise<Configuration>;

  transferLeader(target: number, maxLag: number | undefined, options?: CallOptions): Promise<TransferResult>;
  /** Sets the zone to which the leadership returns. An empty zone ends the preference. */
  preferZone(zone: string, options?: CallOptions): Promise<PreferZoneResponse>;
  /** @param cooldownMs how long this node does not campaign afterwards */
  stepDown(cooldownMs: number, options?: CallOptions): Promise<TransferResult>;

  /** Drain and election settings apply to this node only and survive restarts. */
  drain(options?: CallOptions): Promise<DrainResponse>;
  undrain(): Promise<UndrainResponse>;
  setElections(paused: boolean, options?: CallOptions): Promise<SetElectionsResponse>;

  /** Lists the cluster's history. */
  listEvents(request: ListEventsRequest): ListEventsResponse;
  watchEvents(
    request: WatchEventsRequest,
    options?: CallOptions,
    onPassed?: (seq: number) => unknown,
  ): AsyncIterable<HistoryEvent>;

  /** Appends an audit record and resolves when it is applied. Throws as `propose`. */
  recordAudit(event: HistoryEvent, options?: CallOptions): Promise<void>;
  /** Hashes of the state at one index, for comparing replicas. */
  readonly stateHashes: {
    /** Makes all nodes hash their state. Throws E_NOT_LEADER, E_CONFLICT, and E_USAGE for a past index. */
    begin(command: HashState, options?: CallOptions): Promise<{ index: number }>;
    /** This node's progress or result. */
    result(index: number): GetStateHashResponse;
  };

  triggerSnapshot(keepEntries: number): Promise<{ snapshot: SnapshotInfo; logFirst: number }>;
  /** Takes a snapshot for download. Unless `stale`, it includes every write acknowledged before the call. */
  saveSnapshot(stale: boolean, options?: CallOptions): Promise<SnapshotSource>;
  /** Like `saveSnapshot`, but it needs no file, and begins at once. */
  streamSnapshot(stale: boolean, options?: CallOptions): Promise<SnapshotStream>;
  listSnapshots(): readonly SnapshotInfo[];

  logInfo(): { log: LogStatus; terms: TermRun[] };
  /** One page of the log, of at most `limit` entries and about 1 MiB. `from` and `to` are inclusive. */
  logEntries(from: number, to: number, limit: number): readonly DescribedEntry[];
}
