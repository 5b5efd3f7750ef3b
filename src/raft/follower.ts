import { type Message, MessageType, type Snapshot } from '../gen/raft/v1/raft.js';
import { restore } from './changer.js';
import { configuredIds } from './conf-change.js';
import { INVALID_ID, INVALID_INDEX, isNodeId } from './counts.js';
import { startCampaign } from './election.js';
import { RaftError } from './errors.js';
import { AwaitedChanges } from './guarded-changes.js';
import { emptyConfState, newMessage, snapshotIndex, snapshotTerm } from './messages.js';
import { forwardProposal } from './proposals.js';
import { forward, type Raft, send } from './raft.js';
import { traceApplyConfChange } from './trace.js';

/** Handles a message on a follower. */
export function stepFollower(raft: Raft, message: Message): void {
  switch (message.msgType) {
    case MessageType.APPEND:
      hearLeader(raft, message.from);
      handleAppend(raft, message);
      return;
    case MessageType.HEARTBEAT:
      hearLeader(raft, message.from);
      handleHeartbeat(raft, message);
      return;
    case MessageType.SNAPSHOT:
      hearLeader(raft, message.from);
      handleSnapshot(raft, message);
      return;
    case MessageType.TIMEOUT_NOW:
      startCampaign(raft, 'transfer');
      return;
    case MessageType.PROPOSE:
      forwardProposal(raft, message.entries, message.from);
      return;
    case MessageType.TRANSFER_LEADER:
      forwardTransfer(raft, message.from);
      return;
    case MessageType.READ_INDEX:
      if (raft.leaderId !== INVALID_ID) forward(raft, MessageType.READ_INDEX, message.from, message.entries);
      return;
    case MessageType.READ_INDEX_RESP:
      handleReadIndexResponse(raft, message);
      return;
    default:
  }
}

function hearLeader(raft: Raft, leaderId: number): void {
  raft.electionElapsed = 0;
  raft.leaderId = leaderId;
}

/** Appends the leader's entries, or rejects them with a hint at the last common index (Paper §5.3). */
function handleAppend(raft: Raft, message: Message): void {
  if (waitsForSnapshot(raft)) {
    sendRequestSnapshot(raft);
    return;
  }
  const { raftLog } = raft;
  const response = newMessage(MessageType.APPEND_RESPONSE, message.from);
  if (message.index < raftLog.committed) {
    response.index = raftLog.committed;
  } else if (raftLog.maybeAppend(message.index, message.logTerm, message.commit, message.entries)) {
    response.index = message.index + message.entries.length;
    if (raft.pendingRequestSnapshot !== INVALID_INDEX) raft.pendingRequestSnapshot = raftLog.lastIndex();
  } else {
    const hint = raftLog.findConflictByTerm(Math.min(message.index, raftLog.lastIndex()), message.logTerm);
    response.index = message.index;
    response.reject = true;
    response.rejectHint = hint.index;
    response.logTerm = hint.term ?? 0;
  }
  respond(raft, response);
}

/** Adopts the commit index and echoes the context, which confirms the leader's reads. */
function handleHeartbeat(raft: Raft, message: Message): void {
  raft.raftLog.commitTo(message.commit);
  if (waitsForSnapshot(raft)) {
    sendRequestSnapshot(raft);
    return;
  }
  const response = newMessage(MessageType.HEARTBEAT_RESPONSE, message.from);
  response.context = message.context;
  respond(raft, response);
}

function respond(raft: Raft, response: Message): void {
  if (raft.config.piggybackCommit) response.commit = raft.raftLog.committed;
  send(raft, response);
}

/** Forwards a transfer request to the leader, if there is one. `from` names the transferee. */
export function forwardTransfer(raft: Raft, transferee: number): void {
  if (raft.leaderId === INVALID_ID || !isNodeId(transferee)) return;
  forward(raft, MessageType.TRANSFER_LEADER, transferee, []);
}

function handleReadIndexResponse(raft: Raft, message: Message): void {
  const token = message.entries[0]?.data;
  const requestContext = token === undefined ? undefined : raft.forwardedReads.take(token);
  if (requestContext === undefined) return;
  raft.readStates.push({ index: message.index, requestContext });
  if (raft.config.piggybackCommit) raft.raftLog.maybeCommit(message.index, message.term);
}

/** etcd `ForgetLeader`. Lease-based reads rely on followers not voting during the lease, so they forbid it. */
export function forgetLeader(raft: Raft): void {
  if (raft.role !== 'follower') return;
  if (raft.config.readOnlyOption === 'lease-based') {
    raft.config.logger.error('ignores forgetLeader, as reads are lease-based', { id: raft.id });
    return;
  }
  raft.leaderId = INVALID_ID;
}

