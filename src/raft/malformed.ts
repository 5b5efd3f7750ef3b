import { type Entry, EntryType, type Message, MessageType } from '../gen/raft/v1/raft.js';
import { isReachable } from './changer.js';
import { decodeConfChange } from './conf-change.js';
import { isCount, isNodeId } from './counts.js';
import { RaftError } from './errors.js';
import { resultOf } from './guarded-changes.js';
import { checkAcknowledged, checkCommitted } from './lost-entries.js';
import type { Raft } from './raft.js';

const USE_CODEC = 'send messages with Message.encode and Message.decode, not as JSON';

function refuse(what: string): never {
  throw new RaftError('malformed-message', `malformed message: ${what}`);
}

/**
 * Validates a message from the network before it takes effect, so that a broken or hostile peer cannot corrupt the
 * node.
 * @throws RaftError of kind `malformed-message`
 * @throws LostEntriesError, CommitConflictError if the message reveals data loss
 */
export function checkMessage(raft: Readonly<Raft>, message: Message): void {
  checkFields(message);
  if (message.from === 0 || (message.from === raft.id && !isForwarded(message))) refuse(`sender ${message.from}`);
  if (message.to !== 0 && message.to !== raft.id) refuse(`it is for node ${message.to}`);
  if (message.msgType === MessageType.PROPOSE) {
    if (message.term !== 0) refuse('a proposal must not have a term');
    if (message.entries.length === 0) refuse('a proposal must have entries');
    for (const entry of message.entries) checkEntry(entry);
  } else if (message.msgType === MessageType.READ_INDEX) {
    if (message.term !== 0) refuse('a read must not have a term');
    checkReadContext(message);
  } else {
    if (message.term === 0) refuse('it has no term');
    if (!raft.termLimit.admit(message.term)) refuse(`term ${message.term}, this node is in term ${raft.term}`);
    if (message.term >= raft.term) checkContent(raft, message);
  }
}

/** Forwarded requests keep their sender, and may come back to it. */
function isForwarded({ msgType }: Message): boolean {
  return [MessageType.PROPOSE, MessageType.READ_INDEX, MessageType.TRANSFER_LEADER].includes(msgType);
}

function checkContent(raft: Readonly<Raft>, message: Message): void {
  const last = raft.raftLog.lastIndex();
  // If this node leads the term, the sender cannot.
  const isFromLeader = raft.role !== 'leader' || message.term > raft.term;
  switch (message.msgType) {
    case MessageType.APPEND:
      checkAppend(message);
      if (isFromLeader) checkCommitted(raft.raftLog, message);
      return;
    case MessageType.SNAPSHOT:
      checkSnapshot(message);
      return;
    case MessageType.TIMEOUT_NOW:
      if (isFromLeader) checkAcknowledged(raft.raftLog, { index: message.matched, term: message.matchedTerm });
      return;
    case MessageType.HEARTBEAT:
      if (isFromLeader) checkAcknowledged(raft.raftLog, { index: message.matched, term: message.matchedTerm });
      if (message.commit > last) refuse(`commit ${message.commit} is after the last entry, ${last}`);
      return;
    case MessageType.APPEND_RESPONSE:
      if (raft.role !== 'leader' || message.term !== raft.term) return;
      if (!message.reject && message.index > last) refuse(`acknowledges ${message.index}, the last entry is ${last}`);
      if (message.requestSnapshot > last)
        refuse(`wants a snapshot of ${message.requestSnapshot}, the last entry is ${last}`);
      return;
    case MessageType.REQUEST_VOTE:
    case MessageType.REQUEST_PRE_VOTE:
      // The terms are equal if the candidate started from a snapshot of a term in which it took no part.
      if (message.logTerm > message.term) refuse(`last term ${message.logTerm} in a campaign for ${message.term}`);
      return;
    case MessageType.READ_INDEX_RESP:
      checkReadContext(message);
      return;
    default:
  }
}

