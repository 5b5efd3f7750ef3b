import type { ErrorCode } from '../base/error-codes.js';
import { EventType, type HistoryEvent } from '../gen/raftctl/v1/history.js';
import type { StateTxn, StateView } from './ports.js';
import { appendEvent, eventsAfter, newestEvents } from './state/history-records.js';

/** Events among which a record is looked for that may have been written down before. */
const REPEATED_WITHIN_EVENTS = 256;

/**
 * Writes an event down, while its entry is applied. An audit record that its node has sent twice, because the answer was lost, is written down
 * once.
 *
 * @param txn the node's whole keyspace
 */
export function recordEvent(txn: StateTxn, index: number, event: HistoryEvent): void {
  const id = event.audit?.requestId ?? '';
  // Callers choose the ids of their requests: another record under the same one is no repetition.
  const isRepeated = ({ node, atMs, cause, audit }: HistoryEvent) =>
    audit?.requestId === id && node === event.node && atMs === event.atMs && cause === event.cause;
  if (id !== '' && [...newestEvents(txn, REPEATED_WITHIN_EVENTS)].some(isRepeated)) return;
  appendEvent(txn, index, event);
}

/** What a change that was begun ends with. Other errors say nothing of what became of an earlier attempt. */
const outcomes: ReadonlySet<string> = new Set<'ok' | ErrorCode>([
  'ok',
  'E_ABORTED',
  'E_CHANGE_FAILED',
  'E_CONFLICT',
  'E_PENDING',
]);

/**
 * Which events are to be told: all but audit records of an unknown outcome that another record knows. A leader that leaves does not see the end
 * of the change; its caller sends the same request to the next leader, whose record says what came of it. Either may be written down first.
 *
 * @param view the node's whole keyspace
 */
export function tellable(view: StateView): (event: HistoryEvent) => boolean {
  let known: ReadonlySet<string> | undefined;
  return (event) => {
    if (event.audit?.result !== ('E_OUTCOME_UNKNOWN' satisfies ErrorCode)) return true;
    known ??= new Set(
      Array.from(eventsAfter(view, 0, [EventType.AUDIT]))
        .filter(({ audit }) => outcomes.has(audit?.result ?? ''))
        .map(requestOf),
    );
    return !known.has(requestOf(event));
  };
}

/** The same for all attempts of one caller at one request. */
function requestOf({ cause, by, audit }: HistoryEvent): string {
  return JSON.stringify([audit?.requestId, cause, audit?.target, by, audit?.identity]);
}
