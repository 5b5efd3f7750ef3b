import { once } from 'node:events';

/** Exit code of a command that Ctrl-C ended: what a shell shows of a process that SIGINT ended. */
export const INTERRUPTED_EXIT = 130;

/** Signals that end a program which does not look for them, and its exit code then. */
export const endings = { SIGINT: INTERRUPTED_EXIT, SIGTERM: 143, SIGHUP: 129 } as const;

/**
 * Says what there is to say before a signal ends the command, as it would without this. Where something else looks after the signal, that is left to it.
 * @returns what ends this
 */
export function speakWhenInterrupted(speak: () => void): () => void {
  const signals = Object.keys(endings);
  const end = (signal: keyof typeof endings) => {
    if (process.listenerCount(signal) > 0) return;
    speak();
    // An exit code would not do: a shell goes on with its script after a command that seems to have looked after Ctrl-C itself.
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.once(signal, end);
  return () => {
    for (const signal of signals) process.off(signal, end);
  };
}

/**
 * Does work that has to tidy up behind itself. The first signal that would end the command aborts the work instead, and the command ends when it
 * has tidied up; the second one ends the command at once.
 * @param leftBehind asked then where that is which the work has left; null where it has left nothing
 */
export async function tidyWhenInterrupted<Result>(
  work: (signal: AbortSignal) => Promise<Result>,
  leftBehind: () => string | null = () => null,
): Promise<Result> {
  const stop = new AbortController();
  let exitCode: number | undefined;
  const end = (signal: keyof typeof endings) => {
    exitCode = endings[signal];
    stop.abort();
  };
  const signals = Object.keys(endings);
  for (const signal of signals) process.once(signal, end);
  try {
    const result = await work(stop.signal);
    if (exitCode === undefined) return result;
  } finally {
    for (const signal of signals) process.off(signal, end);
  }
  const place = leftBehind();
  const rest = place === null ? 'nothing is left behind' : `what was written is below ${place}`;
  process.stderr.write(`interrupted: ${rest}\n`);
  process.exit(exitCode);
}

/** Writes many lines to stdout, no faster than they are read. */
export class LineWriter {
  readonly #gone = readerGone();

  /** Whether nobody reads any more, as after `| head`. */
  get isGone(): boolean {
    return this.#gone.aborted;
  }

  /** Resolves once another line may be written. */
  async write(line: string): Promise<void> {
    if (this.isGone || process.stdout.write(`${line}\n`)) return;
    await once(process.stdout, 'drain', { signal: this.#gone }).catch(() => undefined);
  }
}

/**
 * Aborted when nobody reads stdout any more, as after `| head`. A command that would go on for ever ends then.
 * @param stream stdout, or what stands for it
 */
export function readerGone(stream: NodeJS.EventEmitter = process.stdout): AbortSignal {
  const gone = new AbortController();
  stream.once('error', () => gone.abort());
  stream.once('close', () => gone.abort());
  return gone.signal;
}
