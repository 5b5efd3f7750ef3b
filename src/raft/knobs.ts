import { maxElectionTick, minElectionTick } from './config.js';
import { INVALID_ID, isCount } from './counts.js';
import { becomeFollower } from './election.js';
import { RaftError } from './errors.js';
import type { Raft } from './raft.js';
import { releaseEarlyReads } from './reads.js';
import { bcastAppend, maybeCommit } from './replication.js';

/** Settings that can change at run time (raft-rs). An invalid number throws a `RaftError` of kind `config-invalid`. */
export class Knobs {
  constructor(private readonly raft: Raft) {}

  /** See `Config.priority`. */
  setPriority(priority: number): void {
    if (!Number.isSafeInteger(priority)) throw invalid(`priority ${priority} is not a whole number`);
    this.raft.priority = priority;
  }

  /**
   * Allows (the default) or forbids campaigns, including one in progress and those that a leader asks for. The node
   * still votes and follows, but ignores its priority. A leader keeps leading. Not persisted.
   */
  setCampaigns(on: boolean): void {
    const { raft } = this;
    raft.campaigns = on;
    if (on) return;
    raft.takesOverWhenApplied = false;
    if (raft.role === 'candidate' || raft.role === 'pre-candidate') becomeFollower(raft, raft.term, INVALID_ID);
  }

  /** See `Config.checkQuorum`. */
  setCheckQuorum(on: boolean): void {
    this.raft.checkQuorum = on;
  }

  /**
   * Names the peers whose answers may be late, as on a congested line. Check-quorum counts them as active until the next
   * call, so name a peer only for a limited time. Commits and reads still need real answers. Ignored with lease-based
   * reads, which rely on a timely step-down.
   */
  setDelayedPeers(ids: readonly number[]): void {
    if (this.raft.config.readOnlyOption !== 'lease-based') this.raft.delayedPeers = [...ids];
  }

  /** Gives the leadership transfer in progress, if any, a new election timeout. Check-quorum continues meanwhile. */
  extendTransfer(): void {
    this.raft.transferEndsAt = this.raft.leaderTicks + this.raft.config.electionTick;
  }

  /** See `Config.skipBcastCommit`. */
  setSkipBcastCommit(on: boolean): void {
    this.raft.skipBcastCommit = on;
  }

  /** See `Config.batchAppend`. */
  setBatchAppend(on: boolean): void {
    this.raft.batchAppend = on;
  }

  /** See `Config.maxCommittedSizePerReady`. */
  setMaxCommittedSizePerReady(bytes: number): void {
    checkCount('bytes of committed entries', bytes);
    this.raft.maxCommittedSizePerReady = bytes;
  }

  /** See `Config.maxApplyUnpersistedLogLimit`. Ignored unless this node is the leader. */
  setMaxApplyUnpersistedLogLimit(entries: number): void {
    checkCount('entries past the persisted ones', entries);
    if (this.raft.role === 'leader') this.raft.raftLog.maxApplyUnpersistedLogLimit = entries;
  }

  /** Overrides the election timeout until the next one is drawn. It must be within the configured range. */
  setRandomizedElectionTimeout(ticks: number): void {
    const min = minElectionTick(this.raft.config);
    const max = maxElectionTick(this.raft.config);
    if (!isCount(ticks) || ticks < min || ticks >= max) {
      throw invalid(`election timeout ${ticks} is out of [${min}, ${max})`);
    }
    this.raft.randomizedElectionTimeout = ticks;
  }

  /** Draws a new election timeout. */
  resetRandomizedElectionTimeout(): void {
    this.raft.randomizedElectionTimeout = this.raft.drawElectionTimeout();
  }

  /** Limits the appends in flight to one peer; 0 stops them in state `replicate`. Ignores an unknown peer. */
  adjustMaxInflightMsgs(peer: number, limit: number): void {
    checkCount('appends in flight', limit);
    const progress = this.raft.tracker.get(peer);
    if (progress === undefined) return;
    progress.ins.setCap(limit);
    if (progress.state === 'replicate') progress.msgAppFlowPaused = progress.ins.full();
  }

  /**
   * Replaces `Config.maxInflightBytes` and `Config.maxSizePerMsg` for one peer, except in probes. Appends that were sent
   * without a byte limit do not count. Ignores an unknown peer.
   */
  adjustMaxInflightBytes(peer: number, maxInflightBytes: number, maxSizePerMsg: number): void {
    checkCount('bytes in flight', maxInflightBytes);
    checkCount('bytes of a message', maxSizePerMsg);
    const progress = this.raft.tracker.get(peer);
    if (progress === undefined) return;
    progress.maxSizePerMsg = maxSizePerMsg;
    progress.ins.setBytesCap(maxInflightBytes);
    if (progress.state === 'replicate') progress.msgAppFlowPaused = progress.ins.full();
  }

  /** Frees the buffers of empty in-flight windows. */
  maybeFreeInflightBuffers(): void {
    for (const progress of this.raft.tracker.progress.values()) progress.ins.maybeFreeBuffer();
  }

  /** Bytes allocated for all in-flight windows. */
  inflightBuffersSize(): number {
    let slots = 0;
    for (const progress of this.raft.tracker.progress.values()) slots += progress.ins.bufferCapacity;
    // A slot holds an index and a size, 8 bytes each.
    return slots * 16;
  }

  /** Commits an entry only when two commit groups have it, if the voters have at least two groups. */
  enableGroupCommit(on: boolean): void {
    this.raft.tracker.enableGroupCommit(on);
    if (!on) this.#commitAgain();
  }

  /** Assigns peers to commit groups, numbered from 1. Ignores unknown peers. Not persisted. */
  assignCommitGroups(groups: readonly (readonly [peer: number, group: number])[]): void {
    for (const [peer, group] of groups) {
      if (!isCount(group) || group === 0) throw invalid(`commit group ${group} of node ${peer}`);
    }
    for (const [peer, group] of groups) {
      const progress = this.raft.tracker.get(peer);
      if (progress !== undefined) progress.commitGroupId = group;
    }
    if (this.raft.tracker.groupCommit()) this.#commitAgain();
  }

  /** Removes all peers from their commit groups. */
  clearCommitGroup(): void {
    for (const progress of this.raft.tracker.progress.values()) progress.commitGroupId = 0;
  }

  /**
   * Whether two commit groups have all committed entries.
   * @returns undefined unless this node is the leader and has applied an entry of its term
   */
  checkGroupCommitConsistent(): boolean | undefined {
    const { raft } = this;
    if (raft.role !== 'leader' || !raft.applyToCurrentTerm) return undefined;
    const { index, usedGroupCommit } = raft.tracker.groupCommittedIndex();
    return usedGroupCommit && index === raft.raftLog.committed;
  }

  #commitAgain(): void {
    if (this.raft.role !== 'leader' || !maybeCommit(this.raft)) return;
    releaseEarlyReads(this.raft);
    bcastAppend(this.raft);
  }
}

function checkCount(what: string, value: number): void {
  if (!isCount(value)) throw invalid(`${what}: ${value} is not a whole number from 0 on`);
}

function invalid(message: string): RaftError {
  return new RaftError('config-invalid', message);
}
