import type { HardState } from '../gen/raft/v1/raft.js';
import type { Raft, SoftState } from './raft.js';
import { ROLE_NAMES } from './trace.js';
import type { Configuration } from './tracker/configuration.js';
import { PROGRESS_STATE_NAMES, type Progress, type ProgressState } from './tracker/progress.js';

/** The leader's view of a member. */
export interface ProgressStatus {
  readonly id: number;
  readonly matched: number;
  readonly nextIdx: number;
  readonly state: ProgressState;
  readonly paused: boolean;
  /** Index of the snapshot in flight; 0: none. */
  readonly pendingSnapshot: number;
  /** Whether it has responded in this check-quorum period. */
  readonly recentActive: boolean;
  readonly isLearner: boolean;
  /** Appends in flight, and whether the window is full. */
  readonly inflight: number;
  readonly inflightFull: boolean;
  /** The number of the leader's entries that it lacks. */
  readonly lag: number;
  /** Ticks since `matched` last advanced, or since this leader started tracking the member. */
  readonly ticksSinceProgress: number;
  /** The highest commit index that it has reported; 0 without `piggybackCommit`. */
  readonly committedIndex: number;
  readonly commitGroupId: number;
  /** As etcd/raft prints it. */
  readonly text: string;
}

/** The status of a node without its peers (etcd/raft `BasicStatus`). */
export interface BasicStatus {
  readonly id: number;
  readonly hs: HardState;
  readonly ss: SoftState;
  readonly applied: number;
  /** 0: no transfer is in progress. */
  readonly leadTransferee: number;
}

/** A copy of the status of a node. */
export interface Status extends BasicStatus {
  readonly persisted: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly config: Configuration;
  /** Bound on the index of an unapplied configuration change; at most `applied` if there is none. */
  readonly pendingConfIndex: number;
  /** Ascending by id; empty unless this node leads. */
  readonly progress: readonly ProgressStatus[];
}

export function basicStatusOf(raft: Raft): BasicStatus {
  return {
    id: raft.id,
    hs: raft.hardState,
    ss: raft.softState,
    applied: raft.raftLog.applied,
    leadTransferee: raft.leadTransferee,
  };
}

export function statusOf(raft: Raft): Status {
  const { raftLog } = raft;
  return {
    ...basicStatusOf(raft),
    persisted: raftLog.persisted,
    firstIndex: raftLog.firstIndex(),
    lastIndex: raftLog.lastIndex(),
    lastTerm: raftLog.lastTerm(),
    config: raft.tracker.conf,
    pendingConfIndex: raft.pendingConfIndex,
    progress: raft.role === 'leader' ? [...raft.tracker.progress].map(([id, one]) => progressOf(raft, id, one)) : [],
  };
}

/** Formats a status as etcd/raft's JSON, with hexadecimal ids. */
export function statusJson({ id, hs, ss, applied, leadTransferee, progress }: Status): string {
  const hex = (node: number) => node.toString(16);
  return JSON.stringify({
    id: hex(id),
    term: hs.term,
    vote: hex(hs.vote),
    commit: hs.commit,
    lead: hex(ss.leaderId),
    raftState: ROLE_NAMES[ss.raftState],
    applied,
    progress: Object.fromEntries(
      progress.map((peer) => [
        hex(peer.id),
        { match: peer.matched, next: peer.nextIdx, state: PROGRESS_STATE_NAMES[peer.state] },
      ]),
    ),
    leadtransferee: hex(leadTransferee),
  });
}

export function progressOf(raft: Raft, id: number, progress: Progress): ProgressStatus {
  return {
    id,
    matched: progress.matched,
    nextIdx: progress.nextIdx,
    state: progress.state,
    paused: progress.isPaused(),
    pendingSnapshot: progress.pendingSnapshot,
    recentActive: progress.recentActive,
    isLearner: progress.isLearner,
    inflight: progress.ins.count,
    inflightFull: progress.ins.full(),
    lag: Math.max(0, raft.raftLog.lastIndex() - progress.matched),
    ticksSinceProgress: raft.leaderTicks - progress.progressedAt,
    committedIndex: progress.committedIndex,
    commitGroupId: progress.commitGroupId,
    text: progress.toString(),
  };
}
