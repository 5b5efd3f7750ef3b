import { RaftctlError } from '../../base/errors.js';
import { RenewedMap } from '../../base/renewed-map.js';
import { Consistency } from '../../gen/raftctl/v1/proposal.js';
import type { ReadState } from '../../raft/read-only.js';
import { type CallOptions, type QueryResult, turnOf } from '../api.js';
import type { NodeContext } from '../context.js';
import { noQuorumError } from '../health/quorum.js';
import type { NodeConfig } from '../options.js';
import { readU64, u64Bytes } from '../state/keyspace.js';
import type { ReplicatedState } from '../state/replicated-state.js';

/**
 * Ticks of an election time-out that a voter may count too early: the first one may follow at once on the leader's word, and after a late
 * one two may come before their time (`Ticker`).
 */
const earlyTicksMax = 3;
/** Election timeouts that a read waits for a leader: a majority is in reach, and another node may be about to take over. */
const patienceElections = 2;
/** Share of the rest that a lease is trusted for, as clocks run at different rates. */
const leaseShare = 0.9;

/** Milliseconds from the begin of a round for which whoever answers it elects nobody else; 0 where that cannot be relied on at all. */
export function leaseMs({ electionTicks, tickMs }: Pick<NodeConfig, 'electionTicks' | 'tickMs'>): number {
  return Math.max(0, electionTicks - earlyTicksMax) * tickMs * leaseShare;
}

/**
 * Answers queries, as fresh as they ask for. A lease is the other side of check-quorum: whoever answered a ReadIndex round that was
 * begun at T votes for nobody else before T plus an election time-out (Raft thesis §6.4.1), less what its ticks may come early. It is
 * counted on the monotonic clock, which goes on while a process is paused, and it is given up for the rest of the term once anybody is asked
 * to take over, whoever wished that: the transferee campaigns without respect for it.
 */
export class Reading {
  private readonly pending = new PendingReads();
  private leaseUntilMs = Number.NEGATIVE_INFINITY;
  private noLeaseInTerm = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly state: ReplicatedState,
  ) {}

  async query(query: Uint8Array, consistency: Consistency, call: CallOptions = {}): Promise<QueryResult> {
    const { store } = this.context.options;
    if (this.context.stopping) throw this.context.stoppedError();
    if (!this.context.isBootstrapped) throw this.context.notLeaderError();
    if (consistency !== Consistency.LOCAL) await this.waitUntilFresh(consistency, call);
    const turn = turnOf(call);
    if (turn !== undefined) {
      await turn;
      if (this.context.stopping) throw this.context.stoppedError();
    }
    const result = this.state.read(store.view(), query);
    call.permits?.found(result.length);
    return { result, index: this.context.applied.index };
  }

  /** Resolves when all that was acknowledged anywhere before the call is flushed state here. @throws RaftctlError E_NO_LEADER, E_NO_QUORUM */
  async untilFresh(call: CallOptions = {}): Promise<void> {
    if (this.context.stopping) throw this.context.stoppedError();
    if (!this.context.isBootstrapped) throw this.context.notLeaderError();
    await this.waitUntilFresh(Consistency.LINEARIZABLE, call);
    const { applied, conditions, options } = this.context;
    // What is applied may wait for the next tick to be written.
    await conditions.until(() => options.store.flushedApplied >= applied.index || undefined, {
      signal: call.signal,
      onAbort: () => new RaftctlError('E_CONN_TIMEOUT', 'the state was not flushed in time', { retryable: true }),
    });
  }

  /** Begins the round of the reads that arrived; called in each turn before the core is asked for its Ready. */
  beginRound(): void {
    this.pending.begin(this.context.core, this.context.options.clock(), this.context.ticks);
  }

  onTick(): void {
    const { options, core, ticks } = this.context;
    this.pending.retry(core, options.clock(), ticks, options.config.electionTicks);
  }

  onReadStates(states: readonly ReadState[]): void {
    const { config } = this.context.options;
    for (const { requestContext, index } of states) {
      const startedMs = this.pending.confirm(requestContext, index);
      if (startedMs === undefined || !this.context.isLeader) continue;
      this.leaseUntilMs = startedMs + leaseMs(config);
    }
  }

  /** No lease for the rest of this term. */
  giveUpLease(): void {
    this.noLeaseInTerm = this.context.core.raft.term;
    this.leaseUntilMs = Number.NEGATIVE_INFINITY;
  }

  onLeaderChanged(): void {
    this.leaseUntilMs = Number.NEGATIVE_INFINITY;
  }

  private async waitUntilFresh(consistency: Consistency, call: CallOptions): Promise<void> {
    // The signal is asked for only where there is something to wait for: it is made then.
    const waitUntil = async (isSo: () => true | undefined) => {
      if (isSo()) return;
      await this.context.conditions.until(isSo, { signal: call.signal, onAbort: () => this.lateError() });
    };
    if (consistency === Consistency.LEASE && this.hasLease()) {
      const commit = this.context.core.raft.raftLog.committed;
      await waitUntil(() => this.context.applied.index >= commit || undefined);
      return;
    }
    if (!this.context.quorumReachable()) throw noQuorumError(this.context.quorumView());
    if (!this.isLed) {
      const lastTick = this.context.ticks + this.context.options.config.electionTicks * patienceElections;
      await waitUntil(() => this.isLed || this.context.ticks >= lastTick || undefined);
      if (!this.isLed) throw this.context.notLeaderError();
    }
    const round = this.pending.join();
    this.context.wake();
    const isFresh = () => (round.index !== undefined && this.context.applied.index >= round.index) || undefined;
    // Nearly all rounds are confirmed and applied within a tick or two: so long their reads wait as one, which costs each next to nothing.
    const lastTick = this.context.ticks + 2;
    round.soon ??= this.context.conditions.until(() => isFresh() || this.context.ticks >= lastTick || undefined);
    await round.soon;
    await waitUntil(isFresh);
  }

  private get isLed(): boolean {
    return this.context.core.raft.leaderId !== 0;
  }

  private hasLease(): boolean {
    const { core, options, isLeader } = this.context;
    return isLeader && core.raft.term !== this.noLeaseInTerm && options.clock() < this.leaseUntilMs;
  }

  private lateError(): RaftctlError {
    if (!this.context.quorumReachable()) return noQuorumError(this.context.quorumView());
    return new RaftctlError('E_NO_LEADER', 'no quorum confirmed the read in time', { retryable: true });
  }
}

