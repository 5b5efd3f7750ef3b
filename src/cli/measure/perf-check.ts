import { messageOf, RaftctlError } from '../../base/errors.js';
import type { ClusterView } from '../../client/index.js';
import { type LoadReport, pause } from '../../load/index.js';
import { toStatusData } from '../cluster/cluster-data.js';
import { statusWarnings } from '../findings/warnings.js';
import { type CheckResult, checkError, judge, judgeWord } from './checks.js';

/** `data` of `check perf`. */
export interface CheckPerfData {
  readonly load: LoadName;
  readonly rate: number;
  readonly clients: number;
  readonly measuredMs: number;
  /** Why the load ended before its time; null where it did not. */
  readonly stopped: string | null;
  /** Under which the written keys are still there; null where they were removed. */
  readonly leftBehind: string | null;
  readonly results: readonly CheckResult[];
}

/** How many writes a second are due, of how many clients: small, medium, large. The first two are those of `etcdctl check perf`. */
export const perfLoads = {
  s: { perSecond: 150, callers: 50 },
  m: { perSecond: 1000, callers: 200 },
  l: { perSecond: 4000, callers: 500 },
} as const;
/** Name of a load. */
export type LoadName = keyof typeof perfLoads;
/** Names of the loads. */
export const loadNames = ['s', 'm', 'l'] as const satisfies readonly LoadName[];
/** Bytes of each value. */
export const perfValueBytes = 1024;

/** Share of the writes that are due which must be answered. */
const throughputShareMin = 0.9;
/** What people call slow: most writes must be far from it, and none beyond it. */
const p99MsMax = 100;
const slowestMsMax = 500;

/** Judges what a load came to. @param stopped why it ended before its time; null where it did not */
export function judgeLoad(
  { perSecond, latencies, errors }: LoadReport,
  load: LoadName,
  stopped: string | null,
): readonly CheckResult[] {
  const { p50, p99, max } = latencies.summary();
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  const advice = 'look for what is slow: raftctl check disk on each node, raftctl check net, raftctl top';
  const least = perfLoads[load].perSecond * throughputShareMin;
  const codes = Object.keys(errors).join(', ');
  return [
    judgeWord('cluster', stopped === null ? 'well' : 'not well', stopped && 'raftctl doctor'),
    judge({ name: 'throughput', value: perSecond, unit: 'per-second', least, advice }),
    judge({ name: 'p50', value: p50, unit: 'ms' }),
    judge({ name: 'p99', value: p99, unit: 'ms', most: p99MsMax, advice }),
    judge({ name: 'slowest', value: max, unit: 'ms', most: slowestMsMax, advice }),
    judge({
      name: 'errors',
      value: failed,
      unit: 'count',
      most: 0,
      advice: `calls ended with ${codes}: raftctl doctor`,
    }),
  ];
}

/** What the command ends with; undefined where the cluster stands the load. */
export function checkPerfError({ load, stopped, results }: CheckPerfData): RaftctlError | undefined {
  const size = { s: 'small', m: 'medium', l: 'large' }[load];
  return checkError(
    stopped === null ? `the cluster does not stand a ${size} load` : `the load was stopped: ${stopped}`,
    results,
  );
}

/** Time between two looks at a cluster under load. */
const lookIntervalMs = 500;

/** What was done under guard, and why it was stopped before its end; null where it was not. */
export interface Guarded<Result> {
  readonly result: Result;
  readonly stopped: string | null;
}

/**
 * Does work that a cluster must be well for, and stops it as soon as the cluster is not.
 * @throws RaftctlError E_REFUSED where it is not well to begin with
 */
export async function whileWell<Result>(
  look: () => Promise<ClusterView>,
  work: (stop: AbortSignal) => Promise<Result>,
): Promise<Guarded<Result>> {
  const start = await look();
  const trouble = troubleOf(start, start);
  if (trouble !== undefined) {
    throw new RaftctlError('E_REFUSED', `no load is put on a cluster that is not well: ${trouble}`, {
      hint: 'raftctl doctor',
    });
  }
  const [stop, over] = [new AbortController(), new AbortController()];
  const watch = async () => {
    for (;;) {
      await pause(lookIntervalMs, over.signal);
      if (over.signal.aborted) return null;
      const found = await look().then((view) => troubleOf(view, start), messageOf);
      if (found === undefined || over.signal.aborted) continue;
      stop.abort();
      return found;
    }
  };
  const stopped = watch();
  try {
    const result = await work(stop.signal);
    over.abort();
    return { result, stopped: await stopped };
  } finally {
    over.abort();
  }
}

/** Why a cluster should have no load put on it; undefined where it is well, and led as at the start. */
function troubleOf(view: ClusterView, start: ClusterView): string | undefined {
  const now = new Date();
  const data = toStatusData(view, now);
  const [worst] = statusWarnings(data, now);
  const isFull = data.nodes.some(({ space }) => space === 'low' || space === 'full');
  if (data.health !== 'healthy' || isFull) return worst?.message ?? `it is ${data.health}`;
  if (view.ledBy?.id === start.ledBy?.id) return undefined;
  return `the leadership went from node ${start.ledBy?.id} to node ${view.ledBy?.id}`;
}
