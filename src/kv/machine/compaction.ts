import { KvRefusal } from '../../gen/raftctl/v1/kv.js';
import { KvPosition, type KvRevisions } from '../../gen/raftctl/v1/store.js';
import type { StateTxn } from '../../node/ports.js';
import { endOf } from './history.js';
import {
  type Change,
  changeKey,
  decodeChange,
  endedKey,
  readRevisions,
  recordKey,
  Table,
  writeRevisions,
} from './records.js';
import { KvError } from './refusals.js';
import { isEntryPoint } from './writer.js';

/** The work of one sweep command. These limits must be the same on all nodes. */
const SWEEP_CHANGES_MAX = 1000;
const SWEEP_BYTES_MAX = 4 * 1024 * 1024;

/** Makes the revisions below `revision` unreadable. Their records stay until `sweep`. @throws KvError */
export function compact(txn: StateTxn, revision: number): void {
  const before = readRevisions(txn);
  if (revision > before.revision) throw new KvError(KvRefusal.FUTURE_REVISION);
  if (revision === 0 && before.compacted === 0) return;
  if (revision <= before.compacted) throw new KvError(KvRefusal.COMPACTED);
  writeRevisions(txn, { ...before, compacted: revision });
}

/**
 * Skips revisions after a restore or a recovery, because the lost cluster may have issued them. They count as compacted,
 * so that watchers list again. It touches only `Table.revisions`.
 */
export function skipKvRevisions(txn: StateTxn, count: number): void {
  const before = readRevisions(txn);
  const revision = before.revision + count;
  writeRevisions(txn, { ...before, revision, compacted: revision });
}

/** Whether sweeps have removed all records that only revisions below `revision` need. */
export function isSwept({ swept, sweepNext }: KvRevisions, revision: number): boolean {
  return swept >= revision && sweepNext === undefined;
}

/**
 * Removes some of the records that only revisions below `wanted` need. An unfinished sweep keeps its own goal.
 * @returns the number of changes that it has visited
 */
export function sweep(txn: StateTxn, wanted: number): number {
  const before = readRevisions(txn);
  const swept = before.sweepNext === undefined ? Math.min(wanted, before.compacted) : before.swept;
  if (isSwept(before, swept)) return 0;
  // The last sweep has left the deletions of its last revision, so that revision is visited again.
  const start = changeKey(before.sweepNext ?? { revision: before.swept, sub: 0 });
  const changes: Change[] = [];
  let sweepNext: KvPosition | undefined;
  let bytes = 0;
  for (const { value } of txn.range({ start, end: changeKey(endOf(swept)) })) {
    const change = decodeChange(value);
    if (changes.length === SWEEP_CHANGES_MAX || bytes >= SWEEP_BYTES_MAX) {
      sweepNext = change.at;
      break;
    }
    changes.push(change);
    bytes += value.length;
  }
  for (const change of changes) removeReplaced(txn, change, swept);
  writeRevisions(txn, { ...before, swept, sweepNext });
  return changes.length;
}

function removeReplaced(txn: StateTxn, { key, at, prev }: Change, swept: number): void {
  if (prev !== undefined) txn.delete(changeKey(prev));
  if (isEntryPoint(at)) txn.delete(endedKey(key, at));
  if (at.version > 0) return;
  const deletedKey = recordKey(Table.deleted, key);
  const last = txn.get(deletedKey);
  if (last !== undefined && KvPosition.decode(last).revision === at.revision) txn.delete(deletedKey);
  // A watch may start at the compacted revision, and must see its deletions.
  if (at.revision < swept) txn.delete(changeKey(at));
}
