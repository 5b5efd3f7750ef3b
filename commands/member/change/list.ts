import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { numberFlag } from '../../../src/cli/command/flags.js';
import type { Result } from '../../../src/cli/results.js';
import { hasLeader } from '../../../src/client/leadership.js';
import { listChanges } from '../../../src/client/member-changes.js';
import { toRecordData } from '../../../src/operations/members/joint/change-data.js';
import { changeListText } from '../../../src/operations/members/joint/change-status.js';

export default class MemberChangeList extends ClusterCommand<typeof MemberChangeList> {
  static override summary = 'list recent membership changes';
  static override description = 'Newest first. Works without a leader, but recent changes may then be missing.';
  static override examples = [
    'raftctl member change list',
    'raftctl member change list --limit 5 -o wide',
    "raftctl member change list --json | jq '.data.changes[0]'",
  ];
  static override flags = { limit: numberFlag({ description: 'show at most N changes', min: 1 }) };
  static override kind = 'ChangeList';

  async execute(): Promise<Result<'ChangeList'>> {
    const client = await this.nodes();
    const [records, isLed] = await Promise.all([
      listChanges(client.context, this.flags.limit),
      hasLeader(client.context),
    ]);
    if (!isLed) {
      this.caution({ code: 'W_NO_LEADER', message: 'there is no leader, so recent changes may be missing' });
    }
    const changes = records.map(toRecordData);
    const text = changes.length === 0 ? 'no changes yet' : () => changeListText(changes, this.wide, this.tableOptions);
    return { data: { changes }, text, names: changes.map(({ id }) => `change/${id}`) };
  }
}
