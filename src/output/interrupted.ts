import { once } from 'node:events';
import { fstatSync } from 'node:fs';

/** The exit code that a shell reports after SIGINT. */
export const INTERRUPTED_EXIT = 130;

/** Signals that end a process by default, with their exit codes. */
export const endings = { SIGINT: INTERRUPTED_EXIT, SIGTERM: 143, SIGHUP: 129 } as const;

/** Handles the next occurrence of each signal in `endings`. @returns a function that removes the handler */
export function onFatalSignal(handler: (signal: keyof typeof endings) => void): () => void {
  for (const signal of Object.keys(endings)) process.once(signal, handler);
  return () => {
    for (const signal of Object.keys(endings)) process.off(signal, handler);
  };
}

/** Calls `report` just before a signal ends the process. Does nothing if the signal has another handler. */
export function beforeFatalSignal(report: () => void): () => void {
  return onFatalSignal((signal) => {
    if (process.listenerCount(signal) > 0) return;
    report();
    // After a normal exit the shell would assume that Ctrl-C was handled, and continue its script.
    process.kill(process.pid, signal);
  });
}

/**
 * Runs work that must clean up. The first signal aborts it and exits after the cleanup. A second one exits at once.
 * @param leftBehind the location of anything that was not cleaned up, or null
 */
export async function tidyWhenInterrupted<Result>(
  work: (signal: AbortSignal) => Promise<Result>,
  leftBehind: () => string | null = () => null,
): Promise<Result> {
  const stop = new AbortController();
  let exitCode: number | undefined;
  const removeHandler = onFatalSignal((signal) => {
    exitCode = endings[signal];
    stop.abort();
  });
  const result = await work(stop.signal).finally(removeHandler);
  if (exitCode === undefined) return result;
  const place = leftBehind();
  const rest = place === null ? 'the test data is removed' : `the test data is still in ${place}`;
  process.stderr.write(`interrupted: ${rest}\n`);
  process.exit(exitCode);
}

/** Writes lines to stdout, with backpressure. */
export class LineWriter {
  /** Aborts when stdout is closed, as after `| head`. */
  readonly gone: AbortSignal;

  readonly #bars: Disposable[];

  /** @param bars end at the first line, unless it goes to a file: the reader of a pipe may print to the same terminal */
  constructor(...bars: Disposable[]) {
    this.#bars = bars.length > 0 && fstatSync(1).isFile() ? [] : bars;
    const closed = new AbortController();
    for (const event of ['error', 'close']) process.stdout.once(event, () => closed.abort());
    this.gone = closed.signal;
  }

  /** Yields the items of a watch, and ends without an error when stdout is closed. */
  async *whileOpen<Item>(watch: (signal: AbortSignal) => AsyncIterable<Item>): AsyncGenerator<Item> {
    try {
      yield* watch(this.gone);
    } catch (thrown) {
      if (!this.gone.aborted) throw thrown;
    }
  }

  /** Resolves once another line may be written. */
  async write(line: string): Promise<void> {
    for (const bar of this.#bars) bar[Symbol.dispose]();
    if (this.gone.aborted || process.stdout.write(`${line}\n`)) return;
    await once(process.stdout, 'drain', { signal: this.gone }).catch(() => undefined);
  }
}
