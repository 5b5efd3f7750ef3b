import { Flags } from '@oclif/core';
import { durationFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { checkText } from '../../src/cli/measure/checks.js';
import { LoadCommand } from '../../src/cli/measure/load.js';
import {
  type CheckPerfData,
  checkPerfError,
  judgeLoad,
  loadNames,
  perfLoads,
  perfValueBytes,
  whileWell,
} from '../../src/cli/measure/perf-check.js';
import { formatBytes, formatDuration } from '../../src/cli/terminal/units.js';

export default class CheckPerf extends LoadCommand<typeof CheckPerf> {
  static override summary = 'measure whether the cluster stands a load of a fixed rate';
  static override description =
    'Writes to keys of its own, and removes them afterwards, also after Ctrl-C. Refuses to begin where the cluster is not healthy (exit 9), and stops by itself as soon as it is no longer, or another node leads. Ends with exit 5 where less than 90% of the rate is answered, something fails, or writes take too long. s: 150 writes a second; m: 1000; l: 4000.';
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> --load m --duration 2m',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.results[] | select(.pass | not)'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    load: Flags.option({ options: loadNames })({ description: 'how much: small, medium or large', default: 's' }),
    duration: durationFlag({
      description: 'how long',
      default: 30_000,
      defaultHelp: async () => '30s',
      range: { least: '100ms', most: '24h' },
    }),
    keep: Flags.boolean({ description: 'leave the keys that were written', default: false }),
  };
  static override kind = 'CheckPerf';

  override async run(): Promise<CheckPerfData> {
    const { load, duration: durationMs, keep } = this.flags;
    const { perSecond, callers } = perfLoads[load];
    const settings = { perSecond, callers, valueBytes: perfValueBytes, readShare: 0 };
    const { result, stopped } = await whileWell(
      () => this.view(),
      (stop) => {
        const end = keep ? 'keeps them' : 'removes them in the end';
        const what = `${perSecond} values of ${formatBytes(perfValueBytes)} a second for ${formatDuration(durationMs)}`;
        this.progress(`writes ${what}, and ${end}; Ctrl-C stops it`);
        return this.putLoadOn(settings, { durationMs, stop, keep });
      },
    );
    const { report, leftBehind } = result;
    const results = judgeLoad(report, load, stopped);
    const measuredMs = Math.round(report.measuredMs);
    const data = { load, rate: perSecond, clients: callers, measuredMs, stopped, leftBehind, results };
    const error = checkPerfError(data);
    if (error !== undefined) this.answer(error);
    return data;
  }

  protected override text(data: CheckPerfData): Promise<string> {
    const kept = data.leftBehind === null ? '' : `; what was written is below ${data.leftBehind}`;
    const verdict = { good: `the cluster stands this load${kept}`, error: checkPerfError(data) };
    return checkText(data.results, verdict, this.style, this.tableOptions);
  }
}
