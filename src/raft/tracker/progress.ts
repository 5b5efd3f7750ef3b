import { assert } from '../../base/assert.js';
import { INVALID_INDEX, NO_LIMIT } from '../counts.js';
import { Inflights } from './inflights.js';

/**
 * How a leader sends to a peer. `probe`: one append at a time, until the logs match. `replicate`: as many appends as
 * the window allows. `snapshot`: no appends until the snapshot has arrived.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** The leader's view of a peer's log, and its flow control. Invariant: 0 <= matched < nextIdx. */
export class Progress {
  /** Highest index known to be on the peer's disk. */
  matched = 0;
  /** Term of the entry at `matched`; 0: not looked up. */
  matchedTerm = 0;
  /** Index of the next entry to send. In `replicate` it runs ahead of what the peer has acknowledged. */
  nextIdx: number;
  state: ProgressState = 'probe';
  /** Appends wait for the next response: a probe is in flight, or the window is full (etcd `MsgAppFlowPaused`). */
  msgAppFlowPaused = false;
  /** Index of the snapshot in flight while in `snapshot`; 0 otherwise. */
  pendingSnapshot = INVALID_INDEX;
  /** Election timeouts that have ended since that snapshot was sent. */
  snapshotTimeouts = 0;
  /** Minimum index of the snapshot that the peer has requested; 0: none (raft-rs). */
  pendingRequestSnapshot = INVALID_INDEX;
  /** Whether the peer has responded in this check-quorum period. */
  recentActive = false;
  /** `Raft.leaderTicks` when `matched` last advanced, or when tracking started. */
  progressedAt = 0;
  /** Whether it receives entries without voting. False for `learnersNext`. */
  isLearner = false;
  /** Group for group commit; 0: none (raft-rs). */
  commitGroupId = 0;
  /** Highest commit index that the peer has reported (raft-rs). */
  committedIndex = 0;
  /** Appends in flight. */
  readonly ins: Inflights;
  /** Replaces `Config.maxSizePerMsg` for this peer in `replicate`. A smaller probe would only cost round trips. */
  maxSizePerMsg: number | undefined;
  /** Highest commit index in flight to the peer. Invariant: < nextIdx. */
  #sentCommit = 0;

  constructor(nextIdx: number, maxInflightMsgs: number, maxInflightBytes = NO_LIMIT) {
    this.nextIdx = nextIdx;
    this.ins = new Inflights(maxInflightMsgs, maxInflightBytes);
  }

  /** Forgets the peer's log and starts probing at `nextIdx`, as a new leader does. */
  reset(nextIdx: number): void {
    this.matched = 0;
    this.matchedTerm = 0;
    this.nextIdx = nextIdx;
    this.pendingRequestSnapshot = INVALID_INDEX;
    this.recentActive = false;
    this.progressedAt = 0;
    this.#sentCommit = 0;
    this.#enter('probe');
  }

  /** Starts probing after the pending snapshot, or after `matched`. */
  becomeProbe(): void {
    // Assume that a pending snapshot has arrived. If not, the peer rejects the probe.
    this.nextIdx = Math.max(this.matched, this.pendingSnapshot) + 1;
    this.#enter('probe');
    this.#lowerSentCommit();
  }

  /** Starts streaming appends after `matched`. */
  becomeReplicate(): void {
    this.#enter('replicate');
    this.nextIdx = this.matched + 1;
    this.#lowerSentCommit();
  }

