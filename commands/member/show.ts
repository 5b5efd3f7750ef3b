import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idArg } from '../../src/cli/command/flags.js';
import { memberOutput, toMemberListData } from '../../src/cli/member/members.js';

export default class MemberShow extends ClusterCommand<typeof MemberShow> {
  static override summary = 'show a member, or a removed voter';
  static override description = 'Shows the cluster’s record. For the node’s own view, use raftctl node show.';
  static override examples = [
    'raftctl member show 3',
    "raftctl member show 3 --json | jq -r '.data.zone'",
    'raftctl member show 3 -o yaml',
  ];
  static override args = { id: idArg({ description: 'id or name of the member', required: true }) };
  static override kind = 'Member';

  async execute() {
    const { members, view } = await this.membersAndView();
    return memberOutput(toMemberListData(members, view), this.args.id);
  }
}
