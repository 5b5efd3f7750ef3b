import { performance } from 'node:perf_hooks';
import { markdownTable } from '../figures/markdown-table.js';
import { median } from '../figures/median.js';

/** One thing to measure. */
export interface Benchmark {
  readonly name: string;
  /** The unit of work, in the singular. */
  readonly unit: string;
  /** Sets everything up, outside of the measured time. */
  readonly prepare: () => Workload;
}

/** Repeatable work. */
export interface Workload {
  /** One slice of work, long enough (tens of microseconds) to hide the cost of timing. @returns units done */
  run(): number;
  /** Prepares the next slice. Not measured. */
  between?(): void;
}

/** A quantity that is not a rate. */
export interface Gauge {
  readonly name: string;
  readonly unit: string;
  measure(): number;
}

/** How long to measure, in wall time. */
export interface Effort {
  /** Each round runs all benchmarks, so a drift in machine speed affects them equally. */
  readonly rounds: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
}

/** The median and the extremes of the rounds. */
export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** Nanoseconds of processor time per unit; for a gauge its value. */
  readonly value: number;
  readonly lowest: number;
  readonly highest: number;
  readonly kind: 'nanoseconds' | 'gauge';
}

/** Measures all, in turns. */
export function measureAll(benchmarks: readonly Benchmark[], gauges: readonly Gauge[], effort: Effort): Figure[] {
  const rounds = Array.from({ length: effort.rounds }, () => benchmarks.map((one) => measure(one, effort)));
  const rates = benchmarks.map(({ name, unit }, at) =>
    figure(
      name,
      unit,
      'nanoseconds',
      rounds.map((round) => round[at] ?? 0),
    ),
  );
  const values = gauges.map((gauge) =>
    figure(
      gauge.name,
      gauge.unit,
      'gauge',
      Array.from({ length: effort.rounds }, () => gauge.measure()),
    ),
  );
  return [...rates, ...values];
}

/** Nanoseconds per unit. */
function measure({ prepare }: Benchmark, { warmUpMs, measureMs }: Effort): number {
  const workload = prepare();
  spend(workload, warmUpMs);
  return spend(workload, measureMs);
}

/** The target CPU time between two clock readings, in microseconds. */
const lookMicros = 2000;

/** Works for that long, at least once. Only the work itself counts. @returns nanoseconds per unit */
function spend(workload: Workload, forMs: number): number {
  let spent = 0;
  let units = 0;
  // Reading the clock costs as much as a slice, so time many slices together if they need no preparation.
  let slices = workload.between === undefined ? 16 : 1;
  const until = performance.now() + forMs;
  do {
    workload.between?.();
    const from = cpuMicroseconds();
    for (let slice = 0; slice < slices; slice++) units += workload.run();
    const took = cpuMicroseconds() - from;
    spent += took;
    if (workload.between === undefined && took < lookMicros) slices *= 2;
  } while (performance.now() < until);
  return (spent * 1000) / units;
}

/**
 * The CPU time of this process. It excludes other processes and includes concurrent garbage collection, so the figures
 * are an upper bound for a dedicated core.
 */
function cpuMicroseconds(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

function figure(name: string, unit: string, kind: Figure['kind'], values: readonly number[]): Figure {
  return { name, unit, kind, value: median(values), lowest: Math.min(...values), highest: Math.max(...values) };
}

/** A table with the cost per unit, the rate, and the spread of the rounds. */
export function tableOf(figures: readonly Figure[]): string {
  const rows = figures.map(({ name, unit, kind, value, lowest, highest }) => {
    const spread = value === 0 ? 0 : (100 * (highest - lowest)) / value;
    const cost = kind === 'gauge' ? `${grouped(value)} ${unit}` : `${costOf(value)} per ${unit}`;
    return [name, cost, kind === 'gauge' ? '' : `${grouped(1e9 / value)}/s`, `${spread.toFixed(0)} %`];
  });
  return markdownTable(['what', 'cost', 'rate', 'spread'], rows);
}

function costOf(nanoseconds: number): string {
  if (nanoseconds < 10_000) return `${nanoseconds.toFixed(nanoseconds < 100 ? 1 : 0)} ns`;
  return nanoseconds < 10_000_000 ? `${(nanoseconds / 1e3).toFixed(1)} µs` : `${(nanoseconds / 1e6).toFixed(1)} ms`;
}

function grouped(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}