/** Handles the leader's snapshot and acknowledges the resulting index. */
function handleSnapshot(raft: Raft, message: Message): void {
  const taken = message.snapshot !== undefined && installSnapshot(raft, message.snapshot);
  const response = newMessage(MessageType.APPEND_RESPONSE, message.from);
  response.index = taken ? raft.raftLog.lastIndex() : raft.raftLog.committed;
  respond(raft, response);
}

/**
 * Replaces log and configuration with a snapshot, unless it is stale, omits this member, or ends at a known entry.
 *
 * Unlike in etcd/raft and raft-rs, a node that is not a member yet accepts a snapshot that omits it. The change that
 * adds it comes later in the log, so it would otherwise have to wait for a newer snapshot. With
 * `guardConfChanges` every node does, because a new node may have been started with itself among the members.
 * @returns whether the application must install it
 */
function installSnapshot(raft: Raft, snapshot: Snapshot): boolean {
  const { raftLog } = raft;
  const index = snapshotIndex(snapshot);
  // A late snapshot from before the request must not remove entries that were acknowledged since.
  const requested = raft.pendingRequestSnapshot !== INVALID_INDEX && index >= raft.pendingRequestSnapshot;
  if (index < raftLog.committed || (index === raftLog.committed && !requested)) return false;
  const confState = snapshot.metadata?.confState ?? emptyConfState();
  const mayJoinLater =
    raft.tracker.get(raft.id) === undefined || (raft.config.guardConfChanges && confState.voters.length > 0);
  if (!configuredIds(confState).has(raft.id) && !mayJoinLater) {
    raft.config.logger.warn('ignores a snapshot of a configuration that it is not in', { id: raft.id, index });
    return false;
  }
  if (!requested && raftLog.matchTerm(index, snapshotTerm(snapshot))) {
    raftLog.commitTo(index);
    return false;
  }
  raftLog.restore(snapshot);
  if (raft.config.guardConfChanges) raft.awaitedChanges = new AwaitedChanges(true);
  traceApplyConfChange(raft, confState.voters);
  restore(raft.tracker, raftLog.lastIndex() + 1, confState);
  raft.tracker.get(raft.id)?.maybeUpdate(raftLog.lastIndex());
  raft.pendingRequestSnapshot = INVALID_INDEX;
  raft.config.logger.info('installs a snapshot', { id: raft.id, index, term: snapshotTerm(snapshot) });
  return true;
}

/** Requests a snapshot (raft-rs). The request is repeated in response to the leader until one arrives. */
export function requestSnapshot(raft: Raft): void {
  const refusal = snapshotRequestRefusal(raft);
  if (refusal !== undefined) {
    raft.config.logger.info('drops a request for a snapshot', { refusal });
    throw new RaftError('request-snapshot-dropped', 'raft: request snapshot dropped');
  }
  raft.pendingRequestSnapshot = raft.raftLog.lastIndex();
  sendRequestSnapshot(raft);
}

function snapshotRequestRefusal(raft: Raft): string | undefined {
  if (raft.role === 'leader') return 'this node is the leader';
  if (raft.leaderId === INVALID_ID) return 'there is no leader';
  if (raft.raftLog.hasPendingSnapshot()) return 'a snapshot is being installed';
  if (raft.pendingRequestSnapshot !== INVALID_INDEX) return 'a snapshot is already requested';
  return raft.raftLog.lastTerm() === raft.term ? undefined : 'the log has no entry of this term yet';
}

/**
 * Whether this node accepts nothing but the requested snapshot. From a new leader it first accepts an entry of the new
 * term. The group may need this node to commit that entry before the snapshot can be taken.
 */
function waitsForSnapshot(raft: Raft): boolean {
  return raft.pendingRequestSnapshot !== INVALID_INDEX && raft.raftLog.lastTerm() === raft.term;
}

/** The request has the form of a rejected append. */
function sendRequestSnapshot(raft: Raft): void {
  const { raftLog } = raft;
  const message = newMessage(MessageType.APPEND_RESPONSE, raft.leaderId);
  message.index = raftLog.committed;
  message.reject = true;
  message.rejectHint = raftLog.lastIndex();
  message.logTerm = raftLog.lastTerm();
  message.requestSnapshot = raft.pendingRequestSnapshot;
  send(raft, message);
}
