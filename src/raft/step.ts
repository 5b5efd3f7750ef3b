import { type Message, MessageType } from '../gen/raft/v1/raft.js';
import { INVALID_ID } from './counts.js';
import { becomeFollower, handleVoteRequest, handleVoteResponse, heardFromLeader, hup } from './election.js';
import { ProposalDroppedError } from './errors.js';
import { stepFollower } from './follower.js';
import { abortTransfer, checkQuorum, retrySnapshots, stepLeader } from './leader.js';
import { isTransferCampaign, newMessage } from './messages.js';
import { type Raft, send } from './raft.js';
import { bcastHeartbeat } from './replication.js';
import { traceMessage } from './trace.js';

/** Handles a validated or local message: first its term, then its content according to the role (Paper §5.1). */
export function step(raft: Raft, message: Message): void {
  traceMessage(raft, 'Receive', message);
  if (message.term > raft.term && !takeHigherTerm(raft, message)) return;
  if (message.term < raft.term && message.term !== 0) {
    answerLowerTerm(raft, message);
    return;
  }
  if (isVoteRequest(message)) handleVoteRequest(raft, message);
  else if (raft.role === 'follower') stepFollower(raft, message);
  else if (raft.role === 'leader') stepLeader(raft, message);
  else stepCandidate(raft, message);
}

function isVoteRequest({ msgType }: Message): boolean {
  return msgType === MessageType.REQUEST_VOTE || msgType === MessageType.REQUEST_PRE_VOTE;
}

function isFromLeader({ msgType }: Message): boolean {
  return msgType === MessageType.APPEND || msgType === MessageType.HEARTBEAT || msgType === MessageType.SNAPSHOT;
}

/** Handles a message on a candidate or pre-candidate. A leader of the same term ends the campaign (Paper §5.2). */
function stepCandidate(raft: Raft, message: Message): void {
  if (message.msgType === MessageType.PROPOSE) throw new ProposalDroppedError('an election is under way');
  const awaited = raft.role === 'candidate' ? MessageType.REQUEST_VOTE_RESPONSE : MessageType.REQUEST_PRE_VOTE_RESPONSE;
  if (message.msgType === awaited) {
    handleVoteResponse(raft, message);
  } else if (isFromLeader(message)) {
    becomeFollower(raft, message.term, message.from);
    stepFollower(raft, message);
  }
}

/** @returns false if the message must be ignored */
function takeHigherTerm(raft: Raft, message: Message): boolean {
  const { msgType } = message;
  if (isVoteRequest(message) && heardFromLeader(raft) && !isTransferCampaign(message)) return false;
  // Pre-vote requests and grants carry a future term, which no node has entered yet.
  if (msgType === MessageType.REQUEST_PRE_VOTE) return true;
  if (msgType === MessageType.REQUEST_PRE_VOTE_RESPONSE && !message.reject) return true;
  becomeFollower(raft, message.term, isFromLeader(message) ? message.from : INVALID_ID);
  return true;
}

/**
 * Tells a stale leader the current term if no election may depose it: with check-quorum or pre-vote, or if this node
 * cannot campaign. Also tells a stale pre-candidate, which would otherwise wait forever. Other stale messages are ignored.
 */
function answerLowerTerm(raft: Raft, message: Message): void {
  const { msgType } = message;
  if (msgType === MessageType.APPEND || msgType === MessageType.HEARTBEAT) {
    const mayDepose = raft.promotable && !raft.checkQuorum && !raft.config.preVote;
    if (!mayDepose) send(raft, newMessage(MessageType.APPEND_RESPONSE, message.from));
  } else if (msgType === MessageType.REQUEST_PRE_VOTE) {
    const response = newMessage(MessageType.REQUEST_PRE_VOTE_RESPONSE, message.from);
    response.term = raft.term;
    response.reject = true;
    send(raft, response);
  }
}

/** Advances the clock by one tick. @returns whether the node acted on it */
export function tick(raft: Raft): boolean {
  raft.awaitedChanges?.tick(raft.config.electionTick);
  if (raft.earlierLease > 0) raft.earlierLease--;
  if (raft.outrankingTicks !== undefined) {
    raft.outrankingTicks = raft.leaderId === INVALID_ID ? raft.outrankingTicks + 1 : undefined;
  }
  raft.termLimit.tick(raft.term, raft.leaderId !== INVALID_ID);
  return raft.role === 'leader' ? tickHeartbeat(raft) : tickElection(raft);
}

function tickElection(raft: Raft): boolean {
  raft.electionElapsed++;
  if (raft.electionElapsed < raft.randomizedElectionTimeout) return false;
  // Unlike in etcd/raft and raft-rs, a follower that cannot campaign also forgets a leader that may be dead.
  const losesLeader = raft.role === 'follower' && raft.leaderId !== INVALID_ID;
  if (losesLeader) raft.leaderId = INVALID_ID;
  if (!raft.promotable) return losesLeader;
  raft.electionElapsed = 0;
  hup(raft);
  return true;
}

function tickHeartbeat(raft: Raft): boolean {
  raft.leaderTicks++;
  raft.heartbeatElapsed++;
  raft.electionElapsed++;
  if (raft.electionElapsed >= raft.config.electionTick) {
    raft.electionElapsed = 0;
    retrySnapshots(raft);
    if (raft.checkQuorum) checkQuorum(raft);
    if (raft.role !== 'leader') return true;
  }
  // A transfer expires after one election timeout (Thesis §3.10).
  const gaveUp = raft.leaderTicks >= raft.transferEndsAt && abortTransfer(raft);
  if (raft.heartbeatElapsed < raft.config.heartbeatTick) return gaveUp;
  raft.heartbeatElapsed = 0;
  bcastHeartbeat(raft);
  return true;
}
