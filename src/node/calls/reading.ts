import { RaftctlError } from '../../base/errors.js';
import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import { Consistency } from '../../gen/raftctl/v1/proposal.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import { type CallOptions, type QueryResult, turnOf } from '../api.js';
import type { NodeContext } from '../context.js';
import { absenceOf } from '../health/absence.js';
import { defaultNodeConfig, type Timing } from '../options.js';
import type { StateView } from '../ports.js';
import { KeyspacePrefix, readU64, scopedView, u64Bytes } from '../state/keyspace.js';
import type { RevisionJump } from './revision-jump.js';

/** Ticks that a voter may count early: one right after the leader's message, and two after a late tick. */
const earlyTicksMax = 3;
/** Election timeouts for which a read waits for a leader, and for the first links of a node that has just started. */
const patienceElections = 2;
/** Election timeouts for which a call waits until this node has a committed entry. */
const appliedElections = 10;
/** Safety margin for clock drift. */
const leaseShare = 0.9;

/** How long after the start of a ReadIndex round its voters will not elect another leader. May be 0. */
export function leaseMs({ electionTicks, tickMs }: Timing): number {
  return Math.max(0, electionTicks - earlyTicksMax) * tickMs * leaseShare;
}

/** A lease is valid in one term and one configuration, because the voters of another one have promised nothing. */
interface Lease {
  /** The ReadIndex round that asks for it. */
  readonly round: ReadRound;
  readonly term: number;
  readonly confIndex: number;
  /** When the round started. Undefined until a quorum has confirmed it. */
  fromMs?: number;
  /** Computed by the first read that uses it. */
  lengthMs?: number;
}

/**
 * Serves linearizable, lease and local reads.
 *
 * A lease (Thesis §6.4.1) delays the replacement of a crashed leader, so only a lease read asks for one. All heartbeats
 * carry that request until its round is confirmed. Each voter that has confirmed the round has therefore promised not
 * to vote for an election timeout (`Failover`). A lease runs on the monotonic clock, which continues during a pause.
 */
export class Reading {
  private readonly pending = new PendingReads();
  private lease: Lease | undefined;
  private noLeaseInTerm = 0;
  /** The latest wait of `untilApplied`. The writes that this node has forwarded together share an entry. */
  private entryWait: { readonly index: number; readonly ended: Promise<unknown> } | undefined;
  /** The core drops the rounds in flight when the leader changes. */
  private mustRestartRounds = false;

  /** Each call asks the applier for its present view, because a read in slices keeps this object. */
  private readonly view: StateView = {
    get: (key) => this.currentView.get(key),
    range: (range) => this.currentView.range(range),
    count: (range, effort) => this.currentView.count(range, effort),
  };

  /** @param wholeView see `Applier.wholeView` */
  constructor(
    private readonly context: NodeContext,
    private readonly wholeView: () => StateView | undefined,
    private readonly jump: RevisionJump,
  ) {}

  async query(query: Uint8Array, consistency: Consistency, call: CallOptions = {}): Promise<QueryResult> {
    this.context.requireRunning();
    if (!this.context.isBootstrapped) throw this.context.notLeaderError();
    if (consistency !== Consistency.LOCAL) await this.waitUntilFresh(consistency, call);
    if (this.jump.isDue) await this.jump.untilMade(call, consistency === Consistency.LOCAL);
    if (this.wholeView() === undefined) await this.untilWhole(call);
    const turn = turnOf(call);
    if (turn !== undefined) {
      await turn;
      this.context.requireRunning();
    }
    const result = this.context.state.read(this.view, query);
    call.permits?.found(result.length);
    return { result, index: this.context.applied.index };
  }

  machineView(): StateView {
    this.context.requireRunning();
    return scopedView(this.view, KeyspacePrefix.machine);
  }

  /** Waits as a linearizable read does, but not for a backlog of entries. Returns the index that the read would need. */
  async readIndex(call: CallOptions = {}): Promise<number> {
    const { context } = this;
    context.requireRunning();
    let needed = 0;
    await this.waitUntilFresh(Consistency.LINEARIZABLE, call, undefined, (index) => {
      needed = index;
      return context.applied.index >= index || context.hasBacklog;
    });
    return needed;
  }

  async untilApplied(index: number, call: CallOptions = {}): Promise<void> {
    const { context } = this;
    const isApplied = () => context.applied.index >= index;
    if (isApplied()) return;
    context.requireRunning();
    // The entry may be committed already, and wait for a batch.
    context.wake();
    // A node that is only slow may still get the entry.
    const isHopeless = () => {
      const absence = absenceOf(context);
      return absence === 'removed' || (absence === 'stalled' && context.space.isFull);
    };
    if (this.entryWait?.index !== index) {
      this.entryWait = { index, ended: this.sharedWait(() => isApplied() || isHopeless()) };
    }
    await this.entryWait.ended;
    if (isApplied()) return;
    context.requireRunning();
    let isExpired = context.electionTimer(appliedElections);
    const isLate = () => {
      if (context.hasBacklog && !context.stalls.isApplyStalled) isExpired = context.electionTimer(appliedElections);
      return isExpired();
    };
    await context.conditions.untilOrAborted(() => isApplied() || isLate() || isHopeless(), call.signal);
    if (!isApplied()) throw new RaftctlError('E_CONN_TIMEOUT', `this node did not get entry ${index} in time`);
  }

