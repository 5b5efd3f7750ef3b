import { Flags } from '@oclif/core';
import { memberArg } from '../../src/cli/command/flags.js';
import { changeCommandFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberRemove extends MemberCommand<typeof MemberRemove> {
  static override summary = 'remove members from the cluster';
  static override description =
    'A leader transfers its role first. The removed node keeps running; stop it afterwards. Its id cannot be reused with another data directory. A removal that would stop writes is refused. On Nomad and Consul, the command waits until you have stopped the server, because it would join again.';
  static override examples = [
    'raftctl member remove 2',
    'raftctl member remove 2 4 --dry-run --require-tolerance 1',
    'raftctl member remove 2 --ignore-missing --reason "disk is failing"',
  ];
  static override args = {
    ids: memberArg({ description: 'ids or names of the members', required: true, multiple: true }),
  };
  static override flags = { 'ignore-missing': Flags.boolean({ description: 'skip ids that are not members' }) };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    return this.change({ verb: 'remove', members: this.args.ids, ignoreMissing: this.flags['ignore-missing'] });
  }
}
