import { Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag } from '../../src/cli/command/flags.js';
import { historyText, parseEventTypes, parseSince, toHistory } from '../../src/cli/status/events.js';

export default class ClusterHistory extends ClusterCommand<typeof ClusterHistory> {
  static override summary = 'list past events: elections, membership changes, outages';
  static override description =
    'Oldest first; needs no leader. -o wide adds details, such as how long each leader lasted and which votes elected it. Types: leader, config, change, health, snapshot, member, recovery, alarm, and (only on request) audit.';
  static override examples = [
    'raftctl cluster history --since 24h',
    'raftctl cluster history --type leader,config -o wide',
    "raftctl cluster history --json | jq '.data.events[-1]'",
  ];
  static override flags = {
    type: Flags.string({ description: 'only events of these types', helpValue: 'TYPE,…' }),
    since: Flags.string({
      description: 'since a duration ago (24h), or after a sequence number',
      helpValue: 'DURATION|SEQ',
    }),
    limit: numberFlag({ description: 'only the N newest events', min: 1, default: 100 }),
  };
  static override kind = 'History';

  async execute() {
    const nowMs = Date.now();
    const { seq, agoMs = nowMs } = parseSince(this.flags.since ?? '0');
    const request = { since: seq, types: parseEventTypes(this.flags.type), limit: this.flags.limit };
    const { events, oldest } = await (await this.connect()).listEvents(request);
    const recent = events.filter(({ atMs }) => atMs >= nowMs - agoMs);
    const data = { events: toHistory(recent, nowMs), oldest: oldest || null };
    return { data, text: () => historyText(data.events, this.wide, this.tableOptions) };
  }
}