  /**
   * Waits until the flushed state has every write acknowledged before the call.
   * @throws RaftctlError E_NO_LEADER, E_NO_QUORUM, E_NO_SPACE
   */
  async untilFlushed(call: CallOptions = {}): Promise<void> {
    this.context.requireRunning();
    if (!this.context.isBootstrapped) throw this.context.notLeaderError();
    await this.untilLed(call);
    await this.waitUntilFresh(Consistency.LINEARIZABLE, call, this.backupTimer());
    if (this.jump.isDue) await this.jump.untilMade(call, false);
    const { applied, conditions, options } = this.context;
    await conditions.until(() => options.store.flushedApplied >= applied.index, {
      signal: call.signal,
      onAbort: () => new RaftctlError('E_CONN_TIMEOUT', 'the state was not flushed in time', { retryable: true }),
    });
  }

  /** Starts one round for all reads that arrived since the last turn. */
  beginRound(): void {
    const { core, options, ticks } = this.context;
    if (this.mustRestartRounds) this.pending.restart(core, options.clock(), ticks);
    this.mustRestartRounds = false;
    this.pending.begin(core, options.clock(), ticks);
  }

  onTick(): void {
    const { options, core, ticks } = this.context;
    this.pending.repeat(core, ticks, options.config.electionTicks);
  }

  onReadStates(states: readonly ReadState[]): void {
    for (const { requestContext, index } of states) {
      const startedMs = this.pending.confirm(requestContext, index);
      const { lease } = this;
      if (startedMs !== undefined && lease?.round.index !== undefined) lease.fromMs ??= startedMs;
    }
  }

  onSend(message: Message): void {
    const { lease } = this;
    if (message.msgType === MessageType.HEARTBEAT) {
      message.wantsLease = lease !== undefined && lease.fromMs === undefined;
    } else if (message.msgType === MessageType.TIMEOUT_NOW) {
      // Its target campaigns regardless of promises, and may get the message at any time in this term.
      this.noLeaseInTerm = this.context.core.raft.term;
    }
  }

  onLeaderChanged(): void {
    this.lease = undefined;
    this.mustRestartRounds = this.context.core.raft.leaderId !== 0;
    this.context.wake();
  }

  private get currentView(): StateView {
    return this.wholeView() ?? this.context.options.store.view();
  }

  /** After a restart in the middle of an entry, the state before it is gone. */
  private async untilWhole({ signal }: CallOptions): Promise<void> {
    const onAbort = () =>
      new RaftctlError('E_CONN_TIMEOUT', 'this node is still applying a long entry', { retryable: true });
    await this.context.conditions.until(this.wholeView, { signal, onAbort });
  }

  private async waitUntilFresh(
    consistency: Consistency,
    call: CallOptions,
    checkRound?: (round: ReadRound) => void,
    isEnough = (index: number) => this.context.applied.index >= index,
  ): Promise<void> {
    const { context } = this;
    // Reading `call.signal` may create it, which is costly. So it is read only if there is a wait.
    const waitUntil = async (isMet: () => boolean) => {
      if (!isMet()) await context.conditions.until(isMet, { signal: call.signal, onAbort: () => this.lateError() });
    };
    if (consistency === Consistency.LEASE && this.hasLease()) {
      const commit = context.core.raft.raftLog.committed;
      await waitUntil(() => context.applied.index >= commit);
      return;
    }
    if (!context.quorum.isReachable) {
      // A node that has just started may still be connecting to its peers.
      const connectTicks = patienceElections * context.options.config.electionTicks;
      await waitUntil(() => context.quorum.isReachable || context.ticks >= connectTicks);
      if (!context.quorum.isReachable) throw context.quorum.error();
    }
    if (context.core.raft.leaderId === 0) {
      const isExpired = context.electionTimer(patienceElections);
      await waitUntil(() => context.core.raft.leaderId !== 0 || isExpired());
      if (context.core.raft.leaderId === 0) throw context.notLeaderError();
    }
    const round = this.pending.join();
    if (consistency === Consistency.LEASE) this.askForLease(round);
    context.wake();
    const isFresh = () => round.index !== undefined && isEnough(round.index);
    round.sharedWait ??= this.sharedWait(isFresh);
    await round.sharedWait;
    await waitUntil(() => {
      if (isFresh()) return true;
      checkRound?.(round);
      return false;
    });
  }

  /** Nearly all waits end within two ticks. Until then the calls for one round or entry share a wait, without signals. */
  private sharedWait(isMet: () => boolean): Promise<unknown> {
    const { context } = this;
    const lastTick = context.ticks + 2;
    return context.conditions.until(() => isMet() || context.ticks >= lastTick);
  }

