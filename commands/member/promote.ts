import { memberArg } from '../../src/cli/command/flags.js';
import { changeCommandFlags, promotionFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberPromote extends MemberCommand<typeof MemberPromote> {
  static override summary = 'turn learners into voters';
  static override description = [
    'Exits with 9 if a learner is down, is not replicating, or lags by more than --max-lag entries. --promote-when ready waits for it instead, as the command always does on etcd. --accept-risk learner-ready promotes it anyway, if it has received part of the log.',
    'If a running change is waiting to promote these learners, this command lets it continue with its original options. Then only a learner that is down is refused, because the change waits for one that lags.',
  ].join('\n\n');
  static override examples = [
    'raftctl member promote 4',
    'raftctl member promote 4 5 --dry-run',
    'raftctl member promote 4 --promote-when ready --max-rounds 10',
  ];
  static override args = {
    ids: memberArg({ description: 'ids or names of the learners', required: true, multiple: true }),
  };
  static override flags = promotionFlags;
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    return this.change({ verb: 'promote', members: this.args.ids });
  }
}
