import { Flags } from '@oclif/core';
import { idArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import { removal } from '../../src/cli/member/target.js';

export default class MemberRemove extends ChangeCommand<typeof MemberRemove> {
  static override summary = 'remove members from the cluster';
  static override description =
    'A leader transfers its role first. The removed node keeps running; stop it afterwards. Its id cannot be reused with another data directory.';
  static override examples = [
    'raftctl member remove 2',
    'raftctl member remove 2 4 --dry-run --require-tolerance 1',
    'raftctl member remove 2 --ignore-missing --reason "disk is failing"',
  ];
  static override args = { ids: idArg({ description: 'ids or names of the members', required: true, multiple: true }) };
  static override flags = { 'ignore-missing': Flags.boolean({ description: 'skip ids that are not members' }) };

  async execute() {
    const steps = await this.singleSteps();
    if (steps !== undefined) return this.changeInSteps(steps, 'remove');
    return this.changeFrom((members) => removal(members, this.args.ids, this.flags['ignore-missing']));
  }
}
