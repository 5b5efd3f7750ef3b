import { idArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import { demotion } from '../../src/cli/member/target.js';

export default class MemberDemote extends ChangeCommand<typeof MemberDemote> {
  static override summary = 'turn voters into learners';
  static override description =
    'The nodes keep their data, and still receive entries. A leader transfers its role first.';
  static override examples = [
    'raftctl member demote 3',
    'raftctl member demote 3 4 --dry-run',
    'raftctl member demote 1 --leader-after 2',
  ];
  static override args = { ids: idArg({ description: 'ids or names of the voters', required: true, multiple: true }) };

  async execute() {
    return this.changeFrom((members) => demotion(members, this.args.ids));
  }
}
