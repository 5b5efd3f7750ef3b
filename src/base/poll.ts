import { setTimeout as sleep } from 'node:timers/promises';

/** The pause between two attempts, and the time after which no further pause begins. */
interface Pace {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/**
 * Asks until the answer is truthy or the timeout has passed. It asks at least once, and never interrupts `ask`.
 * @returns the last answer
 */
export function poll<T>(ask: () => T | Promise<T>, pace: Pace): Promise<T>;
export function poll<T>(
  ask: () => T | Promise<T>,
  pace: Omit<Pace, 'timeoutMs'>,
): Promise<Exclude<T, false | undefined>>;
export async function poll<T>(ask: () => T | Promise<T>, { intervalMs = 0, timeoutMs = Infinity }): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const answer = await ask();
    if (answer || performance.now() >= deadlineMs) return answer;
    await sleep(intervalMs);
  }
}

/** Polls until an attempt succeeds. @throws the first error that is not transient, or the last one at the timeout */
export async function retry<T>(
  attempt: () => Promise<T>,
  pace: Pace,
  isTransient: (thrown: unknown) => boolean = () => true,
): Promise<T> {
  let failure: unknown;
  const success = await poll(async () => {
    try {
      return { value: await attempt() };
    } catch (thrown) {
      if (!isTransient(thrown)) throw thrown;
      failure = thrown;
      return undefined;
    }
  }, pace);
  if (success === undefined) throw failure;
  return success.value;
}
