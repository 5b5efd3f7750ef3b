import { type LeaderHint, messageOf } from '../base/errors.js';
import { EntryType } from '../gen/raft/v1/raft.js';
import { EventType, HistoryEvent } from '../gen/raftctl/v1/history.js';
import type { AnnounceResponse } from '../gen/raftctl/v1/member.js';
import type { Absence, CallOptions, NodeApi } from './api.js';
import { requireNoActiveChange } from './changes/refusals.js';
import type { NodeContext } from './context.js';
import { absenceOf } from './health/absence.js';
import { handOver } from './leadership/transfer.js';
import { prepareBootstrap } from './members/joining.js';
import { NodeParts } from './node-parts.js';
import type { NodeOptions } from './options.js';
import type { HeldState } from './ports.js';
import { describeEntries, isServing, logStatus, termRuns } from './report.js';
import { type Shortage, shortagesOf } from './short-disks.js';

/**
 * One node of a cluster: `start` it, call it through `NodeApi`, and `stop` it. If its disk fails or its state machine
 * throws, it stops by itself and reports to `onFatal`.
 */
export class RaftNode implements NodeApi {
  readonly id: number;
  readonly stateMachine: string;
  readonly stateHashes: NodeApi['stateHashes'];
  private readonly parts: NodeParts;
  private readonly context: NodeContext;

  constructor(private readonly options: NodeOptions) {
    this.id = options.id;
    this.stateMachine = options.stateMachine.name;
    this.parts = new NodeParts(options);
    this.context = this.parts.context;
    this.stateHashes = this.parts.stateHashes;
  }

  /** Starts processing messages and ticks. */
  start(): Promise<void> {
    return this.parts.start();
  }

  /**
   * Transfers the leadership if possible, and fails waiting calls. The caller closes the store and the transport.
   * @param call its signal ends the wait for a new leader
   */
  async stop(call?: CallOptions): Promise<void> {
    const { context, options } = this;
    if (context.stopping) return;
    context.isShuttingDown = true;
    if (context.isLeader && context.quorum.isReachable) {
      await handOver(context, call).catch((error) =>
        options.logger.info('stopping as leader', { reason: messageOf(error) }),
      );
    }
    context.halt();
  }

  /** Calls `listener` once, after a fatal error has stopped the node. */
  onFatal(listener: (reason: unknown) => void): void {
    this.parts.fatalListeners.add(listener);
  }

  /** Resolves with the reason if the node is fenced off or has lost entries. It then only reports its status. */
  untilOutOfService(): Promise<Error> {
    return this.parts.outOfService.promise;
  }

  /** Reports that `--join` has reached a cluster. `answer` is absent if it did not accept the announcement. */
  hearSeed(address: string, answer: Omit<AnnounceResponse, 'isMember'> | undefined): void {
    this.context.rememberClusterAt([address, ...(answer?.addresses ?? [])]);
    if (answer?.members === undefined) return;
    this.context.seedClusterId = answer.clusterId;
    this.context.joinError = undefined;
    this.parts.peers.hearAtSeed(answer.members);
  }

  /** Reports that no node has accepted an announcement of `--join`. */
  reportJoinError(reason: string): void {
    this.context.joinError = reason;
  }

  /** The leader that this node follows, or itself. Undefined if it knows none, or has stopped. */
  leader(): LeaderHint | undefined {
    const { leaderId: id, term } = this.context.core.raft;
    const member = this.context.stopping ? undefined : this.context.memberById(id);
    return member && { id, address: member.address, term };
  }

  /** Whether this member has no leader, and reaches too few voters for an election. */
  lacksQuorum(): boolean {
    const { core, isBootstrapped, quorum } = this.context;
    return core.raft.leaderId === 0 && isBootstrapped && !quorum.isReachable;
  }

  /** The time on which most voters agree, in Unix milliseconds. It may jump. */
  clusterTimeMs(): number {
    return this.context.clusterTimeMs();
  }

  /** The needs of the voters whose disks are short. */
  shortages(): Shortage[] {
    return shortagesOf(this.context);
  }

  absence(): Absence | undefined {
    return absenceOf(this.context);
  }

  /** @throws RaftctlError E_NOT_BOOTSTRAPPED if this node has no state of a cluster yet */
  requireBootstrapped(): void {
    if (!this.context.isBootstrapped) throw this.context.notLeaderError();
  }

  /** The current Raft term. */
  term(): number {
    return this.context.core.raft.term;
  }

  /** Whether this node leads, and `readIndex` waits only for a quorum. That needs a committed entry of its term. */
  isReadyLeader(): boolean {
    const { isLeader, hasAppliedOwnTerm, hasBacklog, core } = this.context;
    return isLeader && (hasAppliedOwnTerm || (hasBacklog && core.raft.commitToCurrentTerm));
  }

  /**
   * Waits as a linearizable read does, but not while a long command is applied. Returns the index that the read would
   * need. If that is above `appliedIndex`, the caller must consider the commands in between.
   */
  readIndex(call?: CallOptions): Promise<number> {
    return this.parts.reading.readIndex(call);
  }

  /** The last entry that is applied whole. */
  appliedIndex(): number {
    return this.context.applied.index;
  }

  /** The state machine's commands in one committed entry that is not applied yet. */
  commandsAt(index: number): readonly Uint8Array[] {
    const entries = this.options.store.entries(index, index + 1, 0, { kind: 'empty', canAsync: false });
    return entries.flatMap(({ entryType, data }) =>
      entryType === EntryType.NORMAL ? this.context.state.commandsOf(data) : [],
    );
  }