/** Reads that ask together whether the leader still leads. */
export interface ReadRound {
  /** The state must have reached this index to answer them; undefined until a quorum has confirmed the round. */
  readonly index: number | undefined;
  /** The first wait for that, which its reads share. */
  soon?: Promise<unknown>;
}

/** A round that was begun. */
interface BegunRound {
  readonly round: ReadRound & { index: number | undefined };
  /** When it was begun: the lease that it confirms counts from here. */
  readonly startedMs: number;
  readonly startedTick: number;
}

/** What the reads need of the core. */
export interface ReadIndexDoor {
  readIndex(context: Uint8Array): void;
}

/**
 * Linearizable reads. All that arrive in one turn share one ReadIndex round; a round that was lost on the way is begun again after an
 * election time-out (Raft thesis §6.4). The callers wait for the index and then for apply to get there.
 */
export class PendingReads {
  private arriving: BegunRound['round'] | undefined;
  private readonly rounds = new RenewedMap<number, BegunRound>();
  private counter = 0;

  /** The round of a read that arrives now. */
  join(): ReadRound {
    this.arriving ??= { index: undefined };
    return this.arriving;
  }

  /** Begins the round of what has arrived since the last turn. */
  begin(core: ReadIndexDoor, nowMs: number, tick: number): void {
    if (this.arriving === undefined) return;
    const round = this.arriving;
    this.arriving = undefined;
    this.start(core, { round, startedMs: nowMs, startedTick: tick });
  }

  /** Begins again what has had no answer for `afterTicks`. */
  retry(core: ReadIndexDoor, nowMs: number, tick: number, afterTicks: number): void {
    for (const [id, { round, startedTick }] of [...this.rounds]) {
      if (tick - startedTick < afterTicks) continue;
      this.rounds.delete(id);
      this.start(core, { round, startedMs: nowMs, startedTick: tick });
    }
  }

  /** The core has confirmed a round. Returns when it was begun; undefined for a context that is no longer waited for. */
  confirm(context: Uint8Array, index: number): number | undefined {
    if (context.length !== 8) return undefined;
    const id = readU64(context, 0);
    const begun = this.rounds.get(id);
    if (begun === undefined) return undefined;
    this.rounds.delete(id);
    begun.round.index = index;
    return begun.startedMs;
  }

  private start(core: ReadIndexDoor, begun: BegunRound): void {
    const id = ++this.counter;
    this.rounds.set(id, begun);
    core.readIndex(u64Bytes(id));
  }
}
