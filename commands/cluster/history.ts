import { allEventTypes, eventTypeFlag } from '../../src/cli/status/events.js';
import { HistoryCommand, historyFlags } from '../../src/cli/status/history.js';

export default class ClusterHistory extends HistoryCommand<typeof ClusterHistory> {
  static override summary = 'list past events: elections, membership changes, outages';
  static override description = 'The same as raftctl history, but it lists commands only with --type audit or --verb.';
  static override examples = [
    'raftctl cluster history --since 24h',
    "raftctl cluster history --json | jq '.data.events[-1]'",
  ];
  static override flags = { ...historyFlags, type: eventTypeFlag };
  static override kind = 'History';

  execute() {
    const { type, verb } = this.flags;
    return this.timeline(type ?? (verb === undefined ? [] : allEventTypes), this.flags);
  }
}
