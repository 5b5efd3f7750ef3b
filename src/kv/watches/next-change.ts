import { untilAborted } from '../../base/until-aborted.js';
import { Event_EventType } from '../../gen/etcdserverpb/etcd.js';
import type { SharedEvent } from './events.js';
import type { Subscriber, Watch, WatchHub } from './watch-hub.js';
import { contains, type KeySpan } from './watch-index.js';

/** The changes that end a wait. */
export interface Wanted {
  readonly spans: readonly KeySpan[];
  readonly onlyDeletions: boolean;
  /** Only later revisions count. */
  readonly after: number;
}

/**
 * Waits for one change, for code inside the node.
 * @param owner the caller to whom the watches are charged
 * @returns the revision of the change; undefined if the history is compacted, so that it may have been missed
 */
export async function nextChange(
  hub: WatchHub,
  { spans, onlyDeletions, after }: Wanted,
  { owner, signal }: { readonly owner: string; readonly signal: AbortSignal },
): Promise<number | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<number | undefined>();
  const stream: Subscriber = { owner, isBlocked: false, onCaughtUp() {}, abort: reject };
  const watches = new Set<Watch>();
  hub.advance();
  for (const span of spans) {
    const wants = ({ key, stored }: SharedEvent) =>
      contains(span, key) &&
      stored.revision > after &&
      (!onlyDeletions || stored.event.type === Event_EventType.DELETE);
    const watch: Watch = {
      ...span,
      stream,
      next: after + 1,
      selectionId: JSON.stringify([span.start, span.end, onlyDeletions]),
      select: (event) => (wants(event) ? event.encoded(false) : undefined),
      send(events) {
        const first = events.find(wants);
        if (first !== undefined) resolve(first.stored.revision);
        return undefined;
      },
      sendEncoded({ count }, revision) {
        if (count > 0) resolve(revision);
      },
      onCompacted() {
        watches.delete(watch);
        hub.remove(watch);
        resolve(undefined);
      },
    };
    watches.add(watch);
    hub.add(watch);
  }
  try {
    return await untilAborted(signal, () => promise);
  } finally {
    for (const watch of watches) hub.remove(watch);
  }
}
