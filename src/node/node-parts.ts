import type { RaftctlError } from '../base/errors.js';
import { failureFields } from '../base/errors.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { NodeStatus } from '../gen/raftctl/v1/cluster.js';
import { forbidsTransfer } from '../planning/members/index.js';
import { checkMessage } from '../raft/malformed.js';
import type { SoftState } from '../raft/raft.js';
import { Backups } from './calls/backups.js';
import { Proposing } from './calls/proposing.js';
import { Reading } from './calls/reading.js';
import { RevisionJump } from './calls/revision-jump.js';
import { StateHashing } from './calls/state-hashing.js';
import { MembershipChanges } from './changes/changes.js';
import { NodeContext } from './context.js';
import { delayedPeers, fitWindows } from './health/peer-progress.js';
import { HistoryFeed } from './history/feed.js';
import { HistoryRecording } from './history/recording.js';
import { Candidacy } from './leadership/candidacy.js';
import { Failover } from './leadership/failover.js';
import { FirstElection } from './leadership/first-election.js';
import { PreferredZone } from './leadership/preferred-zone.js';
import { Applier } from './loop/applier.js';
import { Driver, type DriverHooks } from './loop/driver.js';
import { haltIfLost, onLossRevealed, recordLoss } from './members/data-loss.js';
import { Fencing } from './members/fencing.js';
import { selfIdentity } from './members/identity.js';
import { answersOfFreshNode, Joining } from './members/joining.js';
import { KnownPeers } from './members/known-peers.js';
import { Roster } from './members/roster.js';
import { MemberUpdates } from './members/updates.js';
import { electionTimeoutMs, type NodeOptions } from './options.js';
import type { StateView } from './ports.js';
import { nodeStatus } from './report.js';
import { Snapshots } from './snapshots.js';

/** Creates the parts of a node, and passes them the events of the transport and the loop. */
export class NodeParts {
  readonly context: NodeContext;
  readonly proposing: Proposing;
  readonly reading: Reading;
  readonly stateHashes: StateHashing;
  readonly candidacy: Candidacy;
  readonly preferredZone: PreferredZone;
  readonly history: HistoryFeed;
  readonly snapshots: Snapshots;
  readonly backups: Backups;
  readonly roster: Roster;
  readonly peers: KnownPeers;
  readonly updates: MemberUpdates;
  readonly joining: Joining;
  readonly changes: MembershipChanges;
  readonly statusListeners = new Set<() => void>();
  readonly appliedListeners = new Set<(cause: 'entries' | 'snapshot') => void>();
  readonly fatalListeners = new Set<(reason: unknown) => void>();
  readonly outOfService = Promise.withResolvers<RaftctlError>();
  readonly driver: Driver;
  private readonly applier: Applier;
  private readonly recording: HistoryRecording;
  private readonly fencing: Fencing;
  private readonly failover: Failover;
  private readonly firstElection: FirstElection;
  private readonly startedMs: number;
  private softState: SoftState = { leaderId: 0, raftState: 'follower' };
  /** The last term in which this node knew a leader. */
  private leaderTerm: number | undefined;
  private hasFailed = false;

  constructor(private readonly options: NodeOptions) {
    const wake = () => this.driver.schedule();
    const context = new NodeContext(options, wake, () => this.halt());
    this.context = context;
    this.startedMs = options.clock();
    const { workload, batcher } = context;
    this.driver = new Driver(context.core, { ...options, workload, batcher, hooks: this.driverHooks() });
    const jump = new RevisionJump(context);
    this.proposing = new Proposing(context, this.driver.inbox, jump);
    this.reading = new Reading(context, () => this.applier.wholeView, jump);
    this.stateHashes = new StateHashing(context, this.proposing);
    this.applier = new Applier(context, this.proposing.pending, (view) => this.loadRecords(view), this.stateHashes);
    this.candidacy = new Candidacy(context);
    this.failover = new Failover(context, (messages) => this.onMessages(messages));
    this.firstElection = new FirstElection(context);
    this.history = new HistoryFeed(context);
    this.recording = new HistoryRecording(context);
    this.backups = new Backups(context);
    this.snapshots = new Snapshots(context, {
      onRedundantOffer: (message) => this.enqueue([message]),
      onSent: (to, snapshot, failure) => this.recording.onSnapshotSent(to, snapshot, failure),
    });
    this.roster = new Roster(context);
    this.peers = new KnownPeers(context);
    this.updates = new MemberUpdates(context, this.proposing, this.roster.announcements);
    this.fencing = new Fencing(context);
    this.joining = new Joining(context, this.driver, () => {
      this.candidacy.enforce();
      this.loadRecords(options.store.view());
    });
    this.changes = new MembershipChanges(context, this.proposing, this.roster.announcements);
    this.preferredZone = new PreferredZone(
      context,
      (command, call) => this.proposing.proposeControl(command, call),
      () => forbidsTransfer(this.changes.records.running),
    );
  }

