import { ConfChangeType, type ConfChangeV2, type Entry, type Message, MessageType } from '../gen/raft/v1/raft.js';
import { isConfChangeEntry, snapshotIndex } from './messages.js';
import type { RaftLog } from './raft-log.js';
import type { ProgressTracker } from './tracker/progress-tracker.js';

/**
 * The events of etcd/raft's state trace, for validation against its TLA+ specification, which has no pre-vote. A
 * message is traced when its sender queues it, and before its receiver handles it.
 */
export type TraceEventName =
  | 'InitState'
  | 'BecomeCandidate'
  | 'BecomeFollower'
  | 'BecomeLeader'
  | 'Commit'
  | 'Replicate'
  | 'ChangeConf'
  | 'ApplyConfChange'
  | 'Ready'
  | 'SendAppendEntriesRequest'
  | 'ReceiveAppendEntriesRequest'
  | 'SendAppendEntriesResponse'
  | 'ReceiveAppendEntriesResponse'
  | 'SendRequestVoteRequest'
  | 'ReceiveRequestVoteRequest'
  | 'SendRequestVoteResponse'
  | 'ReceiveRequestVoteResponse'
  | 'SendSnapshot'
  | 'ReceiveSnapshot';

/** A message as the trace shows it. Ids are strings; node 0 is `"0"`. */
export interface TraceMessage {
  /** etcd/raft's name of its type: `MsgApp`, `MsgVoteResp`, … */
  readonly type: string;
  readonly term: number;
  readonly from: string;
  readonly to: string;
  /** The number of entries. For a snapshot, its index. */
  readonly entries: number;
  /** Term and index before the entries; 0 for a snapshot. */
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  /** Unused: always `"0"`. */
  readonly vote: string;
  readonly reject: boolean;
  readonly rejectHint: number;
}

/** A proposed change (`changes`), or the incoming voters after an applied change (`newconf`). */
export interface TraceConfChange {
  readonly changes?: readonly { readonly nid: string; readonly action: TraceConfAction }[];
  readonly newconf?: readonly string[];
}

/** The effect of a change on one member. */
export type TraceConfAction = 'AddNewServer' | 'RemoveServer' | 'AddLearner';

/** One event, with a JSON copy of the node's state at that moment. */
export interface TraceEvent {
  readonly name: TraceEventName;
  /** Id of the node. */
  readonly nid: string;
  readonly state: { readonly term: number; readonly vote: string; readonly commit: number };
  readonly role: 'StateFollower' | 'StateCandidate' | 'StateLeader' | 'StatePreCandidate';
  /** Index of the last entry. */
  readonly log: number;
  readonly applied: number;
  /** Incoming and outgoing voters. */
  readonly conf: readonly [incoming: readonly string[], outgoing: readonly string[]];
  readonly msg?: TraceMessage;
  readonly prop?: {
    readonly cc?: TraceConfChange;
    /** For an append: the sender's own match and next index. */
    readonly match?: number;
    readonly next?: number;
  };
}

/** Receives a node's events in order. It must not throw or call the node. */
export type Tracer = (event: TraceEvent) => void;

/** Formats an event as NDJSON for etcd/raft's trace validation, which treats a sent snapshot as an append. */
export function traceLine(event: TraceEvent): string {
  const name = event.name === 'SendSnapshot' ? 'SendAppendEntriesRequest' : event.name;
  return `${JSON.stringify({ tag: 'trace', event: { ...event, name } })}\n`;
}

/** The part of a node's state that the trace reads. */
interface TracedNode {
  readonly id: number;
  readonly term: number;
  readonly vote: number;
  readonly role: keyof typeof ROLE_NAMES;
  readonly raftLog: RaftLog;
  readonly tracker: ProgressTracker;
  readonly config: { readonly trace?: Tracer | undefined };
}

/** Traces an event that carries only the node's state. */
export function traceState(raft: TracedNode, name: TraceEventName): void {
  raft.config.trace?.(eventOf(raft, name));
}

/** Traces entries that the leader is about to append. Configuration changes have their own event. */
export function traceReplicate(raft: TracedNode, entries: readonly Entry[]): void {
  if (raft.config.trace === undefined) return;
  for (const entry of entries) if (!isConfChangeEntry(entry)) traceState(raft, 'Replicate');
}