  /** A read fails at once without a quorum, and its client repeats it. A backup waits here, in case the cut is short. */
  private async untilLed({ signal }: CallOptions): Promise<void> {
    const { context } = this;
    const isLed = () => context.quorum.isReachable && context.core.raft.leaderId !== 0;
    const isExpired = context.electionTimer(appliedElections);
    await context.conditions.untilOrAborted(() => isLed() || isExpired() || absenceOf(context) === 'removed', signal);
    if (!isLed()) throw context.quorum.error();
  }

  /**
   * Limits the wait of a backup, which has no deadline. The returned check throws if this node has been unable to catch
   * up for `appliedElections` election timeouts.
   */
  private backupTimer(): (round: ReadRound) => void {
    const { context } = this;
    let isExpired = context.electionTimer(appliedElections);
    return ({ index }) => {
      const canCatchUp = index !== undefined && context.quorum.isReachable && !context.space.isFull;
      if (canCatchUp) isExpired = context.electionTimer(appliedElections);
      if (!isExpired()) return;
      // If the disk is full, report that as the cause.
      context.space.requireForControl([]);
      throw this.lateError();
    };
  }

  /** @param round has not started yet */
  private askForLease(round: ReadRound): void {
    const { term, pendingConfIndex: confIndex, hasPendingConf } = this.context.core.raft;
    const isAsking = this.lease !== undefined && this.lease.fromMs === undefined;
    if (this.mayHoldLease && !hasPendingConf && !isAsking) this.lease = { round, term, confIndex };
  }

  private get mayHoldLease(): boolean {
    return this.context.isLeader && this.context.core.raft.term !== this.noLeaseInTerm;
  }

  /** Whether no other leader can exist now. */
  hasLease(): boolean {
    const { lease, context } = this;
    const { term, pendingConfIndex } = context.core.raft;
    if (lease?.fromMs === undefined || !this.mayHoldLease) return false;
    if (lease.term !== term || lease.confIndex !== pendingConfIndex) return false;
    // The shortest timeout of the voters counts. So does the default: a voter may be restarted with it during the lease.
    lease.lengthMs ??= Math.min(...[defaultNodeConfig, context.options.config, ...context.peerTimings].map(leaseMs));
    return context.options.clock() < lease.fromMs + lease.lengthMs;
  }

  private lateError(): RaftctlError {
    if (!this.context.quorum.isReachable) return this.context.quorum.error();
    const hint = 'raftctl doctor';
    return new RaftctlError('E_NO_LEADER', 'no quorum confirmed the read in time', { retryable: true, hint });
  }
}

/** Reads that share one ReadIndex request. */
interface ReadRound {
  /** The index that must be applied before the reads run; undefined until a quorum confirms the round. */
  index: number | undefined;
  sharedWait?: Promise<unknown>;
}

type ReadIndexCore = Pick<RawNode, 'readIndex'>;

/** The ReadIndex rounds in flight (Thesis §6.4). All reads that arrive in one turn share a round. */
export class PendingReads {
  private arriving: ReadRound | undefined;
  private readonly rounds = new Map<number, { round: ReadRound; startedMs: number; sentTick: number }>();
  private counter = 0;

  /** The round of a read that arrives now. */
  join(): ReadRound {
    this.arriving ??= { index: undefined };
    return this.arriving;
  }

  begin(core: ReadIndexCore, nowMs: number, tick: number): void {
    if (this.arriving !== undefined) this.start(core, this.arriving, nowMs, tick);
    this.arriving = undefined;
  }

  /**
   * Repeats the requests that have had no answer for `afterTicks`. A round keeps its id, so a late answer still
   * confirms it. It also keeps its start time, because a lease must count from the first request.
   */
  repeat(core: ReadIndexCore, tick: number, afterTicks: number): void {
    for (const [id, begun] of this.rounds) {
      if (tick - begun.sentTick < afterTicks) continue;
      begun.sentTick = tick;
      core.readIndex(u64Bytes(id));
    }
  }

  /** Starts all rounds again, and ignores answers to their earlier requests. */
  restart(core: ReadIndexCore, nowMs: number, tick: number): void {
    for (const [id, { round }] of [...this.rounds]) {
      this.rounds.delete(id);
      this.start(core, round, nowMs, tick);
    }
  }

  /** Confirms a round and returns its start time, from which the lease counts. Undefined for an unknown round. */
  confirm(context: Uint8Array, index: number): number | undefined {
    if (context.length !== 8) return undefined;
    const id = readU64(context, 0);
    const begun = this.rounds.get(id);
    if (begun === undefined) return undefined;
    this.rounds.delete(id);
    begun.round.index = index;
    return begun.startedMs;
  }

  private start(core: ReadIndexCore, round: ReadRound, startedMs: number, sentTick: number): void {
    const id = ++this.counter;
    this.rounds.set(id, { round, startedMs, sentTick });
    core.readIndex(u64Bytes(id));
  }
}
