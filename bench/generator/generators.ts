import { fileURLToPath } from 'node:url';
import { type LoadReport, type LoadReportJson, mergeReports, reportFromJson } from '../../src/load/index.js';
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
