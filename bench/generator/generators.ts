import { fileURLToPath } from 'node:url';
import { type HistogramJson, LatencyHistogram, type LoadReport } from '../../src/cli/load/index.js';
import { OrderProcess } from '../order-process.js';
import type { LoadOrder } from './orders.js';

const program = fileURLToPath(new URL('./process.js', import.meta.url));

/** Generator processes that share the work of each order. */
export class Generators {
  readonly #processes: readonly OrderProcess<LoadOrder>[];

  constructor(count: number) {
    this.#processes = Array.from({ length: count }, () => new OrderProcess<LoadOrder>(program));
  }

  /** Splits concurrency and rate among the processes. Some stay idle if there are fewer calls than processes. */
  async run(order: LoadOrder): Promise<LoadReport> {
    const busy = this.#processes.slice(0, order.inFlight);
    const reports = await Promise.all(
      busy.map((process, at) =>
        process.ask<LoadReportJson>({
          ...order,
          inFlight: Math.floor((order.inFlight + at) / busy.length),
          perSecond: order.perSecond === undefined ? undefined : order.perSecond / busy.length,
        }),
      ),
    );
    return mergeReports(reports.map(reportFromJson));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((process) => process.stop()));
  }
}

/** A report as it is after `JSON.parse`. */
type LoadReportJson = Omit<LoadReport, 'latencies'> & { readonly latencies: HistogramJson };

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
