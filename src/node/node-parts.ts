import { failureFields } from '../base/errors.js';
import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import { checkMessage } from '../raft/malformed.js';
import type { SoftState } from '../raft/raft.js';
import { Proposing } from './calls/proposing.js';
import { Reading } from './calls/reading.js';
import { StateHashing } from './calls/state-hashing.js';
import { MembershipChanges } from './changes/changes.js';
import { NodeContext, stoppedError } from './context.js';
import { PeerProgresses } from './health/peer-progress.js';
import { RunningCalls } from './health/workload.js';
import { HistoryFeed } from './history/feed.js';
import { HistoryRecording, SpaceAlarms } from './history/recording.js';
import { Candidacy, Draining, Yielding } from './leadership/candidacy.js';
import { Leadership } from './leadership/transfer.js';
import { Applier } from './loop/applier.js';
import { Conditions } from './loop/conditions.js';
import { newCore } from './loop/core.js';
import { Driver } from './loop/driver.js';
import { MemberAddresses } from './members/addresses.js';
import { DataLoss } from './members/data-loss.js';
import { Fencing, InstanceRecording, selfIdentity } from './members/identity.js';
import { answersOfFreshNode, Joining } from './members/joining.js';
import { KnownPeers } from './members/known-peers.js';
import { MemberUpdates, Roster } from './members/roster.js';
import type { NodeOptions } from './options.js';
import type { StateView } from './ports.js';
import { NodeReport } from './report.js';
import { nodeSnapshots, type Snapshots } from './snapshots.js';
import { ReplicatedState } from './state/replicated-state.js';
import { SESSIONS_MAX } from './state/sessions.js';

/** What a node is made of, put together once, and whom each turn of its loop concerns. What others ask of the node is `RaftNode`'s. */
export class NodeParts {
  readonly stateHashes: StateHashing;
  readonly context: NodeContext;
  readonly state: ReplicatedState;
  readonly proposing: Proposing;
  readonly reading: Reading;
  readonly leadership: Leadership;
  readonly snapshots: Snapshots;
  readonly changes: MembershipChanges;
  readonly roster: Roster;
  readonly report: NodeReport;
  readonly joining: Joining;
  readonly candidacy: Candidacy;
  readonly draining: Draining;
  readonly history: HistoryFeed;
  readonly calls: RunningCalls;
  readonly updates: MemberUpdates;
  readonly statusListeners = new Set<() => void>();
  readonly fatalListeners = new Set<(reason: unknown) => void>();
  private hasFailed = false;
  private readonly driver: Driver;
  private readonly applier: Applier;
  private readonly progresses: PeerProgresses;
  private readonly fencing: Fencing;
  private readonly dataLoss: DataLoss;
  private readonly yielding: Yielding;
  private readonly spaceAlarms: SpaceAlarms;
  private readonly recording: HistoryRecording;
  private readonly roles: RoleChanges;
  private readonly instances: InstanceRecording;
  private readonly addresses: MemberAddresses;
  readonly peers: KnownPeers;

