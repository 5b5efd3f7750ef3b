import { AssertionError } from '../base/assert.js';
import { type ErrorDetails, messageOf, RaftctlError } from '../base/errors.js';
import { DATA_FORMAT, DATA_FORMAT_MIN } from '../base/peer-facts.js';

/** How to rebuild a node from its peers. It needs a new id, because it has forgotten its votes. */
export function rebuildHint(emptying = 'raftctl node reset --data-dir DIR'): string {
  return `rebuild the node from its peers: raftctl member remove ID, ${emptying}, then start it with --id NEW and raftctl member add ADDRESS`;
}

/** E_CORRUPT for damaged data of this node, with the hint how to rebuild the node. */
export function damagedData(message: string, details: ErrorDetails = {}): RaftctlError {
  return new RaftctlError('E_CORRUPT', message, { hint: rebuildHint(), ...details });
}

/** A damaged log entry. The node must neither serve it nor vote on it. */
export function damagedEntry(index: number, reason: string, cause?: unknown): RaftctlError {
  return damagedData(`entry ${index} of the log is damaged: ${reason}`, { cause });
}

/** A damaged record of the meta table or of a keyspace. */
export function damagedRecord(table: string, key: Uint8Array, reason = 'its checksum does not match'): RaftctlError {
  return damagedData(`${recordName(table, key)} is damaged: ${reason}`);
}

/** Names a record in a message. Keys of the meta table are text; other keys are shown in hex. */
export function recordName(table: string, key: Uint8Array): string {
  const bytes = Buffer.from(key);
  return table === 'meta' ? `the record ${bytes} of the database` : `the record ${bytes.toString('hex')} of the state`;
}

/** Records that are intact but do not fit together. */
export function inconsistent(reason: string): RaftctlError {
  return damagedData(`the database contradicts itself: ${reason}`);
}

/** A member of a cluster has lost its whole database. */
export function lostDatabase(nodeId: number, finding: string): RaftctlError {
  return damagedData(`${finding}, but node ${nodeId} is a member of a cluster`, {
    facts: ['a member that has forgotten its votes can break the cluster'],
  });
}

/** A damaged snapshot file. The live data is not affected, so the node needs no rebuild. */
export function damagedSnapshot(reason: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `the snapshot file is damaged: ${reason}`);
}

/** @throws RaftctlError with `code` if this version cannot read a file of this format */
export function requireReadableFormat(code: RaftctlError['code'], name: string, format: number): void {
  if (format >= DATA_FORMAT_MIN && format <= DATA_FORMAT) return;
  const writer = format > DATA_FORMAT ? 'a newer' : 'an older';
  const formats = `its format is ${format}, this one reads ${DATA_FORMAT_MIN} to ${DATA_FORMAT}`;
  throw new RaftctlError(code, `${name} was written by ${writer} raftctl: ${formats}`, {
    hint: 'use the release that wrote it; see docs/upgrade.md',
  });
}

/** Wraps an error of the system in E_DISK. Our own errors pass through unchanged. */
export function diskError(what: string, cause: unknown, details: ErrorDetails = {}): Error {
  if (cause instanceof RaftctlError || cause instanceof AssertionError) return cause;
  const message = `${what}: ${messageOf(cause)}`;
  const hint = /no space left on device/i.test(message) ? 'free some disk space, and try again' : undefined;
  return new RaftctlError('E_DISK', message, { cause, hint, ...details });
}

/** The error for any use of a store after `close`. */
export function storeClosed(): RaftctlError {
  return new RaftctlError('E_STOPPED', 'the store is closed');
}
