import { type ConfChangeV2, type Entry, EntryType, MessageType } from '../gen/raft/v1/raft.js';
import { Changer } from './changer.js';
import { decodeConfChange, isRollback, leaveJoint } from './conf-change.js';
import { INVALID_ID } from './counts.js';
import { ProposalDroppedError, RaftError } from './errors.js';
import { withBase } from './guarded-changes.js';
import { EMPTY, isConfChangeEntry, newEntry, newMessage, payloadSize } from './messages.js';
import { forward, type Raft, send } from './raft.js';
import { bcastAppend, sendAppendAggressively } from './replication.js';
import { traceChangeConf, traceReplicate } from './trace.js';

/**
 * Appends proposals on a leader, or forwards them on a follower. Takes ownership of the entries.
 * @throws ProposalDroppedError
 */
export function propose(raft: Raft, entries: Entry[]): void {
  if (raft.role === 'leader') proposeAsLeader(raft, entries);
  else if (raft.role === 'follower') forwardProposal(raft, entries, raft.id);
  else throw new ProposalDroppedError('an election is under way');
}

/** Forwards the proposals of node `from` to the leader. @throws ProposalDroppedError */
export function forwardProposal(raft: Raft, entries: Entry[], from: number): void {
  if (raft.leaderId === INVALID_ID) throw new ProposalDroppedError('there is no leader');
  if (raft.config.disableProposalForwarding) throw new ProposalDroppedError('this node is not the leader');
  forward(raft, MessageType.PROPOSE, from, entries);
}

function proposeAsLeader(raft: Raft, entries: Entry[]): void {
  if (raft.tracker.get(raft.id) === undefined) throw new ProposalDroppedError('the leader was removed');
  if (raft.leadTransferee !== INVALID_ID) throw new ProposalDroppedError('a transfer of leadership is under way');
  // Without the bases, so that the empty entry that leaves a joint configuration always fits.
  let bytes = payloadSize(entries);
  let { pendingConfIndex } = raft;
  const changes: ConfChangeV2[] = [];
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    if (!isConfChangeEntry(entry)) continue;
    const change = readConfChange(entry);
    const refusal = refuseConfChange(raft, change, pendingConfIndex);
    if (refusal === undefined || raft.config.disableConfChangeValidation) {
      pendingConfIndex = raft.raftLog.lastIndex() + i + 1;
      changes.push(change);
      const isGuarded = raft.config.guardConfChanges && !raft.config.disableConfChangeValidation;
      const base = isGuarded ? raft.tracker.toConfState() : undefined;
      if (base !== change.base) entry.data = withBase(entry, base);
    } else {
      raft.config.logger.info('ignores a configuration change', { refusal });
      bytes -= entry.data.length;
      entries[i] = newEntry(EntryType.NORMAL, EMPTY, EMPTY);
    }
  }
  if (!fitsQuota(raft, bytes)) throw new ProposalDroppedError('too much is uncommitted');
  raft.pendingConfIndex = pendingConfIndex;
  for (const change of changes) traceChangeConf(raft, change);
  appendEntries(raft, entries);
  bcastAppend(raft);
  if (entries.length === 1) return;
  // A batch may need several appends. In etcd and raft-rs, the later ones wait a round trip for an acknowledgement.
  for (const [id, progress] of raft.tracker.progress) {
    if (id !== raft.id && progress.state === 'replicate') sendAppendAggressively(raft, id, progress);
  }
}

function readConfChange(entry: Entry): ConfChangeV2 {
  try {
    return decodeConfChange(entry);
  } catch {
    throw new ProposalDroppedError('the configuration change cannot be read');
  }
}

/** Why this leader would refuse the change now; undefined if it would accept it. */
export function refuseConfChange(raft: Raft, change: ConfChangeV2, pendingConfIndex: number): string | undefined {
  const { applied } = raft.raftLog;
  if (pendingConfIndex > applied) {
    return `possible unapplied conf change at index ${pendingConfIndex} (applied to ${applied})`;
  }
  const empty = change.changes.length === 0;
  const leaves = leaveJoint(change) || (isRollback(change) && empty);
  if (raft.tracker.conf.isJoint()) return leaves ? undefined : 'must transition out of joint config first';
  if (isRollback(change)) return 'not in joint state; refusing rollback';
  if (empty) return 'not in joint state; refusing empty conf change';
  return raft.config.guardConfChanges ? whyInapplicable(raft, change) : undefined;
}

/** The error that every node would get from `applyConfChange`, if any. */
function whyInapplicable(raft: Raft, change: ConfChangeV2): string | undefined {
  try {
    new Changer(raft.tracker).apply(change);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof RaftError) return thrown.message;
    throw thrown;
  }
}

/** A proposal always fits if it has no data, or if nothing else is uncommitted. */
function fitsQuota(raft: Raft, bytes: number): boolean {
  return bytes === 0 || raft.uncommittedSize === 0 || raft.uncommittedSize + bytes <= raft.config.maxUncommittedSize;
}

/** Appends entries to the leader's log. Its own copy counts towards a commit only once it is durable. */
export function appendEntries(raft: Raft, entries: Entry[]): void {
  const { raftLog } = raft;
  let index = raftLog.lastIndex();
  for (const entry of entries) {
    entry.term = raft.term;
    entry.index = ++index;
    raft.uncommittedSize += entry.data.length;
  }
  traceReplicate(raft, entries);
  raftLog.append(entries);
  const acknowledgement = newMessage(MessageType.APPEND_RESPONSE, raft.id);
  acknowledgement.index = index;
  send(raft, acknowledgement);
}
