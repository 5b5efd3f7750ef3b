import { setTimeout as pause } from 'node:timers/promises';
import type { LatencySummary } from '../../src/cli/load/index.js';
import type { MeasuredCluster } from '../clusters/measured-cluster.js';
import { processorMs } from '../figures/process-usage.js';
import type { Generators } from '../generator/generators.js';
import type { LoadOrder } from '../generator/orders.js';

/** The throughput, latency and CPU cost under one load. */
export interface LoadFigures {
  readonly perSecond: number;
  readonly latenciesMs: LatencySummary;
  readonly errors: Readonly<Record<string, number>>;
  readonly late: number;
  /** Processor time for one call, in microseconds: of the leader, of all followers together, and of the generator. */
  readonly leaderMicros: number;
  readonly followersMicros: number;
  readonly generatorMicros: number;
}

/** Puts a load on the leader, and takes the processor time of every node within the same window. */
export async function measureLoad(
  cluster: MeasuredCluster,
  generators: Generators,
  load: Omit<LoadOrder, 'system' | 'address'>,
): Promise<LoadFigures> {
  const address = await cluster.leader();
  const running = generators.run({ ...load, system: cluster.system, address });
  // The first failure is thrown below.
  running.catch(() => {});
  const nodes = cluster.nodes();
  const used = () => nodes.map(({ processId }) => processorMs(processId));
  await pause(load.warmUpMs);
  const before = used();
  await pause(load.measureMs);
  const after = used();
  const report = await running;
  const microsPerCall = (ms: number) => (report.answered === 0 ? 0 : (ms * 1000) / report.answered);
  const spentMs = (leading: boolean) =>
    nodes.reduce(
      (sum, node, at) => ((node.address === address) === leading ? sum + (after[at] ?? 0) - (before[at] ?? 0) : sum),
      0,
    );
  return {
    perSecond: report.perSecond,
    latenciesMs: report.latencies.summary(),
    errors: report.errors,
    late: report.late,
    leaderMicros: microsPerCall(spentMs(true)),
    followersMicros: microsPerCall(spentMs(false)),
    generatorMicros: microsPerCall(report.processorMs),
  };
}
