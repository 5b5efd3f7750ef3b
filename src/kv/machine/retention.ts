/**
 * Compaction by age. Writes carry no time. Instead the leader marks the current revision with the time, now and then.
 * The marks are replicated state, so changes of the leader and restarts do not postpone a compaction.
 */
import type { KvRetain } from '../../gen/raftctl/v1/kv.js';
import { type KvMark, KvMarks } from '../../gen/raftctl/v1/store.js';
import type { StateTxn, StateView } from '../../node/ports.js';
import { encode } from '../../wire/index.js';
import { compact } from './compaction.js';
import { readRevisions, Table } from './records.js';

/** Marks in one period of history. Must be the same on all nodes. */
export const MARKS_PER_HISTORY = 10;
const MARKS_MAX = 100;
const MARKS_KEY = Buffer.of(Table.marks);

/** Whether `retain` has anything to do. An idle store needs no entries in the log. */
export function isRetainDue(view: StateView, command: KvRetain): boolean {
  const { old, added } = plan(view, command);
  return old.length + added.length > 0;
}

export function retain(txn: StateTxn, command: KvRetain): void {
  const { old, young, added } = plan(txn, command);
  const last = old.at(-1);
  if (last !== undefined) compact(txn, last.revision);
  txn.put(MARKS_KEY, encode(KvMarks, { marks: [...young, ...added].slice(-MARKS_MAX) }));
}

function plan(view: StateView, { timeMs, historyMs }: KvRetain): Record<'old' | 'young' | 'added', KvMark[]> {
  const { revision, compacted } = readRevisions(view);
  const bytes = view.get(MARKS_KEY);
  const stored = bytes === undefined ? [] : KvMarks.decode(bytes).marks;
  // A mark from the future shows a wrong clock. It is dropped, because it would stop all compaction until then.
  const marks = stored.filter((mark) => mark.revision > compacted && mark.timeMs <= timeMs);
  const last = marks.at(-1) ?? { revision: Math.max(compacted, 1), timeMs: -Infinity };
  const needsMark = revision > last.revision && timeMs - last.timeMs >= historyMs / MARKS_PER_HISTORY;
  return {
    old: marks.filter((mark) => timeMs - mark.timeMs >= historyMs),
    young: marks.filter((mark) => timeMs - mark.timeMs < historyMs),
    added: needsMark ? [{ revision, timeMs }] : [],
  };
}
