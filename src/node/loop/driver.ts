import {
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  type SnapshotMetadata,
} from '../../gen/raft/v1/raft.js';
import { CommitConflictError, FatalRaftError, LostEntriesError, RaftError } from '../../raft/errors.js';
import { payloadSize } from '../../raft/messages.js';
import type { SoftState } from '../../raft/raft.js';
import type { ProposedEntry, RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import type { Ready } from '../../raft/ready.js';
import type { Workload } from '../health/workload.js';
import type { NodeOptions } from '../options.js';
import type { AppliedMark, LogStore, Transport } from '../ports.js';
import type { AppendBatcher } from './append-batcher.js';
import { dropReason } from './core.js';
import { Inbox, type QueuedProposal } from './inbox.js';

/** Callbacks from the driver to the rest of the node. All are synchronous. */
export interface DriverHooks {
  /** The core has all input of this turn, and is about to be asked for a Ready. */
  beforeReady(): void;
  onTick(): void;
  /** The part of a message for which the disk has space. The rest is dropped as if the network had lost it. */
  fitToDisk(message: Message): Message | undefined;
  isQuorumDistant(): boolean;
  /** Whether a call may be waiting for this node to apply entries. */
  hasWaiters(): boolean;
  /** Entries or a vote have reached the disk. */
  onFlushed(elapsedMs: number): void;
  /** Applies committed entries, as far as one slice of work goes. The driver stores the returned mark with the writes. */
  apply(entries: readonly Entry[]): AppliedMark;
  onSnapshotInstalled(): void;
  sendSnapshot(message: Message): void;
  /** A message is about to be sent. The hook may set its fields. */
  onSend(message: Message): void;
  onReadStates(states: readonly ReadState[]): void;
  onSoftState(state: SoftState): void;
  toEntries(proposals: readonly QueuedProposal[]): readonly ProposedEntry[];
  onEntriesDropped(entries: readonly ProposedEntry[], reason: string): void;
  /** The core rejected a message of node `from`, because it shows that this node has lost entries. */
  onLost(thrown: LostEntriesError | CommitConflictError, from: number): void;
  /** Called after a turn that handled a Ready, applied entries or ticked. */
  afterTurn(): void;
  onFatal(reason: unknown): void;
}

interface DriverOptions extends Pick<NodeOptions, 'config' | 'clock' | 'logger' | 'metrics' | 'defer' | 'later'> {
  readonly store: Pick<LogStore, 'write' | 'entries' | 'settled'>;
  readonly transport: Pick<Transport, 'send'>;
  readonly workload: Pick<Workload, 'flushed'>;
  readonly batcher: AppendBatcher;
  readonly hooks: DriverHooks;
}

/** A Ready whose messages wait for its own flush, or for that of an earlier Ready. */
interface Unflushed {
  readonly number: number;
  readonly messages: readonly Message[];
  flushed: boolean;
}

/** Committed entries that a slice has not reached. They stay in the log, so that they need no memory. */
interface Backlog {
  /** The mark of the last slice. */
  readonly applied: AppliedMark;
  last: number;
  /** False while the database is too far behind for the next slice. */
  isDue: boolean;
}

/** Keeps turns short. */
const readysPerTurnMax = 16;
/** The longest delays of work that no write waits for: appends to spare followers, and applying on followers. */
const appendBatchMs = 25;
const applyBatchMs = 10;
const readAtOnce = { kind: 'empty', canAsync: false } as const;

/**
 * The node's loop. A turn feeds the inbox to the core and handles each `Ready`: it sends the messages that need no
 * flush, starts the write, and applies committed entries. Votes and acknowledgements go out after the flush. The core
 * never waits for the disk.
 */
export class Driver {
  readonly inbox: Inbox;
  /** Ticks since a write in flight last completed. Unlike the clock, they stand still while the process is busy. */
  stalledTicks = 0;
  private scheduled = false;
  private stopped = false;
  private paused = false;
  private unflushed: Unflushed[] = [];
  private writesInFlight = 0;
  /** Committed entries that a follower applies after its current flush. See `mayDeferApply`. */
  private unapplied: readonly Entry[] = [];
  private backlog: Backlog | undefined;
  /** Resolves when the database has the last full slice. */
  private sliceSettled: Promise<void> = Promise.resolve();
  /** State that needs no flush of its own. It is written with the next entries, or at the next tick. */
  private heldHardState: HardState | undefined;
  private heldApplied: AppliedMark | undefined;
  /** Commit index as of the last tick of this node as leader. */
  private broadcastIndex = 0;
  /** Ticks left of `announceCommits`. */
  private announceTicks = 0;
  /** Whether the timer of `beginBatch` is running. */
  private isBatching = false;

  constructor(
    private core: RawNode,
    private readonly options: DriverOptions,
  ) {
    this.inbox = new Inbox(options.config);
  }

  /** Whether committed entries wait for later turns, because earlier ones take long. */
  get hasBacklog(): boolean {
    return this.backlog !== undefined;
  }

  /** Stops the turns until `resume`, so that storage can be replaced. Input waits in the inbox. */
  pause(core: RawNode): void {
    this.paused = true;
    this.core = core;
    this.unflushed = [];
    this.unapplied = [];
    this.backlog = undefined;
    this.heldHardState = undefined;
    this.heldApplied = undefined;
  }

  resume(core: RawNode): void {
    this.paused = false;
    this.core = core;
    this.schedule();
  }

  /** Requests a turn, after input was given to the inbox or the core. */
  schedule(): void {
    if (this.scheduled || this.stopped || this.paused) return;
    this.scheduled = true;
    this.options.defer(() => this.turn());
  }

  /** Schedules another turn if it could make progress. Otherwise the next flush schedules it. */
  private scheduleIfNeeded(): void {
    if (this.stopped || this.paused) return;
    if (
      this.canHandleReady() ||
      this.mayApply() ||
      this.backlog?.isDue ||
      (this.inbox.hasProposals && !this.diskIsBusy)
    )
      this.schedule();
  }

  /** Stops the turns for good. Writes in flight still complete. */
  stop(): void {
    this.stopped = true;
  }

  private turn(): void {
    this.scheduled = false;
    if (this.stopped || this.paused) return;
    try {
      const ticks = this.drainInbox();
      // A message may have shown that this node must stop.
      if (this.stopped) return;
      this.options.hooks.beforeReady();
      const handled = this.handleReadys();
      const hasApplied = this.applyBacklog() || ((ticks > 0 || this.mayApply()) && this.apply());
      this.scheduleIfNeeded();
      if (ticks > 0 || handled > 0 || hasApplied) this.options.hooks.afterTurn();
    } catch (thrown) {
      this.fail(thrown);
    }
  }

  /** Returns the number of Readys handled. Stops after committed entries, so that messages and ticks can run. */
  private handleReadys(): number {
    let handled = 0;
    while (handled < readysPerTurnMax && this.canHandleReady()) {
      const ready = this.core.ready();
      this.handleReady(ready);
      handled++;
      if (ready.committedEntries.length > 0) break;
    }
    return handled;
  }

  /** A follower's replies wait for its disk anyway. While that is busy, input accumulates into one larger Ready. */
  private canHandleReady(): boolean {
    return this.core.hasReady() && (this.core.raft.role === 'leader' || !this.diskIsBusy);
  }

  private mayApply(): boolean {
    return this.unapplied.length > 0 && this.writesInFlight === 0 && !this.mayBatchApply();
  }

  /** A busy follower applies once in `applyBatchMs`, because many entries at a time cost less. */
  private mayBatchApply(): boolean {
    const { hooks, config } = this.options;
    return this.isBatching && !hooks.hasWaiters() && payloadSize(this.unapplied) < config.applyBytesPerTurnMax;
  }

  private beginBatch(delayMs: number): void {
    if (this.isBatching) return;
    this.isBatching = true;
    this.options.later(() => {
      this.isBatching = false;
      const appends = this.options.batcher.release(this.core.raft);
      if (!this.stopped && !this.paused) this.send(appends);
      this.scheduleIfNeeded();
    }, delayMs);
  }

  private get diskIsBusy(): boolean {
    return this.writesInFlight >= this.options.config.writesInFlightMax;
  }

  /**
   * The share of the waiting proposals to take in this turn. They accumulate while the disk is busy. For a distant
   * quorum a burst is split, so that the line, the disks and the callers work on its parts at the same time.
   */
  private proposalShare(): number {
    if (this.diskIsBusy || !this.inbox.hasProposals) return 0;
    return this.options.hooks.isQuorumDistant() ? 1 / 4 : 1;
  }

  /** Feeds the inbox to the core and returns the number of ticks. */
  private drainInbox(): number {
    const batch = this.inbox.drain(this.proposalShare());
    for (const message of batch.messages) this.step(message);
    for (let i = 0; i < batch.ticks; i++) {
      this.core.tick();
      this.options.batcher.onTick();
      if (this.writesInFlight > 0) this.stalledTicks++;
      this.options.hooks.onTick();
    }
    if (batch.ticks > 0) {
      this.writeHeld();
      this.broadcastCommit();
      if (this.announceTicks === 1) this.core.knobs.setSkipBcastCommit(true);
      if (this.announceTicks > 0) this.announceTicks--;
    }
    this.propose(this.options.hooks.toEntries(batch.proposals));
    return batch.ticks;
  }

  /** Sends each new commit index at once, for one election timeout. That costs a message for each follower. */
  announceCommits(): void {
    this.announceTicks = this.options.config.electionTicks;
    this.core.knobs.setSkipBcastCommit(false);
  }

  /** Followers learn the commit index from the next append. If none follows within a tick, a heartbeat is sent. */
  private broadcastCommit(): void {
    const { role, raftLog, heartbeatElapsed } = this.core.raft;
    if (role !== 'leader' || raftLog.committed === this.broadcastIndex) return;
    this.broadcastIndex = raftLog.committed;
    // At 0 the tick itself has just sent one.
    if (heartbeatElapsed > 0) this.core.ping();
  }

  private step(received: Message): void {
    const message = this.options.hooks.fitToDisk(received);
    if (message === undefined) return;
    try {
      this.core.step(message);
      this.options.batcher.onProgress(this.core.raft);
    } catch (thrown) {
      if (!(thrown instanceof RaftError) || thrown instanceof FatalRaftError) throw thrown;
      if (thrown instanceof LostEntriesError || thrown instanceof CommitConflictError) {
        this.options.hooks.onLost(thrown, message.from);
      }
      const { from, msgType: type } = message;
      this.options.logger.debug('a message was rejected', { from, type, reason: thrown.message });
    }
  }

  /** Proposes in batches of about one message. The core accepts or drops a whole batch, and none may overtake another. */
  private propose(entries: readonly ProposedEntry[]): void {
    let start = 0;
    let bytes = 0;
    for (const [position, { data }] of entries.entries()) {
      bytes += data.length;
      if (bytes < this.options.config.messageBytesMax && position < entries.length - 1) continue;
      const batch = entries.slice(start, position + 1);
      const dropped = dropReason(() => this.core.proposeBatch(batch));
      if (dropped !== undefined) {
        this.options.hooks.onEntriesDropped(entries.slice(start), dropped);
        return;
      }
      start = position + 1;
      bytes = 0;
    }
  }

  private handleReady(ready: Ready): void {
    const { hooks, batcher } = this.options;
    this.send(batcher.filter(ready.messages, this.core.raft));
    if (!batcher.isEmpty) this.beginBatch(Math.min(appendBatchMs, this.options.config.tickMs));
    const snapshot = ready.snapshot?.metadata;
    if (snapshot !== undefined) {
      this.apply();
      this.writeHeld();
      this.backlog = undefined;
    }
    this.heldHardState = ready.hs ?? this.heldHardState;
    const mustWrite = ready.mustSync || snapshot !== undefined;
    const own: Unflushed = { number: ready.number, messages: ready.persistedMessages, flushed: !mustWrite };
    this.unflushed.push(own);
    // Start the write first, so that the disk and the state machine work in parallel.
    if (mustWrite) this.persist(ready.entries, snapshot, own);
    this.core.advanceAppendAsync(ready);
    if (mustWrite && this.mayDeferApply(ready)) this.unapplied = [...this.unapplied, ...ready.committedEntries];
    else this.apply(ready.committedEntries);
    // After applying, so that a leader that steps down first answers the proposals it saw committed.
    if (ready.ss !== undefined) hooks.onSoftState(ready.ss);
    if (ready.readStates.length > 0) hooks.onReadStates(ready.readStates);
    if (!mustWrite) this.release();
    if (snapshot !== undefined) hooks.onSnapshotInstalled();
  }

  /**
   * The leader waits for a follower's flush but not for its apply. So a follower applies after the flush or the
   * batch, at the latest at the next tick. Configuration changes never wait: a node must apply them to campaign.
   */
  private mayDeferApply({ ss, committedEntries }: Ready): boolean {
    if (this.core.raft.role !== 'follower' || ss !== undefined || this.hasBacklog) return false;
    if (this.unapplied.length > 0 && !this.mayBatchApply()) return false;
    return committedEntries.every(({ entryType }) => entryType === EntryType.NORMAL);
  }

  /** Applies the deferred entries and then `committed`. Returns whether there were any. */
  private apply(committed: readonly Entry[] = []): boolean {
    const entries = this.unapplied.length === 0 ? committed : [...this.unapplied, ...committed];
    const last = entries.at(-1);
    if (last === undefined) return false;
    if (this.unapplied.length > 0) this.beginBatch(applyBatchMs);
    this.unapplied = [];
    if (this.backlog === undefined) this.applySlice(entries, last.index);
    else this.backlog.last = last.index;
    return true;
  }

  /** Applies the next slice of the backlog, if it is due. */
  private applyBacklog(): boolean {
    if (this.backlog?.isDue !== true) return false;
    const { store, config } = this.options;
    const { applied, last } = this.backlog;
    this.applySlice(store.entries(applied.index + 1, last + 1, config.applyBytesPerTurnMax, readAtOnce), last);
    return true;
  }

  /**
   * A full slice goes to the database at once. The next one may run meanwhile, but no further one. So a long entry needs
   * the memory of two slices, and each transaction is small.
   * @param last the last entry that the core has handed out
   */
  private applySlice(entries: readonly Entry[], last: number): void {
    const endsLongEntry = this.backlog?.applied.progress !== undefined;
    const applied = this.options.hooks.apply(entries);
    this.heldApplied = applied;
    this.core.advanceApplyTo(applied.index);
    const isFull = endsLongEntry || applied.index !== entries.at(-1)?.index;
    const backlog = applied.index < last ? { applied, last, isDue: !isFull } : undefined;
    this.backlog = backlog;
    if (!isFull) return;
    this.writeHeld();
    const earlier = this.sliceSettled;
    this.sliceSettled = this.options.store.settled().catch((thrown: unknown) => this.fail(thrown));
    if (backlog === undefined) return;
    void earlier.then(() => {
      backlog.isDue = true;
      this.schedule();
    });
  }

  private writeHeld(): void {
    if (this.heldApplied !== undefined || this.heldHardState !== undefined) this.persist([], undefined);
  }

  /**
   * This is where a write becomes durable on this node: `store.write` resolves once the journal is flushed. Only then
   * does `release` count or acknowledge the entries. They commit when a majority has done the same.
   */
  private persist(entries: readonly Entry[], snapshot: SnapshotMetadata | undefined, unflushed?: Unflushed): void {
    const { store, clock, metrics, workload } = this.options;
    const startedMs = clock();
    const written = store.write({ hardState: this.heldHardState, snapshot, entries, applied: this.heldApplied });
    this.heldHardState = undefined;
    this.heldApplied = undefined;
    this.writesInFlight++;
    const onFlushed = () => {
      this.writesInFlight--;
      this.stalledTicks = 0;
      const elapsedMs = clock() - startedMs;
      metrics.flushed(elapsedMs, entries.length, payloadSize(entries));
      workload.flushed(elapsedMs);
      if (unflushed !== undefined) {
        this.options.hooks.onFlushed(elapsedMs);
        unflushed.flushed = true;
        this.release();
      }
      this.scheduleIfNeeded();
    };
    written.then(onFlushed).catch((thrown: unknown) => this.fail(thrown));
  }

  /**
   * Reports flushed Readys to the core and sends their messages, strictly in order. For example, a repeated vote
   * response must not overtake the write of the vote.
   */
  private release(): void {
    let count = 0;
    while (count < this.unflushed.length && this.unflushed[count]?.flushed) count++;
    if (count === 0 || this.stopped) return;
    const settled = this.unflushed.splice(0, count);
    this.core.onPersistReady((settled[count - 1] as Unflushed).number);
    this.options.batcher.onProgress(this.core.raft);
    for (const { messages } of settled) this.send(messages);
  }

  private send(messages: readonly Message[]): void {
    const { metrics, hooks, transport } = this.options;
    if (messages.length === 0) return;
    metrics.messagesSent(messages.length);
    for (const message of messages) {
      hooks.onSend(message);
      if (message.msgType === MessageType.SNAPSHOT) hooks.sendSnapshot(message);
    }
    // A former leader's core forwards the reads of other nodes. Peers drop those, and the reader asks again anyway.
    transport.send(
      messages.filter(({ msgType, from }) => msgType !== MessageType.SNAPSHOT && from === this.core.raft.id),
    );
  }

  private fail(reason: unknown): void {
    if (this.stopped) return;
    this.stopped = true;
    this.options.hooks.onFatal(reason);
  }
}