function checkFields(message: Message): void {
  const { msgType } = message;
  if (msgType === undefined) refuse(`it has no type: ${USE_CODEC}`);
  if (!Number.isInteger(msgType) || MessageType[msgType] === undefined) refuse(`type ${msgType}`);
  if (
    !isCount(message.to) ||
    !isCount(message.from) ||
    !isCount(message.term) ||
    !isCount(message.logTerm) ||
    !isCount(message.index) ||
    !isCount(message.commit) ||
    !isCount(message.rejectHint) ||
    !isCount(message.requestSnapshot) ||
    !isCount(message.commitTerm) ||
    !isCount(message.deprecatedPriority) ||
    !isCount(message.matched) ||
    !isCount(message.matchedTerm) ||
    !Number.isSafeInteger(message.priority)
  ) {
    refuse('a number is out of range');
  }
  if (!Array.isArray(message.entries)) refuse('entries is not a list');
  if (!(message.context instanceof Uint8Array)) refuse(`the context is not bytes: ${USE_CODEC}`);
  if (typeof message.reject !== 'boolean') refuse('reject is not a boolean');
}

function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

function checkEntry(entry: Entry): void {
  const hasBytes = isRecord(entry) && entry.data instanceof Uint8Array && entry.context instanceof Uint8Array;
  if (!hasBytes || !(entry.entryType === 0 || entry.entryType === 1 || entry.entryType === 2)) {
    refuse('an entry has a wrong shape');
  }
}

function checkReadContext(message: Message): void {
  const [only] = message.entries;
  if (only === undefined || message.entries.length !== 1) refuse('a read carries one entry');
  checkEntry(only);
}

/** Indexes must be contiguous. Terms must neither decrease nor exceed the sender's term. */
function checkAppend(message: Message): void {
  if ((message.logTerm === 0) !== (message.index === 0)) refuse(`term ${message.logTerm} at index ${message.index}`);
  let index = message.index;
  let term = message.logTerm;
  for (const entry of message.entries) {
    checkEntry(entry);
    if (entry.entryType !== EntryType.NORMAL) checkChange(entry);
    if (entry.index !== ++index) refuse(`entry ${entry.index} where ${index} should be`);
    if (!(entry.term >= term && entry.term > 0)) refuse(`term ${entry.term} after term ${term}`);
    term = entry.term;
  }
  if (!Number.isSafeInteger(index)) refuse('an index is out of range');
  if (!Number.isSafeInteger(term) || term > message.term)
    refuse(`an entry of term ${term} in a message of ${message.term}`);
}

/** A change must be readable and fit its base, or no node could apply it once it is committed. */
function checkChange(entry: Entry): void {
  const change = decodeConfChange(entry);
  try {
    if (change.base !== undefined) resultOf(change.base, change);
  } catch {
    refuse('a configuration change does not fit its base');
  }
}

function checkSnapshot(message: Message): void {
  const metadata = message.snapshot?.metadata;
  if (metadata === undefined || !isRecord(metadata)) refuse('a snapshot without metadata');
  if (!(message.snapshot?.data instanceof Uint8Array)) refuse('the data of the snapshot is not bytes');
  if (!isCount(metadata.index) || metadata.index === 0) refuse(`a snapshot of index ${metadata.index}`);
  if (!isCount(metadata.term) || metadata.term === 0 || metadata.term > message.term) {
    refuse(`a snapshot of term ${metadata.term} in a message of ${message.term}`);
  }
  const { confState } = metadata;
  if (confState === undefined || !isRecord(confState)) refuse('a snapshot without a configuration');
  const lists = [confState.voters, confState.learners, confState.votersOutgoing, confState.learnersNext];
  if (!lists.every((list) => Array.isArray(list) && list.every(isNodeId))) {
    refuse('a member of the snapshot has a wrong shape');
  }
  if (!isReachable(confState)) refuse('the configuration of the snapshot is not one that changes can lead to');
}
