import type { ConfState, Entry, HardState, Snapshot } from '../gen/raft/v1/raft.js';
import { isReachable } from './changer.js';
import { decodeConfChange } from './conf-change.js';
import type { Config } from './config.js';
import { INVALID_ID, isCount } from './counts.js';
import { FatalRaftError } from './errors.js';
import { caughtUp } from './guarded-changes.js';
import { isConfChangeEntry, snapshotIndex } from './messages.js';
import type { RaftLog } from './raft-log.js';

const SCAN_PAGE_BYTES = 1024 * 1024;

/**
 * Reads the state that a node starts from, and sets the log's commit and applied indexes. A crash between two writes
 * leaves parts of different age. The older part is derived from the newer one if that is safe.
 * @throws FatalRaftError if it is not
 */
export function loadState(raftLog: RaftLog, config: Config) {
  const stored = raftLog.initialState();
  if (!isReachable(stored.confState)) {
    throw new FatalRaftError('the configuration in storage is not one that changes can lead to');
  }
  const { term, vote } = loadHardState(raftLog, stored.hardState);
  const snapshot = snapshotToRestore(raftLog, config.applied, stored.snapshot);
  loadApplied(raftLog, config, snapshot === undefined ? config.applied : snapshotIndex(snapshot));
  const confState = config.guardConfChanges ? loadChanges(raftLog, stored.confState) : stored.confState;
  return { term, vote, confState, snapshot };
}

function loadHardState(raftLog: RaftLog, { term, vote, commit }: HardState): Omit<HardState, 'commit'> {
  if (!isCount(term) || !isCount(vote) || !isCount(commit)) {
    throw new FatalRaftError(`the hard state in storage is invalid: term ${term}, vote ${vote}, commit ${commit}`);
  }
  const last = raftLog.lastIndex();
  if (commit > last) {
    throw new FatalRaftError(
      `hard state's commit ${commit} is out of [${raftLog.committed}, ${last}]: ` +
        'storage has lost entries, or the hard state was written before the snapshot and entries of its Ready',
    );
  }
  // Compacted entries are committed, even if the stored commit index is older.
  raftLog.commitTo(commit);
  // If the log has a newer term, the write was cut short, so no vote of that term was sent. Term 1 founds a group.
  const lastTerm = last === 0 ? 0 : raftLog.lastTerm();
  return lastTerm > Math.max(term, 1) ? { term: lastTerm, vote: INVALID_ID } : { term, vote };
}

/** The stored snapshot, if the application has no state, or one that the log cannot continue. */
function snapshotToRestore(raftLog: RaftLog, applied: number, snapshot: Snapshot | undefined): Snapshot | undefined {
  if (snapshot === undefined || snapshot.data.length === 0) return undefined;
  return applied === 0 || (applied < raftLog.applied && applied < snapshotIndex(snapshot)) ? snapshot : undefined;
}

function loadApplied(raftLog: RaftLog, config: Config, applied: number): void {
  const compacted = raftLog.applied;
  if (applied === 0) {
    if (compacted > 1)
      config.logger.warn('applied is not set: assumes that compacted entries are applied', { compacted });
    return;
  }
  if (applied < compacted) {
    throw new FatalRaftError(
      `the state is at entry ${applied}, but the log is compacted up to ${compacted}: ` +
        'restore the state from a snapshot that reaches the log, and pass its index as applied',
    );
  }
  raftLog.applied = applied;
  // If entries may be applied before they are persisted, the log may lack them, or hold others at these indexes.
  if (config.maxApplyUnpersistedLogLimit > 0) return;
  if (applied > raftLog.lastIndex()) {
    throw new FatalRaftError(
      `applied is ${applied}, but the log ends at ${raftLog.lastIndex()}: ` +
        'storage has lost entries or belongs to another state, or a Ready was applied before it was written',
    );
  }
  // Applied entries were committed, even if the commit index was not durable.
  raftLog.commitTo(applied);
}

/** Derives the commit index and the configuration from the changes in the log. */
function loadChanges(raftLog: RaftLog, stored: ConfState): ConfState {
  const changes: Entry[] = [];
  const context = { kind: 'empty', canAsync: false } as const;
  raftLog.scan(raftLog.firstIndex(), raftLog.lastIndex() + 1, SCAN_PAGE_BYTES, context, (page) => {
    for (const entry of page) if (isConfChangeEntry(entry) && decodeConfChange(entry).base) changes.push(entry);
    return true;
  });
  // Only `bootstrap` puts a change at index 1.
  if (changes[0]?.index === 1) raftLog.commitTo(1);
  // A leader accepts a change only after the previous one is committed. A node that is two changes behind must know
  // that, or it could be elected by a quorum that no longer overlaps the current one.
  raftLog.commitTo(changes.at(-2)?.index ?? 0);
  return caughtUp(
    stored,
    changes.filter(({ index }) => index <= raftLog.applied),
  );
}
