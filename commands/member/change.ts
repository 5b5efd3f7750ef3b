import { changeCommandFlags, promotionFlags, spareFlag } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { setFlags, setsRequest } from '../../src/cli/member/request-flags.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class MemberChange extends MemberCommand<typeof MemberChange> {
  static override summary = 'set the voters and learners';
  static override description =
    '--voters and --learners are complete lists: members that you leave out are removed. If you give only one list, the other stays the same, except for nodes that move. If a change with the same target is running, the command follows it. If another change is running, it exits with 10. On other clusters, give names, and --peer NAME=PEER_ADDRESS for each new member.';
  static override examples = [
    'raftctl member change --voters 1,3 --learners 4,5 --dry-run',
    'raftctl member change --learners 4 --peer 4=10.0.0.4:7400',
    'raftctl member change --learners none',
  ];
  static override flags = { ...setFlags, ...promotionFlags, ...spareFlag };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    return this.change(setsRequest(this.flags));
  }
}
