import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import { INVALID_ID, INVALID_INDEX, NO_LIMIT } from './counts.js';
import { becomeFollower } from './election.js';
import { maybeAutoLeave } from './membership.js';
import { EMPTY, newEntry } from './messages.js';
import { propose } from './proposals.js';
import type { Raft } from './raft.js';
import { confirmReads, releaseEarlyReads, takeRead } from './reads.js';
import { bcastAppend, maybeCommit, maybeSendAppend, sendAppendAggressively, sendTimeoutNow } from './replication.js';
import type { Progress } from './tracker/progress.js';

/** Handles a message on a leader. Responses from non-members are ignored. */
export function stepLeader(raft: Raft, message: Message): void {
  const { msgType, from, entries } = message;
  const progress = raft.tracker.get(from);
  if (msgType === MessageType.APPEND_RESPONSE && progress !== undefined) {
    handleAppendResponse(raft, message, progress);
  } else if (msgType === MessageType.HEARTBEAT_RESPONSE && progress !== undefined) {
    handleHeartbeatResponse(raft, message, progress);
  } else if (msgType === MessageType.PROPOSE) {
    // The sender may still hold these entries, and the log must not share them.
    const copies = entries.map(({ entryType, data, context }) => newEntry(entryType, data, context));
    propose(raft, copies);
  } else if (msgType === MessageType.READ_INDEX) {
    // The reads that this node forwarded as a follower were dropped when it became leader.
    if (from !== raft.id) takeRead(raft, from, entries[0]?.data ?? EMPTY);
  } else if (msgType === MessageType.TRANSFER_LEADER) {
    startTransfer(raft, from);
  }
}

/** Also handles the leader's own acknowledgement, which arrives once its entries are durable. */
function handleAppendResponse(raft: Raft, message: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.updateCommitted(message.commit);
  if (message.reject) handleRejection(raft, message, progress);
  else handleAcknowledgement(raft, message, progress);
}

/** Backs up to the last index that may match (Paper §5.3), or handles a snapshot request. */
function handleRejection(raft: Raft, message: Message, progress: Progress): void {
  let hint = message.rejectHint;
  if (message.logTerm > 0) hint = raft.raftLog.findConflictByTerm(hint, message.logTerm).index;
  // A peer that wants a snapshot sends nothing else, but its request names its last durable entry. Count that as an
  // acknowledgement, or the group might never commit the entries that the snapshot must contain.
  const acknowledges =
    message.requestSnapshot !== INVALID_INDEX && raft.raftLog.matchTerm(message.rejectHint, message.logTerm);
  if (!progress.maybeDecrTo(message.index, hint, message.requestSnapshot)) {
    // A request counts as stale until the peer's commit index has advanced, which may need this acknowledgement.
    if (acknowledges) handleAcknowledgement(raft, { ...message, index: message.rejectHint }, progress);
    return;
  }
  if (progress.state === 'replicate') progress.becomeProbe();
  if (acknowledges && progress.maybeUpdate(message.rejectHint)) {
    progress.progressedAt = raft.leaderTicks;
    commitAndBroadcast(raft);
  }
  maybeSendAppend(raft, message.from, progress, true);
}

function handleAcknowledgement(raft: Raft, message: Message, progress: Progress): void {
  const { from, index } = message;
  if (progress.maybeUpdate(index)) progress.progressedAt = raft.leaderTicks;
  else if (progress.matched !== index || !awaitsAcknowledgement(progress)) return;
  if (progress.state === 'probe') {
    progress.becomeReplicate();
  } else if (progress.state === 'replicate') {
    progress.ins.freeTo(index);
  } else if (progress.matched + 1 >= raft.raftLog.firstIndex()) {
    // Replication can continue from the log, whichever snapshot the peer has installed.
    progress.becomeProbe();
    progress.becomeReplicate();
    progress.pendingRequestSnapshot = INVALID_INDEX;
  } else if (progress.matched >= progress.pendingSnapshot) {
    // The snapshot has arrived, but the log was compacted again meanwhile. The peer needs a newer one.
    progress.becomeProbe();
    progress.pendingRequestSnapshot = INVALID_INDEX;
  }
  const committed = commitAndBroadcast(raft);
  if (from === raft.id) return;
  if (!committed && raft.shouldBcastCommit && progress.canBumpCommit(raft.raftLog.committed)) {
    maybeSendAppend(raft, from, progress, true);
  }
  sendAppendAggressively(raft, from, progress);
  if (from === raft.leadTransferee && progress.matched === raft.raftLog.lastIndex()) sendTimeoutNow(raft, from);
}

