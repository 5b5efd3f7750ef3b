import { Flags } from '@oclif/core';
import { localUser } from '../../src/cli/command/connection.js';
import { priorityRange } from '../../src/cli/command/flag-values.js';
import { addressFlag, idArg, nameFlag, numberFlag, reasonFlag, zoneFlag } from '../../src/cli/command/flags.js';
import { planFlags } from '../../src/cli/member/change-flags.js';
import { updateMember, zoneWarnings } from '../../src/cli/member/members.js';
import { MemberCommand } from '../../src/cli/member/single-steps/member-command.js';
import { confirm } from '../../src/cli/terminal/confirm.js';

export default class MemberUpdate extends MemberCommand<typeof MemberUpdate> {
  static override summary = 'change the address, name, zone or priority of a member';
  static override description =
    'Other fields stay the same. To change voters and learners, use raftctl member change. A priority never moves a running leader; raftctl leader prefer does.';
  static override examples = [
    'raftctl member update 3 --address 10.0.0.8:7400',
    'raftctl member update 3 --zone eu-west-1c --name n3',
    'raftctl member update 3 --priority 10',
  ];
  static override args = { id: idArg({ description: 'id or name of the member', required: true }) };
  static override flags = {
    address: addressFlag({ description: 'new address; on etcd, the peer URL' }),
    name: nameFlag({ description: 'new name' }),
    zone: zoneFlag({ description: "new failure zone; '' removes it" }),
    priority: numberFlag({ ...priorityRange, description: 'the higher one wins ties and hand-overs' }),
    'if-config-index': planFlags['if-config-index'],
    yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
    reason: reasonFlag,
  };
  static override kind = 'Member';
  static override mutating = true;

  async execute() {
    const steps = await this.singleSteps();
    if (steps !== undefined) return this.updatePeerUrl(steps);
    const { address, name, zone, priority, 'if-config-index': ifConfigIndex = 0, reason } = this.flags;
    const request = { id: this.args.id, address, name, zone, priority, ifConfigIndex, by: localUser(), reason };
    const client = await this.ownCluster();
    this.requireReason(reason);
    const warnings = zone === undefined ? [] : await zoneWarnings(client, request.id, zone);
    const output = await updateMember(client, request, async (warning) => {
      this.caution(warning);
      if (!this.flags.yes) await confirm('Nodes that start later would not find it. Change it anyway?');
    });
    for (const warning of warnings) this.caution(warning);
    return output;
  }
}
