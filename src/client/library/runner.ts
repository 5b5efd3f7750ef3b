import { setMaxListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Changed, RaftctlError } from '../../base/errors.js';
import { untilAborted } from '../../base/until-aborted.js';
import { type ClientContext, closedError } from '../routing/context.js';
import * as check from './arguments.js';
import type { CallOptions } from './data-types.js';

/** The context has the call's timeout and signal. */
type Run<T> = (context: ClientContext, signal: AbortSignal) => Promise<T>;
export type Open<Item> = (context: ClientContext, signal: AbortSignal) => AsyncGenerator<Item>;

interface StreamTraits {
  readonly defaultTimeoutMs?: number;
  /** Set if the stream changes nothing. */
  readonly isRead?: boolean;
}

/** The known effect of a call that ends early. */
type Effect = Exclude<Changed, 'yes'>;

/** Running calls with the same signal and effect. They end together, so they share a controller, which is costly. */
interface Group {
  readonly stop: AbortController;
  readonly release: () => void;
  /** Has the client's timeout. */
  readonly context: ClientContext;
  calls: number;
}

/** Runs the calls of one client. Ends each at once if its signal is aborted, or if the client is closed. */
export class Runner {
  /** The running streams and groups, by the caller's signal. A signal gets one listener, because Node warns about more than ten. */
  readonly #running = new Map<AbortSignal | undefined, Map<AbortController, Changed>>();
  readonly #groups: Record<Effect, Map<AbortSignal | undefined, Group>> = { no: new Map(), unknown: new Map() };
  #isClosed = false;

  constructor(private readonly context: ClientContext) {}

  /** Runs a call that may change the cluster. @param fields its options besides those of `CallOptions` */
  call<T>(options: CallOptions, fields: check.Fields, run: Run<T>): Promise<T> {
    return this.#call(options, fields, run, 'unknown').catch(throwLater);
  }

  /** Like `call`, for one that changes nothing. */
  read<T>(options: CallOptions, fields: check.Fields, run: Run<T>): Promise<T> {
    return this.#call(options, fields, run, 'no').catch(throwLater);
  }

  /** `timeoutMs` limits the whole stream. The client's own timeout still limits each search for a node. */
  async *stream<Item>(
    options: CallOptions,
    fields: check.Fields,
    open: Open<Item>,
    traits: StreamTraits = {},
  ): AsyncGenerator<Item> {
    try {
      yield* this.#stream(options, fields, open, traits);
    } catch (thrown) {
      await throwLater(thrown);
    }
  }

  async #call<T>(options: CallOptions, fields: check.Fields, run: Run<T>, changed: Effect): Promise<T> {
    this.#check(options, fields);
    const { signal, timeoutMs } = options;
    const groups = this.#groups[changed];
    const group = groups.getOrInsertComputed(signal, () => this.#newGroup(signal, changed));
    const { stop } = group;
    group.calls++;
    try {
      const context = timeoutMs === undefined ? group.context : this.context.limitedBy(stop.signal, timeoutMs);
      return await untilAborted(stop.signal, () => run(context, stop.signal));
    } finally {
      if (--group.calls === 0) {
        groups.delete(signal);
        group.release();
      }
    }
  }

  #newGroup(signal: AbortSignal | undefined, changed: Effect): Group {
    const { stop, release } = this.#begin(signal, changed);
    // Each call of the group may wait with this signal.
    setMaxListeners(0, stop.signal);
    return { stop, release, context: this.context.limitedBy(stop.signal), calls: 0 };
  }

  async *#stream<Item>(
    options: CallOptions,
    fields: check.Fields,
    open: Open<Item>,
    { defaultTimeoutMs, isRead }: StreamTraits,
  ): AsyncGenerator<Item> {
    const changed = isRead ? 'no' : 'unknown';
    this.#check(options, fields);
    const { stop, release } = this.#begin(options.signal, changed);
    const { timeoutMs = defaultTimeoutMs } = options;
    const expire = () =>
      stop.abort(new RaftctlError('E_PENDING', `stopped waiting after ${timeoutMs} ms`, { changed }));
    const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs);
    let items: AsyncGenerator<Item> | undefined;
    // Not in `finally`: that does not run if the caller aborts between two items and reads no more.
    stop.signal.addEventListener('abort', () => {
      clearTimeout(timer);
      // This closes what the generator has opened. It is not awaited, because it waits for a `next` that is running.
      items?.return(undefined).catch(() => {});
      release();
    });
    try {
      items = open(this.context.limitedBy(stop.signal), stop.signal);
      const read = items.next.bind(items);
      for (;;) {
        const next = await untilAborted(stop.signal, read);
        if (next.done) return;
        yield next.value;
      }
    } finally {
      stop.abort();
    }
  }

  /** A stream that has no end of its own, so closing the client ends it without an error. */
  async *watch<Item>(options: CallOptions, fields: check.Fields, open: Open<Item>): AsyncGenerator<Item> {
    if (this.#isClosed) await throwLater(closedError());
    try {
      yield* this.stream(options, fields, open, { isRead: true });
    } catch (thrown) {
      if (!this.#isClosed) throw thrown;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const calls of this.#running.values()) {
      for (const [call, changed] of calls) call.abort(closedError().with({ changed }));
    }
    this.context.close();
  }

  #check(options: CallOptions, fields: check.Fields): void {
    check.options(fields)(options, 'options');
    if (this.#isClosed) throw closedError();
    options.signal?.throwIfAborted();
  }

  #begin(signal: AbortSignal | undefined, changed: Effect) {
    const stop = new AbortController();
    const calls = this.#running.getOrInsert(signal, new Map());
    if (calls.size === 0) signal?.addEventListener('abort', this.#onAbort);
    calls.set(stop, changed);
    const release = () => {
      calls.delete(stop);
      if (calls.size > 0) return;
      this.#running.delete(signal);
      signal?.removeEventListener('abort', this.#onAbort);
    };
    return { stop, release };
  }

  readonly #onAbort = (event: Event) => {
    const signal = event.target as AbortSignal;
    for (const call of this.#running.get(signal)?.keys() ?? []) call.abort(signal.reason);
  };
}

/** A program that retries at once would otherwise block its timers, and lose its leases. */
async function throwLater(thrown: unknown): Promise<never> {
  await nextTurn();
  throw thrown;
}
