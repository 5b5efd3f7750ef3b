import {
  type ConfChange,
  type ConfChangeV2,
  type ConfState,
  type Entry,
  EntryType,
  type Message,
} from '../gen/raft/v1/raft.js';
import { encodeConfChange, intoV2 } from './conf-change.js';
import { completeConfig, type RawNodeOptions } from './config.js';
import { copyArgument, copyMessage } from './copies.js';
import { INVALID_ID } from './counts.js';
import { becomeFollower, hup } from './election.js';
import { FatalRaftError, ProposalDroppedError, RaftError } from './errors.js';
import { forgetLeader, forwardTransfer, requestSnapshot } from './follower.js';
import { Knobs } from './knobs.js';
import { abortTransfer, reportSnapshot, startTransfer } from './leader.js';
import { checkAcknowledged, hearCommitted } from './lost-entries.js';
import { checkMessage } from './malformed.js';
import { appliedTo, applyConfChange, bootstrap, changeTo, type MembershipTarget, type Peer } from './membership.js';
import { EMPTY, isLocalMessage, isResponseMessage, newEntry } from './messages.js';
import { propose, refuseConfChange } from './proposals.js';
import { Raft } from './raft.js';
import type { EntryId } from './raft-log.js';
import { readIndex } from './reads.js';
import { type LightReady, type Ready, ReadyTracker } from './ready.js';
import { bcastHeartbeat, maybeSendAppend, sendAppendAggressively } from './replication.js';
import { type BasicStatus, basicStatusOf, type ProgressStatus, progressOf, type Status, statusOf } from './status.js';
import { step, tick } from './step.js';
import { canAsync, type GetEntriesContext, type Storage } from './storage.js';

/** A command and its context. */
export interface ProposedEntry {
  readonly context: Uint8Array;
  readonly data: Uint8Array;
}

