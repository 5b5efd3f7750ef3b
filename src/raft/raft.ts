import { assert } from '../base/assert.js';
import { randomInt } from '../base/random.js';
import { type Entry, type HardState, type Message, MessageType, type Snapshot } from '../gen/raft/v1/raft.js';
import { restore } from './changer.js';
import { type Config, maxElectionTick, minElectionTick, validateConfig } from './config.js';
import { INVALID_ID, INVALID_INDEX } from './counts.js';
import type { AwaitedChanges } from './guarded-changes.js';
import { newMessage } from './messages.js';
import { type EntryId, RaftLog } from './raft-log.js';
import { ForwardedReads, type PendingRead, ReadOnly, type ReadState } from './read-only.js';
import { loadState } from './restart.js';
import type { Storage } from './storage.js';
import { TermLimit } from './terms.js';
import { traceMessage, traceState } from './trace.js';
import { ProgressTracker } from './tracker/progress-tracker.js';

/** The role of a node (Paper §5.1). A pre-candidate asks for votes before it raises the term (Thesis §9.6). */
export type StateRole = 'follower' | 'candidate' | 'leader' | 'pre-candidate';

/** State that need not be durable. */
export interface SoftState {
  readonly leaderId: number;
  readonly raftState: StateRole;
}

/** Committed entries that were handed out and not yet reported applied. */
export interface HandedOut {
  /** Index of the last of them. */
  readonly index: number;
  /** Bytes that they count towards `maxUncommittedSize`. */
  readonly bytes: number;
}

/**
 * The whole state of a node. Only the functions of the core change it, one input at a time. A `Ready` collects the
 * output from `messages`, `messagesAfterAppend`, `readStates` and the log.
 */
export class Raft {
  readonly id: number;
  readonly config: Config;
  readonly raftLog: RaftLog;
  readonly tracker: ProgressTracker;
  readonly termLimit: TermLimit;

  /** Latest term seen. It is durable, with `vote`, before any message of that term is sent. */
  term = 0;
  /** The candidate that this node voted for in `term`; 0: none. */
  vote = INVALID_ID;
  role: StateRole = 'follower';
  /** The leader of `term`; 0: unknown. */
  leaderId = INVALID_ID;
  /** The target of the leadership transfer in progress; 0: none. Proposals are dropped meanwhile. */
  leadTransferee = INVALID_ID;
  /** The value of `leaderTicks` at which the transfer in progress expires. */
  transferEndsAt = 0;
  /** This leader has asked a node to campaign. That message may still arrive after the transfer has ended. */
  hasSentTimeoutNow = false;
  /** The leader has asked this node to campaign, but it must first apply a configuration change. */
  takesOverWhenApplied = false;
  /** Bound on the index of the last configuration change. No other is accepted until it is applied (Thesis §4.1). */
  pendingConfIndex = INVALID_INDEX;
  /** The newest entry that a peer has reported committed. This node may lack it. Not persisted. */
  committedElsewhere: EntryId = { index: 0, term: 0 };
  /** Minimum index of the snapshot that this follower has requested; 0: none (raft-rs). */
  pendingRequestSnapshot = INVALID_INDEX;

  /** Ticks since the last message from the leader, or since the leader last checked its quorum. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /** Ticks left of a lease that this node may have granted before it restarted. */
  earlierLease = 0;
  /** Ticks without a leader since this node first withheld its vote because of its priority. */
  outrankingTicks: number | undefined;
  /** Exists once a guarded change was handed out, or a snapshot has arrived. */
  awaitedChanges: AwaitedChanges | undefined;
  /** Ticks since this node began to lead. */
  leaderTicks = 0;
  /** The voters that elected this leader, ascending, without late votes. Empty in other roles. */
  electedBy: readonly number[] = [];
  /** Drawn from [minElectionTick, maxElectionTick) at each change of role or term. */
  randomizedElectionTimeout = 0;

  /** Bytes of this leader's proposals that are not applied yet. */
  uncommittedSize = 0;
  /** Last index when this leader was elected. `uncommittedSize` counts only later entries. */
  uncommittedTail = INVALID_INDEX;
  /** Oldest first. */
  readonly handedOut: HandedOut[] = [];

  readonly readOnly = new ReadOnly();
  readonly forwardedReads: ForwardedReads;
  /** Reads that wait for the first commit of this term, before which the commit index may be stale (Paper §8). */
  earlyReads: PendingRead[] = [];
  readStates: ReadState[] = [];
  /** The stored snapshot, if the first Ready must hand it out. */
  snapshotToRestore: Snapshot | undefined;

  /** Messages that a leader may send before its own write is durable. */
  messages: Message[] = [];
  /** Votes and acknowledgements, also to this node itself. They are sent once the state they report is durable. */
  messagesAfterAppend: Message[] = [];

  // Settings that `Knobs` can change at run time. See `Config`.
  checkQuorum: boolean;
  skipBcastCommit: boolean;
  batchAppend: boolean;
  priority: number;
  /** Whether the application lets this node campaign. */
  campaigns = true;
  /** Peers that check-quorum counts although they are silent. */
  delayedPeers: readonly number[] = [];
  /** Whether this leader passed the last check-quorum only because of `delayedPeers`. */
  awaitsDelayedPeers = false;
  maxCommittedSizePerReady: number;

