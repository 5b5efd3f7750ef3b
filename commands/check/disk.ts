import { formatBytes, formatDuration } from '../../src/base/words.js';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dirFlag, durationFlag, sizeFlag } from '../../src/cli/command/flags.js';
import { checkText } from '../../src/cli/measure/checks.js';
import { checkDiskError, toCheckDiskData } from '../../src/cli/measure/disk-check.js';
import type { Result } from '../../src/cli/results.js';
import { LatencyHistogram } from '../../src/operations/load/index.js';
import { tidyWhenInterrupted } from '../../src/output/interrupted.js';

export default class CheckDisk extends BaseCommand<typeof CheckDisk> {
  static override summary = 'check whether a disk is good enough for a node';
  static override description =
    'Writes and flushes in --dir as a node does, and removes the data afterwards. Needs no cluster. A node on the same disk is slower during the check. Exits with 5 if the disk is too slow for the election timeout, too full, or not local.';
  static override examples = [
    'raftctl check disk --dir /var/lib/raft',
    'raftctl check disk --dir /var/lib/raft --duration 1m --size 64KiB',
    "raftctl check disk --json | jq '.data.results[] | select(.pass | not)'",
  ];
  static override flags = {
    dir: dirFlag({ description: 'directory on the disk', default: '.' }),
    size: sizeFlag({ description: 'size of each write', default: 4096, range: { least: '1B', most: '16MiB' } }),
    duration: durationFlag({ description: 'time to write', default: 5000, range: { least: '100ms', most: '1h' } }),
    'election-timeout': durationFlag({
      description: 'election timeout of the nodes: --tick times --election-ticks',
      default: 1000,
      range: { least: '10ms', most: '1h' },
    }),
  };
  static override kind = 'CheckDisk';

  async execute(): Promise<Result<'CheckDisk'>> {
    const { dir, size: writeBytes, duration: durationMs, 'election-timeout': electionTimeoutMs } = this.flags;
    const { examineDisk } = await import('../../src/offline/index.js');
    this.progress(`writing to ${dir} for ${formatDuration(durationMs)}; Ctrl-C stops it`);
    const histogram = new LatencyHistogram();
    const { tried, ...disk } = await tidyWhenInterrupted((signal) =>
      examineDisk({ folder: dir, writeBytes, durationMs, signal, onFlushed: (ms) => histogram.record(ms) }),
    );
    const flushes = tried ? histogram.summary() : undefined;
    const data = toCheckDiskData({ ...disk, dir, writeBytes, electionTimeoutMs, flushes });
    const error = checkDiskError(data);
    this.answer(error);
    const ok = `${data.writes} flushed writes of ${formatBytes(writeBytes)}, ${data.writesPerSecond} per second`;
    return { data, text: () => checkText(data.results, error ?? ok, this.style, this.tableOptions) };
  }
}
