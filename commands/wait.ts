import { durationFlag, wholeClusterFlags, wordArg } from '../src/cli/command/flags.js';
import type { Result } from '../src/cli/results.js';
import { FollowingCommand } from '../src/cli/status/following-command.js';
import { conditionLine, conditionWords, parseCondition, waitFor } from '../src/operations/waiting/conditions.js';
import { fitSentence, usualWidth } from '../src/output/table.js';

export default class Wait extends FollowingCommand<typeof Wait> {
  static override summary = 'wait for a condition: leader, healthy, …';
  static override description =
    'Conditions: leader, healthy, tolerance=N, voters=N, config=stable, change=ID, version=X, node=ID:ready, node=ID:caught-up, node=ID:reachable, index>=N and index>=N@all. Exits with 0 when all are met at the same time, and with 8 on timeout. Exits with 5 if a condition can no longer be met, such as change=ID for an aborted change.';
  static override examples = [
    'raftctl wait leader --timeout 30s',
    'raftctl wait node=4:caught-up healthy --timeout 5m',
    'raftctl wait config=stable --timeout 0',
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = {
    conditions: wordArg({
      description: 'conditions to wait for',
      required: true,
      multiple: true,
      completes: conditionWords,
    }),
  };
  static override flags = {
    timeout: durationFlag({ description: 'time to wait; 0 checks once', default: 60_000 }),
  };
  static override kind = 'Wait';

  async execute(): Promise<Result<'Wait'>> {
    const conditions = this.args.conditions.map(parseCondition);
    // --timeout is for the whole wait, so each request needs its own.
    const follow = await this.follow({ timeoutMs: 10_000 });
    const log = this.verbose ? this.progress : undefined;
    const { data, error } = await waitFor(follow, conditions, this.flags.timeout, log);
    this.fail(error);
    const width = this.tableOptions.width ?? usualWidth;
    return { data, text: data.conditions.map((state) => fitSentence(conditionLine(state), width, '  ')).join('\n') };
  }
}
