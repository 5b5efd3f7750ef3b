/** Errors of the core. Names and wording follow raft-rs and etcd/raft, so that a reader of either knows them. */
export type RaftErrorKind =
  | 'config-invalid'
  | 'invalid-argument'
  | 'step-local-message'
  | 'step-peer-not-found'
  | 'proposal-dropped'
  | 'request-snapshot-dropped'
  | 'conf-change'
  | 'malformed-message'
  | 'lost-entries'
  | 'commit-conflict'
  | 'compacted'
  | 'unavailable'
  | 'log-temporarily-unavailable'
  | 'snapshot-out-of-date'
  | 'snapshot-temporarily-unavailable'
  | 'fatal';

/** The base class of the core's errors. The node is unchanged unless the error is fatal. */
export class RaftError extends Error {
  override readonly name: string = 'RaftError';
  readonly kind: RaftErrorKind;

  constructor(kind: RaftErrorKind, message: string) {
    super(message);
    this.kind = kind;
  }
}

/** A proposal was dropped: no leader, a transfer in progress, forwarding disabled, or too many uncommitted bytes. */
export class ProposalDroppedError extends RaftError {
  override readonly name = 'ProposalDroppedError';
  /** @param reason for humans; `message` is the same as in etcd/raft */
  constructor(readonly reason: string) {
    super('proposal-dropped', 'raft proposal dropped');
  }
}

/**
 * This node has lost entries that it acknowledged: its disk lost writes or was replaced by an older copy. It must stop
 * permanently, because its votes may be lost too.
 */
export class LostEntriesError extends RaftError {
  override readonly name = 'LostEntriesError';

  /** Index of the first entry that is lost, and of the last one that was acknowledged. */
  constructor(
    readonly first: number,
    readonly last: number,
  ) {
    super('lost-entries', `entries ${first} to ${last} were acknowledged by this node and are lost`);
  }
}

/** The leader's log conflicts with an entry committed here, as voters lost data. This node must stop permanently. */
export class CommitConflictError extends RaftError {
  override readonly name = 'CommitConflictError';

  constructor(readonly index: number) {
    super('commit-conflict', `the leader has another entry ${index} than the one that is committed here`);
  }
}

/** A separate function, because inline V8 formats the numbers even if nothing is thrown. */
export function leavesGap(index: number, last: number): FatalRaftError {
  return new FatalRaftError(`entry ${index} leaves a gap after ${last}`);
}

/** The entry was compacted away. */
export class CompactedError extends RaftError {
  override readonly name = 'CompactedError';
  constructor() {
    super('compacted', 'requested index is unavailable due to compaction');
  }
}

/** The entry is not in the log. */
export class UnavailableError extends RaftError {
  override readonly name = 'UnavailableError';
  constructor() {
    super('unavailable', 'requested entry at index is unavailable');
  }
}

/** The entries are being fetched; `RawNode.onEntriesFetched` will be called. */
export class LogTemporarilyUnavailableError extends RaftError {
  override readonly name = 'LogTemporarilyUnavailableError';
  constructor() {
    super('log-temporarily-unavailable', 'log is temporarily unavailable');
  }
}

/** The snapshot is older than the one in storage. */
export class SnapshotOutOfDateError extends RaftError {
  override readonly name = 'SnapshotOutOfDateError';
  constructor() {
    super('snapshot-out-of-date', 'requested index is older than the existing snapshot');
  }
}

/** No snapshot is available right now. */
export class SnapshotTemporarilyUnavailableError extends RaftError {
  override readonly name = 'SnapshotTemporarilyUnavailableError';
  constructor() {
    super('snapshot-temporarily-unavailable', 'snapshot is temporarily unavailable');
  }
}

/** Misuse of the core or corrupt storage: the node must be stopped. */
export class FatalRaftError extends RaftError {
  override readonly name = 'FatalRaftError';
  constructor(message: string) {
    super('fatal', message);
  }
}
