import { isDialable } from '../base/address.js';
import { likeliestClocks, steadiestClock, ZERO_CLOCK } from '../base/clock-skew.js';
import { RaftctlError } from '../base/errors.js';
import { describeLoss, type Feature, foundClusterHint, lossHint } from '../base/peer-facts.js';
import type { Message } from '../gen/raft/v1/raft.js';
import type { LostEntries } from '../gen/raftctl/v1/cluster.js';
import type { LeaderPreference } from '../gen/raftctl/v1/control.js';
import type { Member, Tombstone } from '../gen/raftctl/v1/member.js';
import type { PeerDistance } from '../gen/raftctl/v1/transport.js';
import { voterSets } from '../planning/members/tolerance.js';
import type { RawNode } from '../raft/raw-node.js';
import { SpaceWatch } from './health/disk-space.js';
import { Founders, hasNeverFollowed } from './health/founders.js';
import { PeerProgresses, type SnapshotTransfer } from './health/peer-progress.js';
import { QuorumWatch } from './health/quorum.js';
import { StallWatch } from './health/stalls.js';
import { RunningCalls, Workload } from './health/workload.js';
import { AppendBatcher } from './loop/append-batcher.js';
import { Conditions, type WaitLimits } from './loop/conditions.js';
import { newCore } from './loop/core.js';
import { electionTimeoutMs, type NodeOptions, type Timing } from './options.js';
import type { AppliedMark, LinkStatus } from './ports.js';
import { eventsAfter } from './state/history-records.js';
import { ReplicatedState } from './state/replicated-state.js';
import { SESSIONS_MAX } from './state/sessions.js';

/** Peers choose these addresses, so the list needs a limit. */
const foundAddressesMax = 16;

/** The hint for a node that is fenced off. */
export const supersededHint =
  'if a plan names this node: stop it, and apply the plan (raftctl recover apply --help, or raftctl snapshot restore apply --help); otherwise raftctl node reset --data-dir DIR, and add it under a new id; if the other incarnation is only a copy, stop the copy, and raftctl node unfence --data-dir DIR';

/** State that all parts of a node share: the ports, the Raft core and the node's view of its cluster. */
export class NodeContext {
  core: RawNode;
  /** The last applied entry, flushed or not. */
  applied: AppliedMark;
  /** Whether committed entries wait for later turns, because earlier ones take long. As of the last turn. */
  hasBacklog = false;
  /** Members of the applied configuration, ascending by id. */
  members: readonly Member[] = [];
  /** Addresses of the members of a cluster that `--join` has led to, or that has found this node wiped. Most recent first. */
  foundClusterAt: string[] = [];
  /** The cluster that has last accepted this node's `--join`. */
  seedClusterId: string | undefined;
  /** Why the last announcement of `--join` failed. */
  joinError: string | undefined;
  /** Removed voters, most recent first. */
  removed: readonly Tombstone[] = [];
  /** The later incarnation of each node that was last seen in a copy of the cluster. It outlasts the node's link. */
  readonly seenInCopy = new Map<number, number>();
  preference: LeaderPreference = { zone: '', pins: [] };
  /** Undefined unless this node is the leader. */
  leaderSinceMs: number | undefined;
  /** The tick at which this node last found or lost a leader. */
  leaderChangedTick = 0;
  /** Set before the hand-over of a shutdown. `stopping` is set after it. */
  isShuttingDown = false;
  stopping = false;
  /** Set if the cluster was recovered to this incarnation without this node. */
  supersededBy: number | undefined;
  /** Set while the cluster may have been recovered without this node. */
  mayBeSuperseded = false;
  /** The offer of the snapshot that is being received. */
  incomingSnapshot: Message | undefined;
  /** Set once the node knows that it has lost entries. */
  lost: LostEntries | undefined;
  /** Ticks since the start. */
  ticks = 0;
  readonly state: ReplicatedState;
  readonly calls: RunningCalls;
  readonly workload: Workload;
  readonly space: SpaceWatch;
  readonly stalls: StallWatch;
  readonly quorum: QuorumWatch = new QuorumWatch(this);
  readonly founders: Founders;
  readonly conditions = new Conditions();
  /** Snapshots being sent, by peer. */
  readonly snapshotTransfers = new Map<number, SnapshotTransfer>();
  readonly progresses: PeerProgresses;
  readonly batcher: AppendBatcher;
  /** The last result of `clusterTimeMs` that rested on more than one clock. */
  #comparedTimeMs = 0;

