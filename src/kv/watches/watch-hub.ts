import type { RaftctlError } from '../../base/errors.js';
import { overloaded } from '../../base/errors.js';
import type { NodeApi } from '../../node/api.js';
import type { StateView } from '../../node/ports.js';
import { readRevisions } from '../machine/index.js';
import { type Batch, readBatch, type SharedEvent } from './events.js';
import { type EncodedEvents, LargeRevision, type Selection } from './large-revision.js';
import { WatchIndex } from './watch-index.js';

export const defaultWatchLimits = {
  /** A caller is one name at one host. */
  watches: { nodeMax: 100_000, callerMax: 50_000 },
  /** Fewer than the node's limit for all streams, so that watchers cannot keep leases from being renewed. */
  streams: { nodeMax: 3072, callerMax: 2048 },
  /** No events are sent while a stream, or all streams together, have this many unsent bytes. */
  streamUnsentBytesMax: 256 * 1024,
  unsentBytesMax: 64 * 1024 * 1024,
  /** Bytes of events in one read, for the watches that are up to date and for those that lag. */
  liveReadBytes: 8 * 1024 * 1024,
  laggingReadBytes: 256 * 1024,
  /** A revision with more events is a `LargeRevision`, and is read in steps of this many. */
  revisionEventsMax: 4096,
  /** Time for sending, after which the node's loop runs again. */
  sliceMs: 10,
  /** How long new events wait for each response that the last ones took, and at most. */
  gatherMsPerResponse: 0.04,
  gatherMsMax: 50,
};

/** A watch is a position in the history. It holds no events. */
export interface Watch extends Selection {
  readonly stream: Subscriber;
  /** The watch needs no revision below this one. A live watch has also had all up to the hub's revision. */
  next: number;
  /**
   * Sends those of the events that the watch wants. Returns the first revision that did not fit, if any.
   * @param upTo the last revision that was read for them
   */
  send(events: readonly SharedEvent[], upTo: number): number | undefined;
  /** Sends its events of a large revision. */
  sendEncoded(events: EncodedEvents, revision: number): void;
  /** Must remove the watch. */
  onCompacted(compacted: number): void;
}

/** A stream of watches, as the hub sees it. */
export interface Subscriber {
  /** Identifies the caller, for its limit. */
  readonly owner: string;
  readonly isBlocked: boolean;
  /** Called when its last lagging watch has caught up or ended. */
  onCaughtUp(): void;
  abort(error: RaftctlError): void;
}

/**
 * Sends the events of a node's store to its watches.
 *
 * A watch is *live* or *lagging*. After each apply, one read serves all live watches. A watch lags if it starts in the
 * past, or if its events could not be sent at once. Lagging watches share further reads of the history, each at the
 * pace of its client, until they are live again.
 *
 * A response costs far more than one more event in it. So after many responses, new events wait and share the next ones.
 */
