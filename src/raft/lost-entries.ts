import type { Message } from '../gen/raft/v1/raft.js';
import { CommitConflictError, LostEntriesError } from './errors.js';
import type { Raft } from './raft.js';
import type { EntryId, RaftLog } from './raft-log.js';
import { isTermNear } from './terms.js';

/**
 * Checks that the log still has an entry that this node has acknowledged. On a healthy node, an entry that is committed
 * or counted by the current leader is never replaced. So the check is safe for late or repeated messages.
 * @param acknowledged if its term is 0, only the index is compared
 * @throws LostEntriesError, CommitConflictError
 */
export function checkAcknowledged(raftLog: RaftLog, acknowledged: EntryId): void {
  const { index, term } = acknowledged;
  const last = raftLog.lastIndex();
  if (index > last) throw new LostEntriesError(last + 1, index);
  if (!differs(raftLog, acknowledged) || term === 0) return;
  if (index <= raftLog.committed) throw new CommitConflictError(index);
  throw new LostEntriesError(raftLog.committed + 1, index);
}

/**
 * Checks that the leader has this node's committed entries. That fails only after data loss (Paper §5.4.3).
 * @throws CommitConflictError
 */
export function checkCommitted(raftLog: RaftLog, { index, logTerm, entries }: Message): void {
  const { committed } = raftLog;
  if (index > committed) return;
  if (differs(raftLog, { index, term: logTerm })) throw new CommitConflictError(index);
  for (const entry of entries) {
    if (entry.index > committed) return;
    if (differs(raftLog, entry)) throw new CommitConflictError(entry.index);
  }
}

/** Whether the log has a different entry at that index. False if it is compacted. */
function differs(raftLog: RaftLog, { index, term }: EntryId): boolean {
  const own = raftLog.term(index);
  return own !== undefined && own !== term;
}

/** See `RawNode.hearCommitted`. An entry with an implausible term is ignored. */
export function hearCommitted(raft: Raft, committed: EntryId): void {
  if (isTermNear(committed.term, raft.term) && reaches(committed, raft.committedElsewhere))
    raft.committedElsewhere = committed;
}

/** Whether a log that ends with `last` can contain every entry that peers have reported committed. */
export function hasAllCommitted(raft: Raft, last: EntryId): boolean {
  return reaches(last, raft.committedElsewhere);
}

/** Whether a log that ends with `last` is at least as up to date as one that ends with `other` (Paper §5.4.1). */
function reaches(last: EntryId, other: EntryId): boolean {
  return last.term > other.term || (last.term === other.term && last.index >= other.index);
}
