import { type Entry, type Message, MessageType } from '../gen/raft/v1/raft.js';
import { CompactedError, LogTemporarilyUnavailableError } from './errors.js';
import { newMessage, payloadSize, snapshotIndex } from './messages.js';
import { type Raft, send } from './raft.js';
import { traceState } from './trace.js';
import type { Progress } from './tracker/progress.js';

/**
 * Sends a peer its next entries, or a snapshot if they are compacted.
 * @param allowEmpty also send without entries, to probe or to pass on the commit index
 * @returns whether a message was sent
 */
export function maybeSendAppend(raft: Raft, to: number, progress: Progress, allowEmpty: boolean): boolean {
  if (progress.isPaused()) return false;
  if (progress.pendingRequestSnapshot !== 0) return maybeSendSnapshot(raft, to, progress);
  const { raftLog } = raft;
  if (!allowEmpty && progress.nextIdx > raftLog.lastIndex()) return false;
  const prevIndex = progress.nextIdx - 1;
  const prevTerm = raftLog.term(prevIndex);
  if (prevTerm === undefined) return maybeSendSnapshot(raft, to, progress);

  // With a full window the append stays empty: its response shows whether the earlier ones were lost.
  const isFull = progress.state === 'replicate' && progress.ins.full();
  const context = { kind: 'send-append', to, term: raft.term, aggressively: !allowEmpty } as const;
  const maxSize = (progress.state === 'replicate' ? progress.maxSizePerMsg : undefined) ?? raft.config.maxSizePerMsg;
  let entries: Entry[];
  try {
    entries = isFull ? [] : raftLog.entries(progress.nextIdx, maxSize, context);
  } catch (thrown) {
    if (thrown instanceof LogTemporarilyUnavailableError) return false;
    if (thrown instanceof CompactedError) return allowEmpty && maybeSendSnapshot(raft, to, progress);
    throw thrown;
  }
  if (entries.length === 0 && !allowEmpty) return false;

  if (!(raft.batchAppend && joinUnsent(raft, to, prevIndex, entries))) {
    const message = newMessage(MessageType.APPEND, to);
    message.index = prevIndex;
    message.logTerm = prevTerm;
    message.entries = entries;
    message.commit = raftLog.committed;
    send(raft, message);
  }
  progress.sentEntries(entries.length, progress.ins.limitsBytes ? payloadSize(entries) : 0);
  progress.sentCommit(raftLog.committed);
  return true;
}

/** Adds entries to the last unsent append to this peer, if they are contiguous (raft-rs `batch_append`). */
function joinUnsent(raft: Raft, to: number, prevIndex: number, entries: readonly Entry[]): boolean {
  const last = raft.messages.findLast((message) => message.to === to && message.msgType === MessageType.APPEND);
  if (last === undefined || last.index + last.entries.length !== prevIndex) return false;
  last.entries = [...last.entries, ...entries];
  last.commit = raft.raftLog.committed;
  return true;
}

/** Sends the latest snapshot to a recently active peer. Appends pause until it has arrived. */
function maybeSendSnapshot(raft: Raft, to: number, progress: Progress): boolean {
  if (!progress.recentActive) return false;
  const snapshot = raft.raftLog.snapshot(progress.pendingRequestSnapshot, to);
  if (snapshot === undefined) return false;
  progress.becomeSnapshot(snapshotIndex(snapshot));
  const message = newMessage(MessageType.SNAPSHOT, to);
  message.snapshot = snapshot;
  send(raft, message);
  return true;
}

/** Sends entries until the peer has all or its window is full. */
export function sendAppendAggressively(raft: Raft, to: number, progress: Progress): void {
  while (maybeSendAppend(raft, to, progress, false));
}

/** Sends all peers their next entries. */
export function bcastAppend(raft: Raft, allowEmpty = true): void {
  for (const [id, progress] of raft.tracker.progress) {
    if (id !== raft.id) maybeSendAppend(raft, id, progress, allowEmpty);
  }
}

/** Sends heartbeats. They carry the number of the newest pending read, so that the responses confirm it. */
export function bcastHeartbeat(raft: Raft): void {
  const context = raft.readOnly.lastContext();
  for (const [id, progress] of raft.tracker.progress) {
    if (id === raft.id) continue;
    const message = newMessage(MessageType.HEARTBEAT, id);
    // The peer's entries after `matched` may differ from the leader's, so it must not commit them.
    message.commit = Math.min(progress.matched, raft.raftLog.committed);
    message.context = context;
    attachMatched(raft, progress, message);
    send(raft, message);
    progress.sentCommit(message.commit);
  }
}

/** Names the peer's last acknowledged entry, so that it can detect data loss. */
function attachMatched({ raftLog }: Raft, progress: Progress, message: Message): void {
  const { matched } = progress;
  if (matched > 0 && progress.matchedTerm === 0) progress.matchedTerm = raftLog.term(matched) ?? 0;
  message.matched = matched;
  message.matchedTerm = progress.matchedTerm;
}

/** Asks a peer to campaign now. */
export function sendTimeoutNow(raft: Raft, to: number): void {
  const message = newMessage(MessageType.TIMEOUT_NOW, to);
  const progress = raft.tracker.get(to);
  if (progress !== undefined) attachMatched(raft, progress, message);
  raft.hasSentTimeoutNow = true;
  send(raft, message);
}

/** Commits the highest entry on a quorum, if it is of this leader's term (Paper §5.4.2). */
export function maybeCommit(raft: Raft): boolean {
  if (!raft.raftLog.maybeCommit(raft.tracker.maximalCommittedIndex(), raft.term)) return false;
  traceState(raft, 'Commit');
  return true;
}
