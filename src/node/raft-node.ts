import { messageOf } from '../base/errors.js';
import type { ConfState } from '../gen/raft/v1/raft.js';
import type { BootstrapSpec, LogStatus, NodeStatus, SnapshotInfo } from '../gen/raftctl/v1/cluster.js';
import type {
  HistoryEvent,
  ListEventsRequest,
  ListEventsResponse,
  WatchEventsRequest,
} from '../gen/raftctl/v1/history.js';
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
  PeerMembers,
  PromoteChangeRequest,
  PromoteChangeResponse,
  UpdateMemberRequest,
  UpdateMemberResponse,
} from '../gen/raftctl/v1/member.js';
import type { DrainResponse, SetElectionsResponse, UndrainResponse } from '../gen/raftctl/v1/node.js';
import type { Consistency } from '../gen/raftctl/v1/proposal.js';
import type {
  CallOptions,
  DescribedEntry,
  NodeApi,
  OutcomeListener,
  Proposal,
  ProposalResult,
  QueryResult,
} from './api.js';
import { proposeAudit } from './calls/proposing.js';
import type { StateHashing } from './calls/state-hashing.js';
import { type NodeContext, stoppedError } from './context.js';
import { checkBootstrap } from './members/joining.js';
import { NodeParts } from './node-parts.js';
import type { NodeOptions } from './options.js';
import type { SnapshotSource } from './ports.js';
import { describeEntries, logStatus, termRuns } from './report.js';

/**
 * One node of a cluster: the core, carried by the driver, over the doors it is given. `start` it, ask it through `NodeApi`, `stop` it.
 * A node that cannot go on (its disk failed, its state machine threw) stops by itself and tells `onFatal`.
 */
export class RaftNode implements NodeApi {
  readonly id: number;
  readonly stateMachine: string;
  readonly stateHashes: StateHashing;
  private readonly parts: NodeParts;
  private readonly context: NodeContext;
  readonly isServing = () => this.parts.report.isServing();

  constructor(private readonly options: NodeOptions) {
    this.id = options.id;
    this.stateMachine = options.stateMachine.name;
    this.parts = new NodeParts(options);
    this.context = this.parts.context;
    this.stateHashes = this.parts.stateHashes;
  }

  /** Begins to take messages and ticks. */
  start(): Promise<void> {
    return this.parts.start();
  }

  /** Hands the leadership over where it can, ends what waits, and flushes. The store and the transport stay open for their owner. */
  async stop(): Promise<void> {
    if (this.context.stopping) return;
    if (this.context.isLeader && this.context.quorumReachable()) {
      await this.parts.leadership
        .handOver()
        .catch((thrown: unknown) => this.options.logger.info('stopping as leader', { reason: messageOf(thrown) }));
    }
    this.parts.halt();
  }

  /** Calls `listener` once when the node cannot go on; it has stopped by then. */
  onFatal(listener: (reason: unknown) => void): void {
    this.parts.fatalListeners.add(listener);
  }

  status(): NodeStatus {
    return this.parts.report.status();
  }

  onStatusChange(listener: () => void): () => void {
    this.parts.statusListeners.add(listener);
    return () => this.parts.statusListeners.delete(listener);
  }

  bootstrapSpec(): BootstrapSpec | undefined {
    return this.options.store.bootstrapSpec;
  }

  prepareBootstrap(spec: BootstrapSpec, nodeId: number): void {
    checkBootstrap(spec, nodeId, this.id, this.options.store);
  }

  bootstrap(spec: BootstrapSpec, nodeId: number): Promise<boolean> {
    return this.parts.joining.bootstrap(spec, nodeId);
  }

  propose(proposal: Proposal, call?: CallOptions): Promise<ProposalResult> {
    return this.parts.calls.run(() => this.parts.proposing.propose(proposal, call));
  }

  proposeMany(proposals: readonly Proposal[], onOutcome: OutcomeListener): void {
    this.parts.proposing.proposeMany(proposals, onOutcome);
  }

