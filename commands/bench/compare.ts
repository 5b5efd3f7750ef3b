import { BaseCommand } from '../../src/cli/command/base-command.js';
import { fileArg, shareFlag } from '../../src/cli/command/flags.js';
import {
  compareBenches,
  comparisonText,
  readBenchFile,
  regressionError,
  settingsText,
} from '../../src/cli/measure/bench.js';
import type { Result } from '../../src/cli/results.js';

export default class BenchCompare extends BaseCommand<typeof BenchCompare> {
  static override summary = 'compare two results of bench run';
  static override description =
    'Exits with 5 if throughput, median, 99th percentile or error rate got worse by more than --fail-over. Needs no cluster.';
  static override examples = [
    'raftctl bench compare before.json after.json',
    'raftctl bench compare before.json after.json --fail-over 25%',
  ];
  static override args = {
    before: fileArg({ description: 'file of the earlier run, or - for standard input', required: true }),
    after: fileArg({ description: 'file of the later run, or -', required: true }),
  };
  static override flags = {
    'fail-over': shareFlag({ description: 'allowed regression', default: 0.1, defaultHelp: async () => '10%' }),
  };
  static override kind = 'BenchComparison';

  async execute(): Promise<Result<'BenchComparison'>> {
    const [before, after] = [await readBenchFile(this.args.before), await readBenchFile(this.args.after)];
    const data = compareBenches(before, after, this.flags['fail-over']);
    if (!data.sameSettings) {
      const both = `${settingsText(before.settings)}; and ${settingsText(after.settings)}`;
      this.caution({ code: 'W_SETTINGS', message: `the runs measured different things: ${both}` });
    }
    this.fail(regressionError(data));
    return { data, text: () => comparisonText(data, this.tableOptions) };
  }
}
