import type { HistogramJson, LoadReport } from '../../load/index.js';
import { factsText } from '../facts-text.js';
import { counted, formatBytes, formatLatency, formatShare } from '../terminal/units.js';
import { toThousandths } from './checks.js';
import type { KvLoadSettings } from './load.js';

/** `data` of `bench run`. */
export interface BenchData {
  readonly startedAt: string;
  readonly settings: BenchSettings;
  readonly measuredMs: number;
  /** Calls that were answered, a second. */
  readonly throughput: number;
  readonly latency: BenchLatency;
  /** Calls that failed, by error code. */
  readonly errors: Readonly<Record<string, number>>;
  /** With a rate: calls that could not begin when they were due, since all clients were waiting. */
  readonly late: number;
  /** Of a processor, that the command itself used; near 1 it was the limit, and not the cluster. */
  readonly generatorCpuShare: number;
  readonly histogram: HistogramJson;
}

/** What was measured with; two runs can only be compared where it is the same. */
export interface BenchSettings {
  readonly clients: number;
  readonly valueBytes: number;
  /** Calls a second; null: each client makes its next call when the last one is answered. */
  readonly rate: number | null;
  readonly readRatio: number;
}

/** Latencies in milliseconds. */
export interface BenchLatency {
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
}

/** A report as data. */
export function toBenchData(report: LoadReport, settings: KvLoadSettings, startedAt: Date): BenchData {
  const { measuredMs, perSecond, latencies, errors, late, processorMs } = report;
  const { mean, p50, p90, p99, p999, max } = latencies.summary();
  return {
    startedAt: startedAt.toISOString(),
    settings: {
      clients: settings.callers,
      valueBytes: settings.valueBytes,
      rate: settings.perSecond ?? null,
      readRatio: settings.readShare,
    },
    measuredMs: Math.round(measuredMs),
    throughput: toThousandths(perSecond),
    latency: {
      meanMs: toThousandths(mean),
      p50Ms: toThousandths(p50),
      p90Ms: toThousandths(p90),
      p99Ms: toThousandths(p99),
      p999Ms: toThousandths(p999),
      maxMs: toThousandths(max),
    },
    errors,
    late,
    generatorCpuShare: measuredMs === 0 ? 0 : toThousandths(processorMs / measuredMs),
    histogram: latencies.toJSON(),
  };
}

/** From this share of a processor on the command itself is what limits the figures. */
export const busyShareMin = 0.9;

/** A run for people. */
export function benchText({ settings, throughput, latency, errors, late, generatorCpuShare }: BenchData): string {
  const { p50Ms, p90Ms, p99Ms, p999Ms, maxMs } = latency;
  const percentiles = Object.entries({ p50: p50Ms, p90: p90Ms, p99: p99Ms, 'p99.9': p999Ms, max: maxMs });
  const failed = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  const facts: [string, string][] = [
    ['LOAD', settingsText(settings)],
    ['THROUGHPUT', `${Math.round(throughput)}/s`],
    ['LATENCY', percentiles.map(([name, ms]) => `${name} ${formatLatency(ms)}`).join('   ')],
    ['ERRORS', failed.join(', ') || 'none'],
  ];
  if (late > 0) facts.push(['LATE', `${counted(late, 'call')} could not begin in time: all clients were waiting`]);
  facts.push(['GENERATOR', `${formatShare(generatorCpuShare)} of a processor`]);
  return factsText(facts);
}

/** `16 clients, values of 256 B, 50% reads, as fast as it goes`. */
export function settingsText({ clients, valueBytes, rate, readRatio }: BenchSettings): string {
  const pace = rate === null ? 'as fast as it goes' : `${rate} calls a second`;
  return `${counted(clients, 'client')}, values of ${formatBytes(valueBytes)}, ${formatShare(readRatio)} reads, ${pace}`;
}
