/** The writers' latencies during one period, in milliseconds. */
export interface Stretch {
  /** Longest time between two acknowledgements, of whichever writer. */
  readonly longestGapMs: number;
  /** The slowest write, including its retries. */
  readonly slowestWriteMs: number;
  readonly acknowledged: number;
  readonly perSecond: number;
}

/** One acknowledged write. Times of `performance.now()`. */
export interface Acknowledgement {
  readonly askedMs: number;
  readonly atMs: number;
}

/** Summarizes the acknowledgements since `sinceMs`. The first gap starts at the previous acknowledgement. */
export function stretchOf(acknowledgements: readonly Acknowledgement[], sinceMs: number): Stretch {
  const first = acknowledgements.findIndex(({ atMs }) => atMs > sinceMs);
  const within = first === -1 ? [] : acknowledgements.slice(first);
  let before = acknowledgements[first - 1]?.atMs ?? sinceMs;
  let [longestGapMs, slowestWriteMs] = [0, 0];
  for (const { askedMs, atMs } of within) {
    longestGapMs = Math.max(longestGapMs, atMs - before);
    slowestWriteMs = Math.max(slowestWriteMs, atMs - askedMs);
    before = atMs;
  }
  const acknowledged = within.length;
  const perSecond = acknowledged === 0 ? 0 : (acknowledged * 1000) / (before - sinceMs);
  return { longestGapMs, slowestWriteMs, acknowledged, perSecond };
}
