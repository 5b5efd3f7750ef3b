/** An audited call has a record of its beginning, which counts only as long as it has no record of its result. */

import type { HistoryEvent } from '../../gen/raftctl/v1/history.js';

/** The result in such a record. */
export const BEGUN = 'begun';

/** Its id. A record with the id of the request itself could pass for a repetition of the result. */
export const begunId = (requestId: string) => `${requestId}/${BEGUN}`;

export const isBegun = ({ audit }: HistoryEvent) => audit?.result === BEGUN;

/** Returns a test for events that come newest first. It passes no beginning of a call that has ended. */
export function withoutEndedBeginnings(): (event: HistoryEvent) => boolean {
  const ended = new Set<string>();
  return (event) => {
    const id = event.audit?.requestId ?? '';
    if (!isBegun(event)) ended.add(begunId(id));
    return !ended.has(id);
  };
}
