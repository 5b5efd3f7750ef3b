import { Flags } from '@oclif/core';
import { memberArg } from '../../src/cli/command/flags.js';
import { changeCommandFlags, promotionFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { described, joinerFlag, joinerFlags } from '../../src/cli/member/request-flags.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberReplace extends MemberCommand<typeof MemberReplace> {
  static override summary = 'replace a member with a new node';
  static override description = [
    'The new node catches up as a learner, then swaps with the old one in a single change. The change waits until the new node is started. After Ctrl-C, a timeout or a failure, run the same command again.',
    'The old node may be down, and the new one may take its address. It then inherits the zone and the priority; at another address, give --zone. With --promote-when voter-down, the swap waits until the old node has been down for the given time.',
    'On etcd, Vault, Nomad and Consul, give --with NAME=PEER_ADDRESS. The command then changes one member at a time, in the safest order, and says when to start or stop one.',
  ].join('\n\n');
  static override examples = [
    'raftctl member replace 3 --with 10.0.0.6:7400',
    'raftctl member replace 3 --with 6=10.0.0.6:7400 --dry-run',
    "raftctl member replace 3 --with 10.0.0.6:7400 --promote-when 'voter-down>30s'",
  ];
  static override args = { id: memberArg({ description: 'id or name of the old member', required: true }) };
  static override flags = {
    with: joinerFlag({ description: 'address of the new node', required: true }),
    ...joinerFlags,
    'keep-old-as-learner': Flags.boolean({ description: 'keep the old one as a learner' }),
    ...promotionFlags,
  };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    const { with: joiner, yes, 'dry-run': dryRun } = this.flags;
    const isUnattended = yes && !dryRun;
    return this.change({ verb: 'replace', old: this.args.id, joiner: described(joiner, this.flags), isUnattended });
  }
}
