/** Each doubling of a latency is cut into this many buckets, so that a bucket is less than 1 % wide. */
const bucketsPerDoubling = 128;
const doublings = 25;
/** 71 minutes: longer latencies go into the last bucket. The maximum is kept exactly. */
const microsMax = 2 ** 32 - 1;

/** A histogram as JSON: `micros` has the lower bound in microseconds and the count of each bucket. */
export interface HistogramJson {
  readonly maxMs: number;
  readonly totalMs: number;
  readonly micros: readonly (readonly [number, number])[];
}

/** The count, and the mean and percentiles in milliseconds. */
export type LatencySummary = ReturnType<LatencyHistogram['summary']>;

/** Log-linear buckets: a fixed 26 KiB, with percentiles exact to 1 %. Unlike Node's, it can be serialized. */
export class LatencyHistogram {
  readonly #counts = new Float64Array((doublings + 1) * bucketsPerDoubling);
  #count = 0;
  #totalMs = 0;
  #maxMs = 0;

  static fromJSON({ maxMs, totalMs, micros }: HistogramJson): LatencyHistogram {
    const histogram = new LatencyHistogram();
    for (const [from, count] of micros) histogram.#add(from, count);
    histogram.#maxMs = maxMs;
    histogram.#totalMs = totalMs;
    return histogram;
  }

  record(latencyMs: number): void {
    this.#add(Math.min(microsMax, Math.max(0, Math.round(latencyMs * 1000))), 1);
    this.#totalMs += latencyMs;
    if (latencyMs > this.#maxMs) this.#maxMs = latencyMs;
  }

  /** Adds the latencies of another histogram. */
  merge(other: LatencyHistogram): void {
    for (const [bucket, count] of other.#counts.entries()) this.#counts[bucket] = (this.#counts[bucket] ?? 0) + count;
    this.#count += other.#count;
    this.#totalMs += other.#totalMs;
    this.#maxMs = Math.max(this.#maxMs, other.#maxMs);
  }

  /** A percentile (0 to 1) in milliseconds; 0 if the histogram is empty. */
  percentile(share: number): number {
    let left = Math.max(1, Math.ceil(share * this.#count));
    for (const [bucket, count] of this.#counts.entries()) {
      left -= count;
      if (left <= 0) return Math.min(this.#maxMs, (lowerBound(bucket) + lowerBound(bucket + 1) - 1) / 2000);
    }
    return this.#maxMs;
  }

  summary() {
    return {
      count: this.#count,
      mean: this.#count === 0 ? 0 : this.#totalMs / this.#count,
      p50: this.percentile(0.5),
      p90: this.percentile(0.9),
      p99: this.percentile(0.99),
      p999: this.percentile(0.999),
      max: this.#maxMs,
    };
  }

  toJSON(): HistogramJson {
    const micros: [number, number][] = [];
    for (const [bucket, count] of this.#counts.entries()) if (count > 0) micros.push([lowerBound(bucket), count]);
    return { maxMs: this.#maxMs, totalMs: this.#totalMs, micros };
  }

  #add(micros: number, count: number): void {
    const bucket = bucketOf(micros);
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + count;
    this.#count += count;
  }
}

/** The first buckets are one microsecond wide. The width doubles as the latency doubles. */
function bucketOf(micros: number): number {
  const doubling = Math.max(0, 24 - Math.clz32(micros));
  return doubling * bucketsPerDoubling + Math.floor(micros / 2 ** doubling);
}

function lowerBound(bucket: number): number {
  const doubling = Math.max(0, Math.floor(bucket / bucketsPerDoubling) - 1);
  return (bucket - doubling * bucketsPerDoubling) * 2 ** doubling;
}