  /** @throws RaftError of kind `config-invalid`; FatalRaftError if storage contradicts itself */
  constructor(config: Config, store: Storage) {
    validateConfig(config);
    this.config = config;
    this.id = config.id;
    this.checkQuorum = config.checkQuorum;
    this.skipBcastCommit = config.skipBcastCommit;
    this.batchAppend = config.batchAppend;
    this.priority = config.priority;
    this.maxCommittedSizePerReady = config.maxCommittedSizePerReady;
    this.raftLog = new RaftLog(store, config.applyUnstableEntries);
    this.tracker = new ProgressTracker(config.maxInflightMsgs, config.maxInflightBytes);
    this.forwardedReads = new ForwardedReads(config.random());

    const { term, vote, confState, snapshot } = loadState(this.raftLog, config);
    restore(this.tracker, this.raftLog.lastIndex() + 1, confState);
    this.term = term;
    this.vote = vote;
    this.snapshotToRestore = snapshot;
    this.termLimit = new TermLimit(config.electionTick);
    this.termLimit.reset(this.term);
    if (config.leaseOutlivesRestart && this.term > 0) this.earlierLease = config.electionTick;
    this.randomizedElectionTimeout = this.drawElectionTimeout();
    traceState(this, 'InitState');
  }

  /** A new randomized election timeout, in ticks. */
  drawElectionTimeout(): number {
    return randomInt(this.config.random, minElectionTick(this.config), maxElectionTick(this.config));
  }

  /** The role and the leader, which need not be stored. */
  get softState(): SoftState {
    return { leaderId: this.leaderId, raftState: this.role };
  }

  /** The current term, vote and commit index. They may not be durable yet. */
  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.raftLog.committed };
  }

  /** Whether this node may become leader: it is a voter, may campaign, and has no snapshot to install. */
  get promotable(): boolean {
    return this.campaigns && this.tracker.conf.voters.contains(this.id) && !this.raftLog.hasPendingSnapshot();
  }

  /** Whether a configuration change may be unapplied. False positives are possible. */
  get hasPendingConf(): boolean {
    return this.pendingConfIndex > this.raftLog.applied;
  }

  /** Whether this leader has committed an entry of its own term. */
  get commitToCurrentTerm(): boolean {
    return this.raftLog.matchTerm(this.raftLog.committed, this.term);
  }

  /** Whether this leader has applied an entry of its own term. */
  get applyToCurrentTerm(): boolean {
    return this.raftLog.matchTerm(this.raftLog.applied, this.term);
  }

  /** Whether followers learn of a new commit index at once. */
  get shouldBcastCommit(): boolean {
    return !this.skipBcastCommit || this.hasPendingConf;
  }

  /** Whether no other leader can exist: a quorum was active in this period, and no transfer bypasses the lease. */
  get inLease(): boolean {
    if (this.role !== 'leader' || !this.checkQuorum) return false;
    if (this.leadTransferee !== INVALID_ID || this.hasSentTimeoutNow) return false;
    const active = new Set<number>([this.id]);
    for (const [id, progress] of this.tracker.progress) {
      if (progress.recentActive) active.add(id);
    }
    return this.tracker.hasQuorum(active);
  }
}

/**
 * Queues a message. Only votes and acknowledgements may go to this node itself. Vote messages carry the term of their
 * election, forwarded proposals and reads carry none, and all others carry the current term.
 */
export function send(raft: Raft, message: Message): void {
  message.from = raft.id;
  switch (message.msgType) {
    case MessageType.REQUEST_VOTE:
    case MessageType.REQUEST_PRE_VOTE:
    case MessageType.REQUEST_VOTE_RESPONSE:
    case MessageType.REQUEST_PRE_VOTE_RESPONSE:
      assert(message.term !== 0, 'a vote message has a term');
      break;
    case MessageType.PROPOSE:
    case MessageType.READ_INDEX:
      message.term = 0;
      break;
    default:
      message.term = raft.term;
  }
  traceMessage(raft, 'Send', message);
  if (waitsForDisk(message.msgType)) {
    // Usually there is only one, and a push to an empty array allocates 17 slots.
    if (raft.messagesAfterAppend.length === 0) raft.messagesAfterAppend = [message];
    else raft.messagesAfterAppend.push(message);
    return;
  }
  assert(message.to !== raft.id, 'this message cannot go to the node itself');
  raft.messages.push(message);
}

/** Forwards a request to the leader on behalf of node `from`. */
export function forward(raft: Raft, msgType: MessageType, from: number, entries: Entry[]): void {
  const message = newMessage(msgType, raft.leaderId);
  message.entries = entries;
  send(raft, message);
  message.from = from;
}

/** Whether the message reports state that must be durable first, even on a leader. */
function waitsForDisk(msgType: MessageType): boolean {
  return (
    msgType === MessageType.APPEND_RESPONSE ||
    msgType === MessageType.REQUEST_VOTE_RESPONSE ||
    msgType === MessageType.REQUEST_PRE_VOTE_RESPONSE
  );
}
