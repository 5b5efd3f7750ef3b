import { Flags } from '@oclif/core';
import { auditFilterFlags, auditText, matchesFilter, toAuditData } from '../../src/cli/access/audit.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag } from '../../src/cli/command/flags.js';
import { parseEventTypes, parseSince } from '../../src/cli/status/events.js';

export default class AuditList extends ClusterCommand<typeof AuditList> {
  static override summary = 'show who requested which change, and the result';
  static override description =
    'Oldest first; works without a leader. Lists membership changes, transfers, drains, paused elections, snapshots, bootstrap and recovery. Writes to the state machine are not recorded. Calls refused for lack of a role are in the log file of the node that refused them.';
  static override examples = [
    'raftctl audit list --since 24h',
    'raftctl audit list --who ops --verb member -o wide',
    'raftctl audit list --json | jq \'.data.records[] | select(.result != "ok")\'',
  ];
  static override flags = {
    since: Flags.string({ description: 'since a duration ago, or after a sequence number', helpValue: 'DURATION|SEQ' }),
    ...auditFilterFlags,
    limit: numberFlag({ description: 'show the newest N records', min: 1, default: 100 }),
  };
  static override kind = 'Audit';

  async execute() {
    const { since, limit } = this.flags;
    const { seq, agoMs } = parseSince(since ?? '0');
    const client = await this.connect();
    const { events } = await client.listEvents({ since: seq, types: parseEventTypes('audit'), limit: 0 });
    const from = agoMs === undefined ? '' : new Date(Date.now() - agoMs).toISOString();
    const records = events
      .flatMap((event) => toAuditData(event) ?? [])
      .filter((record) => record.ts >= from && matchesFilter(record, this.flags))
      .slice(-limit);
    return { data: { records }, text: () => auditText(records, this.wide, this.tableOptions) };
  }
}
