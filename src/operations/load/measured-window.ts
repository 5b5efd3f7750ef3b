import { LatencyHistogram } from './latency-histogram.js';

/** The duration of a run. */
export interface LoadTimes {
  /** Not counted: code and connections are cold. */
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Ends the run early, with a report of the time so far. */
  readonly signal?: AbortSignal;
}

/** The result of a run, without its warm-up. */
export interface LoadReport {
  readonly measuredMs: number;
  /** Successful requests per second. */
  readonly perSecond: number;
  readonly answered: number;
  /** Failed requests, by error code or name. */
  readonly errors: Readonly<Record<string, number>>;
  /** Open loop only: requests that could not start when they were due. Their latency includes the delay. */
  readonly late: number;
  /** Covers successful requests, and those that never started. */
  readonly latencies: LatencyHistogram;
  /** User and system CPU time of this whole process. */
  readonly processorMs: number;
}

/** Counts requests from the end of the warm-up to the end of the run. Times come from `performance.now()`. */
export class MeasuredWindow {
  readonly fromMs: number;
  readonly #latencies = new LatencyHistogram();
  readonly #errors: Record<string, number> = {};
  readonly #processorMs: Promise<number>;
  untilMs: number;
  #answered = 0;
  #late = 0;

  constructor({ warmUpMs, measureMs, signal }: LoadTimes) {
    this.fromMs = performance.now() + warmUpMs;
    this.untilMs = this.fromMs + measureMs;
    const cut = () => {
      this.untilMs = Math.min(this.untilMs, performance.now());
    };
    if (signal?.aborted) cut();
    signal?.addEventListener('abort', cut, { once: true });
    this.#processorMs = meter(warmUpMs, measureMs, signal).finally(() => signal?.removeEventListener('abort', cut));
  }

  get isOpen(): boolean {
    return performance.now() < this.untilMs;
  }

  includes(atMs: number): boolean {
    return atMs >= this.fromMs && atMs < this.untilMs;
  }

  answered(): void {
    this.#answered++;
  }

  took(latencyMs: number): void {
    this.#latencies.record(latencyMs);
  }

  /** Ignored during the warm-up, but not after the end: requests to a dead server fail only at their deadline. */
  failed(thrown: unknown): void {
    if (performance.now() < this.fromMs) return;
    const kind = kindOf(thrown);
    this.#errors[kind] = (this.#errors[kind] ?? 0) + 1;
  }

  late(): void {
    this.#late++;
  }

  async report(): Promise<LoadReport> {
    const processorMs = await this.#processorMs;
    const measuredMs = Math.max(0, this.untilMs - this.fromMs);
    return {
      measuredMs,
      perSecond: measuredMs === 0 ? 0 : (this.#answered * 1000) / measuredMs,
      answered: this.#answered,
      errors: this.#errors,
      late: this.#late,
      latencies: this.#latencies,
      processorMs,
    };
  }
}

/** Resolves after `ms`, or as soon as the signal is aborted. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal?.addEventListener('abort', done, { once: true });
  });
}

/** CPU time of this process within the window, in milliseconds. */
async function meter(warmUpMs: number, measureMs: number, signal: AbortSignal | undefined): Promise<number> {
  await pause(warmUpMs, signal);
  const before = process.cpuUsage();
  await pause(measureMs, signal);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function kindOf(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  return 'code' in thrown ? String(thrown.code) : thrown.name;
}
