import type { Logger } from '../../base/logger.js';
import {
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  type SnapshotMetadata,
} from '../../gen/raft/v1/raft.js';
import {
  CommitConflictError,
  FatalRaftError,
  LostEntriesError,
  ProposalDroppedError,
  RaftError,
} from '../../raft/errors.js';
import type { SoftState } from '../../raft/raft.js';
import type { ProposedEntry, RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import type { Ready } from '../../raft/ready.js';
import type { Workload } from '../health/workload.js';
import type { NodeConfig } from '../options.js';
import type { AppliedMark, LogStore, Metrics, MonotonicClock, Transport } from '../ports.js';
import { Inbox, type QueuedProposal } from './inbox.js';

/** What the driver leaves to the rest of the node. All of it is synchronous and happens within a turn. */
export interface DriverHooks {
  /** What came in has been taken; the core is asked for its Ready next. */
  beforeReady(): void;
  /** A tick has passed. */
  onTick(): void;
  /** Whether there is room for entries of a leader. Where there is none they are lost on the way, as messages may be. */
  hasRoomForEntries(): boolean;
  /** Applies committed entries to the store's apply transaction; the driver writes the mark with them. */
  apply(entries: readonly Entry[]): AppliedMark;
  /** A staged snapshot was taken over: what is applied next sees its state. */
  onSnapshotInstalled(): void;
  /** The core wants a snapshot sent. */
  sendSnapshot(message: Message): void;
  /** A peer is about to be asked to campaign, without respect for leases. */
  onTimeoutNow(): void;
  onReadStates(states: readonly ReadState[]): void;
  onSoftState(state: SoftState): void;
  /** Entries for these proposals. */
  toEntries(proposals: readonly QueuedProposal[]): readonly ProposedEntry[];
  /** The core did not take these. */
  onEntriesDropped(entries: readonly ProposedEntry[], reason: string): void;
  /** A message of node `from` shows that this node has lost entries: it was not taken. */
  onLost(thrown: LostEntriesError | CommitConflictError, from: number): void;
  /** At the end of a turn in which a Ready was carried or a tick has passed: an acknowledgement that changes nothing has none of its own. */
  afterTurn(): void;
  /** The node cannot go on. */
  onFatal(reason: unknown): void;
}

export interface DriverOptions {
  readonly config: NodeConfig;
  readonly store: Pick<LogStore, 'write'>;
  readonly transport: Pick<Transport, 'send'>;
  readonly clock: MonotonicClock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly workload: Pick<Workload, 'flushed'>;
  /** Runs a turn soon, after what is already waiting: `setImmediate`, or the simulator's own. */
  readonly defer: (run: () => void) => void;
  readonly hooks: DriverHooks;
}

/** A Ready whose writes, or those of an earlier one, are not flushed yet, and what it promises to peers. */
interface Unflushed {
  readonly number: number;
  readonly messages: readonly Message[];
  /** Whether its own writes are. */
  flushed: boolean;
}

/** Readys that one turn carries, so that no turn is long. */
const readysPerTurnMax = 16;

/**
 * Carries what the core asks for. One turn: take in what waits at the door, then for each `Ready` send what may go at once, queue all writes
 * (one transaction a turn), apply what is committed, and go on. When the writes are flushed, the messages that promise
 * something about them go out, and the core is told. The core never waits for the disk.
 */
export class Driver {
  readonly inbox: Inbox;
  private core: RawNode;
  private scheduled = false;
  private stopped = false;
  private paused = false;
  private unflushed: Unflushed[] = [];
  private writesInFlight = 0;
  /** Committed entries of a follower that says first that it has what came with them. */
  private unapplied: readonly Entry[] = [];
  /** Commit index and apply of Readys that had nothing else to write. */
  private heldHardState: HardState | undefined;
  private heldApplied: AppliedMark | undefined;
  /** Commit index as of the last tick of this node as leader. */
  private toldCommit = 0;

  constructor(
    core: RawNode,
    private readonly options: DriverOptions,
  ) {
    this.core = core;
    this.inbox = new Inbox(options.config);
  }

  /** No turn until there is another core: what stands in storage changes under the present one. What comes in waits at the door. */
  pause(core: RawNode): void {
    this.paused = true;
    this.core = core;
    this.unflushed = [];
    this.unapplied = [];
    this.heldHardState = undefined;
    this.heldApplied = undefined;
  }

  /** Goes on with this core. */
  resume(core: RawNode): void {
    this.paused = false;
    this.core = core;
    this.schedule();
  }

  /** Asks for a turn: something was given to the inbox or to the core. */
  schedule(): void {
    if (this.scheduled || this.stopped || this.paused) return;
    this.scheduled = true;
    this.options.defer(() => this.turn());
  }

  /** Asks for another turn where that can do something now. What waits for the disk has its turn once that has flushed. */
  private goOn(): void {
    if (this.stopped || this.paused) return;
    if (this.mayCarry() || this.mayApply() || (this.inbox.hasProposals && !this.diskIsBusy)) this.schedule();
  }

  /** No more turns. What is being written is flushed all the same. */
  stop(): void {
    this.stopped = true;
  }

  private turn(): void {
    this.scheduled = false;
    if (this.stopped || this.paused) return;
    try {
      const ticks = this.takeIn();
      // A message may have shown that this node must stop.
      if (this.stopped) return;
      this.options.hooks.beforeReady();
      const carried = this.carryOn();
      const hasApplied = (ticks > 0 || this.mayApply()) && this.apply();
      this.goOn();
      if (ticks > 0 || carried > 0 || hasApplied) this.options.hooks.afterTurn();
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /**
   * Ends behind what has applied something: how much one turn applies is bounded, and messages and ticks come in between.
   * @returns how many Readys were carried
   */
  private carryOn(): number {
    let carried = 0;
    while (carried < readysPerTurnMax && this.mayCarry()) {
      const ready = this.core.ready();
      this.carry(ready);
      carried++;
      if (ready.committedEntries.length > 0) break;
    }
    return carried;
  }

  /** All that a follower says waits for its disk anyway: while that is busy the core gathers, and the next Ready has it all. */
  private mayCarry(): boolean {
    return this.core.hasReady() && (this.core.raft.role === 'leader' || !this.diskIsBusy);
  }

  private mayApply(): boolean {
    return this.unapplied.length > 0 && this.writesInFlight === 0;
  }

  private get diskIsBusy(): boolean {
    return this.writesInFlight >= this.options.config.writesInFlightMax;
  }

  /**
   * While the disk has more turns than it should, proposals stay at the door and gather: batches grow with the load by themselves.
   * @returns how many ticks have passed
   */
  private takeIn(): number {
    const batch = this.inbox.drain(!this.diskIsBusy);
    for (const message of batch.messages) this.step(message);
    for (let i = 0; i < batch.ticks; i++) {
      this.core.tick();
      this.options.hooks.onTick();
    }
    if (batch.ticks > 0) {
      this.writeHeld();
      this.tellCommit();
    }
    this.propose(this.options.hooks.toEntries(batch.proposals));
    return batch.ticks;
  }

  /** Followers hear of a commit by the next append, which says it for nothing; where none has followed within a tick, by a heartbeat. */
  private tellCommit(): void {
    const { role, raftLog, heartbeatElapsed } = this.core.raft;
    if (role !== 'leader' || raftLog.committed === this.toldCommit) return;
    this.toldCommit = raftLog.committed;
    // At 0 the tick itself has just sent one.
    if (heartbeatElapsed > 0) this.core.ping();
  }

  private step(message: Message): void {
    if (message.msgType === MessageType.APPEND && message.entries.length > 0) {
      if (!this.options.hooks.hasRoomForEntries()) return;
    }
    try {
      this.core.step(message);
    } catch (thrown) {
      if (!(thrown instanceof RaftError) || thrown instanceof FatalRaftError) throw thrown;
      if (thrown instanceof LostEntriesError || thrown instanceof CommitConflictError) {
        this.options.hooks.onLost(thrown, message.from);
      }
      this.options.logger.debug('a message was not taken', {
        from: message.from,
        type: message.msgType,
        reason: thrown.message,
      });
    }
  }

  /** Hands them over in runs of at most one message's size, so that one that is refused takes few with it. */
  private propose(entries: readonly ProposedEntry[]): void {
    let start = 0;
    while (start < entries.length) {
      let bytes = 0;
      let end = start;
      while (end < entries.length && (end === start || bytes < this.options.config.messageBytesMax)) {
        bytes += (entries[end] as ProposedEntry).data.length;
        end++;
      }
      const run = entries.slice(start, end);
      try {
        this.core.proposeBatch(run);
      } catch (thrown) {
        if (!(thrown instanceof ProposalDroppedError)) throw thrown;
        this.options.hooks.onEntriesDropped(run, thrown.reason);
      }
      start = end;
    }
  }

  private carry(ready: Ready): void {
    const { hooks } = this.options;
    this.send(ready.messages);
    const snapshot = ready.snapshot?.metadata;
    if (snapshot !== undefined) {
      this.apply();
      this.writeHeld();
    }
    this.heldHardState = ready.hs ?? this.heldHardState;
    const mustWrite = ready.mustSync || snapshot !== undefined;
    const own: Unflushed = { number: ready.number, messages: ready.persistedMessages, flushed: !mustWrite };
    this.unflushed.push(own);
    // Before apply: the disk works while the state machine does.
    if (mustWrite) this.write(ready.entries, snapshot, own);
    this.core.advanceAppendAsync(ready);
    if (mustWrite && this.mayWait(ready)) this.unapplied = ready.committedEntries;
    else this.apply(ready.committedEntries);
    // After apply: a leader that steps down answers first what it has just seen committed.
    if (ready.ss !== undefined) hooks.onSoftState(ready.ss);
    if (ready.readStates.length > 0) hooks.onReadStates(ready.readStates);
    if (!mustWrite) this.release();
    if (snapshot !== undefined) hooks.onSnapshotInstalled();
  }

  /**
   * A leader waits for what a follower has to say of its disk, and nobody for what it applies: that comes once the disk has flushed, at
   * the next tick, or with what is committed next. A change of the members is applied at once: until then the node must not campaign,
   * and it may be asked to.
   */
  private mayWait({ ss, committedEntries }: Ready): boolean {
    if (this.core.raft.role !== 'follower' || ss !== undefined || this.unapplied.length > 0) return false;
    return committedEntries.every(({ entryType }) => entryType === EntryType.NORMAL);
  }

  /**
   * Applies what has waited, and these behind it.
   * @returns whether there was anything
   */
  private apply(committed: readonly Entry[] = []): boolean {
    const entries = this.unapplied.length === 0 ? committed : [...this.unapplied, ...committed];
    const last = entries.at(-1);
    if (last === undefined) return false;
    this.unapplied = [];
    this.heldApplied = this.options.hooks.apply(entries);
    this.core.advanceApplyTo(last.index);
    return true;
  }

  /** What apply has written and where the commit index stands need no flush of their own: they wait for the next one, or for a tick. */
  private writeHeld(): void {
    if (this.heldApplied === undefined && this.heldHardState === undefined) return;
    this.write([], undefined);
  }

  /** @param unflushed the Ready that waits for it, where one does */
  private write(entries: readonly Entry[], snapshot: SnapshotMetadata | undefined, unflushed?: Unflushed): void {
    const { store, clock, metrics, workload } = this.options;
    const startedMs = clock();
    const written = store.write({ hardState: this.heldHardState, snapshot, entries, applied: this.heldApplied });
    this.heldHardState = undefined;
    this.heldApplied = undefined;
    this.writesInFlight++;
    const onFlushed = () => {
      this.writesInFlight--;
      const elapsedMs = clock() - startedMs;
      metrics.flushed(elapsedMs, entries.length, bytesOf(entries));
      workload.flushed(elapsedMs);
      if (unflushed !== undefined) {
        unflushed.flushed = true;
        this.release();
      }
      this.goOn();
    };
    written.then(onFlushed).catch((thrown: unknown) => this.fail(thrown));
  }

  /**
   * What a Ready promises to peers waits until its own writes and all earlier ones are flushed: a second vote response must not
   * overtake the write of the first one's vote.
   */
  private release(): void {
    let count = 0;
    while (count < this.unflushed.length && this.unflushed[count]?.flushed) count++;
    if (count === 0 || this.stopped) return;
    const settled = this.unflushed.splice(0, count);
    this.core.onPersistReady((settled[count - 1] as Unflushed).number);
    for (const { messages } of settled) this.send(messages);
  }

  private send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    this.options.metrics.messagesSent(messages.length);
    if (messages.some((message) => message.msgType === MessageType.TIMEOUT_NOW)) this.options.hooks.onTimeoutNow();
    if (!messages.some((message) => message.msgType === MessageType.SNAPSHOT)) {
      this.options.transport.send(messages);
      return;
    }
    for (const message of messages) {
      if (message.msgType === MessageType.SNAPSHOT) this.options.hooks.sendSnapshot(message);
    }
    this.options.transport.send(messages.filter((message) => message.msgType !== MessageType.SNAPSHOT));
  }

  private fail(reason: unknown): void {
    if (this.stopped) return;
    this.stopped = true;
    this.options.hooks.onFatal(reason);
  }
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data.length;
  return bytes;
}
