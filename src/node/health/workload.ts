import { type Deferred, deferred } from '../../base/deferred.js';
import { RaftctlError } from '../../base/errors.js';
import type { NodeLoad } from '../../gen/raftctl/v1/cluster.js';
import type { MonotonicClock } from '../ports.js';

/** How old a duration may be that still counts, in milliseconds. */
const WINDOW_MS = 60_000;
/** Durations that are kept of one kind, at most. */
const SAMPLES_MAX = 512;
/** Shortest time over which the share of the processor is taken, in milliseconds. */
const CPU_WINDOW_MS = 1000;

/** The durations of something that happens again and again: the last ones, none older than the window. */
class RecentDurations {
  /** A ring once it is full; `next` is the place of the oldest one then. */
  private readonly samples: { readonly atMs: number; readonly ms: number }[] = [];
  private next = 0;

  add(atMs: number, ms: number): void {
    this.samples[this.next] = { atMs, ms };
    this.next = (this.next + 1) % SAMPLES_MAX;
  }

  /** Of a hundred durations 99 are at most this long; undefined where there was none within the window. */
  p99(nowMs: number): number | undefined {
    const recent = this.samples.filter(({ atMs }) => nowMs - atMs <= WINDOW_MS).map(({ ms }) => ms);
    recent.sort((left, right) => left - right);
    return recent[Math.ceil(recent.length * 0.99) - 1];
  }
}

/** How long a node's disk and state machine take, and how much processor time and memory its process uses. */
export class Workload {
  private readonly flushes = new RecentDurations();
  private readonly applies = new RecentDurations();
  private cpu: { readonly atMs: number; readonly usedMs: number };
  private cpuShare: number | undefined;

  /**
   * @param cpuMs processor time that the process has used so far; left out where nobody knows
   * @param memoryBytes memory that the process uses; left out if it is not known
   */
  constructor(
    private readonly clock: MonotonicClock,
    private readonly cpuMs?: () => number,
    private readonly memoryBytes?: () => number,
  ) {
    this.cpu = { atMs: clock(), usedMs: cpuMs?.() ?? 0 };
  }

  /** A turn's writes were flushed, so long after they were handed over. */
  flushed(ms: number): void {
    this.flushes.add(this.clock(), ms);
  }

  /** A turn's committed entries were applied. */
  applied(ms: number): void {
    this.applies.add(this.clock(), ms);
  }

  /** As of now. The share of the processor is that of the time since it was last taken, a second or more. */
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
    };
  }
}

/** Calls that began between two questions whether all have ended. */
interface Cohort {
  running: number;
  readonly ended: Deferred<void>;
}

const newCohort = (): Cohort => ({ running: 0, ended: deferred() });

/** Proposals and reads that this node has taken and not answered yet. */
export class RunningCalls {
  private running = 0;
  private cohort = newCohort();
  private earlier: Promise<unknown> = Promise.resolve();

  /**
   * @param callsMax as many may run at once
   * @param onRefused told each time that there were too many
   */
  constructor(
    private readonly callsMax: number,
    private readonly onRefused: () => void,
  ) {}

  get count(): number {
    return this.running;
  }

  /** Counts so many calls from now on. @returns what ends one of them @throws RaftctlError E_OVERLOADED where too many would run */
  begin(count: number): () => void {
    if (this.running + count > this.callsMax) {
      this.onRefused();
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

  /** Begins a call and counts it until it ends. @throws RaftctlError E_OVERLOADED where too many run; then it is not begun */
  async run<T>(begin: () => Promise<T>): Promise<T> {
    const end = this.begin(1);
    try {
      return await begin();
    } finally {
      end();
    }
  }

  /** Resolves once all calls that run now have ended; those that come later are not waited for, so that it resolves under load too. */
  async ended(): Promise<void> {
    const { cohort } = this;
    this.cohort = newCohort();
    if (cohort.running === 0) cohort.ended.resolve();
    this.earlier = Promise.all([this.earlier, cohort.ended.promise]);
    await this.earlier;
  }
}
