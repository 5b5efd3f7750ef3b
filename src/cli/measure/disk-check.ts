import type { RaftctlError } from '../../base/errors.js';
import type { LatencySummary } from '../../load/index.js';
import { diskFreeBytesMin } from '../findings/warnings.js';
import { formatBytes } from '../terminal/units.js';
import { type CheckResult, checkError, judge, judgeWord } from './checks.js';

/** `data` of `check disk`. */
export interface CheckDiskData {
  readonly dir: string;
  readonly electionTimeoutMs: number;
  /** Flushed writes that were measured, and the bytes of each. */
  readonly writes: number;
  readonly writeBytes: number;
  /** One after the other, each flushed before the next; null where the disk was not written to. */
  readonly writesPerSecond: number | null;
  readonly results: readonly CheckResult[];
}

/** What was found of a disk. */
export interface DiskFacts extends Pick<CheckDiskData, 'dir' | 'electionTimeoutMs' | 'writeBytes'> {
  readonly fileSystem: { readonly kind: 'disk' | 'network' | 'memory'; readonly name: string };
  readonly freeBytes: number;
  /** Undefined where the disk was not written to. */
  readonly flushes: LatencySummary | undefined;
}

const slow = 'give the node an SSD of its own, that nothing else writes to; or all nodes a longer --tick';
const fileSystemAdvice = {
  disk: null,
  network: 'use a disk of this machine: a database cannot be opened over a network',
  memory: 'use a disk: what is in memory is gone when this machine ends, with all that the node has acknowledged',
} as const;

/**
 * Judges a disk. A vote is flushed before it is given, by the candidate and by its voters: so most flushes have to be far shorter than an
 * election timeout, and none may take up the half of one.
 */
export function toCheckDiskData(facts: DiskFacts): CheckDiskData {
  const { dir, electionTimeoutMs, writeBytes, fileSystem, freeBytes, flushes } = facts;
  const unit = 'ms';
  return {
    ...{ dir, electionTimeoutMs, writeBytes, writes: flushes?.count ?? 0 },
    writesPerSecond: flushes === undefined ? null : Math.round(1000 / flushes.mean),
    results: [
      judgeWord('file-system', fileSystem.name, fileSystemAdvice[fileSystem.kind]),
      judge({
        ...{ name: 'free', value: freeBytes, unit: 'bytes', least: diskFreeBytesMin },
        advice: 'make room: a node without any takes no writes',
      }),
      ...(flushes === undefined
        ? []
        : [
            judge({ name: 'fsync-p50', value: flushes.p50, unit }),
            judge({ name: 'fsync-p99', value: flushes.p99, unit, most: electionTimeoutMs / 10, advice: slow }),
            judge({ name: 'fsync-p999', value: flushes.p999, unit, most: electionTimeoutMs / 2, advice: slow }),
            judge({ name: 'fsync-max', value: flushes.max, unit }),
          ]),
    ],
  };
}

/** What the command ends with; undefined where the disk is good enough. */
export function checkDiskError({ dir, results }: CheckDiskData): RaftctlError | undefined {
  return checkError(`the disk of ${dir} is not good enough for a node`, results);
}

/** Why the disk is good enough, for people. */
export function goodDiskText({ writes, writeBytes, writesPerSecond }: CheckDiskData): string {
  return `${writes} writes of ${formatBytes(writeBytes)}, each flushed before the next: ${writesPerSecond} a second`;
}
