import { messageOf, RaftctlError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import type { ClusterView } from '../../client/index.js';
import { assessNodes } from '../../clusters/raftctl/diagnosis/advice.js';
import { usableBytesOf } from '../../clusters/raftctl/diagnosis/disk-rules.js';
import { degrades } from '../../diagnosis/assess.js';
import { type LoadReport, pause } from '../../operations/load/index.js';
import { type CheckResult, judge, judgeWord } from './checks.js';

/** The loads of `check perf`, in writes per second. The first two are those of `etcdctl check perf`. */
export const perfLoads = {
  s: { rate: 150, clients: 50 },
  m: { rate: 1000, clients: 200 },
  l: { rate: 4000, clients: 500 },
};

const throughputShareMin = 0.9;
const p99MsMax = 100;
const slowestMsMax = 500;
const healthIntervalMs = 500;
/** A value is in the log and in the history, and pages are not full. */
const diskBytesPerByte = 3;

/** Judges a run at a fixed rate. @param stopped why it ended early, if it did */
export function judgeLoad(
  { perSecond, latencies, errors }: LoadReport,
  rate: number,
  stopped: string | null,
): CheckResult[] {
  const { p50, p99, max } = latencies.summary();
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  const advice = 'find what is slow: raftctl check disk --dir DIR (on each node), raftctl check net, raftctl top';
  const codes = Object.keys(errors).join(', ');
  return [
    judgeWord('cluster', stopped === null ? 'well' : 'not well', stopped && 'raftctl doctor'),
    judge('throughput', perSecond, 'per-second', { least: rate * throughputShareMin, advice }),
    judge('p50', p50, 'ms'),
    judge('p99', p99, 'ms', { most: p99MsMax, advice }),
    judge('slowest', max, 'ms', { most: slowestMsMax, advice }),
    judge('errors', failed, 'count', { most: 0, advice: `requests failed with ${codes}: raftctl doctor` }),
  ];
}

/**
 * Runs a load, and stops it as soon as the cluster is unhealthy or has a new leader. `stopped` then gives the reason.
 * @param valueBytes the size of all values that the load will write
 * @param stopsFor other reasons to stop than these
 * @throws RaftctlError E_REFUSED if the cluster is unhealthy at the start, or lacks the space
 */
export async function whileHealthy<Result>(
  getView: () => Promise<ClusterView>,
  valueBytes: number,
  run: (stop: AbortSignal) => Promise<Result>,
  stopsFor = reasonToStop,
) {
  const start = await getView();
  const refusal = reasonToStop(start, start);
  if (refusal !== undefined) {
    throw new RaftctlError('E_REFUSED', `refusing to load an unhealthy cluster: ${refusal}`, {
      hint: 'raftctl doctor',
    });
  }
  requireSpace(start, diskBytesPerByte * valueBytes);
  const stop = new AbortController();
  const monitor = async () => {
    for (;;) {
      await pause(healthIntervalMs, stop.signal);
      if (stop.signal.aborted) return null;
      const reason = await getView().then(
        (view) => stopsFor(view, start),
        (thrown) => (stopsFor === reasonToStop ? messageOf(thrown) : undefined),
      );
      if (reason !== undefined && !stop.signal.aborted) return reason;
    }
  };
  const stopped = monitor().finally(() => stop.abort());
  return { ...(await run(stop.signal).finally(() => stop.abort())), stopped: await stopped };
}

/** Removing the keys frees nothing, because the history keeps their values. */
function requireSpace({ nodes }: ClusterView, neededBytes: number): void {
  for (const { name, status } of nodes) {
    const spareBytes = (usableBytesOf(status) ?? Infinity) - (status?.space?.reserveBytes ?? 0);
    if (spareBytes >= neededBytes) continue;
    const sizes = `about ${formatBytes(neededBytes)}, and ${name} has ${formatBytes(Math.max(0, spareBytes))} to spare`;
    throw new RaftctlError('E_REFUSED', `the load needs ${sizes}`, {
      hint: 'give a lighter load or a shorter --duration',
    });
  }
}

/** A benchmark may be meant to show a failover, so only the harm that it does itself ends it. */
export function lowDisk(view: ClusterView): string | undefined {
  return assessNodes(view).findings.find(({ code }) => code === 'W_NO_SPACE')?.what;
}

function reasonToStop(view: ClusterView, start: ClusterView): string | undefined {
  const { findings, health } = assessNodes(view);
  const finding = findings.find((found) => degrades(found) || found.code === 'W_NO_SPACE');
  if (finding !== undefined || health !== 'healthy') return finding?.what ?? `it is ${health}`;
  if (view.ledBy?.id === start.ledBy?.id) return undefined;
  return `the leadership moved from node ${start.ledBy?.id} to node ${view.ledBy?.id}`;
}