/**
 * A node of a Raft group (raft-rs `RawNode`). It takes one input at a time and returns its output as a `Ready`. It
 * reads only its storage. The application does all sending, writing and applying.
 *
 * ```
 *   tick · step · propose · readIndex · … ──► ready() ──► send, write, apply
 *                                               │
 *   all at once        advance(ready) ◄─────────┤   durable and applied; returns a LightReady
 *   apply later        advanceAppend(ready) ◄───┤   durable;  then advanceApplyTo(index)
 *   write later        advanceAppendAsync(ready)◄┘  readable; then onPersistReady(number), advanceApplyTo(index)
 * ```
 *
 * A call that throws a `RaftError` leaves the node unchanged. If storage fails, the call may be half done, but its
 * effects never leave the node: every later `ready` and `advance` throws the same error.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #readies: ReadyTracker;
  /** Settings that can be changed while the node runs. */
  readonly knobs: Knobs;

  /** @throws RaftError of kind `config-invalid`; FatalRaftError if storage contradicts itself */
  constructor(
    options: RawNodeOptions,
    readonly store: Storage,
  ) {
    this.#raft = new Raft(completeConfig(options), store);
    this.#readies = new ReadyTracker(this.#raft);
    this.knobs = new Knobs(this.#raft);
  }

  /** The node's state, for inspection. */
  get raft(): Readonly<Raft> {
    return this.#raft;
  }

  /**
   * Starts a new group by writing its members as the first committed entries (etcd/raft `Bootstrap`). Storage must be
   * empty, and every member must get the same peers in the same order.
   * @throws RaftError of kind `config-invalid`
   */
  bootstrap(peers: readonly Peer[]): void {
    bootstrap(this.#raft, peers);
  }

  /** Advances the clock by one tick. @returns whether there may be a Ready now */
  tick(): boolean {
    return tick(this.#raft);
  }

  /** Advances the clock of an idle node. A timeout takes effect at the next `tick` (etcd/raft `TickQuiesced`). */
  tickQuiesced(): void {
    this.#raft.electionElapsed++;
  }

  /**
   * Handles a message from another node.
   * @throws RaftError: `step-local-message`, `step-peer-not-found`, `malformed-message`; ProposalDroppedError
   * @throws LostEntriesError, CommitConflictError: stop this node permanently
   */
  step(message: Message): void {
    if (isLocalMessage(message.msgType)) {
      throw new RaftError('step-local-message', 'raft: cannot step raft local message');
    }
    if (isResponseMessage(message.msgType) && this.#raft.tracker.get(message.from) === undefined) {
      throw new RaftError('step-peer-not-found', 'raft: cannot step as peer not found');
    }
    checkMessage(this.#raft, message);
    // The content of a message from an older term is neither validated nor kept.
    const copies = this.#raft.config.guardEntries && (message.term === 0 || message.term >= this.#raft.term);
    step(this.#raft, copies ? copyMessage(message) : message);
  }

  /**
   * Checks that this node still has a committed entry that, according to a peer, it has acknowledged.
   * @throws LostEntriesError, CommitConflictError: stop this node permanently
   */
  checkAcknowledged(entry: EntryId): void {
    checkAcknowledged(this.#raft.raftLog, entry);
  }

  /**
   * Records a peer's report that an entry is committed. This node then neither campaigns without it nor votes for a
   * candidate without it. That protects the entry after voters have lost data, and has no effect otherwise.
   */
  hearCommitted(entry: EntryId): void {
    hearCommitted(this.#raft, entry);
  }

  /** Campaigns now, unless this node is the leader or may not campaign. */
  campaign(): void {
    hup(this.#raft);
  }

  /** Sends heartbeats now if this node is the leader. */
  ping(): void {
    if (this.#raft.role === 'leader') bcastHeartbeat(this.#raft);
  }

  /**
   * Proposes a command. It is committed when it appears in `committedEntries`, which may never happen. A follower
   * forwards it, so a duplicated message can commit it twice. The bytes are copied, unless `guardEntries` is off.
   * @throws ProposalDroppedError; RaftError of kind `invalid-argument`
   */
  propose(context: Uint8Array, data: Uint8Array): void {
    propose(this.#raft, [this.#entry(EntryType.NORMAL, data, context)]);
  }

  /**
   * Proposes several commands. All are accepted, or none.
   * @throws ProposalDroppedError
   */
  proposeBatch(proposals: readonly ProposedEntry[]): void {
    const entries = proposals.map(({ context, data }) => this.#entry(EntryType.NORMAL, data, context));
    if (entries.length > 0) propose(this.#raft, entries);
  }

  /**
   * Proposes a configuration change. A change that the leader refuses becomes an empty entry: see `confChangeRefusal`.
   * @throws ProposalDroppedError
   */
  proposeConfChange(context: Uint8Array, change: ConfChange | ConfChangeV2): void {
    const { entryType, data } = encodeConfChange(change);
    propose(this.#raft, [this.#entry(entryType, data, context)]);
  }

  /** Why this leader would refuse the change now; undefined if it would accept it, or is not the leader. */
  confChangeRefusal(change: ConfChange | ConfChangeV2): string | undefined {
    if (this.#raft.role !== 'leader') return undefined;
    return refuseConfChange(this.#raft, intoV2(change), this.#raft.pendingConfIndex);
  }

  /**
   * Proposes and returns the change that leads to `target`. Several steps use a joint configuration with auto-leave.
   * @throws ProposalDroppedError if this node is not the leader or drops proposals
   * @throws RaftError of kind `conf-change` if the target is invalid or another change is in progress
   */
  proposeMembershipChange(target: MembershipTarget): ConfChangeV2 {
    if (this.#raft.role !== 'leader') throw new ProposalDroppedError('this node is not the leader');
    const change = changeTo(this.#raft, target);
    const refusal = this.confChangeRefusal(change);
    if (refusal !== undefined) throw new RaftError('conf-change', refusal);
    this.proposeConfChange(EMPTY, change);
    return change;
  }

  /**
   * Applies a committed change and returns the new configuration. Call it exactly when its entry is applied, and store
   * the result. The application may reject a change only if `guardConfChanges` is off.
   * @throws RaftError of kind `conf-change` if the change does not fit the configuration
   */
  applyConfChange(change: ConfChange | ConfChangeV2): ConfState {
    return applyConfChange(this.#raft, intoV2(change));
  }

  /**
   * Requests a read index. The result is a `ReadState` with this context. A leader change drops the request. See
   * `Config.random` for contexts that repeat after a restart.
   */
  readIndex(context: Uint8Array): void {
    readIndex(this.#raft, this.#raft.config.guardEntries ? copyArgument('context', context) : context);
  }

  /** Transfers leadership to a voter, or asks the leader to (Thesis §3.10). Expires after an election timeout. */
  transferLeader(id: number): void {
    if (this.#raft.role === 'leader') startTransfer(this.#raft, id);
    else forwardTransfer(this.#raft, id);
  }

  /** Aborts the leadership transfer in progress, if any. */
  abortLeaderTransfer(): void {
    abortTransfer(this.#raft);
  }

  /** Makes a leader a follower of its term, as a lost quorum does (Thesis §6.2). Other nodes ignore it. */
  stepDown(): void {
    if (this.#raft.role === 'leader') becomeFollower(this.#raft, this.#raft.term, INVALID_ID);
  }

  /** Makes a follower forget its leader, so that it may vote at once. Ignored with lease-based reads. */
  forgetLeader(): void {
    forgetLeader(this.#raft);
  }

  /** Reports that messages to this peer may be lost. The leader probes it until it responds. */
  reportUnreachable(id: number): void {
    const progress = this.#raft.tracker.get(id);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  /** Reports the result of sending a snapshot to this peer. Without it, a retry waits for `snapshotRetryTimeouts`. */
  reportSnapshot(id: number, status: 'finish' | 'failure'): void {
    reportSnapshot(this.#raft, id, status);
  }

  /**
   * Asks the leader for a snapshot.
   * @throws RaftError of kind `request-snapshot-dropped`
   */
  requestSnapshot(): void {
    requestSnapshot(this.#raft);
  }

  /** Reports that storage has fetched entries in the background. Stale reports are ignored. */
  onEntriesFetched(context: GetEntriesContext): void {
    if (!canAsync(context)) throw new FatalRaftError(`entries for ${context.kind} cannot be fetched later`);
    if (context.kind !== 'send-append') return;
    const raft = this.#raft;
    const progress = raft.tracker.get(context.to);
    if (raft.role !== 'leader' || raft.term !== context.term || progress === undefined) return;
    if (context.aggressively) sendAppendAggressively(raft, context.to, progress);
    else maybeSendAppend(raft, context.to, progress, true);
  }

  /** Whether `ready()` has any work. */
  hasReady(): boolean {
    const { messages, messagesAfterAppend, readStates, raftLog } = this.#raft;
    return (
      messages.length > 0 ||
      messagesAfterAppend.length > 0 ||
      raftLog.unstable.length > 0 ||
      raftLog.unstable.snapshot !== undefined ||
      readStates.length > 0 ||
      this.#readies.hasCommitted() ||
      this.#readies.softStateChange() !== undefined ||
      this.#readies.hardStateChange() !== undefined
    );
  }

  /**
   * Returns everything that must be sent, written and applied.
   * @throws FatalRaftError if the previous Ready was not advanced
   */
  ready(): Ready {
    return this.#readies.take();
  }

  /** Reports that the Ready is durable and applied. The entries of the returned LightReady must still be applied. */
  advance(ready: Ready): LightReady {
    const handedOut = this.#readies.commitSince;
    this.#acceptDurable(ready);
    appliedTo(this.#raft, handedOut);
    return this.#readies.takeLight();
  }

  /** Reports that this Ready and all earlier ones are durable. Call `advanceApplyTo` after applying entries. */
  advanceAppend(ready: Ready): LightReady {
    this.#acceptDurable(ready);
    return this.#readies.takeLight();
  }

  /** Reports that storage can read the contents of the Ready. Call `onPersistReady` once they are durable. */
  advanceAppendAsync(ready: Ready): void {
    this.#readies.accept(ready);
  }

  /**
   * Reports that this Ready and all earlier ones are durable.
   * @throws FatalRaftError if it was not advanced
   */
  onPersistReady(number: number): void {
    this.#readies.persist(number);
  }

  /** Reports that all entries handed out so far are applied. */
  advanceApply(): void {
    appliedTo(this.#raft, this.#readies.commitSince);
  }

  /**
   * Reports that entries up to `index` are applied. A lower index than before is ignored.
   * @throws FatalRaftError if that entry was not handed out
   */
  advanceApplyTo(index: number): void {
    const handedOut = this.#readies.commitSince;
    if (index > handedOut) throw new FatalRaftError(`applied ${index}, but only ${handedOut} was handed out`);
    appliedTo(this.#raft, index);
  }

  /** A copy of the node's status. */
  status(): Status {
    return statusOf(this.#raft);
  }

  /** The status without the peers, in constant time. */
  basicStatus(): BasicStatus {
    return basicStatusOf(this.#raft);
  }

  /** Visits the progress of each member in ascending id. Does nothing unless this node is the leader. */
  withProgress(visit: (progress: ProgressStatus) => void): void {
    if (this.#raft.role !== 'leader') return;
    for (const [id, progress] of this.#raft.tracker.progress) visit(progressOf(this.#raft, id, progress));
  }

  #entry(type: EntryType, data: Uint8Array, context: Uint8Array): Entry {
    if (!this.#raft.config.guardEntries) return newEntry(type, data, context);
    return newEntry(type, copyArgument('data', data), copyArgument('context', context));
  }

  #acceptDurable(ready: Ready): void {
    this.#readies.accept(ready);
    this.onPersistReady(ready.number);
  }
}