  constructor(private readonly options: NodeOptions) {
    const conditions = new Conditions();
    this.calls = new RunningCalls(options.config.callsMax, () => options.metrics.refused('E_OVERLOADED'));
    this.state = new ReplicatedState(options.stateMachine, SESSIONS_MAX);
    this.context = new NodeContext(
      options,
      newCore(options, options.store, options.store.applied.index),
      conditions,
      () => this.driver.schedule(),
    );
    this.proposing = new Proposing(this.context, this.calls, () => this.driver.inbox);
    this.updates = new MemberUpdates(this.context, this.proposing);
    this.instances = new InstanceRecording(this.context, this.proposing);
    this.reading = new Reading(this.context, this.state);
    this.leadership = new Leadership(this.context);
    this.candidacy = new Candidacy(this.context);
    this.addresses = new MemberAddresses(this.context, this.proposing, this.candidacy);
    this.draining = new Draining(this.context, this.candidacy, this.leadership, this.calls);
    this.recording = new HistoryRecording(this.context);
    this.yielding = new Yielding(this.context, this.candidacy, this.leadership);
    this.spaceAlarms = new SpaceAlarms(this.context, this.recording);
    this.history = new HistoryFeed(this.context);
    this.progresses = new PeerProgresses(options.clock);
    this.roles = new RoleChanges(this.context, this.recording, this.reading, this.progresses, this.proposing);
    this.roster = new Roster(this.context);
    this.peers = new KnownPeers(this.context);
    this.snapshots = nodeSnapshots(
      this.context,
      (message) => this.takeMessages([message]),
      (...told) => this.recording.onSnapshotSent(...told),
    );
    this.changes = new MembershipChanges(
      this.context,
      this.proposing,
      this.roster.announcements,
      this.leadership,
      this.snapshots,
    );
    this.fencing = new Fencing(this.context, () => this.halt());
    this.report = new NodeReport(
      this.context,
      this.progresses,
      this.snapshots,
      this.changes,
      this.candidacy,
      this.calls,
      this.fencing,
    );
    this.stateHashes = new StateHashing(this.context, this.proposing);
    const { pending } = this.proposing;
    this.applier = new Applier(this.context, this.state, pending, (view) => this.loadRecords(view), this.stateHashes);
    this.driver = this.newDriver();
    this.dataLoss = new DataLoss(this.context, () => this.halt());
    this.joining = new Joining(this.context, this.driver, () => {
      this.candidacy.enforce();
      this.loadRecords(options.store.view());
    });
  }

  /** Begins to take messages and ticks. */
  async start(): Promise<void> {
    const { store, transport, ticker } = this.options;
    store.onFailure((reason) => this.onFailure(reason));
    if (this.hasFailed) return;
    this.candidacy.enforce();
    transport.start(selfIdentity(this.context, this.addresses, this.peers), {
      onMessages: (messages) => this.onMessages(messages),
      onUnreachable: (id) => {
        this.context.quorum.lookAgain();
        this.context.core.reportUnreachable(id);
        this.driver.schedule();
      },
      onSnapshotOffered: async (message) => {
        // Before its file is loaded, not after.
        checkMessage(this.context.core.raft, message);
        return this.snapshots.receive(message);
      },
      onSnapshotReceived: (message) => this.takeMessages([message]),
      onAdopt: (clusterId, machine, incarnation) => this.joining.adopt(clusterId, machine, incarnation),
      onSuperseded: (...told) => this.fencing.onSuperseded(...told),
      onLost: (lost) => this.dataLoss.onLost(lost),
      // A leader has all that is committed: its followers need not hear it from others. A fresh node does not know whom to believe.
      onCommitted: (entry) => {
        const { core, members } = this.context;
        if (core.raft.leaderId === 0 && members.length > 0) core.hearCommitted(entry);
      },
      onMembers: (from, told) => this.peers.hear(from, told),
    });
    if (this.fencing.enforce()) return;
    this.loadRecords(store.view());
    if (this.dataLoss.enforce()) return;
    this.addresses.onStart();
    ticker.start(() => {
      this.driver.inbox.tick();
      this.driver.schedule();
    });
    this.driver.schedule();
  }

  private newDriver(): Driver {
    const { config, store, transport, clock, logger, metrics, defer } = this.options;
    return new Driver(this.context.core, {
      ...{ config, store, transport, clock, logger, metrics, defer },
      workload: this.context.workload,
      hooks: {
        beforeReady: () => this.reading.beginRound(),
        onTick: () => this.onTick(),
        hasRoomForEntries: () => this.context.space.hasRoomForEntries,
        apply: (entries) => this.applier.apply(entries),
        onSnapshotInstalled: () => {
          metrics.snapshotInstalled();
          this.context.applied = store.applied;
          this.loadRecords(store.beginApply());
        },
        sendSnapshot: (message) => this.snapshots.send(message),
        onTimeoutNow: () => this.reading.giveUpLease(),
        onReadStates: (states) => this.reading.onReadStates(states),
        onSoftState: (soft) => this.roles.onSoftState(soft),
        toEntries: (proposals) => this.proposing.toEntries(proposals),
        onEntriesDropped: (entries, reason) => this.proposing.onDropped(entries, reason),
        onLost: (thrown, from) => this.dataLoss.onRefused(thrown, from),
        afterTurn: () => this.afterTurn(),
        onFatal: (reason) => this.onFailure(reason),
      },
    });
  }