  constructor(
    readonly options: NodeOptions,
    /** Schedules a turn of the loop. Call it after giving input to the core. */
    readonly wake: () => void,
    /** Stops the loop for good and fails all waiting calls. */
    readonly halt: () => void,
  ) {
    this.applied = options.store.applied;
    this.core = newCore(options, options.store, this.applied.index, !hasNeverFollowed(options.store));
    this.state = new ReplicatedState(options.stateMachine, SESSIONS_MAX);
    this.calls = new RunningCalls(options.config.callsMax);
    this.workload = new Workload(options.clock, options.cpuMs, options.memoryBytes);
    this.space = new SpaceWatch(options);
    this.stalls = new StallWatch(options);
    this.founders = new Founders(this);
    this.progresses = new PeerProgresses(options, this.snapshotTransfers);
    this.batcher = new AppendBatcher(options.config.electionTicks, () => this.quorum.mayAnyLead);
  }

  /** The highest commit index that a connected peer reports. */
  get clusterCommit(): number {
    return Math.max(0, ...this.options.transport.links().map(({ commit = 0 }) => commit));
  }

  /**
   * The time that dates records in the log, in Unix milliseconds. It is the wall clock with which the most voters
   * agree. An unknown clock agrees with none. In a tie, the time continues from the latest one that this node knows.
   */
  clusterTimeMs(): number {
    // The wall clock is read only once, because it may jump between two readings.
    const ownMs = this.options.wallClock();
    const links = this.options.transport.links();
    const readings = [...new Set(voterSets(this.applied.confState).flat())].flatMap((voter) => {
      if (voter === this.options.id) return ZERO_CLOCK;
      const { wallClockMs, rttMs = 0 } = links.find(({ id }) => id === voter) ?? {};
      return wallClockMs === undefined ? [] : { aheadMs: wallClockMs - ownMs, uncertainMs: rttMs / 2 };
    });
    const clocks = likeliestClocks(readings);
    const pastMs = clocks.length > 1 ? this.#latestTimeMs() : 0;
    const timeMs = Math.floor(ownMs + steadiestClock(clocks, { aheadMs: pastMs - ownMs, uncertainMs: 0 }).aheadMs);
    if (readings.length > 1) this.#comparedTimeMs = timeMs;
    return Math.max(0, timeMs);
  }

  /** After a restart, only the history knows a time. */
  #latestTimeMs(): number {
    const [newest] = this.stopping
      ? []
      : eventsAfter(this.options.store.view(), 0, undefined, { reverse: true, limit: 1 });
    return Math.max(this.#comparedTimeMs, newest?.atMs ?? 0);
  }

  /** Whether the node neither votes nor campaigns. */
  get abstains(): boolean {
    return this.mayBeSuperseded || this.founders.awaited.length > 0;
  }

  get isLeader(): boolean {
    return this.core.raft.role === 'leader';
  }

  /** Whether an operator chose this node as the leader of the current term, despite a preferred zone. */
  get isPinned(): boolean {
    return this.preference.pins.some(({ node, term }) => node === this.options.id && term === this.core.raft.term);
  }

  /** The connected peers, with their round trips. */
  get distances(): PeerDistance[] {
    return this.options.transport
      .links()
      .filter(({ connected }) => connected)
      .map(({ id, baseRttMs, dialError, dialUntested, flaps }) => ({ id, baseRttMs, dialError, dialUntested, flaps }));
  }

  /** The timing of each peer that has reported it. It differs from this node's during a rolling change. */
  get peerTimings(): Timing[] {
    return this.options.transport.links().flatMap(({ abilities }) => {
      const { tickMs, electionTicks } = abilities ?? {};
      return tickMs && electionTicks ? { tickMs, electionTicks } : [];
    });
  }

  get isBootstrapped(): boolean {
    return this.options.store.identity.clusterId !== '';
  }

  get isJoint(): boolean {
    return this.applied.confState.votersOutgoing.length > 0;
  }

  /** A new leader knows all that earlier leaders committed only after it applies an entry of its own term. */
  get hasAppliedOwnTerm(): boolean {
    return this.applied.term === this.core.raft.term;
  }