  async start(): Promise<void> {
    const { store, transport, ticker } = this.options;
    store.onFailure((reason) => this.onFailure(reason));
    if (this.hasFailed) return;
    this.candidacy.enforce();
    transport.start(selfIdentity(this.context, this.updates, this.peers, this.candidacy), {
      onMessages: (messages) => this.onMessages(messages),
      onUnreachable: (id) => {
        this.context.quorum.invalidate();
        this.context.core.reportUnreachable(id);
        this.driver.schedule();
      },
      onGone: (id) => this.failover.onGone(id),
      onSnapshotOffered: async (message, bytes) => {
        // Validate the message before the file is loaded.
        checkMessage(this.context.core.raft, message);
        return this.snapshots.receive(message, bytes);
      },
      onSnapshotReceived: (message) => {
        if (this.snapshots.stage(message)) this.enqueue([message]);
      },
      onAdopt: (clusterId, machine, incarnation) => this.joining.adopt(clusterId, machine, incarnation),
      onSuperseded: (by, incarnation, seen) => this.fencing.onSuperseded(by, incarnation, seen),
      onOutdated: (id, incarnation, address) => this.fencing.remember({ id, incarnation, address }),
      onLost: (lost) => recordLoss(this.context, lost),
      onWiped: (addresses) => this.context.rememberClusterAt(addresses),
      // A follower learns commits from its leader. A fresh node cannot tell which peers to trust.
      onCommitted: (entry) => {
        const { core, members } = this.context;
        if (core.raft.leaderId === 0 && members.length > 0) core.hearCommitted(entry);
      },
      onMembers: (from, members) => this.peers.hear(from, members),
    });
    if (this.fencing.enforce()) return;
    this.loadRecords(store.view());
    if (haltIfLost(this.context)) return;
    this.updates.onStart();
    ticker.start(() => {
      this.driver.inbox.tick();
      this.driver.schedule();
    });
    this.driver.schedule();
  }

  status(): NodeStatus {
    const change = this.changes.current();
    return {
      ...nodeStatus(this.context),
      uptimeMs: Math.round(this.options.clock() - this.startedMs),
      progress: this.context.progresses.describe(this.context.core.status().progress),
      runningChange: change?.id ?? '',
      change,
      cooldownMs: this.candidacy.cooldownMs,
      zoneReturnMs: this.preferredZone.returnMs,
      ...this.fencing.refusedNodes(),
    };
  }

  private driverHooks(): DriverHooks {
    const { store, metrics } = this.options;
    return {
      beforeReady: () => {
        this.failover.beforeReady();
        this.firstElection.beforeReady();
        this.reading.beginRound();
      },
      onTick: () => this.onTick(),
      fitToDisk: (message) => this.context.space.fit(message),
      onFlushed: (elapsedMs) => this.context.stalls.onFlushed(elapsedMs),
      isQuorumDistant: () => this.context.quorum.isDistant,
      hasWaiters: () => this.context.conditions.hasWaiters,
      apply: (entries) => {
        const mark = this.applier.apply(entries);
        this.context.stalls.onSlice(mark, () => this.context.clusterCommit);
        for (const listener of this.appliedListeners) listener('entries');
        return mark;
      },
      onSnapshotInstalled: () => {
        metrics.snapshotInstalled();
        this.applier.endEntry();
        this.context.applied = store.applied;
        this.loadRecords(store.beginApply());
        for (const listener of this.appliedListeners) listener('snapshot');
      },
      sendSnapshot: (message) => this.snapshots.send(message),
      onSend: (message) => {
        this.reading.onSend(message);
        this.failover.onSend(message);
      },
      onReadStates: (states) => this.reading.onReadStates(states),
      onSoftState: (state) => this.onSoftState(state),
      toEntries: (proposals) => this.proposing.toEntries(proposals),
      onEntriesDropped: (entries, reason) => this.proposing.onDropped(entries, reason),
      onLost: (error, from) => onLossRevealed(this.context, error, from),
      afterTurn: () => this.afterTurn(),
      onFatal: (reason) => this.onFailure(reason),
    };
  }