  /** Whether this leader has lately heard no quorum, and stays in office only because its line may be slow. */
  awaitsQuorum(): boolean {
    return this.context.core.raft.awaitsDelayedPeers;
  }

  /** Holds the state machine's records for a backup. They include every write acknowledged before the call. */
  holdMachine(call: CallOptions): Promise<HeldState> {
    return this.parts.backups.holdMachine(this.parts.reading.untilFlushed(call), call);
  }

  // The rest routes each call to the part that serves it. `NodeApi` documents the calls.

  status: NodeApi['status'] = () => this.parts.status();
  isServing: NodeApi['isServing'] = () => isServing(this.context);
  isLeader: NodeApi['isLeader'] = () => this.context.isLeader;
  onStatusChange: NodeApi['onStatusChange'] = (listener) => {
    this.parts.statusListeners.add(listener);
    return () => this.parts.statusListeners.delete(listener);
  };

  bootstrapSpec: NodeApi['bootstrapSpec'] = () => this.options.store.bootstrapSpec;
  prepareBootstrap: NodeApi['prepareBootstrap'] = (spec, id) => prepareBootstrap(spec, id, this.options);
  bootstrap: NodeApi['bootstrap'] = (spec, id) => this.parts.joining.bootstrap(spec, id);

  propose: NodeApi['propose'] = (proposal, call) => this.parts.proposing.proposeOne(proposal, call);
  proposeMany: NodeApi['proposeMany'] = (batch, onOutcome, options) => {
    if (options?.isForwarded) this.parts.driver.announceCommits();
    this.parts.proposing.proposeMany(batch, onOutcome, options?.isOrdered);
  };
  query: NodeApi['query'] = (query, consistency, call) =>
    this.context.calls.run(() => this.parts.reading.query(query, consistency, call));
  machineView: NodeApi['machineView'] = () => this.parts.reading.machineView();
  untilApplied: NodeApi['untilApplied'] = (index, call) => this.parts.reading.untilApplied(index, call);
  onApplied: NodeApi['onApplied'] = (listener) => {
    this.parts.appliedListeners.add(listener);
    return () => this.parts.appliedListeners.delete(listener);
  };

  listMembers: NodeApi['listMembers'] = () => this.parts.roster.list();
  announce: NodeApi['announce'] = (request) => this.parts.roster.announce(request);
  introduce: NodeApi['introduce'] = (members) => this.parts.peers.hearAdmin(members);
  updateMember: NodeApi['updateMember'] = (request, call) => this.parts.updates.update(request, call);

  changeMembers: NodeApi['changeMembers'] = (request, call) => this.parts.changes.change(request, call);
  listChanges: NodeApi['listChanges'] = (limit) => this.parts.changes.records.list(limit);
  getChange: NodeApi['getChange'] = (id) => this.parts.changes.get(id);
  watchChange: NodeApi['watchChange'] = (id, call) => this.parts.changes.events.watch(id, call);
  abortChange: NodeApi['abortChange'] = (request, call) => this.parts.changes.steps.abort(request, call);
  promoteChange: NodeApi['promoteChange'] = (request, call) => this.parts.changes.steps.promote(request, call);
  leaveJoint: NodeApi['leaveJoint'] = (id, call) => this.parts.changes.steps.leaveJoint(id, call);

  transferLeader: NodeApi['transferLeader'] = async (target, maxLag, call) => {
    requireNoActiveChange(this.parts.changes.records.running, this.parts.changes.absent());
    return this.parts.preferredZone.transfer(target, maxLag, call);
  };
  stepDown: NodeApi['stepDown'] = async (cooldownMs, call) => {
    requireNoActiveChange(this.parts.changes.records.running, this.parts.changes.absent());
    return this.parts.candidacy.stepDown(cooldownMs, call);
  };
  preferZone: NodeApi['preferZone'] = (zone, call) => this.parts.preferredZone.set(zone, call);
  drain: NodeApi['drain'] = (call) => this.parts.candidacy.drain(call);
  undrain: NodeApi['undrain'] = () => this.parts.candidacy.undrain();
  setElections: NodeApi['setElections'] = (paused, call) => this.parts.candidacy.setElections(paused, call);

  listEvents: NodeApi['listEvents'] = (request) => this.parts.history.list(request);
  watchEvents: NodeApi['watchEvents'] = (...args) => this.parts.history.watch(...args);
  recordAudit: NodeApi['recordAudit'] = async (record, call) => {
    const event = HistoryEvent.create({ ...record, type: EventType.AUDIT, term: this.context.core.raft.term });
    await this.parts.proposing.proposeControl({ $case: 'recordEvent', value: { event } }, call);
  };

  triggerSnapshot: NodeApi['triggerSnapshot'] = (keepEntries) => {
    this.context.requireRunning();
    return this.parts.snapshots.take(keepEntries);
  };
  saveSnapshot: NodeApi['saveSnapshot'] = async (stale, call) =>
    this.parts.backups.save(stale ? Promise.resolve() : this.parts.reading.untilFlushed(call));
  streamSnapshot: NodeApi['streamSnapshot'] = async (stale, call) =>
    this.parts.backups.stream(stale ? Promise.resolve() : this.parts.reading.untilFlushed(call));
  listSnapshots: NodeApi['listSnapshots'] = () => this.options.store.snapshots.list();

  logInfo: NodeApi['logInfo'] = () => ({ log: logStatus(this.context), terms: termRuns(this.options.store) });
  logEntries: NodeApi['logEntries'] = (from, to, limit) => describeEntries(this.context, from, to, limit);
}
