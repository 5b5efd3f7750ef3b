const listenersBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls the listener if the signal is aborted later. Returns a function that cancels this. Thousands of calls may share
 * a signal. Its own list of listeners is searched for each change, and Node warns of more than ten.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  const listeners = signal && listenersBySignal.getOrInsertComputed(signal, listen).add(listener);
  return () => void listeners?.delete(listener);
}

function listen(signal: AbortSignal): Set<() => void> {
  const listeners = new Set<() => void>();
  const callAll = () => {
    for (const listener of listeners) listener();
  };
  signal.addEventListener('abort', callAll, { once: true });
  return listeners;
}

/** Rejects with the signal's reason as soon as it is aborted. The work goes on, because other callers may share it. */
export function untilAborted<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const release = onAbort(signal, () => reject(signal.reason));
    const running = work();
    running.then(release, release);
    running.then(resolve, reject);
  });
}
