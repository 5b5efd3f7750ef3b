import { Flags } from '@oclif/core';
import { formatDuration } from '../../src/base/words.js';
import { durationFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { checkError, checkText } from '../../src/cli/measure/checks.js';
import { LoadCommand } from '../../src/cli/measure/load.js';
import { judgeLoad, perfLoads, whileHealthy } from '../../src/cli/measure/perf-check.js';
import type { Result } from '../../src/cli/results.js';

const valueBytes = 1024;

export default class CheckPerf extends LoadCommand<typeof CheckPerf> {
  static override summary = 'check whether the cluster can sustain a fixed rate of writes';
  static override description =
    'Writes its own keys and removes them afterwards, also after Ctrl-C. Old values stay in the history of the store, and in backups, until that expires. Refuses to start on a cluster that is unhealthy or lacks the disk space (exit 9). Stops if the cluster becomes unhealthy or changes its leader. Exits with 5 if it reaches less than 90% of the rate, or if writes fail or take too long.';
  static override examples = [
    'raftctl check perf',
    'raftctl check perf --load m --duration 2m',
    "raftctl check perf --json | jq '.data.results[] | select(.pass | not)'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    load: Flags.option({ options: ['s', 'm', 'l'] as const })({
      description: '150, 1000 or 4000 writes per second',
      default: 's',
    }),
    duration: durationFlag({ description: 'time to measure', default: 30_000, range: { least: '100ms', most: '24h' } }),
    keep: Flags.boolean({ description: 'do not remove the keys', default: false }),
  };
  static override kind = 'CheckPerf';

  async execute(): Promise<Result<'CheckPerf'>> {
    const { load, duration, keep } = this.flags;
    const { rate, clients } = perfLoads[load];
    const run = (stop: AbortSignal) => {
      this.progress(`writing ${rate} values of 1 KiB per second for ${formatDuration(duration)}; Ctrl-C stops it`);
      return this.runLoad({ rate, clients, valueBytes, readRatio: 0 }, duration, { stop, keep });
    };
    const { report, leftBehind, stopped } = await whileHealthy(
      () => this.view(),
      (rate * valueBytes * duration) / 1000,
      run,
    );
    const results = judgeLoad(report, rate, stopped);
    const failure = stopped ? `the load was stopped: ${stopped}` : `the cluster cannot sustain ${rate} writes/s`;
    const error = checkError(failure, results);
    this.answer(error);
    const ok = `the cluster sustains ${rate} writes/s${leftBehind ? `; the keys remain under ${leftBehind}` : ''}`;
    const data = { load, rate, clients, measuredMs: Math.round(report.measuredMs), stopped, leftBehind, results };
    return { data, text: () => checkText(results, error ?? ok, this.style, this.tableOptions) };
  }
}
