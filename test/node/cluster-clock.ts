import type { Ticker } from '../../src/node/ports.js';

/** Length of a tick in cluster time. */
export const tickMs = 15;
/** A cluster that is never idle, such as one under constant load, still gets a tick after this many skipped ones. */
const skippedTicksMax = 200;

/**
 * The time of a `MemoryCluster`. The clock stops while any node has work in flight, and runs fast while all are idle.
 * So a slow disk or a busy machine causes no election, and a test does not wait for a timeout in real time.
 */
export class ClusterClock {
  nowMs = 0;
  readonly #tickers = new Map<number, () => void>();
  readonly #waiters = new Set<() => void>();
  readonly #timer = setInterval(() => this.#tickIfIdle(), 1);
  readonly #timeouts = new Set<{ dueMs: number; run: () => void }>();
  #inFlight = 0;
  #skippedTicks = 0;
  #isWakeScheduled = false;

  tickerOf(id: number): Ticker {
    return { start: (onTick) => this.#tickers.set(id, onTick), stop: () => this.#tickers.delete(id) };
  }

  /** Like `setImmediate`. No time passes until the callback has run. */
  defer(run: () => void): void {
    this.#inFlight += 1;
    setImmediate(() => {
      this.#finish();
      run();
    });
  }

  /** Like `setTimeout`, in cluster time. */
  later(run: () => void, delayMs: number): void {
    this.#timeouts.add({ dueMs: this.nowMs + delayMs, run });
  }

  /** Stops the clock until the promise settles. */
  during<T>(work: Promise<T>): Promise<T> {
    this.#inFlight += 1;
    const finish = () => this.#finish();
    work.then(finish, finish);
    return work;
  }

  /** Stops the clock during every call of these methods. */
  duringCalls<Name extends string>(target: Record<NoInfer<Name>, AsyncMethod>, ...names: Name[]): void {
    for (const name of names) {
      const method = target[name].bind(target);
      target[name] = (...args) => this.during(method(...args));
    }
  }

  /** Resolves with the first result of `probe` that is not undefined. Probes whenever something has happened. */
  async until<T>(probe: () => T | undefined): Promise<T> {
    for (;;) {
      const value = probe();
      if (value !== undefined) return value;
      await new Promise<void>((resolve) => this.#waiters.add(resolve));
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#waiters.clear();
  }

  #tickIfIdle(): void {
    if (this.#inFlight > 0 && ++this.#skippedTicks < skippedTicksMax) return;
    this.#skippedTicks = 0;
    this.nowMs += tickMs;
    for (const tick of [...this.#tickers.values()]) tick();
    for (const timeout of this.#timeouts) {
      if (timeout.dueMs > this.nowMs) continue;
      this.#timeouts.delete(timeout);
      timeout.run();
    }
    this.#wake();
  }

  #finish(): void {
    this.#inFlight -= 1;
    this.#wake();
  }

  #wake(): void {
    if (this.#isWakeScheduled) return;
    this.#isWakeScheduled = true;
    setImmediate(() => {
      this.#isWakeScheduled = false;
      for (const resolve of this.#waiters) resolve();
      this.#waiters.clear();
    });
  }
}

type AsyncMethod = (...args: never[]) => Promise<unknown>;
