import { type HistogramJson, LatencyHistogram } from './latency-histogram.js';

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

/** A report as it is after `JSON.parse`. */
export type LoadReportJson = Omit<LoadReport, 'latencies'> & { readonly latencies: HistogramJson };

/** Restores a report that was sent or stored as JSON. */
export function reportFromJson(json: LoadReportJson): LoadReport {
  return { ...json, latencies: LatencyHistogram.fromJSON(json.latencies) };
}

/** Combines the reports of generators that ran at the same time. */
export function mergeReports(reports: readonly LoadReport[]): LoadReport {
  const sum = (pick: (report: LoadReport) => number) => reports.reduce((total, report) => total + pick(report), 0);
  const latencies = new LatencyHistogram();
  const errors: Record<string, number> = {};
  for (const report of reports) {
    latencies.merge(report.latencies);
    for (const [kind, count] of Object.entries(report.errors)) errors[kind] = (errors[kind] ?? 0) + count;
  }
  return {
    measuredMs: Math.max(0, ...reports.map(({ measuredMs }) => measuredMs)),
    perSecond: sum(({ perSecond }) => perSecond),
    answered: sum(({ answered }) => answered),
    errors,
    late: sum(({ late }) => late),
    latencies,
    processorMs: sum(({ processorMs }) => processorMs),
  };
}
