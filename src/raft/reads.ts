import { EntryType, MessageType } from '../gen/raft/v1/raft.js';
import { INVALID_ID } from './counts.js';
import { EMPTY, newEntry, newMessage } from './messages.js';
import { forward, type Raft, send } from './raft.js';
import type { PendingRead } from './read-only.js';
import { bcastHeartbeat } from './replication.js';

/** Serves a local read, forwards it to the leader, or drops it if there is no leader. */
export function readIndex(raft: Raft, context: Uint8Array): void {
  if (raft.role === 'leader') {
    takeRead(raft, raft.id, context);
  } else if (raft.leaderId !== INVALID_ID) {
    const token = raft.forwardedReads.add(context);
    forward(raft, MessageType.READ_INDEX, raft.id, [newEntry(EntryType.NORMAL, token, EMPTY)]);
  }
}

/**
 * Accepts a read on the leader. It waits for the first commit of the term, even on a single voter, because the commit
 * index may be stale until then (Paper §8).
 */
export function takeRead(raft: Raft, from: number, context: Uint8Array): void {
  const read: PendingRead = { from, context, index: raft.raftLog.committed };
  if (!raft.commitToCurrentTerm) raft.earlyReads.push(read);
  else serveRead(raft, read);
}

/** Serves the reads that waited for the first commit of the term. */
export function releaseEarlyReads(raft: Raft): void {
  if (raft.earlyReads.length === 0 || !raft.commitToCurrentTerm) return;
  for (const { from, context } of raft.earlyReads.splice(0)) takeRead(raft, from, context);
}

function serveRead(raft: Raft, read: PendingRead): void {
  if (raft.config.readOnlyOption === 'lease-based' && raft.inLease) {
    answerRead(raft, read);
    return;
  }
  raft.readOnly.add(read);
  raft.readOnly.recvAck(raft.id, raft.readOnly.lastContext());
  // A single voter needs no confirmation, even in a joint configuration.
  if (raft.tracker.conf.voters.ids().length === 1) releaseReads(raft);
  if (raft.readOnly.pendingCount > 0) bcastHeartbeat(raft);
}

/** Counts a heartbeat response as a confirmation of all reads up to the one in its context. */
export function confirmReads(raft: Raft, from: number, context: Uint8Array): void {
  raft.readOnly.recvAck(from, context);
  releaseReads(raft);
}

/** Answers the reads that a quorum of the current configuration has confirmed. */
export function releaseReads(raft: Raft): void {
  if (raft.readOnly.pendingCount === 0) return;
  for (const read of raft.readOnly.release(raft.tracker.conf.voters)) answerRead(raft, read);
}

function answerRead(raft: Raft, read: PendingRead): void {
  if (read.from === raft.id) {
    raft.readStates.push({ index: read.index, requestContext: read.context });
    return;
  }
  const message = newMessage(MessageType.READ_INDEX_RESP, read.from);
  message.index = read.index;
  message.entries = [newEntry(EntryType.NORMAL, read.context, EMPTY)];
  send(raft, message);
}
