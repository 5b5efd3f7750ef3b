import { assert } from '../base/assert.js';
import {
  type ConfState,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  type Snapshot,
} from '../gen/raft/v1/raft.js';
import { NO_LIMIT } from './counts.js';

/** No bytes. Shared, so that an absent context costs nothing. */
export const EMPTY: Uint8Array = new Uint8Array(0);

/** The context of a vote request during a leadership transfer. It bypasses the leader's lease. */
export const CAMPAIGN_TRANSFER: Uint8Array = Uint8Array.from('CampaignTransfer', (letter) => letter.charCodeAt(0));

/** Whether a candidate asks for votes because the leader wants it to take over. */
export function isTransferCampaign({ context }: Message): boolean {
  return context.length === CAMPAIGN_TRANSFER.length && context.every((byte, i) => byte === CAMPAIGN_TRANSFER[i]);
}

/** A message with default values. The field order is the decoder's, so that V8 uses one hidden class for both. */
export function newMessage(msgType: MessageType, to: number): Message {
  return {
    msgType,
    to,
    from: 0,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: EMPTY,
    requestSnapshot: 0,
    deprecatedPriority: 0,
    commitTerm: 0,
    priority: 0,
    matched: 0,
    matchedTerm: 0,
  };
}

/** An entry without term and index. The leader assigns them. */
export function newEntry(entryType: EntryType, data: Uint8Array, context: Uint8Array): Entry {
  return { entryType, term: 0, index: 0, data, context };
}

/** A configuration without members. */
export function emptyConfState(): ConfState {
  return { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** Index of a snapshot; 0 for an empty snapshot. */
export function snapshotIndex(snapshot: Snapshot): number {
  return snapshot.metadata?.index ?? 0;
}

/** Term of the last entry that a snapshot covers. */
export function snapshotTerm(snapshot: Snapshot): number {
  return snapshot.metadata?.term ?? 0;
}

/** Whether an entry changes the configuration when it is applied. */
export function isConfChangeEntry(entry: Entry): boolean {
  return entry.entryType !== EntryType.NORMAL;
}

const LOCAL_MESSAGES = new Set([
  MessageType.HUP,
  MessageType.BEAT,
  MessageType.UNREACHABLE,
  MessageType.SNAP_STATUS,
  MessageType.CHECK_QUORUM,
  MessageType.FORGET_LEADER,
]);

const RESPONSES = new Set([
  MessageType.APPEND_RESPONSE,
  MessageType.REQUEST_VOTE_RESPONSE,
  MessageType.HEARTBEAT_RESPONSE,
  MessageType.UNREACHABLE,
  MessageType.READ_INDEX_RESP,
  MessageType.REQUEST_PRE_VOTE_RESPONSE,
]);

/** Whether messages of this type never come from another node. */
export function isLocalMessage(msgType: MessageType): boolean {
  return LOCAL_MESSAGES.has(msgType);
}

/** Whether this type is a response. Responses from non-members are refused. */
export function isResponseMessage(msgType: MessageType): boolean {
  return RESPONSES.has(msgType);
}

/** The response type of a vote or pre-vote request. Any other type fails an assertion. */
export function voteResponseType(request: MessageType): MessageType {
  if (request === MessageType.REQUEST_PRE_VOTE) return MessageType.REQUEST_PRE_VOTE_RESPONSE;
  assert(request === MessageType.REQUEST_VOTE, 'this is not a vote request');
  return MessageType.REQUEST_VOTE_RESPONSE;
}

/** Bytes of a protobuf varint. */
function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  if (value < 0x10000000) return 4;
  if (value < 2 ** 35) return 5;
  if (value < 2 ** 42) return 6;
  return value < 2 ** 49 ? 7 : 8;
}

function bytesFieldSize(length: number): number {
  return length === 0 ? 0 : 1 + varintSize(length) + length;
}

function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value);
}

/** Encoded bytes of an entry, without encoding it. */
export function entrySize(entry: Entry): number {
  return (
    numberFieldSize(entry.entryType) +
    numberFieldSize(entry.term) +
    numberFieldSize(entry.index) +
    bytesFieldSize(entry.data.length) +
    bytesFieldSize(entry.context.length)
  );
}

/** Encoded bytes of all entries. */
export function entriesSize(entries: readonly Entry[]): number {
  return entries.reduce((size, entry) => size + entrySize(entry), 0);
}

/** Bytes of the data alone, which is what quotas count. */
export function payloadSize(entries: readonly Entry[]): number {
  return entries.reduce((size, entry) => size + entry.data.length, 0);
}

/** The longest prefix within `maxBytes` encoded bytes, but at least one entry. Returns `entries` itself if all fit. */
export function limitSize(entries: Entry[], maxBytes: number): Entry[] {
  const end = pageEnd(entries, 0, entries.length, maxBytes);
  return end === entries.length ? entries : entries.slice(0, end);
}

/** The end of the longest prefix of `entries[from, to)` within `maxBytes`. The first entry always fits. */
export function pageEnd(entries: readonly Entry[], from: number, to: number, maxBytes: number): number {
  if (maxBytes >= NO_LIMIT) return to;
  let bytes = 0;
  for (let at = from; at < to; at++) {
    bytes += entrySize(entries[at] as Entry);
    if (bytes > maxBytes && at > from) return at;
  }
  return to;
}