  query(query: Uint8Array, consistency: Consistency, call?: CallOptions): Promise<QueryResult> {
    return this.parts.calls.run(() => this.parts.reading.query(query, consistency, call));
  }

  listMembers(): ReturnType<NodeApi['listMembers']> {
    return this.parts.roster.list();
  }

  announce(announcement: AnnounceRequest): AnnounceResponse {
    return this.parts.roster.announce(announcement);
  }

  /** A node at an address that an administrator has given tells who the members are. */
  hearMembers(told: PeerMembers): void {
    this.parts.peers.hearAtSeed(told);
  }

  changeMembers(request: ChangeMembersRequest, call?: CallOptions): AsyncIterable<ChangeMembersResponse> {
    return this.parts.changes.change(request, call);
  }

  listChanges(limit: number): ChangeRecord[] {
    return this.parts.changes.list(limit);
  }

  getChange(id: string): GetChangeResponse {
    return this.parts.changes.get(id);
  }

  watchChange(id: string, call?: CallOptions): AsyncIterable<ChangeMembersResponse> {
    return this.parts.changes.watchChange(id, call);
  }

  abortChange(request: AbortChangeRequest, call?: CallOptions): Promise<AbortChangeResponse> {
    return this.parts.changes.abort(request, call);
  }

  promoteChange(request: PromoteChangeRequest, call?: CallOptions): Promise<PromoteChangeResponse> {
    return this.parts.changes.promote(request, call);
  }

  updateMember(request: UpdateMemberRequest, call?: CallOptions): Promise<UpdateMemberResponse> {
    return this.parts.updates.update(request, call);
  }

  drain(call?: CallOptions): Promise<DrainResponse> {
    return this.parts.draining.drain(call);
  }

  undrain(): Promise<UndrainResponse> {
    return this.parts.draining.undrain();
  }

  setElections(paused: boolean, call?: CallOptions): Promise<SetElectionsResponse> {
    return this.parts.draining.setElections(paused, call);
  }

  listEvents(request: ListEventsRequest): ListEventsResponse {
    return this.parts.history.list(request);
  }

  watchEvents(request: WatchEventsRequest, call?: CallOptions): AsyncIterable<HistoryEvent> {
    return this.parts.history.watch(request, call);
  }

  recordAudit(event: HistoryEvent, call?: CallOptions): Promise<void> {
    return proposeAudit(this.parts.proposing, this.context.core.raft.term, event, call);
  }

  leaveJoint(changeId: string, call?: CallOptions): Promise<{ configIndex: number; confState: ConfState }> {
    return this.parts.changes.leaveJoint(changeId, call);
  }

  async transferLeader(
    target: number,
    maxLag: number | undefined,
    call?: CallOptions,
  ): ReturnType<NodeApi['transferLeader']> {
    this.parts.changes.requireNoneMoving();
    return this.parts.leadership.transfer(target, maxLag, call);
  }

  async stepDown(cooldownMs: number, call?: CallOptions): ReturnType<NodeApi['transferLeader']> {
    this.parts.changes.requireNoneMoving();
    return this.parts.draining.stepDown(cooldownMs, call);
  }

  triggerSnapshot(keepEntries: number): Promise<{ snapshot: SnapshotInfo; logFirst: number }> {
    if (this.context.stopping) throw stoppedError();
    return this.parts.snapshots.take(keepEntries);
  }

  async saveSnapshot(stale: boolean, reason: string, call?: CallOptions): Promise<SnapshotSource> {
    if (!stale) await this.parts.reading.untilFresh(call);
    return this.parts.snapshots.save(reason);
  }

  listSnapshots(): readonly SnapshotInfo[] {
    return this.options.store.snapshots.list();
  }

  logInfo(): { log: LogStatus; terms: TermRun[] } {
    return { log: logStatus(this.context), terms: termRuns(this.options.store) };
  }

  logEntries(from: number, to: number, limit: number): Iterable<DescribedEntry> {
    return describeEntries(this.context, this.parts.state, from, to, limit);
  }
}
