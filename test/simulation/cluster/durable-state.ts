import { HardState } from '../../../src/gen/raft/v1/raft.js';
import { AppliedState, LogBounds } from '../../../src/gen/raftctl/v1/storage.js';
import { unsealRecord } from '../../../src/storage/database/sealed-record.js';
import { decodeLogRecord, logKey } from '../../../src/storage/log/log-record.js';
import type { Machine } from './machine.js';
import { textOf } from './ordered-table.js';

/* Reads a node's state directly from its disk, because the node's own reports are under test. */

function metaRecord(machine: Machine, name: string): Uint8Array | undefined {
  const key = Buffer.from(name);
  const sealed = machine.durable('meta', textOf(key));
  return sealed === undefined ? undefined : unsealRecord(key, sealed);
}

/** Term, vote and commit index as they are on the disk. */
export function durableHardState(machine: Machine): HardState {
  const record = metaRecord(machine, 'hard-state');
  return record === undefined ? HardState.create() : HardState.decode(record);
}

/** The bounds of the log on the disk. */
export function durableBounds(machine: Machine): LogBounds {
  const record = metaRecord(machine, 'log-bounds');
  return record === undefined ? LogBounds.create() : LogBounds.decode(record);
}

/** The applied state on the disk, including the journal. */
export function durableApplied(machine: Machine): AppliedState {
  const record = metaRecord(machine, 'applied-state');
  return record === undefined ? AppliedState.create() : AppliedState.decode(record);
}

/** The applied state in the database, which lags the journal. */
export function settledApplied({ tables }: Machine): AppliedState {
  const sealed = tables.get('meta')?.get('applied-state');
  const record = sealed === undefined ? undefined : unsealRecord(Buffer.from('applied-state'), sealed);
  return record === undefined ? AppliedState.create() : AppliedState.decode(record);
}

/** The term at an index on the disk. Undefined if the index is outside the log. */
export function durableTerm(machine: Machine, index: number): number | undefined {
  const { truncatedIndex, truncatedTerm, lastIndex } = durableBounds(machine);
  if (index === truncatedIndex) return truncatedTerm;
  const record = machine.durable('log', textOf(logKey(index)));
  return index < truncatedIndex || index > lastIndex || record === undefined
    ? undefined
    : decodeLogRecord(index, record).term;
}
