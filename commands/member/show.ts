import { findMember } from '../../src/base/member-id.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberArg } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { requireMembers } from '../../src/diagnosis/members.js';
import { memberOutput, readMembers } from '../../src/operations/members/member-list.js';

export default class MemberShow extends ClusterCommand<typeof MemberShow> {
  static override summary = 'show a member, or a removed voter';
  static override description = 'Shows the cluster’s record. For the node’s own view, use raftctl node show.';
  static override examples = [
    'raftctl member show 3',
    "raftctl member show 3 --json | jq -r '.data.zone'",
    'raftctl member show 3 -o yaml',
  ];
  static override args = { id: memberArg({ description: 'id or name of the member', required: true }) };
  static override kind = 'Member';

  async execute(): Promise<Result<'Member'>> {
    const { seen, list, warning } = await readMembers(await this.cluster());
    if (seen.isPartial && findMember(this.args.id, seen.members) === undefined) requireMembers(seen);
    if (warning) this.caution(warning);
    return memberOutput(list, this.args.id);
  }
}
