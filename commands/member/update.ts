import { Flags } from '@oclif/core';
import { normalizeEndpoint } from '../../src/base/address.js';
import { flagType, memberArg, nameFlag, numberFlag, reasonFlag, zoneFlag } from '../../src/cli/command/flags.js';
import { planFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { priorityRange } from '../../src/input/values.js';

export default class MemberUpdate extends MemberCommand<typeof MemberUpdate> {
  static override summary = 'change the address, name, zone or priority of a member';
  static override description =
    'Other fields stay the same. To change voters and learners, use raftctl member change. A priority never moves a running leader; raftctl leader prefer does.';
  static override examples = [
    'raftctl member update 3 --address 10.0.0.8:7400',
    'raftctl member update 3 --zone eu-west-1c --name n3',
    'raftctl member update 3 --priority 10',
  ];
  static override args = { id: memberArg({ description: 'id or name of the member', required: true }) };
  static override flags = {
    address: flagType('HOST:PORT', normalizeEndpoint)({ description: 'new address; on etcd, the peer URL' }),
    name: nameFlag({ description: 'new name' }),
    zone: zoneFlag({ description: "new failure zone; '' removes it" }),
    priority: numberFlag({ ...priorityRange, description: 'the higher one wins ties and hand-overs' }),
    'if-config-index': planFlags['if-config-index'],
    yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
    reason: reasonFlag,
  };
  static override kind = 'Member';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Member'>> {
    const { address, name, zone, priority } = this.flags;
    const engine = await this.engine('update');
    return engine.update({ member: this.args.id, address, name, zone, priority });
  }
}