  /** Records that a snapshot at `index` is in flight. */
  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.snapshotTimeouts = 0;
    this.nextIdx = index + 1;
    this.#sentCommit = index;
  }

  /** The snapshot did not arrive: `becomeProbe` will start after `matched`. */
  snapshotFailure(): void {
    this.pendingSnapshot = INVALID_INDEX;
  }

  /** Records an acknowledgement up to `index`. @returns whether `matched` advanced */
  maybeUpdate(index: number): boolean {
    if (index <= this.matched) return false;
    this.matched = index;
    this.matchedTerm = 0;
    this.nextIdx = Math.max(this.nextIdx, index + 1);
    this.resume();
    return true;
  }

  /** Records the peer's commit index (raft-rs). */
  updateCommitted(committedIndex: number): void {
    this.committedIndex = Math.max(this.committedIndex, committedIndex);
  }

  /**
   * Handles a rejected append or a snapshot request.
   * @param rejected the index before the entries of the rejected append
   * @param hint the last index at which the logs may match
   * @param requestSnapshot the minimum index of the requested snapshot; 0: none
   * @returns false if the rejection is stale
   */
  maybeDecrTo(rejected: number, hint: number, requestSnapshot = INVALID_INDEX): boolean {
    if (requestSnapshot !== INVALID_INDEX) return this.#takeSnapshotRequest(rejected, requestSnapshot);
    if (this.state === 'replicate') {
      if (rejected <= this.matched) return false;
      this.nextIdx = this.matched + 1;
    } else {
      if (this.nextIdx - 1 !== rejected) return false;
      this.nextIdx = Math.max(Math.min(rejected, hint + 1), this.matched + 1);
      this.resume();
    }
    this.#lowerSentCommit();
    return true;
  }

  /** Whether nothing may be sent but heartbeats. */
  isPaused(): boolean {
    return this.state === 'snapshot' || this.msgAppFlowPaused;
  }

  /** Pauses appends until the next response. */
  pause(): void {
    this.msgAppFlowPaused = true;
  }

  /** Resumes appends. */
  resume(): void {
    this.msgAppFlowPaused = false;
  }

  /** Records an append that started at `nextIdx` (etcd `SentEntries`, raft-rs `update_state`). */
  sentEntries(entries: number, bytes: number): void {
    assert(this.state !== 'snapshot', 'an append was sent while a snapshot is under way');
    if (this.state === 'probe') {
      if (entries > 0) this.pause();
      return;
    }
    if (entries > 0) {
      this.nextIdx += entries;
      this.ins.add(this.nextIdx - 1, bytes);
    }
    // While the window is full, each heartbeat response triggers one empty append, which detects losses.
    this.msgAppFlowPaused = this.ins.full();
  }

  /** Whether sending this commit index could advance the peer's, given what is already in flight. */
  canBumpCommit(index: number): boolean {
    return index > this.#sentCommit && this.#sentCommit < this.nextIdx - 1;
  }

  /** Records that this commit index was sent. */
  sentCommit(index: number): void {
    this.#sentCommit = index;
  }

  /** Formats as etcd/raft: `StateReplicate match=11 next=12 learner paused pendingSnap=9 inactive inflight=3[full]`. */
  toString(): string {
    const words = [`${PROGRESS_STATE_NAMES[this.state]} match=${this.matched} next=${this.nextIdx}`];
    if (this.isLearner) words.push('learner');
    if (this.isPaused()) words.push('paused');
    if (this.pendingSnapshot > 0) words.push(`pendingSnap=${this.pendingSnapshot}`);
    if (!this.recentActive) words.push('inactive');
    if (this.ins.count > 0) words.push(`inflight=${this.ins.count}${this.ins.full() ? '[full]' : ''}`);
    return words.join(' ');
  }

  #takeSnapshotRequest(committed: number, requestSnapshot: number): boolean {
    if (this.state === 'replicate') {
      if (committed < this.matched) return false;
      this.pendingRequestSnapshot = requestSnapshot;
      return true;
    }
    if (this.pendingRequestSnapshot === INVALID_INDEX) this.pendingRequestSnapshot = requestSnapshot;
    this.resume();
    return true;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.resume();
    this.pendingSnapshot = INVALID_INDEX;
    this.ins.reset();
  }

  /** The peer cannot commit entries that must be sent again. */
  #lowerSentCommit(): void {
    this.#sentCommit = Math.min(this.#sentCommit, this.nextIdx - 1);
  }
}

/** Names of the states, as etcd/raft prints them. */
export const PROGRESS_STATE_NAMES: Readonly<Record<ProgressState, string>> = {
  probe: 'StateProbe',
  replicate: 'StateReplicate',
  snapshot: 'StateSnapshot',
};
