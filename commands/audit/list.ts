import { auditTable, toAuditData } from '../../src/cli/access/audit.js';
import type { Result } from '../../src/cli/results.js';
import { toEventData } from '../../src/cli/status/events.js';
import { HistoryCommand, historyFlags, timelineText } from '../../src/cli/status/history.js';

export default class AuditList extends HistoryCommand<typeof AuditList> {
  static override summary = 'show who requested which change, and the result';
  static override description =
    'The commands in raftctl history: membership changes, transfers, drains, paused elections, snapshots, bootstrap and recovery. Writes to the state machine are not recorded. Calls refused for lack of a role are in the log file of the node that refused them.';
  static override examples = [
    'raftctl audit list --since 7d',
    'raftctl audit list --who ops --verb member -o wide',
    'raftctl audit list --json | jq \'.data.records[] | select(.result != "ok")\'',
  ];
  static override flags = historyFlags;
  static override kind = 'Audit';

  async execute(): Promise<Result<'Audit'>> {
    const { selected } = await this.select(['audit'], this.flags);
    const records = selected.flatMap((event) => toAuditData(event) ?? []);
    const text = async () =>
      this.wide ? auditTable(records, this.tableOptions) : timelineText(selected.map(toEventData), this.tableOptions);
    return { data: { records }, text };
  }
}