/** Whether even a repeated acknowledgement resumes replication: after a probe, or a snapshot with nothing new. */
function awaitsAcknowledgement({ state, matched, nextIdx, pendingSnapshot }: Progress): boolean {
  // The answer to a message of an earlier term has index 0 (`answerLowerTerm`). It does not show an empty log.
  if (matched === 0 && nextIdx > 1) return false;
  return state === 'probe' || (state === 'snapshot' && matched >= pendingSnapshot);
}

/** Advances the commit index and broadcasts it. @returns whether it advanced */
function commitAndBroadcast(raft: Raft): boolean {
  if (!maybeCommit(raft)) return false;
  releaseEarlyReads(raft);
  if (raft.shouldBcastCommit) bcastAppend(raft);
  return true;
}

/** Sends an append if the peer lags or is probed. With a full window the append is empty, and detects losses. */
function handleHeartbeatResponse(raft: Raft, message: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.updateCommitted(message.commit);
  progress.resume();
  const wants = progress.matched < raft.raftLog.lastIndex() || progress.pendingRequestSnapshot !== INVALID_INDEX;
  if (wants || progress.state === 'probe') maybeSendAppend(raft, message.from, progress, true);
  confirmReads(raft, message.from, message.context);
}

/** Ends a snapshot transfer. Whatever the result, appends wait for the peer's next response. */
export function reportSnapshot(raft: Raft, id: number, status: 'finish' | 'failure'): void {
  const progress = raft.tracker.get(id);
  if (progress?.state !== 'snapshot') return;
  if (status === 'failure') progress.snapshotFailure();
  progress.becomeProbe();
  progress.pause();
  progress.pendingRequestSnapshot = INVALID_INDEX;
}

/** Runs once per election timeout. Probes peers whose snapshot may be lost: if it is, they reject, and get it again. */
export function retrySnapshots(raft: Raft): void {
  const { snapshotRetryTimeouts, logger } = raft.config;
  if (snapshotRetryTimeouts === NO_LIMIT) return;
  for (const [id, progress] of raft.tracker.progress) {
    if (progress.state === 'snapshot') {
      if (++progress.snapshotTimeouts > snapshotRetryTimeouts) reportSnapshot(raft, id, 'finish');
    } else if (progress.recentActive && progress.nextIdx < raft.raftLog.firstIndex()) {
      logger.warn('a peer needs compacted entries, and waits until storage has a snapshot of them', { peer: id });
    }
  }
}

/** Steps down if no quorum was active in the last period (Thesis §6.2), and starts the next period. */
export function checkQuorum(raft: Raft): void {
  const { tracker, id, delayedPeers } = raft;
  const active = [...tracker.progress].flatMap(([peer, { recentActive }]) => (recentActive ? peer : []));
  raft.awaitsDelayedPeers = !tracker.quorumRecentlyActive(id);
  if (tracker.hasQuorum(new Set([id, ...active, ...delayedPeers]))) return;
  raft.config.logger.warn('stepped down since quorum is not active', { id: raft.id, term: raft.term });
  becomeFollower(raft, raft.term, INVALID_ID);
}

/**
 * Starts a leadership transfer to a voter (Thesis §3.10). Proposals stop, and the transferee is asked to campaign once
 * it has the whole log. It replaces a transfer to another node. A transfer to the leader itself only aborts.
 */
export function startTransfer(raft: Raft, transferee: number): void {
  const progress = raft.tracker.get(transferee);
  if (progress === undefined || !raft.tracker.conf.voters.contains(transferee)) {
    raft.config.logger.info('ignores a transfer of leadership to a node that is not a voter', { transferee });
    return;
  }
  if (transferee === raft.id) {
    abortTransfer(raft);
    return;
  }
  if (raft.leadTransferee === transferee) return;
  raft.electionElapsed = 0;
  raft.leadTransferee = transferee;
  raft.transferEndsAt = raft.leaderTicks + raft.config.electionTick;
  if (progress.matched === raft.raftLog.lastIndex()) sendTimeoutNow(raft, transferee);
  else maybeSendAppend(raft, transferee, progress, true);
}

/** Aborts the leadership transfer. @returns whether one was in progress */
export function abortTransfer(raft: Raft): boolean {
  if (raft.leadTransferee === INVALID_ID) return false;
  raft.leadTransferee = INVALID_ID;
  maybeAutoLeave(raft);
  return true;
}
