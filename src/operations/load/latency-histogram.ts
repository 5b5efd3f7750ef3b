import { createHistogram } from 'node:perf_hooks';

/** A histogram as JSON: `micros` has the lower bound in microseconds and the count of each bucket. */
export interface HistogramJson {
  readonly maxMs: number;
  readonly totalMs: number;
  readonly micros: readonly (readonly [number, number])[];
}

/** The count, and the mean and percentiles in milliseconds. */
export type LatencySummary = ReturnType<LatencyHistogram['summary']>;

/** Node's HDR histogram for latencies. Percentiles are exact to 1 %. The mean and the maximum are exact. */
export class LatencyHistogram {
  readonly #micros = createHistogram({ figures: 2 });
  #totalMs = 0;
  #maxMs = 0;

  record(latencyMs: number): void {
    this.#micros.record(Math.max(1, Math.round(latencyMs * 1000)));
    this.#totalMs += latencyMs;
    this.#maxMs = Math.max(this.#maxMs, latencyMs);
  }

  /** A percentile (0 to 1) in milliseconds; 0 if the histogram is empty. */
  percentile(share: number): number {
    const { count } = this.#micros;
    return count === 0 ? 0 : Math.min(this.#maxMs, this.#bucketEnd(Math.max(1, Math.ceil(share * count))) / 1000);
  }

  summary() {
    const { count } = this.#micros;
    return {
      count,
      mean: count === 0 ? 0 : this.#totalMs / count,
      p50: this.percentile(0.5),
      p90: this.percentile(0.9),
      p99: this.percentile(0.99),
      p999: this.percentile(0.999),
      max: this.#maxMs,
    };
  }

  /** Node does not list its buckets, so this halves the range of ranks until each part lies in one bucket. */
  toJSON(): HistogramJson {
    const counts = new Map<number, number>();
    const add = (first: number, last: number): void => {
      const end = this.#bucketEnd(first);
      if (end === this.#bucketEnd(last)) {
        counts.set(end, (counts.get(end) ?? 0) + last - first + 1);
        return;
      }
      const middle = Math.floor((first + last) / 2);
      add(first, middle);
      add(middle + 1, last);
    };
    if (this.#micros.count > 0) add(1, this.#micros.count);
    // Two figures give 2 ** 7 buckets for each doubling.
    const startOf = (end: number) => end + 1 - 2 ** Math.max(0, Math.floor(Math.log2(end)) - 7);
    return { maxMs: this.#maxMs, totalMs: this.#totalMs, micros: [...counts].map(([end, n]) => [startOf(end), n]) };
  }

  /** The last microsecond of the bucket that has the latency of this rank. The shortest latency has rank 1. */
  #bucketEnd(rank: number): number {
    return this.#micros.percentile((100 * rank) / this.#micros.count);
  }
}
