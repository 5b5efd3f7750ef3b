import { Flags } from '@oclif/core';
import { idsArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import type { ChangeData } from '../../src/cli/member/change-data.js';
import { removal } from '../../src/cli/member/target.js';

export default class MemberRemove extends ChangeCommand<typeof MemberRemove> {
  static override summary = 'take members out of the cluster';
  static override description =
    'A leader that is to leave hands over first. The node itself keeps running; stop it afterwards. Its id does not come back with another data directory.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> 2',
    '<%= config.bin %> <%= command.id %> 2 4 --dry-run',
    '<%= config.bin %> <%= command.id %> 2 --ignore-missing --reason "disk is failing"',
  ];
  static override args = { ids: idsArg({ description: 'ids of the members', required: true, multiple: true }) };
  static override flags = {
    'ignore-missing': Flags.boolean({ description: 'pass over ids that are no members', helpGroup: 'CHANGE' }),
  };

  async run(): Promise<ChangeData> {
    const { ids } = this.args;
    const current = await (await this.connect()).listMembers();
    return this.changeFrom(current, (members) => removal(members, ids, this.flags['ignore-missing']));
  }
}
