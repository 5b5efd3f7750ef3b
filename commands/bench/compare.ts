import { Args } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { shareFlag } from '../../src/cli/command/flags.js';
import {
  type BenchComparisonData,
  compareBenches,
  comparisonText,
  differenceText,
  readBenchFile,
  regressionError,
} from '../../src/cli/measure/bench.js';

export default class BenchCompare extends BaseCommand<typeof BenchCompare> {
  static override summary = 'compare two results of bench run';
  static override description =
    'Ends with exit 5 where throughput, the median, the 99th percentile or the share of errors is worse than before by more than --fail-over. Talks to no cluster.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> before.json after.json',
    '<%= config.bin %> <%= command.id %> before.json after.json --fail-over 25%',
  ];
  static override args = {
    before: Args.string({ description: 'file of the earlier run', required: true }),
    after: Args.string({ description: 'file of the later run', required: true }),
  };
  static override flags = {
    'fail-over': shareFlag({
      description: 'by how much a figure may be worse',
      default: 0.1,
      defaultHelp: async () => '10%',
    }),
  };
  static override kind = 'BenchComparison';

  override async run(): Promise<BenchComparisonData> {
    const [before, after] = [await readBenchFile(this.args.before), await readBenchFile(this.args.after)];
    const difference = differenceText(before.settings, after.settings);
    if (difference !== undefined) this.caution({ code: 'W_SETTINGS', message: difference });
    const data = compareBenches(before, after, this.flags['fail-over']);
    const error = regressionError(data);
    if (error !== undefined) this.fail(error);
    return data;
  }

  protected override text(data: BenchComparisonData): Promise<string> {
    return comparisonText(data, this.tableOptions);
  }
}
