import { idsArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import type { ChangeData } from '../../src/cli/member/change-data.js';
import { demotion } from '../../src/cli/member/target.js';

export default class MemberDemote extends ChangeCommand<typeof MemberDemote> {
  static override summary = 'make learners of voters';
  static override description = 'They keep their data and go on receiving entries. A leader hands over first.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> 3',
    '<%= config.bin %> <%= command.id %> 3 4 --dry-run',
    '<%= config.bin %> <%= command.id %> 1 --leader-after 2',
  ];
  static override args = { ids: idsArg({ description: 'ids of the voters', required: true, multiple: true }) };

  async run(): Promise<ChangeData> {
    const current = await (await this.connect()).listMembers();
    return this.changeFrom(current, (members) => demotion(members, this.args.ids));
  }
}
