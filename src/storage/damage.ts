import { messageOf, RaftctlError } from '../base/errors.js';

/**
 * The way back for a node whose data cannot be trusted any more: its peers have what it has lost, and must not take it for what it was.
 * @param emptying how its directory is emptied
 */
function rebuildHint(emptying: string): string {
  return `its peers have what is lost here: raftctl member remove ID, ${emptying}, then start it with --id NEW and raftctl member add ADDRESS`;
}

export const REBUILD_HINT = rebuildHint('raftctl node reset on this directory');

/** Where nothing says any more whose directory it is, a reset could not take note of the id. */
export const NAMELESS_REBUILD_HINT = rebuildHint('move this directory away');

/** An entry that cannot be trusted: the node must neither serve it nor vote on it. */
export function damagedEntry(index: number, reason: string, cause?: unknown): RaftctlError {
  return new RaftctlError('E_CORRUPT', `entry ${index} of the log is damaged: ${reason}`, {
    cause,
    hint: REBUILD_HINT,
  });
}

export function damagedRecord(key: Uint8Array, reason: string): RaftctlError {
  const name = Buffer.from(key).toString('hex');
  return new RaftctlError('E_CORRUPT', `the record ${name} of the state is damaged: ${reason}`, { hint: REBUILD_HINT });
}

export function inconsistent(reason: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `the database contradicts itself: ${reason}`, { hint: REBUILD_HINT });
}

export function unreadable(thrown: unknown): RaftctlError {
  if (messageOf(thrown).includes('closed database')) return new RaftctlError('E_STOPPED', 'the store is closed');
  return new RaftctlError('E_CORRUPT', `the database cannot be read: ${messageOf(thrown)}`, {
    cause: thrown,
    hint: REBUILD_HINT,
  });
}

/** What is said of a snapshot file that cannot be trusted. */
export function damagedSnapshot(reason: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `the snapshot file is damaged: ${reason}`);
}
