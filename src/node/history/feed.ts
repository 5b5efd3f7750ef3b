import { RaftctlError } from '../../base/errors.js';
import type {
  EventType,
  HistoryEvent,
  ListEventsRequest,
  ListEventsResponse,
  WatchEventsRequest,
} from '../../gen/raftctl/v1/history.js';
import { type CallOptions, turnOf } from '../api.js';
import { type NodeContext, stoppedError } from '../context.js';
import { allEventsAfter, historyBounds, isOfTypes, latestEvents, tellable } from '../state/history-records.js';

/** Events that are read at a time for a watcher. */
const READ_EVENTS_MAX = 64;

/**
 * The history as this node has applied it. A watcher is no more than a place in it: what comes next is read from the state whenever the
 * watcher has taken what came before. So nothing is kept for a slow one, and a snapshot that replaces the state is no gap in what is told.
 */
export class HistoryFeed {
  /** Newest sequence number, as of `asOf`: one reading a flush, however many watch. */
  private newest = 0;
  private asOf = -1;

  constructor(private readonly context: NodeContext) {}

  list({ since, types, limit }: ListEventsRequest): ListEventsResponse {
    const view = this.context.options.store.view();
    const isTellable = tellable(view);
    const events: HistoryEvent[] = [];
    for (const event of latestEvents(view, since, types)) {
      if (isTellable(event)) events.push(event);
      if (limit !== 0 && events.length === limit) break;
    }
    return { events: events.reverse(), oldest: historyBounds(view).oldest };
  }

  /**
   * Events after `since`, and each later one, at the latest when it is flushed here; ends when the signal is aborted.
   * @throws RaftctlError E_NOT_FOUND where events after `since` (above 0) are forgotten already; E_OVERLOADED where events were forgotten that
   * the watcher had not taken yet; E_STOPPED
   */
  async *watch({ since, types }: WatchEventsRequest, call: CallOptions = {}): AsyncIterable<HistoryEvent> {
    const { signal } = call;
    if (this.context.stopping) throw stoppedError();
    let told = since ?? this.newestSeq();
    // Who wants all that is remembered has nothing to miss yet.
    const missing = this.start(told);
    const hasGone = () => signal?.aborted === true;
    while (!hasGone()) {
      const turn = turnOf(call);
      if (turn !== undefined) await turn;
      const { wanted, upTo } = this.read(told, missing, types);
      call.permits?.found(0);
      for (const event of wanted) {
        yield event;
        if (hasGone()) return;
      }
      if (upTo === told) await this.waitFor(told, signal);
      told = upTo;
    }
  }

  /** Up to where events are forgotten that a watcher does not miss, who has those up to `since`; 0: he wants all that are remembered. */
  private start(since: number): number {
    const { forgotten } = historyBounds(this.context.options.store.view());
    if (since === 0 || since >= forgotten) return forgotten;
    const message = `not all events after ${since} are remembered: some up to ${forgotten} are forgotten`;
    throw new RaftctlError('E_NOT_FOUND', message, { hint: `raftctl watch --since ${forgotten}` });
  }

  /** What comes next behind `told`, from one state: it has no gap, or that is said. `upTo` is how far it was read. */
  private read(told: number, missing: number, types: readonly EventType[]): { wanted: HistoryEvent[]; upTo: number } {
    const view = this.context.options.store.view();
    const { forgotten } = historyBounds(view);
    if (forgotten > Math.max(told, missing)) {
      throw new RaftctlError(
        'E_OVERLOADED',
        `the watcher is too slow: it has events up to ${told}, and those up to ${forgotten} are forgotten`,
        { retryable: true, hint: `raftctl watch --since ${forgotten}` },
      );
    }
    const next: HistoryEvent[] = [];
    for (const event of allEventsAfter(view, told)) {
      next.push(event);
      if (next.length === READ_EVENTS_MAX) break;
    }
    const isTellable = tellable(view);
    const wanted = next.filter((event) => isOfTypes(event, types) && isTellable(event));
    return { wanted, upTo: next.at(-1)?.seq ?? told };
  }

  /** Resolves when there is an event after `told`, or nobody waits for it any more. */
  private async waitFor(told: number, signal: AbortSignal | undefined): Promise<void> {
    const gone = new Error('the watcher has gone');
    const news = this.context.conditions.until(() => this.newestSeq() > told || undefined, {
      signal,
      onAbort: () => gone,
    });
    await news.catch((thrown: unknown) => {
      if (thrown !== gone) throw thrown;
    });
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
