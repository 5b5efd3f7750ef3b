import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { durationFlag, sizeFlag } from '../../src/cli/command/flags.js';
import { checkText } from '../../src/cli/measure/checks.js';
import { type CheckDiskData, checkDiskError, goodDiskText, toCheckDiskData } from '../../src/cli/measure/disk-check.js';
import { tidyWhenInterrupted } from '../../src/cli/terminal/interrupted.js';
import { formatDuration } from '../../src/cli/terminal/units.js';
import { LatencyHistogram } from '../../src/load/index.js';

export default class CheckDisk extends BaseCommand<typeof CheckDisk> {
  static override summary = 'measure whether a disk is good enough for a node';
  static override description =
    'Writes below --dir as a node does, and waits for each flush; removes it afterwards. Needs no cluster, and a node may run on the same disk: it is slower meanwhile. Ends with exit 5 where the disk is too slow for the election timeout, has too little room, or is none of this machine.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --dir /var/lib/raft',
    '<%= config.bin %> <%= command.id %> --dir /var/lib/raft --duration 1m --size 64KiB',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.results[] | select(.pass | not)'",
  ];
  static override flags = {
    dir: Flags.string({ description: 'folder on the disk', default: '.', helpValue: 'DIR' }),
    size: sizeFlag({
      description: 'bytes of each write',
      default: 4096,
      defaultHelp: async () => '4KiB',
      range: { least: '1B', most: '16MiB' },
    }),
    duration: durationFlag({
      description: 'how long to write',
      default: 5000,
      defaultHelp: async () => '5s',
      range: { least: '100ms', most: '1h' },
    }),
    'election-timeout': durationFlag({
      description: 'of the nodes: --tick times --election-ticks',
      default: 1000,
      defaultHelp: async () => '1s',
      range: { least: '10ms', most: '1h' },
    }),
  };
  static override kind = 'CheckDisk';

  override async run(): Promise<CheckDiskData> {
    const { dir, size: writeBytes, duration: durationMs, 'election-timeout': electionTimeoutMs } = this.flags;
    const { examineDisk } = await import('../../src/daemon/offline/inspection.js');
    this.progress(`writes below ${dir} for ${formatDuration(durationMs)}; Ctrl-C stops it`);
    const flushes = new LatencyHistogram();
    const onFlushed = (ms: number) => flushes.record(ms);
    const { tried, ...disk } = await tidyWhenInterrupted((signal) =>
      examineDisk({ folder: dir, writeBytes, durationMs, signal, onFlushed }),
    );
    const summary = tried ? flushes.summary() : undefined;
    const data = toCheckDiskData({ ...disk, dir, writeBytes, electionTimeoutMs, flushes: summary });
    const error = checkDiskError(data);
    if (error !== undefined) this.answer(error);
    return data;
  }

  protected override text(data: CheckDiskData): Promise<string> {
    const verdict = { good: goodDiskText(data), error: checkDiskError(data) };
    return checkText(data.results, verdict, this.style, this.tableOptions);
  }
}
