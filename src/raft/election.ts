import { assert } from '../base/assert.js';
import { EntryType, type Message, MessageType } from '../gen/raft/v1/raft.js';
import { maxElectionTick } from './config.js';
import { INVALID_ID, INVALID_INDEX } from './counts.js';
import { RaftError } from './errors.js';
import { hasAllCommitted } from './lost-entries.js';
import {
  CAMPAIGN_TRANSFER,
  EMPTY,
  isConfChangeEntry,
  isTransferCampaign,
  newEntry,
  newMessage,
  voteResponseType,
} from './messages.js';
import { appendEntries } from './proposals.js';
import { type Raft, send } from './raft.js';
import { sendAppendAggressively } from './replication.js';
import { traceState } from './trace.js';

/** `transfer`: the leader asked for the campaign, so it bypasses pre-vote, lease and priority. */
type CampaignType = 'pre-election' | 'election' | 'transfer';

/** A priority counts for the time of this many campaigns, because its node may be unable to reach a quorum. */
const OUTRANKING_CAMPAIGNS_MAX = 2;

/** Starts an ordinary campaign, with a pre-vote if that is enabled. */
export function hup(raft: Raft): void {
  startCampaign(raft, raft.config.preVote ? 'pre-election' : 'election');
}

/** Campaigns, unless this node is the leader, may not lead, or may have a stale configuration or log. */
export function startCampaign(raft: Raft, type: CampaignType): void {
  const { id, raftLog, config } = raft;
  if (raft.role === 'leader') return;
  if (!raft.promotable) {
    config.logger.warn('is unpromotable and can not campaign', { id });
  } else if (hasUnappliedConfChange(raft, 'transfer-leader')) {
    config.logger.warn('cannot campaign while a committed configuration change is not applied', { id });
    // A leader that leaves sends this request together with the commit of its removal. Dropping the request, as
    // etcd/raft and raft-rs do, would leave the group without a leader.
    raft.takesOverWhenApplied = type === 'transfer';
  } else if (!hasAllCommitted(raft, { index: raftLog.lastIndex(), term: raftLog.lastTerm() })) {
    config.logger.warn('cannot campaign without an entry that is committed', { id, ...raft.committedElsewhere });
  } else {
    campaign(raft, type);
  }
}

/** Whether a committed configuration change is unapplied. True if storage fails, as not campaigning is safe. */
function hasUnappliedConfChange(raft: Raft, kind: 'transfer-leader' | 'commit-by-vote'): boolean {
  const { raftLog } = raft;
  const low = Math.max(raftLog.applied + 1, raftLog.firstIndex());
  let found = false;
  try {
    raftLog.scan(low, raftLog.committed + 1, raft.maxCommittedSizePerReady, { kind }, (entries) => {
      found = entries.some(isConfChangeEntry);
      return !found;
    });
  } catch (thrown) {
    if (!(thrown instanceof RaftError)) throw thrown;
    raft.config.logger.error('cannot read the log to see whether it may campaign', { error: thrown.message });
    return true;
  }
  return found;
}

/** Requests votes from both halves. The node's own vote counts once it is durable. */
function campaign(raft: Raft, type: CampaignType): void {
  const preVote = type === 'pre-election';
  if (preVote) becomePreCandidate(raft);
  else becomeCandidate(raft);
  const request = preVote ? MessageType.REQUEST_PRE_VOTE : MessageType.REQUEST_VOTE;
  const term = preVote ? raft.term + 1 : raft.term;
  const { raftLog } = raft;
  for (const id of raft.tracker.conf.voters.ids()) {
    const message = newMessage(id === raft.id ? voteResponseType(request) : request, id);
    message.term = term;
    if (id !== raft.id) {
      message.index = raftLog.lastIndex();
      message.logTerm = raftLog.lastTerm();
      message.priority = raft.priority;
      if (type === 'transfer') message.context = CAMPAIGN_TRANSFER;
      attachCommit(raft, message);
    }
    send(raft, message);
  }
}

/**
 * Adds the commit index to a vote message, for lagging nodes without a leader (raft-rs). A non-voter always does: a
 * removed leader may be the only node that knows of its removal, and the others would wait for its vote forever.
 */
function attachCommit(raft: Raft, message: Message): void {
  if (!raft.config.piggybackCommit && raft.tracker.conf.voters.contains(raft.id)) return;
  message.commit = raft.raftLog.committed;
  message.commitTerm = raft.raftLog.term(message.commit) ?? 0;
}

/**
 * Answers a vote or pre-vote request in any role (Paper §5.2, §5.4.1). Learners vote too, because they may not know yet
 * that they were promoted. A pre-vote is not binding.
 */
