import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { wholeClusterFlags } from '../../src/cli/command/flags.js';
import { lookRepeatedly, verdictText } from '../../src/cli/measure/checks.js';
import {
  type CheckClockData,
  checkClockError,
  clocksText,
  toCheckClockData,
} from '../../src/cli/measure/clock-check.js';

/** Long enough for an answer that was not held up. */
const lookMs = 500;

export default class CheckClock extends ClusterCommand<typeof CheckClock> {
  static override summary = 'compare the clocks of the nodes, and of this machine';
  static override description =
    'Holds them against the clock of the leader, or where there is none against the one in the middle. Ends with exit 5 where one is off by more than half a second. What is agreed on does not depend on clocks: they date what people read, and say when certificates end.';
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.clocks[] | {name, aheadMs}'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override kind = 'CheckClock';

  async run(): Promise<CheckClockData> {
    const data = toCheckClockData(await lookRepeatedly(() => this.view(), lookMs));
    const error = checkClockError(data);
    if (error !== undefined) this.answer(error);
    return data;
  }

  protected override async text(data: CheckClockData): Promise<string> {
    const verdict = { good: 'the clocks agree', error: checkClockError(data) };
    const verdictLines = verdictText(data.results, verdict, this.style, this.tableOptions.width);
    return `${await clocksText(data, this.tableOptions)}\n\n${verdictLines}`;
  }
}
