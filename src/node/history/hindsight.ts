import { EventType, type HistoryEvent } from '../../gen/raftctl/v1/history.js';
import type { ChangeRecord } from '../../gen/raftctl/v1/member.js';
import { describeTransition } from '../../planning/members/index.js';
import type { StateView } from '../ports.js';
import { readChanges } from '../state/change-records.js';
import { eventsAfter } from '../state/history-records.js';

/** The result of a call, by the cause of the event that ended its change. */
const results = new Map([
  ['done', 'ok'],
  ['aborted', 'E_ABORTED'],
  ['failed', 'E_CHANGE_FAILED'],
]);

/**
 * Returns a function that completes an event with what `view` knows about its membership change. A change outlives its
 * call and its leader, so the result is looked up when the event is read. The stored event stays as it is.
 */
export function withHindsight(view: StateView): (event: HistoryEvent) => HistoryEvent {
  let records: readonly ChangeRecord[] | undefined;
  let steps: readonly HistoryEvent[] | undefined;
  return (event) => {
    const { type, cause, changeId, seq, text, audit } = event;
    if (audit !== undefined && changeId !== '') {
      steps ??= [...eventsAfter(view, 0, [EventType.CHANGE])];
      const result = resultOf(event, steps) ?? audit.result;
      return { ...event, text: text.replace(/\w+$/, result), audit: { ...audit, result } };
    }
    if (type !== EventType.CHANGE || !(cause === 'begun' || results.has(cause))) return event;
    records ??= readChanges(view);
    const record = records.find(({ id, beginIndex }) => id === changeId && beginIndex <= seq);
    if (record === undefined) return event;
    const why = cause === 'begun' || cause === 'done' ? '' : `: ${text}`;
    return { ...event, text: `${cause}: ${describeTransition(record.from, record.to)}${why}` };
  };
}

/** Undefined if the history lacks the start of the call's change. A much later change may have the same id. */
function resultOf(call: HistoryEvent, steps: readonly HistoryEvent[]): string | undefined {
  const own = steps.filter(({ changeId }) => changeId === call.changeId);
  const begun = own.findLast(({ cause, seq }) => cause === 'begun' && seq < call.seq);
  if (begun === undefined) return undefined;
  const end = own.find(({ cause, seq }) => results.has(cause) && seq > begun.seq);
  return end === undefined ? 'E_PENDING' : results.get(end.cause);
}
