import { Flags } from '@oclif/core';
import { changeCommandFlags, promotionFlags, spareFlag } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { described, joinerArg, joinerFlags } from '../../src/cli/member/request-flags.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberAdd extends MemberCommand<typeof MemberAdd> {
  static override summary = 'add a node to the cluster';
  static override description = [
    'A voter joins as a learner, and is promoted when it has caught up. If it makes no progress for --stall, it stays a learner. Without --id, the node is asked for its id, or gets an unused one if it is not running yet.',
    'With --keep-spare it catches up and stays a learner, so raftctl member promote is instant. With --promote-when voter-down, the failed voter stays a member; to remove it too, use raftctl member replace.',
    'On Vault, Nomad and Consul, the command says how to start the server, and waits until it votes.',
  ].join('\n\n');
  static override examples = [
    'raftctl member add 10.0.0.4:7400',
    'raftctl member add 10.0.0.4:7400 --voter --zone eu-west-1b',
    "raftctl member add 10.0.0.4:7400 --voter --promote-when 'voter-down>30s'",
    'raftctl member add 10.0.0.4:7400 --keep-spare --max-rounds 10',
  ];
  static override args = {
    address: joinerArg({ description: 'address of the node; on other clusters, NAME=PEER_ADDRESS', required: true }),
  };
  static override flags = {
    ...joinerFlags,
    voter: Flags.boolean({ description: 'add it as a voter', exclusive: ['learner'] }),
    learner: Flags.boolean({ description: 'add it as a learner; this is the default' }),
    ...promotionFlags,
    ...spareFlag,
  };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    const role = (['voter', 'learner'] as const).find((flag) => this.flags[flag]);
    return this.change({ verb: 'add', joiner: described(this.args.address, this.flags), role });
  }
}
