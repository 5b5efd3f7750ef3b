import { RaftctlError } from '../../base/errors.js';
import type { NodeLoad } from '../../gen/raftctl/v1/cluster.js';
import type { MonotonicClock } from '../ports.js';

/** Percentiles cover the last `SAMPLES_MAX` samples within this window. */
const WINDOW_MS = 60_000;
const SAMPLES_MAX = 512;
/** The shortest interval over which CPU use is measured. */
const CPU_WINDOW_MS = 1000;

/** A ring buffer of durations, and their totals. */
class RecentDurations {
  private readonly samples: { readonly atMs: number; readonly ms: number }[] = [];
  private next = 0;
  /** Of all samples, also the overwritten ones. */
  count = 0;
  totalMs = 0;

  add(atMs: number, ms: number): void {
    this.count++;
    this.totalMs += ms;
    this.samples[this.next] = { atMs, ms };
    this.next = (this.next + 1) % SAMPLES_MAX;
  }

  /** Undefined if the window has no sample. */
  p99(nowMs: number): number | undefined {
    const recent = this.samples.filter(({ atMs }) => nowMs - atMs <= WINDOW_MS).map(({ ms }) => ms);
    recent.sort((left, right) => left - right);
    return recent[Math.ceil(recent.length * 0.99) - 1];
  }
}

/** Flush and apply latencies of a node, and the CPU and memory use of its process. */
export class Workload {
  private readonly flushes = new RecentDurations();
  private readonly applies = new RecentDurations();
  private cpu: { readonly atMs: number; readonly usedMs: number };
  private cpuShare: number | undefined;

  constructor(
    private readonly clock: MonotonicClock,
    private readonly cpuMs?: () => number,
    private readonly memoryBytes?: () => number,
  ) {
    this.cpu = { atMs: clock(), usedMs: cpuMs?.() ?? 0 };
  }

  flushed(ms: number): void {
    this.flushes.add(this.clock(), ms);
  }

  applied(ms: number): void {
    this.applies.add(this.clock(), ms);
  }

  /** The CPU share covers the time since it was last measured. */
  report(): NodeLoad {
    const now = this.clock();
    const elapsedMs = now - this.cpu.atMs;
    if (this.cpuMs !== undefined && elapsedMs >= CPU_WINDOW_MS) {
      const usedMs = this.cpuMs();
      this.cpuShare = (usedMs - this.cpu.usedMs) / elapsedMs;
      this.cpu = { atMs: now, usedMs };
    }
    return {
      flushP99Ms: this.flushes.p99(now),
      applyP99Ms: this.applies.p99(now),
      cpuShare: this.cpuShare,
      memoryBytes: this.memoryBytes?.(),
      flushes: this.flushes.count,
      flushMs: this.flushes.totalMs,
      applies: this.applies.count,
      applyMs: this.applies.totalMs,
      cpuMs: this.cpuMs?.(),
    };
  }
}

/** The calls that began between two invocations of `ended()`. */
interface Cohort {
  running: number;
  readonly ended: PromiseWithResolvers<void>;
}

const newCohort = (): Cohort => ({ running: 0, ended: Promise.withResolvers() });

/** Counts and limits the proposals and reads in flight. */
export class RunningCalls {
  private running = 0;
  private cohort = newCohort();
  private earlier: Promise<unknown> = Promise.resolve();

  constructor(private readonly callsMax: number) {}

  get count(): number {
    return this.running;
  }

  /** Admits `count` calls and returns a function that ends one of them. @throws RaftctlError E_OVERLOADED */
  begin(count: number): () => void {
    if (this.running + count > this.callsMax) {
      throw new RaftctlError('E_OVERLOADED', `${this.callsMax} calls run on this node, as many as --calls-max allows`, {
        retryable: true,
      });
    }
    const { cohort } = this;
    this.running += count;
    cohort.running += count;
    return () => {
      this.running--;
      cohort.running--;
      if (cohort.running === 0 && cohort !== this.cohort) cohort.ended.resolve();
    };
  }

  /** Admits and runs one call. @throws RaftctlError E_OVERLOADED */
  async run<T>(begin: () => Promise<T>): Promise<T> {
    const end = this.begin(1);
    try {
      return await begin();
    } finally {
      end();
    }
  }

  /** Resolves when the calls now in flight have ended. It ignores later ones, so it also resolves under load. */
  async ended(): Promise<void> {
    const { cohort } = this;
    this.cohort = newCohort();
    if (cohort.running === 0) cohort.ended.resolve();
    this.earlier = Promise.all([this.earlier, cohort.ended.promise]);
    await this.earlier;
  }
}
