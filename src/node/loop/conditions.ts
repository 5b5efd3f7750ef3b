interface Waiter {
  /** Returns true once the wait has ended. */
  check(): boolean;
  fail(reason: unknown): void;
}

/** Lets the caller cancel a wait. */
export interface WaitLimits {
  readonly signal?: AbortSignal | undefined;
  /** Creates the error for an aborted wait. */
  readonly onAbort: () => unknown;
}

const aborted = new Error('the wait was aborted');

/** Waits for conditions without timers. The loop calls `check()` after each tick and each turn that did work. */
export class Conditions {
  private waiters: Waiter[] = [];

  get hasWaiters(): boolean {
    return this.waiters.length > 0;
  }

  /** Calls `probe` now and at each check. Resolves with its first truthy value, or rejects with what it throws. */
  until<T>(probe: () => T | false | undefined, limits?: WaitLimits): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const signal = limits?.signal;
    const waiter: Waiter = {
      check: () => {
        try {
          const value = probe();
          if (!value) return false;
          resolve(value);
        } catch (thrown) {
          reject(thrown);
        }
        signal?.removeEventListener('abort', onAbort);
        return true;
      },
      fail: (reason) => {
        signal?.removeEventListener('abort', onAbort);
        reject(reason);
      },
    };
    const onAbort = () => {
      this.waiters = this.waiters.filter((other) => other !== waiter);
      reject(limits?.onAbort());
    };
    if (waiter.check()) return promise;
    this.waiters.push(waiter);
    if (signal?.aborted) onAbort();
    else signal?.addEventListener('abort', onAbort, { once: true });
    return promise;
  }

  /** Like `until`, but an abort ends the wait without an error. */
  async untilOrAborted(probe: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    await this.until(probe, { signal, onAbort: () => aborted }).catch((thrown) => {
      if (thrown !== aborted) throw thrown;
    });
  }

  check(): void {
    if (this.waiters.length > 0) this.waiters = this.waiters.filter((waiter) => !waiter.check());
  }

  failAll(reason: unknown): void {
    for (const waiter of this.waiters.splice(0)) waiter.fail(reason);
  }
}
