import { Flags } from '@oclif/core';
import { joinerArg } from '../../src/cli/command/flags.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import { joinerFlags, promotionFlags, spareFlag } from '../../src/cli/member/change-flags.js';
import { addition } from '../../src/cli/member/target.js';

export default class MemberAdd extends ChangeCommand<typeof MemberAdd> {
  static override summary = 'add a node to the cluster';
  static override description =
    'A voter joins as a learner, and is promoted when it has caught up. If it makes no progress for --stall, it stays a learner. With --keep-spare it catches up and stays a learner, so raftctl member promote is instant. With --promote-when voter-down, the failed voter stays a member; to remove it too, use raftctl member replace. Without --id, the node is asked for its id. If it is not running yet, it gets an unused id.';
  static override examples = [
    'raftctl member add 10.0.0.4:7400',
    'raftctl member add 10.0.0.4:7400 --voter --zone eu-west-1b',
    "raftctl member add 10.0.0.4:7400 --voter --promote-when 'voter-down>30s'",
    'raftctl member add 10.0.0.4:7400 --keep-spare --max-rounds 10',
  ];
  static override args = {
    address: joinerArg({ description: 'address of the node; on etcd, NAME=PEER_URL', required: true }),
  };
  static override flags = {
    ...joinerFlags,
    voter: Flags.boolean({ description: 'add it as a voter', exclusive: ['learner'] }),
    learner: Flags.boolean({ description: 'add it as a learner; this is the default' }),
    ...promotionFlags,
    ...spareFlag,
  };

  async execute() {
    const steps = await this.singleSteps();
    if (steps !== undefined) return this.changeInSteps(steps, 'add');
    const { voter, 'keep-spare': isSpare } = this.flags;
    const joiner = await this.joiner(this.args.address, this.flags);
    return this.changeFrom((members) => addition(members, joiner, voter && !isSpare));
  }
}
