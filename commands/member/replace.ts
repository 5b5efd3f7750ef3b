import { Flags } from '@oclif/core';
import { idArg, joinerFlag } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import { joinerFlags, promotionFlags } from '../../src/cli/member/change-flags.js';
import { replacement } from '../../src/cli/member/target.js';

export default class MemberReplace extends ChangeCommand<typeof MemberReplace> {
  static override summary = 'replace a member with a new node';
  static override description =
    'The new node catches up as a learner, then swaps with the old one in a single change. The old node may be down, and the new one may take its address. At the same address, the zone and the priority are kept; at another one, give --zone. The change waits until the new node is started. After Ctrl-C, a timeout or a failure, run the same command again. With --promote-when voter-down, the swap waits until the old node has been down for the given time. On etcd, give --with NAME=PEER_URL; the command changes one member at a time, in the safest order.';
  static override examples = [
    'raftctl member replace 3 --with 10.0.0.6:7400',
    'raftctl member replace 3 --with 6=10.0.0.6:7400 --dry-run',
    "raftctl member replace 3 --with 10.0.0.6:7400 --promote-when 'voter-down>30s'",
  ];
  static override args = { id: idArg({ description: 'id or name of the old member', required: true }) };
  static override flags = {
    with: joinerFlag({ description: 'address of the new node', required: true }),
    ...joinerFlags,
    'keep-old-as-learner': Flags.boolean({ description: 'keep the old one as a learner' }),
    ...promotionFlags,
  };

  async execute() {
    const steps = await this.singleSteps();
    if (steps !== undefined) return this.changeInSteps(steps, 'replace');
    const { with: joiner, 'keep-old-as-learner': keepOld } = this.flags;
    const member = await this.joiner({ ...joiner, replaces: this.args.id }, this.flags);
    return this.changeFrom((members) => replacement(members, this.args.id, member, keepOld));
  }
}