  private onMessages(messages: readonly Message[]): void {
    if (this.context.stopping) return;
    const admitted = messages.filter((message) => this.failover.admits(message));
    if (this.context.members.length > 0) this.enqueue(admitted);
    else this.options.transport.send(answersOfFreshNode(admitted));
  }

  private enqueue(messages: readonly Message[]): void {
    if (this.context.stopping) return;
    this.options.metrics.messagesReceived(messages.length);
    this.recording.onMessages(messages);
    const dropped = this.driver.inbox.offerMessages(messages);
    if (dropped > 0) this.options.logger.warn('the inbox is full: messages were dropped', { dropped });
    this.driver.schedule();
  }

  private onTick(): void {
    this.context.ticks++;
    this.context.quorum.invalidate();
    this.fencing.onTick();
    this.context.founders.onTick();
    this.context.stalls.onTick(this.driver.stalledTicks, this.context.applied.index, this.context.clusterCommit);
    if (this.context.space.refresh()) this.options.transport.announceIntent();
    // Record first: a leader with a full disk starts a transfer next, which blocks proposals.
    this.recording.onTick();
    this.candidacy.onTick();
    this.preferredZone.onTick();
    this.reading.onTick();
    this.updates.onTick();
    this.snapshots.onTick();
    const { core, options, isLeader } = this.context;
    const { transport, config } = options;
    core.knobs.setDelayedPeers(isLeader ? delayedPeers(core.raft, transport.links(), config.tickMs) : []);
    if (!isLeader) return;
    if (this.context.ticks % config.electionTicks === 0) fitWindows(core, transport.links(), options);
    this.context.progresses.observe(core.raft);
    this.pingImpatientPeers();
  }

  /** During a rolling change of the timing, the usual heartbeats may be too rare for peers with a shorter timeout. */
  private pingImpatientPeers(): void {
    const { peerTimings, electionTimeoutMs: ownMs, core } = this.context;
    if (peerTimings.some((peer) => electionTimeoutMs(peer) < ownMs)) core.ping();
  }

  private onSoftState(state: SoftState): void {
    const { softState: before, options, context } = this;
    this.softState = state;
    this.recording.onSoftState(before, state);
    if (state.leaderId !== 0 && context.core.raft.term !== this.leaderTerm) {
      if (this.leaderTerm !== undefined) options.metrics.leaderChanged();
      this.leaderTerm = context.core.raft.term;
    }
    if (before.leaderId !== state.leaderId) {
      options.logger.info('leader', { leader: state.leaderId, term: context.core.raft.term });
      this.reading.onLeaderChanged();
      context.leaderChangedTick = context.ticks;
    }
    if (state.raftState === 'leader') {
      if (before.raftState !== 'leader') context.progresses.reset(context.core.raft.raftLog.committed);
      context.leaderSinceMs ??= options.clock();
    } else if (before.raftState === 'leader') {
      context.leaderSinceMs = undefined;
      this.proposing.onLeadershipLost();
    }
  }

  /** Reloads the members and the change records from the replicated state. */
  private loadRecords(view: StateView): void {
    this.roster.load(view);
    this.context.quorum.invalidate();
    this.changes.records.refresh(view);
  }

  private afterTurn(): void {
    this.context.hasBacklog = this.driver.hasBacklog;
    this.recording.afterTurn();
    this.changes.executor.onTurn();
    this.context.conditions.check();
    this.snapshots.onTurnEnded();
    this.snapshots.maybeTake();
    for (const listener of this.statusListeners) listener();
  }

  private halt(): void {
    this.context.stopping = true;
    this.options.ticker.stop();
    this.driver.stop();
    this.proposing.stop();
    this.context.conditions.failAll(this.context.stoppedError());
    const { lost, supersededBy } = this.context;
    if (lost !== undefined || supersededBy !== undefined) this.outOfService.resolve(this.context.stoppedError());
  }

  private onFailure(reason: unknown): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.options.logger.error('the node cannot continue', failureFields(reason));
    this.halt();
    for (const listener of this.fatalListeners) listener(reason);
  }
}
