/**
 * The consensus core: Raft as a state machine that takes one input and returns the work to be done.
 *
 * ```
 *        tick, step(message), propose, readIndex, transferLeader, applyConfChange, …
 *                                      │
 *                                 ┌────▼─────┐   reads    ┌─────────┐
 *                                 │ RawNode  │───────────►│ Storage │ stable log, read-only to the core
 *                                 └────┬─────┘            └────▲────┘
 *                                      │ Ready                 │
 *                                      ▼                       │
 *             messages · entries, hard state, snapshot ────────┘ written by the application
 *             · committed entries · read states
 * ```
 *
 * `docs/library/tutorial.md` builds a cluster step by step, and `docs/examples/` has complete programs.
 * `docs/library/raft-core.md` lists the differences from the paper, raft-rs and etcd/raft.
 *
 * Start reading at `raw-node.ts`, the public interface. `raft.ts` holds the state. `step.ts` handles terms and ticks,
 * then calls `election.ts`, `follower.ts` or `leader.ts`. `ready.ts` collects the output. `raft-log.ts` is the log.
 *
 * The core does no I/O and has no clock or global randomness. It visits peers in ascending id, so the same inputs give
 * the same outputs. Names are those of raft-rs, in camelCase. The message flow is that of etcd/raft: a node's own vote
 * and acknowledgement count only once they are durable.
 * @module
 */
export { type LogFields, type Logger, silentLogger } from '../base/logger.js';
export { majority } from '../base/majority.js';
export { type Random, seededRandom } from '../base/random.js';
export {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  EntryType,
  HardState,
  Message,
  MessageType,
  Snapshot,
  SnapshotMetadata,
} from '../gen/raft/v1/raft.js';
export { type ChangedConfiguration, Changer } from './changer.js';
export {
  confStateEqual,
  decodeConfChange,
  encodeConfChange,
  enterJoint,
  intoV2,
  isRollback,
  leaveJoint,
  newConfChangeSingle,
  parseConfChange,
  stringifyConfChange,
} from './conf-change.js';
export { type Config, defaultConfig, type RawNodeOptions, type ReadOnlyOption, validateConfig } from './config.js';
export { INVALID_ID, INVALID_INDEX, NO_LIMIT } from './counts.js';
export {
  CommitConflictError,
  CompactedError,
  FatalRaftError,
  LogTemporarilyUnavailableError,
  LostEntriesError,
  ProposalDroppedError,
  RaftError,
  type RaftErrorKind,
  SnapshotOutOfDateError,
  SnapshotTemporarilyUnavailableError,
  UnavailableError,
} from './errors.js';
export type { Knobs } from './knobs.js';
export { MemStorage } from './mem-storage.js';
export type { MembershipTarget, Peer } from './membership.js';
export {
  CAMPAIGN_TRANSFER,
  EMPTY,
  emptyConfState,
  entriesSize,
  entrySize,
  isConfChangeEntry,
  isLocalMessage,
  isResponseMessage,
  limitSize,
  newEntry,
  newMessage,
  snapshotIndex,
  snapshotTerm,
  voteResponseType,
} from './messages.js';
export type { AckedIndexer, GroupAckedIndexer, GroupCommittedIndex, VoteResult, Votes } from './quorum.js';
export { JointConfig, MajorityConfig } from './quorum.js';
export type { HandedOut, Raft, SoftState, StateRole } from './raft.js';
export type { ConflictPoint, EntryId, RaftLog } from './raft-log.js';
export { type ProposedEntry, RawNode } from './raw-node.js';
export type { ReadState } from './read-only.js';
export type { LightReady, Ready } from './ready.js';
export { type BasicStatus, type ProgressStatus, type Status, statusJson } from './status.js';
export { canAsync, type GetEntriesContext, type RaftState, type Storage, type StorageWrite } from './storage.js';
export {
  type TraceConfAction,
  type TraceConfChange,
  type TraceEvent,
  type TraceEventName,
  type TraceMessage,
  type Tracer,
  traceLine,
} from './trace.js';
export { Configuration } from './tracker/configuration.js';
export { Inflights } from './tracker/inflights.js';
export { Progress, type ProgressState } from './tracker/progress.js';
export { type MapChange, ProgressTracker, type VoteTally } from './tracker/progress-tracker.js';
export type { Unstable } from './unstable.js';
