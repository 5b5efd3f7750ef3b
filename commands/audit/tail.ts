import { auditFilterFlags, matchesFilter, toAuditData } from '../../src/cli/access/audit.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { wholeClusterFlags } from '../../src/cli/command/flags.js';
import { requireLines, watchNotices } from '../../src/cli/status/events.js';
import { sinceFlag, withinPeriod } from '../../src/cli/status/period.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { safeJson } from '../../src/output/json.js';

export default class AuditTail extends ClusterCommand<typeof AuditTail> {
  static override summary = 'stream audit records, one JSON document per line';
  static override description =
    'Runs until Ctrl-C, and switches to another node if one fails. If all nodes are down, it waits. It ends if they seem to refuse its certificate. Pass the last seq you saw to --since to miss nothing. --since 0 starts with the oldest record.';
  static override examples = [
    'raftctl audit tail',
    'raftctl audit tail --since 48210 --verb member',
    "raftctl audit tail --since 0 | jq -c '[.ts, .who, .verb, .result]'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    since: sinceFlag,
    ...auditFilterFlags,
  };
  static override kind = 'AuditRecord';

  async execute(): Promise<void> {
    requireLines(this.format);
    const { since } = this.flags;
    const client = await this.nodes();
    const options = {
      types: ['audit'] as const,
      ...watchNotices(this.progress),
      ...(since && { since: since.seq ?? 0 }),
    };
    const isWithin = withinPeriod(since);
    const lines = new LineWriter();
    for await (const event of lines.whileOpen((signal) => client.watchEvents({ ...options, signal }))) {
      const record = toAuditData(event);
      if (record !== undefined && isWithin(event) && matchesFilter(event, this.flags))
        await lines.write(safeJson(JSON.stringify(record)));
    }
  }
}