export class WatchHub {
  /** The store's revision at the last `advance`. */
  revision = 0;
  readonly watches: Quota;
  readonly streams: Quota;
  /** For the metrics. */
  readonly counts = { events: 0, compacted: 0 };
  readonly #live = new WatchIndex<Watch>();
  readonly #lagging = new WatchIndex<Watch>();
  readonly #laggingByStream = new Map<Subscriber, Set<Watch>>();
  /** One at a time, which bounds the memory. It is kept for blocked streams until another one is needed. */
  #large: LargeRevision | undefined;
  #isTurnOfOldest = false;
  #unsentBytes = 0;
  #isScheduled = false;
  /** The responses with events since `revision` last changed, and the time of the last one. */
  #responses = 0;
  #respondedMs = 0;
  /** Set while new events wait for more. */
  #gatherTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly node: Pick<NodeApi, 'machineView' | 'onApplied'>,
    /** The error that the watchers get if a read of the events fails. */
    private readonly errorOf: (thrown: unknown) => RaftctlError,
    readonly limits = defaultWatchLimits,
  ) {
    this.watches = new Quota('watches', limits.watches);
    this.streams = new Quota('watch streams', limits.streams);
    node.onApplied((cause) => {
      if (cause === 'snapshot') this.#demoteAll(this.revision + 1);
      if (this.watches.total > 0 && this.#gatherTimer === undefined) this.#gather();
    });
  }

  get isFull(): boolean {
    return this.#unsentBytes >= this.limits.unsentBytesMax;
  }

  get laggingStreams(): number {
    return this.#laggingByStream.size;
  }

  isLagging(stream: Subscriber): boolean {
    return this.#laggingByStream.has(stream);
  }

  /** Call `advance` first. */
  add(watch: Watch): void {
    this.watches.add(watch.stream, 1);
    if (watch.next > this.revision) this.#live.add(watch);
    else this.#demote(watch, watch.next);
  }

  remove(watch: Watch): void {
    this.watches.add(watch.stream, -1);
    this.#live.delete(watch);
    this.#lagging.delete(watch);
    this.#laggingByStream.get(watch.stream)?.delete(watch);
  }

  /** @throws RaftctlError E_OVERLOADED */
  open(stream: Subscriber): void {
    const refusal = this.streams.refusalOf(stream);
    if (refusal !== undefined) throw overloaded(refusal);
    this.streams.add(stream, 1);
  }

  /** Call it after a stream has ended, and its watches are removed. */
  close(stream: Subscriber): void {
    this.streams.add(stream, -1);
    this.#laggingByStream.delete(stream);
    if (this.#lagging.isEmpty) this.#large = undefined;
  }

  /** Call it for each response with events. */
  countResponse(events: number): void {
    this.counts.events += events;
    this.#responses++;
    this.#respondedMs = performance.now();
  }

  /** @param bytes negative after they have left */
  addUnsent(bytes: number): void {
    this.#unsentBytes += bytes;
    if (bytes < 0 && this.#laggingByStream.size > 0) this.#schedule();
  }

  /** Brings `revision` and the live watches up to the store. @throws RaftctlError E_STOPPED */
  advance(): void {
    const view = this.node.machineView();
    const { revision, swept } = readRevisions(view);
    const from = this.revision + 1;
    this.revision = revision;
    if (from > revision) return;
    this.#responses = 0;
    if (this.#live.isEmpty) return;
    // Compacted events exist until they are swept. So a compaction right after a write ends no live watch.
    if (from < swept) {
      this.#demoteAll(from);
      return;
    }
    const batch = readBatch(view, from, revision, this.limits.liveReadBytes, this.limits.revisionEventsMax);
    for (const [watch, next] of this.#deliver(this.#live, batch)) this.#demote(watch, next);
    if (batch.to < revision) this.#demoteAll(batch.to + 1);
  }

  #demoteAll(next: number): void {
    for (const watch of this.#live.all()) this.#demote(watch, next);
  }

  #demote(watch: Watch, next: number): void {
    watch.next = Math.max(watch.next, next);
    this.#live.delete(watch);
    this.#lagging.add(watch);
    this.#laggingByStream.getOrInsert(watch.stream, new Set()).add(watch);
    this.#schedule();
  }

  /** Schedules the read of new events. Time since the last response counts as waiting. */
  #gather(): void {
    const { gatherMsPerResponse, gatherMsMax } = this.limits;
    const waitMs = this.#respondedMs + Math.min(this.#responses * gatherMsPerResponse, gatherMsMax) - performance.now();
    const read = () => {
      this.#gatherTimer = undefined;
      this.#schedule();
    };
    // A timer cannot wait for less.
    if (waitMs < 1) read();
    else this.#gatherTimer = setTimeout(read, waitMs).unref();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      try {
        if (this.#gatherTimer === undefined) this.advance();
        this.#serveLagging();
      } catch (thrown) {
        const error = this.errorOf(thrown);
        for (const { stream } of this.#live.all()) stream.abort(error);
        for (const stream of this.#laggingByStream.keys()) stream.abort(error);
      }
    });
  }

  #serveLagging(): void {
    const untilMs = performance.now() + this.limits.sliceMs;
    do {
      const ready = [...this.#laggingByStream].filter(([stream]) => !stream.isBlocked);
      if (this.#lagging.isEmpty) this.#large = undefined;
      if (ready.length === 0) return;
      this.#catchUp(ready.map(([, watches]) => watches));
      for (const [stream, watches] of ready) {
        if (watches.size > 0) continue;
        this.#laggingByStream.delete(stream);
        stream.onCaughtUp();
      }
    } while (performance.now() < untilMs);
    this.#schedule();
  }

  /**
   * One read, for all watches whose positions it covers. Reads start at the oldest and at the newest position in turn.
   * The oldest gathers the others on its way. The newest keeps a short lag from waiting for a long replay.
   */
  #catchUp(groups: readonly Set<Watch>[]): void {
    const view = this.node.machineView();
    const { compacted } = readRevisions(view);
    this.#isTurnOfOldest = !this.#isTurnOfOldest;
    const choose = this.#isTurnOfOldest ? Math.min : Math.max;
    let from: number | undefined;
    for (const watches of groups) {
      for (const watch of watches) {
        if (watch.next < compacted) watch.onCompacted(compacted);
        else from = choose(from ?? watch.next, watch.next);
      }
    }
    if (from === undefined) return;
    if (this.#large !== undefined && this.#large.revision < compacted) this.#large = undefined;
    const { laggingReadBytes, revisionEventsMax } = this.limits;
    const batch =
      from === this.#large?.revision
        ? undefined
        : readBatch(view, from, this.revision, laggingReadBytes, revisionEventsMax);
    const isLarge = batch === undefined || (batch.to < from && from <= this.revision);
    if (isLarge) this.#serveLarge(view, from, groups);
    const unserved = isLarge ? undefined : this.#deliver(this.#lagging, batch, from);
    for (const watches of groups) {
      for (const watch of watches) {
        if (!isLarge && watch.next >= from) watch.next = Math.max(watch.next, unserved?.get(watch) ?? batch.to + 1);
        if (watch.next <= this.revision) continue;
        watches.delete(watch);
        this.#lagging.delete(watch);
        this.#live.add(watch);
      }
    }
  }

  /** Takes one step for the watches that wait at a large revision. One that is being read is finished first. */
  #serveLarge(view: StateView, wanted: number, groups: readonly Set<Watch>[]): void {
    const waitingAt = (revision: number) =>
      groups.flatMap((watches) => [...watches].filter(({ next }) => next === revision));
    let large = this.#large;
    if (large === undefined || (large.isRead && !waitingAt(large.revision).some((watch) => large?.eventsOf(watch)))) {
      large = new LargeRevision(
        wanted,
        this.#lagging.all().filter(({ next }) => next === wanted),
      );
      this.#large = large;
    }
    if (!large.isRead) large.step(view, this.limits.revisionEventsMax);
    for (const watch of waitingAt(large.revision)) {
      const events = large.eventsOf(watch);
      if (events === undefined || watch.stream.isBlocked) continue;
      watch.next++;
      watch.sendEncoded(events, large.revision);
    }
  }

  /**
   * Returns the watches that did not get the whole batch, each with the revision at which it must continue.
   * @param from watches before this position are left out
   */
  #deliver(index: WatchIndex<Watch>, batch: Batch, from = 0): Map<Watch, number> {
    const unserved = new Map<Watch, number>();
    const untilMs = performance.now() + this.limits.sliceMs;
    let isLate = false;
    for (const [watches, events] of index.match(batch.events)) {
      const first = events[0]?.stored.revision;
      for (const watch of watches) {
        if (watch.next < from || watch.next > batch.to) continue;
        const next = isLate || watch.stream.isBlocked ? first : watch.send(events, batch.to);
        if (next !== undefined) unserved.set(watch, next);
        isLate ||= performance.now() >= untilMs;
      }
    }
    return unserved;
  }
}

/** Counts a resource, for the node and for each caller. */
class Quota {
  total = 0;
  readonly #byOwner = new Map<string, number>();

  constructor(
    private readonly name: string,
    private readonly limits: { readonly nodeMax: number; readonly callerMax: number },
  ) {}

  /** Why a caller cannot have one more. */
  refusalOf({ owner }: Subscriber): string | undefined {
    const { nodeMax, callerMax } = this.limits;
    if (this.total >= nodeMax) return `this node is at its limit of ${nodeMax} ${this.name}`;
    if ((this.#byOwner.get(owner) ?? 0) < callerMax) return undefined;
    return `this caller is at its limit of ${callerMax} ${this.name} on this node`;
  }

  add({ owner }: Subscriber, added: number): void {
    this.total += added;
    const count = (this.#byOwner.get(owner) ?? 0) + added;
    if (count === 0) this.#byOwner.delete(owner);
    else this.#byOwner.set(owner, count);
  }
}