export function handleVoteRequest(raft: Raft, message: Message): void {
  const response = newMessage(voteResponseType(message.msgType), message.from);
  const free = raft.vote === message.from || (raft.vote === INVALID_ID && raft.leaderId === INVALID_ID);
  const preVote = message.msgType === MessageType.REQUEST_PRE_VOTE;
  const canVote = free || (preVote && message.term > raft.term);
  const isUpToDate =
    raft.raftLog.isUpToDate(message.index, message.logTerm) &&
    hasAllCommitted(raft, { index: message.index, term: message.logTerm });
  const isRival = preVote && raft.config.settleRivals && hasJustBegun(raft);
  const withholds = canVote && isUpToDate && outranks(raft, message);
  if (withholds) raft.outrankingTicks ??= 0;
  if (canVote && isUpToDate && !withholds && !(isRival && winsTie(raft, message))) {
    // For a pre-vote, this is the future term.
    response.term = message.term;
    if (!preVote) attachLastEntry(raft, response);
    send(raft, response);
    if (!preVote) {
      raft.electionElapsed = 0;
      raft.vote = message.from;
    } else if (isRival) {
      becomeFollower(raft, raft.term, INVALID_ID);
    }
    return;
  }
  response.term = raft.term;
  response.reject = true;
  attachCommit(raft, response);
  // Before the first election there is no term that a rejection could carry.
  if (response.term > 0) send(raft, response);
  commitByVote(raft, message);
  if (preVote && !isUpToDate && raft.config.settleRivals) hastenCampaign(raft);
}

/**
 * Lets a vote also serve as the response to an empty append. Like that response, it is sent only after the log is
 * durable. No leader of an earlier term can change the log after the vote.
 */
function attachLastEntry({ config, raftLog }: Raft, vote: Message): void {
  if (!config.piggybackMatch) return;
  vote.matched = raftLog.lastIndex();
  vote.matchedTerm = raftLog.lastTerm();
}

/** Records the entry that a vote acknowledges. If the candidate has it too, the logs match up to it (Paper §5.3). */
function recordMatch({ config, role, raftLog, tracker }: Raft, { from, reject, matched, matchedTerm }: Message): void {
  if (!config.piggybackMatch || role !== 'candidate' || reject) return;
  if (raftLog.matchTerm(matched, matchedTerm)) tracker.get(from)?.maybeUpdate(matched);
}

/** Whether this node has just requested pre-votes. An older campaign may be stuck and must not block others. */
function hasJustBegun({ role, electionElapsed }: Raft): boolean {
  return role === 'pre-candidate' && electionElapsed <= 1;
}

/** Between pre-candidates with equal logs and priorities, the higher id wins. */
function winsTie(raft: Raft, rival: Message): boolean {
  return hasEqualLog(raft, rival) && priorityOf(rival) === raft.priority && raft.id > rival.from;
}

function hasEqualLog({ raftLog }: Raft, request: Message): boolean {
  return request.index === raftLog.lastIndex() && request.logTerm === raftLog.lastTerm();
}

/** Lets the election timeout expire at the next tick, unless there is a leader or this node is a candidate. */
function hastenCampaign(raft: Raft): void {
  if (raft.role === 'leader' || raft.role === 'candidate' || heardFromLeader(raft)) return;
  raft.electionElapsed = Math.max(raft.electionElapsed, raft.randomizedElectionTimeout);
}

/** Whether a leader's lease, possibly from before a restart, forbids voting (Paper §6, Thesis §4.2.3). */
export function heardFromLeader({ checkQuorum, earlierLease, leaderId, electionElapsed, config }: Raft): boolean {
  if (!checkQuorum) return false;
  return earlierLease > 0 || (leaderId !== INVALID_ID && electionElapsed < config.electionTick);
}

/**
 * Whether this node withholds its vote because of its higher priority. The group must not stay without a leader, so a
 * priority counts only if this node could lead, only for a limited time, and never in a leadership transfer.
 */
function outranks(raft: Raft, request: Message): boolean {
  if (raft.priority <= priorityOf(request) || isTransferCampaign(request)) return false;
  const hasTimeLeft = (raft.outrankingTicks ?? 0) < OUTRANKING_CAMPAIGNS_MAX * maxElectionTick(raft.config);
  return hasTimeLeft && raft.promotable && hasEqualLog(raft, request);
}

function priorityOf(message: Message): number {
  return message.priority === 0 ? message.deprecatedPriority : message.priority;
}

/** Counts a vote, and ends the campaign if it is decided. */
export function handleVoteResponse(raft: Raft, message: Message): void {
  raft.tracker.recordVote(message.from, !message.reject);
  recordMatch(raft, message);
  const { result } = raft.tracker.tallyVotes();
  if (result === 'lost' || (result === 'won' && !raft.promotable)) {
    becomeFollower(raft, raft.term, INVALID_ID);
  } else if (result === 'won' && raft.role === 'pre-candidate') {
    campaign(raft, 'election');
  } else if (result === 'won') {
    becomeLeader(raft);
    sendFirstAppends(raft);
  }
  if (message.from !== raft.id) commitByVote(raft, message);
}

