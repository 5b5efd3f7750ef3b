import { RaftctlError } from '../../base/errors.js';
import type {
  HistoryEvent,
  ListEventsRequest,
  ListEventsResponse,
  WatchEventsRequest,
} from '../../gen/raftctl/v1/history.js';
import { type CallOptions, turnOf } from '../api.js';
import type { NodeContext } from '../context.js';
import { absenceOf } from '../health/absence.js';
import type { StateView } from '../ports.js';
import { eventsAfter, historyBounds, isOfTypes, visibleEvents } from '../state/history-records.js';
import { isBegun, withoutEndedBeginnings } from './begun-calls.js';
import { withHindsight } from './hindsight.js';

/** Events that are read at a time for a watcher. */
const READ_EVENTS_MAX = 64;
/** Election timeouts without a leader, after which watchers are sent to other nodes. */
const CUT_OFF_ELECTIONS = 5;

/**
 * Lists and streams the history that this node has applied. A watcher is only a position in the state. So a slow
 * watcher needs no buffer, and an installed snapshot causes no gap.
 */
export class HistoryFeed {
  /** The newest sequence number at applied index `asOf`, cached for all watchers. */
  private newest = 0;
  private asOf = -1;

  constructor(private readonly context: NodeContext) {}

  list({ since, types, limit }: ListEventsRequest): ListEventsResponse {
    const view = this.context.options.store.view();
    const isVisible = visibleEvents(view);
    const isCurrent = withoutEndedBeginnings();
    const events: HistoryEvent[] = [];
    for (const event of eventsAfter(view, since, types, { reverse: true })) {
      if (isCurrent(event) && isVisible(event)) events.push(event);
      if (limit !== 0 && events.length === limit) break;
    }
    const bounds = historyBounds(view);
    const next =
      bounds.forgotten === 0 ? [] : [...eventsAfter(view, bounds.forgotten, undefined, { limit: READ_EVENTS_MAX })];
    const completeSinceMs = next.find(({ atMs }) => atMs > 0)?.atMs;
    return { events: events.reverse().map(withHindsight(view)), ...bounds, completeSinceMs };
  }

  /**
   * Streams the events after `since` until the call is aborted. Each arrives at the latest when it is flushed here.
   * @param onPassed gets the position after events that the watcher does not want
   * @throws RaftctlError E_NOT_FOUND if events after `since` (above 0) are already deleted; E_OVERLOADED if events are
   * deleted before the watcher reads them; E_NO_LEADER if this node is removed, stalled or cut off; E_STOPPED
   */
  async *watch(
    { since, types }: WatchEventsRequest,
    call: CallOptions = {},
    onPassed?: (seq: number) => unknown,
  ): AsyncIterable<HistoryEvent> {
    const { signal } = call;
    const { options } = this.context;
    this.context.requireRunning();
    let position = since ?? this.newestSeq();
    const { forgotten } = historyBounds(options.store.view());
    if (position !== 0 && position < forgotten) {
      const message = `not all events after ${position} are remembered: some up to ${forgotten} are forgotten`;
      throw new RaftctlError('E_NOT_FOUND', message, { hint: `raftctl watch --since ${forgotten}` });
    }
    while (!signal?.aborted) {
      const turn = turnOf(call);
      if (turn !== undefined) await turn;
      const view = options.store.view();
      requireNoGap(view, position, forgotten);
      const page = [...eventsAfter(view, position, undefined, { limit: READ_EVENTS_MAX })];
      const wanted = page
        .filter((event) => isOfTypes(event.type, types) && !isBegun(event))
        .filter(visibleEvents(view))
        .map(withHindsight(view));
      call.permits?.found(0);
      for (const event of wanted) {
        yield event;
        if (signal?.aborted) return;
      }
      if (page.length === 0) await this.untilEventAfter(position, signal);
      position = page.at(-1)?.seq ?? position;
      if (page.length > 0 && wanted.at(-1)?.seq !== position) await onPassed?.(position);
    }
  }

  /** A node that is absent or cut off gets no more events. Its watchers must not take that for a quiet cluster. */
  private async untilEventAfter(position: number, signal: AbortSignal | undefined): Promise<void> {
    const { context } = this;
    let isExpired = context.electionTimer(CUT_OFF_ELECTIONS);
    await context.conditions.untilOrAborted(() => {
      if (this.newestSeq() > position) return true;
      const hasLeader = context.core.raft.leaderId !== 0 && context.quorum.isReachable;
      if (hasLeader && context.members.length > 0 && absenceOf(context) === undefined) {
        isExpired = context.electionTimer(CUT_OFF_ELECTIONS);
      }
      if (!isExpired()) return false;
      throw new RaftctlError('E_NO_LEADER', `node ${context.options.id} gets no events from a leader`, {
        retryable: true,
      });
    }, signal);
  }

  private newestSeq(): number {
    const { store } = this.context.options;
    if (this.asOf !== store.flushedApplied) {
      this.newest = historyBounds(store.view()).newest;
      this.asOf = store.flushedApplied;
    }
    return this.newest;
  }
}

function requireNoGap(view: StateView, position: number, forgottenAtStart: number): void {
  const { forgotten } = historyBounds(view);
  if (forgotten <= Math.max(position, forgottenAtStart)) return;
  const message = `the watcher is too slow: it has events up to ${position}, and those up to ${forgotten} are forgotten`;
  throw new RaftctlError('E_OVERLOADED', message, { retryable: true, hint: `raftctl watch --since ${forgotten}` });
}
