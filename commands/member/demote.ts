import { memberArg } from '../../src/cli/command/flags.js';
import { changeCommandFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberDemote extends MemberCommand<typeof MemberDemote> {
  static override summary = 'turn voters into learners';
  static override description =
    'The nodes keep their data, and still receive entries. A leader transfers its role first.';
  static override examples = [
    'raftctl member demote 3',
    'raftctl member demote 3 4 --dry-run',
    'raftctl member demote 1 --leader-after 2',
  ];
  static override args = {
    ids: memberArg({ description: 'ids or names of the voters', required: true, multiple: true }),
  };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    return this.change({ verb: 'demote', members: this.args.ids });
  }
}
