import { Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { sortFlag } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { sortRows } from '../../src/cli/status/nodes.js';
import { memberListText, readMembers } from '../../src/operations/members/member-list.js';

export default class MemberList extends ClusterCommand<typeof MemberList> {
  static override summary = 'list the members';
  static override description = 'Nodes that were started with --join, and are not members yet, show as announced.';
  static override examples = [
    'raftctl member list',
    "raftctl member list -o json | jq -r '.data.members[].id'",
    'raftctl member list --sort-by leader-last -q',
  ];
  static override flags = {
    removed: Flags.boolean({ description: 'also list removed voters, whose ids cannot be reused' }),
    'sort-by': sortFlag,
  };
  static override kind = 'MemberList';

  async execute(): Promise<Result<'MemberList'>> {
    const { list, nodes, warning } = await readMembers(await this.cluster());
    if (warning) this.caution(warning);
    const data = { ...list, members: [...sortRows(list.members, this.flags['sort-by'], nodes)] };
    const text = () =>
      memberListText(this.flags.removed ? data : { ...data, removed: [] }, this.wide, this.tableOptions);
    return { data, text, names: data.members.map(({ id }) => `member/${id}`) };
  }
}