  /** 0 unless this node leads. */
  get leaderForMs(): number {
    return this.leaderSinceMs === undefined ? 0 : this.options.clock() - this.leaderSinceMs;
  }

  get electionTimeoutMs(): number {
    return electionTimeoutMs(this.options.config);
  }

  /** Whether `id` is an incoming or outgoing voter. */
  isVoter(id: number): boolean {
    const { voters, votersOutgoing } = this.applied.confState;
    return voters.includes(id) || votersOutgoing.includes(id);
  }

  /** The match index of `id`; 0 unless this node is the leader. */
  matchOf(id: number): number {
    return this.isLeader ? (this.core.raft.tracker.get(id)?.matched ?? 0) : 0;
  }

  memberById(id: number): Member | undefined {
    return this.members.find((member) => member.id === id);
  }

  linkTo(id: number): LinkStatus | undefined {
    return this.options.transport.links().find((link) => link.id === id);
  }

  /** Whether every other member has shown that it can apply a feature. */
  allSupport(feature: Feature): boolean {
    const peers = this.members.filter((member) => member.id !== this.options.id);
    return peers.every((peer) => this.linkTo(peer.id)?.abilities?.features.includes(feature));
  }

  /** Starts a timer of `count` election timeouts. The returned function says whether it has expired. */
  electionTimer(count: number): () => boolean {
    const lastTick = this.ticks + count * this.options.config.electionTicks;
    return () => this.ticks >= lastTick;
  }

  /** Waits until this leader has applied an entry of its term and `isReady` holds. Throws as `requireLeader`. */
  async untilLeaderReady(limits: WaitLimits, isReady = () => true): Promise<void> {
    this.requireLeader();
    await this.conditions.until(() => {
      if (this.hasAppliedOwnTerm && isReady()) return true;
      if (!this.isLeader) throw this.notLeaderError();
      return false;
    }, limits);
  }

  /** @throws RaftctlError E_STOPPED */
  requireRunning(): void {
    if (this.stopping) throw this.stoppedError();
  }

  /** @throws RaftctlError E_STOPPED, E_NOT_BOOTSTRAPPED, E_NOT_LEADER, E_NO_LEADER, E_NO_QUORUM */
  requireLeader(): void {
    this.requireRunning();
    if (!this.isLeader) throw this.notLeaderError();
    if (!this.quorum.isReachable) throw this.quorum.error();
  }

  /** The error is retryable, because another node may accept the call. */
  stoppedError(): RaftctlError {
    const { id } = this.options;
    if (this.lost !== undefined) {
      const message = `${describeLoss(`node ${id}`, this.lost)}: it is out of service`;
      return new RaftctlError('E_STOPPED', message, { retryable: true, hint: lossHint(id, this.lost) });
    }
    if (this.supersededBy !== undefined) {
      const message = `node ${id} is fenced off: the cluster is at incarnation ${this.supersededBy} without it`;
      return new RaftctlError('E_STOPPED', message, { retryable: true, hint: supersededHint });
    }
    return new RaftctlError('E_STOPPED', 'the node is stopping', { retryable: true });
  }

  /** The error names the leader, or the missing voters if there is no leader. */
  notLeaderError(): RaftctlError {
    const { id } = this.options;
    if (!this.isBootstrapped) {
      const [found] = this.foundClusterAt;
      const hint = found
        ? foundClusterHint(found)
        : 'raftctl cluster bootstrap --peer ID=HOST:PORT …, or add it to a cluster: raftctl member add --help';
      return new RaftctlError('E_NOT_BOOTSTRAPPED', `node ${id} belongs to no cluster yet`, { hint });
    }
    const { leaderId, term } = this.core.raft;
    if (leaderId === 0 || leaderId === id) return this.founders.error() ?? this.quorum.error();
    return new RaftctlError('E_NOT_LEADER', `node ${id} is not the leader; node ${leaderId} is`, {
      retryable: true,
      leaderHint: { id: leaderId, address: this.memberById(leaderId)?.address ?? '', term },
    });
  }

  /** Remembers addresses of members of this node's cluster. They end up in hints, so malformed ones are dropped. */
  rememberClusterAt(addresses: readonly string[]): void {
    const wellFormed = addresses.filter(isDialable);
    this.foundClusterAt = [...new Set([...wellFormed, ...this.foundClusterAt])].slice(0, foundAddressesMax);
  }
}
