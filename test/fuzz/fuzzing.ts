/** Limits a run by time and by number of inputs, whichever ends first. */
export class Budget {
  readonly #untilMs: number;

  constructor(
    seconds: number,
    private readonly inputs = Number.POSITIVE_INFINITY,
  ) {
    this.#untilMs = performance.now() + seconds * 1000;
  }

  /** Yields consecutive seeds. Each input depends only on its own seed, so it can be replayed alone. */
  *seeds(first: number): Iterable<number> {
    for (let at = 0; at < this.inputs && (at === 0 || performance.now() < this.#untilMs); at++) yield first + at;
  }
}

/** The result of fuzzing one target. */
export interface TargetReport {
  readonly inputs: number;
  /** Count of each outcome: `taken`, or an error code. */
  readonly outcomes: ReadonlyMap<string, number>;
}

/**
 * Sends random inputs to one interface of the program.
 * @throws FuzzFailure on a crash, a hang, memory growth or an unknown error
 */
export type Target = (seed: number, budget: Budget) => Promise<TargetReport>;

/** An input that the program handled incorrectly. */
export class FuzzFailure extends Error {
  /**
   * @param seed the first input to replay
   * @param inputs the number of inputs to replay, if the failure cannot be traced to one
   */
  constructor(
    message: string,
    readonly seed: number,
    readonly inputs = 1,
  ) {
    super(message);
  }
}

/** Counts the outcomes of one target. */
export class Outcomes implements TargetReport {
  readonly outcomes = new Map<string, number>();
  inputs = 0;

  /** Records the outcome of one input. */
  add(outcome: string): void {
    this.inputs++;
    this.outcomes.set(outcome, (this.outcomes.get(outcome) ?? 0) + 1);
  }
}