/** Traces a configuration change that the leader has accepted. */
export function traceChangeConf(raft: TracedNode, change: ConfChangeV2): void {
  const changes = change.changes.flatMap(({ nodeId, changeType }) => {
    const action = ACTIONS[changeType];
    return action === undefined ? [] : [{ nid: String(nodeId), action }];
  });
  if (changes.length > 0) raft.config.trace?.({ ...eventOf(raft, 'ChangeConf'), prop: { cc: { changes } } });
}

/** Traces that a configuration with these incoming voters is about to take effect. */
export function traceApplyConfChange(raft: TracedNode, voters: readonly number[]): void {
  raft.config.trace?.({ ...eventOf(raft, 'ApplyConfChange'), prop: { cc: { newconf: voters.map(String) } } });
}

/** Traces a message that the node has queued, or is about to handle. */
export function traceMessage(raft: TracedNode, direction: 'Send' | 'Receive', message: Message): void {
  const { trace } = raft.config;
  if (trace === undefined) return;
  const traced = TRACED_MESSAGES[message.msgType];
  if (traced === undefined) return;
  const event = { ...eventOf(raft, `${direction}${traced.what}`), msg: messageOf(message, traced.type) };
  const own = direction === 'Send' && message.msgType === MessageType.APPEND ? raft.tracker.get(raft.id) : undefined;
  trace(own === undefined ? event : { ...event, prop: { match: own.matched, next: own.nextIdx } });
}

function eventOf(raft: TracedNode, name: TraceEventName): TraceEvent {
  const { voters } = raft.tracker.conf;
  return {
    name,
    nid: String(raft.id),
    state: { term: raft.term, vote: String(raft.vote), commit: raft.raftLog.committed },
    role: ROLE_NAMES[raft.role],
    log: raft.raftLog.lastIndex(),
    applied: raft.raftLog.applied,
    conf: [voters.incoming.ids.map(String), voters.outgoing.ids.map(String)],
  };
}

function messageOf(message: Message, type: string): TraceMessage {
  const { snapshot } = message;
  return {
    type,
    term: message.term,
    from: String(message.from),
    to: String(message.to),
    entries: snapshot === undefined ? message.entries.length : snapshotIndex(snapshot),
    logTerm: message.logTerm,
    index: message.index,
    commit: message.commit,
    vote: '0',
    reject: message.reject,
    rejectHint: message.rejectHint,
  };
}

/** Names of the roles, as etcd/raft prints them. */
export const ROLE_NAMES = {
  follower: 'StateFollower',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
  'pre-candidate': 'StatePreCandidate',
} as const;

const ACTIONS: Readonly<Partial<Record<ConfChangeType, TraceConfAction>>> = {
  [ConfChangeType.ADD_NODE]: 'AddNewServer',
  [ConfChangeType.REMOVE_NODE]: 'RemoveServer',
  [ConfChangeType.ADD_LEARNER_NODE]: 'AddLearner',
};

/** The specification's names for messages. It treats a heartbeat as an append. */
type Traced = `${'AppendEntries' | 'RequestVote'}${'Request' | 'Response'}` | 'Snapshot';

const TRACED_MESSAGES: Readonly<Partial<Record<MessageType, { readonly what: Traced; readonly type: string }>>> = {
  [MessageType.APPEND]: { what: 'AppendEntriesRequest', type: 'MsgApp' },
  [MessageType.HEARTBEAT]: { what: 'AppendEntriesRequest', type: 'MsgHeartbeat' },
  [MessageType.SNAPSHOT]: { what: 'Snapshot', type: 'MsgSnap' },
  [MessageType.APPEND_RESPONSE]: { what: 'AppendEntriesResponse', type: 'MsgAppResp' },
  [MessageType.HEARTBEAT_RESPONSE]: { what: 'AppendEntriesResponse', type: 'MsgHeartbeatResp' },
  [MessageType.REQUEST_VOTE]: { what: 'RequestVoteRequest', type: 'MsgVote' },
  [MessageType.REQUEST_VOTE_RESPONSE]: { what: 'RequestVoteResponse', type: 'MsgVoteResp' },
};