/** Sends each peer a probe, or a window of entries if its match index is known. */
function sendFirstAppends(raft: Raft): void {
  for (const [id, progress] of raft.tracker.progress) if (id !== raft.id) sendAppendAggressively(raft, id, progress);
}

/**
 * Adopts the commit index of a vote message if the entry there matches (raft-rs). If that commits a configuration
 * change, a candidate gives up, because its set of voters may be stale.
 */
function commitByVote(raft: Raft, message: Message): void {
  if (message.commit === 0 || message.commitTerm === 0 || raft.role === 'leader') return;
  const { raftLog } = raft;
  if (!raftLog.maybeCommit(message.commit, message.commitTerm) || raft.role === 'follower') return;
  if (hasUnappliedConfChange(raft, 'commit-by-vote')) becomeFollower(raft, raft.term, INVALID_ID);
}

/** Follows `leaderId` (0: unknown) in `term`. A pending snapshot request is kept. */
export function becomeFollower(raft: Raft, term: number, leaderId: number): void {
  const { pendingRequestSnapshot } = raft;
  reset(raft, term);
  raft.role = 'follower';
  raft.leaderId = leaderId;
  raft.pendingRequestSnapshot = pendingRequestSnapshot;
  raft.raftLog.maxApplyUnpersistedLogLimit = 0;
  raft.config.logger.debug('became follower', { id: raft.id, term, leaderId });
  traceState(raft, 'BecomeFollower');
}

/** Changes neither term nor vote (Thesis §9.6). */
export function becomePreCandidate(raft: Raft): void {
  assert(raft.role !== 'leader', 'a leader does not campaign');
  raft.tracker.resetVotes();
  raft.role = 'pre-candidate';
  raft.leaderId = INVALID_ID;
  raft.config.logger.debug('became pre-candidate', { id: raft.id, term: raft.term });
}

/** Enters the next term and votes for itself (Paper §5.2). */
export function becomeCandidate(raft: Raft): void {
  assert(raft.role !== 'leader', 'a leader does not campaign');
  reset(raft, raft.term + 1);
  raft.role = 'candidate';
  raft.vote = raft.id;
  raft.config.logger.debug('became candidate', { id: raft.id, term: raft.term });
  traceState(raft, 'BecomeCandidate');
}

/** Starts with an empty entry: older entries commit only with one of the current term (Paper §5.4.2, §8). */
export function becomeLeader(raft: Raft): void {
  assert(raft.role !== 'follower', 'a follower must campaign first');
  const electedBy = raft.tracker.grantedBy();
  const matches = new Map(electedBy.map((id) => [id, raft.tracker.ackedIndex(id)]));
  reset(raft, raft.term);
  for (const [id, progress] of raft.tracker.progress) {
    // A peer whose vote has shown its match index needs no probe.
    if (id !== raft.id && progress.maybeUpdate(matches.get(id) ?? 0)) progress.becomeReplicate();
  }
  raft.electedBy = electedBy;
  raft.role = 'leader';
  raft.leaderId = raft.id;
  const own = raft.tracker.get(raft.id);
  assert(own !== undefined, 'a leader is a member');
  own.becomeReplicate();
  own.recentActive = true;
  const last = raft.raftLog.lastIndex();
  // Assume that the last entry is a configuration change, instead of searching the log for one.
  raft.pendingConfIndex = last;
  raft.uncommittedTail = last;
  raft.raftLog.maxApplyUnpersistedLogLimit = raft.config.maxApplyUnpersistedLogLimit;
  traceState(raft, 'BecomeLeader');
  appendEntries(raft, [newEntry(EntryType.NORMAL, EMPTY, EMPTY)]);
  raft.config.logger.info('became leader', { id: raft.id, term: raft.term });
}

/** Clears all state that belongs to a role or a term. */
function reset(raft: Raft, term: number): void {
  if (raft.term === 0) raft.termLimit.reset(term);
  if (raft.term !== term) {
    raft.term = term;
    raft.vote = INVALID_ID;
  }
  raft.leaderId = INVALID_ID;
  raft.electionElapsed = 0;
  raft.heartbeatElapsed = 0;
  raft.leaderTicks = 0;
  raft.awaitsDelayedPeers = false;
  raft.electedBy = [];
  raft.randomizedElectionTimeout = raft.drawElectionTimeout();
  raft.leadTransferee = INVALID_ID;
  raft.hasSentTimeoutNow = false;
  raft.takesOverWhenApplied = false;
  raft.pendingConfIndex = INVALID_INDEX;
  raft.pendingRequestSnapshot = INVALID_INDEX;
  raft.uncommittedSize = 0;
  raft.readOnly.drop();
  raft.forwardedReads.drop();
  raft.earlyReads = [];
  raft.tracker.resetVotes();
  const { raftLog } = raft;
  for (const [id, progress] of raft.tracker.progress) {
    progress.reset(raftLog.lastIndex() + 1);
    if (id === raft.id) {
      progress.matched = raftLog.persisted;
      progress.committedIndex = raftLog.committed;
    }
  }
}
