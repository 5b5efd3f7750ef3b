import type { RaftctlError } from '../../base/errors.js';
import { diskFreeBytesMin } from '../../clusters/raftctl/diagnosis/disk-rules.js';
import type { LatencySummary } from '../../operations/load/index.js';
import { type CheckResult, checkError, judge, judgeWord } from './checks.js';

/** The settings and measurements of `check disk`. */
export interface DiskFacts {
  readonly dir: string;
  readonly electionTimeoutMs: number;
  readonly writeBytes: number;
  readonly fileSystem: { readonly kind: keyof typeof fileSystemAdvice; readonly name: string };
  readonly freeBytes: number;
  /** Undefined if nothing was written. */
  readonly flushes: LatencySummary | undefined;
}

const fileSystemAdvice = {
  disk: null,
  network: 'use a local disk: the database does not work on a network file system',
  shared: 'use a local disk: another machine could open the database at the same time',
  fuse: null,
  memory: 'use a disk: a reboot would lose everything that the node has acknowledged',
};

const fuseWarning = {
  warning: 'FUSE may ignore flushes, and the lock does not hold between machines',
  advice: 'use a local disk in production',
};

/** The limit that etcd's manual gives, and that `doctor` applies to its members. */
const strictFlushMsMax = 10;
const strictWarning = { warning: 'etcd needs less than 10ms', advice: 'for etcd, use a faster disk' };

/** `data` of `check disk`. Votes are flushed before they are sent, so flushes must be far faster than an election. */
export function toCheckDiskData({ dir, electionTimeoutMs, writeBytes, fileSystem, freeBytes, flushes }: DiskFacts) {
  const results: CheckResult[] = [
    {
      ...judgeWord('file-system', fileSystem.name, fileSystemAdvice[fileSystem.kind]),
      ...(fileSystem.kind === 'fuse' && fuseWarning),
    },
    judge('free', freeBytes, 'bytes', { least: diskFreeBytesMin, advice: 'free some space: a full disk stops writes' }),
  ];
  if (flushes !== undefined) {
    const advice = 'give the node a dedicated SSD, or start all nodes with a longer --tick';
    const p99 = judge('fsync-p99', flushes.p99, 'ms', { most: electionTimeoutMs / 10, advice });
    results.push(
      judge('fsync-p50', flushes.p50, 'ms'),
      p99.advice === null && flushes.p99 > strictFlushMsMax ? { ...p99, ...strictWarning } : p99,
      judge('fsync-p999', flushes.p999, 'ms', { most: electionTimeoutMs / 2, advice }),
      judge('fsync-max', flushes.max, 'ms', { most: electionTimeoutMs, advice }),
    );
  }
  const writesPerSecond = flushes === undefined ? null : Math.round(1000 / flushes.mean);
  return { dir, electionTimeoutMs, writeBytes, writes: flushes?.count ?? 0, writesPerSecond, results };
}

/** The error to exit with, unless the disk is good enough. */
export function checkDiskError({ dir, results }: ReturnType<typeof toCheckDiskData>): RaftctlError | undefined {
  return checkError(`the disk of ${dir} is not good enough for a node`, results);
}
