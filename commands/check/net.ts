import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { checkText, lookRepeatedly } from '../../src/cli/measure/checks.js';
import { type CheckNetData, checkNetError, netLinksText, toCheckNetData } from '../../src/cli/measure/net-check.js';

export default class CheckNet extends ClusterCommand<typeof CheckNet> {
  static override summary = 'measure whether the network is good enough for the cluster';
  static override description =
    'Asks all nodes again and again: how long a round trip takes from here and between any two of them, as they measure it themselves, and whether a connection is missing or gets lost. Ends with exit 5 where one is, or where ten round trips between nodes do not fit an election timeout. Needs no leader, and changes nothing.';
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> --duration 1m',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.links[] | select(.connected != true)'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    duration: durationFlag({
      description: 'how long to look',
      default: 3000,
      defaultHelp: async () => '3s',
      range: { least: '0', most: '1h' },
    }),
  };
  static override kind = 'CheckNet';

  override async run(): Promise<CheckNetData> {
    const data = toCheckNetData(await lookRepeatedly(() => this.view(), this.flags.duration));
    const error = checkNetError(data);
    if (error !== undefined) this.answer(error);
    return data;
  }

  protected override async text(data: CheckNetData): Promise<string> {
    const good = 'every node reaches every other one, well within an election timeout';
    const verdict = { good, error: checkNetError(data) };
    const checks = await checkText(data.results, verdict, this.style, this.tableOptions);
    return `${await netLinksText(data, this.tableOptions)}\n\n${checks}`;
  }
}