  private onMessages(messages: readonly Message[]): void {
    if (this.context.stopping) return;
    if (this.context.members.length > 0) this.takeMessages(messages);
    else this.options.transport.send(answersOfFreshNode(messages));
  }

  private takeMessages(messages: readonly Message[]): void {
    if (this.context.stopping) return;
    this.options.metrics.messagesReceived(messages.length);
    this.recording.onMessages(messages);
    const taken = this.context.abstains ? messages.filter(({ msgType }) => !isVoteRequest(msgType)) : messages;
    const dropped = this.driver.inbox.offerMessages(taken);
    if (dropped > 0) this.options.logger.warn('the inbox is full: messages were dropped', { dropped });
    this.driver.schedule();
  }

  private onTick(): void {
    this.context.ticks++;
    this.context.quorum.lookAgain();
    this.fencing.onTick();
    this.spaceAlarms.onTick();
    this.candidacy.onTick();
    this.yielding.onTick();
    this.recording.onTick();
    this.reading.onTick();
    this.instances.onTick();
    this.addresses.onTick();
    if (this.context.isLeader) this.progresses.observe(this.context.core.raft);
  }

  /** The cluster's own records may say something else now. */
  private loadRecords(view: StateView): void {
    this.roster.load(view);
    this.context.quorum.lookAgain();
    this.changes.onRecords(view);
  }

  private afterTurn(): void {
    this.recording.afterTurn();
    this.changes.onTurn();
    this.context.conditions.check();
    this.snapshots.onTurnEnded();
    this.snapshots.maybeTake();
    for (const listener of this.statusListeners) listener();
  }

  /** Ends what waits, and takes nothing any more. */
  halt(): void {
    this.context.stopping = true;
    this.options.ticker.stop();
    this.driver.stop();
    this.proposing.stop();
    this.context.conditions.failAll(stoppedError());
  }

  private onFailure(reason: unknown): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.options.logger.error('the node cannot go on', failureFields(reason));
    this.halt();
    for (const listener of this.fatalListeners) listener(reason);
  }
}

function isVoteRequest(type: MessageType): boolean {
  return type === MessageType.REQUEST_VOTE || type === MessageType.REQUEST_PRE_VOTE;
}

/** Tells the parts of a node that are concerned of each change of leader, and of this node's own role. */
export class RoleChanges {
  constructor(
    private readonly context: NodeContext,
    private readonly recording: HistoryRecording,
    private readonly reading: Reading,
    private readonly progresses: PeerProgresses,
    private readonly proposing: Proposing,
  ) {}

  onSoftState(soft: SoftState): void {
    const { softState, options } = this.context;
    this.context.softState = soft;
    this.recording.onSoftState(softState, soft);
    if (softState.leaderId !== soft.leaderId) {
      options.metrics.leaderChanged();
      options.logger.info('leader', { leader: soft.leaderId, term: this.context.core.raft.term });
      this.reading.onLeaderChanged();
    }
    const wasLeader = softState.raftState === 'leader';
    const isLeader = soft.raftState === 'leader';
    if (isLeader && !wasLeader) this.context.leaderSinceMs = options.clock();
    if (wasLeader && !isLeader) {
      this.context.leaderSinceMs = undefined;
      this.progresses.clear();
      this.proposing.onLeadershipLost();
    }
  }
}
