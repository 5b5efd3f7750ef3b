import type { RaftctlError } from '../../base/errors.js';
import type { LoadReport } from '../../load/index.js';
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
    judgeWord('cluster', stopped === null ? 'well' : 'not well', stopped && 'raftctl cluster doctor'),
    judge({ name: 'throughput', value: perSecond, unit: 'per-second', least, advice }),
    judge({ name: 'p50', value: p50, unit: 'ms' }),
    judge({ name: 'p99', value: p99, unit: 'ms', most: p99MsMax, advice }),
    judge({ name: 'slowest', value: max, unit: 'ms', most: slowestMsMax, advice }),
    judge({
      name: 'errors',
      value: failed,
      unit: 'count',
      most: 0,
      advice: `calls ended with ${codes}: raftctl cluster doctor`,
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
